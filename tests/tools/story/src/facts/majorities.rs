//! Decides what a majority is, and whether the replies that a leader received show one for its election or an entry.

use std::collections::{BTreeMap, BTreeSet};

use grading::model::quorum;
use grading::topology::Topology;
use raft_config::Configuration;
use raft_interface::{EntryId, Index, ServerId, Term};

use super::{Model, Run, Verdict};
use crate::events::What::{self, Deliver};
use crate::events::{Body, ClusterState, Event, Message, Trace};

/// A server's election in one term.
pub(crate) struct Election<'a> {
    pub(crate) candidacy: Option<Event<'a>>,
    pub(crate) won: Option<Event<'a>>,
    /// The replies to vote requests of any term that arrive between the candidacy and the win, in order.
    pub(crate) replies: Vec<Event<'a>>,
    /// The first granted vote that arrived from each other server for this term.
    pub(crate) votes: BTreeMap<ServerId, Event<'a>>,
    /// Whether these votes and the server's own form a majority.
    pub(crate) verdict: Verdict,
}

/// The evidence that a leader had for treating an index as committed.
pub(crate) struct Support<'a> {
    /// The arrivals of the replies that acknowledge the index, each with its request, the latest first.
    pub(crate) acknowledgments: Vec<(Event<'a>, Message<'a>)>,
    /// The crash in which the leader lost its own copy of the entry, because it had not synced it.
    pub(crate) own_copy_lost: Option<Event<'a>>,
    /// Whether a majority has acknowledged an entry from its leader's own term, at that index or later (§5.4.2).
    pub(crate) verdict: Verdict,
}

/// The configurations of the servers in a run's first group.
pub(super) struct Memberships<'a> {
    /// The events that show or change a configuration, in any group.
    changes: Vec<Event<'a>>,
    /// Each server's configuration, if it is known, from some event number on.
    periods: Vec<(u64, Vec<Option<Configuration>>)>,
}

impl<'a> Memberships<'a> {
    pub(super) fn new(trace: &'a Trace<'a>, topology: &Topology) -> Self {
        let first = topology.groups.first().filter(|group| group.first == 0);
        let mut cluster = ClusterState::new(first.map_or(0, |group| group.servers as usize));
        let of_all = |cluster: &ClusterState| Vec::from_iter(cluster.ids().map(|id| cluster.known_configuration(id)));
        let mut memberships = Self { changes: Vec::new(), periods: vec![(0, of_all(&cluster))] };
        for event in trace.events.iter().filter(|event| ClusterState::affects_majorities(event)) {
            cluster.step(event);
            memberships.periods.push((event.number, of_all(&cluster)));
            let is_change = matches!(event.what, What::Membership { .. } | What::Members { .. } | What::Send(_));
            memberships.changes.extend(is_change.then_some(event));
        }
        memberships
    }
}

impl Model<'_> {
    /// Checks whether `servers` are a majority in the configuration that the server of `event` has at that time.
    pub(crate) fn is_majority(&self, event: Event<'_>, servers: &BTreeSet<ServerId>) -> Verdict {
        let Memberships { changes, periods } = &self.memberships;
        let Some((server, group)) = event.node.zip(self.group_of(event)) else { return Verdict::Unknown };
        let (_, configurations) = &periods[periods.partition_point(|(since, _)| *since <= event.number) - 1];
        let configuration = configurations.get(server.0 as usize).cloned().unwrap_or_else(|| {
            let is_fixed = changes.iter().all(|change| self.group_of(change) != Some(group));
            is_fixed.then(|| Configuration::Stable(quorum::servers_of(0..group.servers as usize)))
        });
        let counts = |member: ServerId| servers.contains(&ServerId(group.first + member.0));
        configuration.map(|configuration| quorum::by_majority(&configuration, counts)).into()
    }
}

impl<'a> Run<'a> {
    /// Returns true if the logs may contain configurations. A leader creates some of these entries without a call.
    pub(crate) fn may_have_configurations(&self) -> bool {
        self.memberships.changes.first().is_some_and(|change| change.number < self.end.number)
    }

    pub(crate) fn election(&self, server: ServerId, term: Term) -> Election<'a> {
        let own = self.events_of(server);
        let won = own.clone().find(|event| event.won_term() == Some(term));
        let own = own.filter(|event| won.is_none_or(|won| event.number < won.number));
        let candidacy = self.last(server, |event| event.candidacy() == Some(term));
        let begun = candidacy.or_else(|| own.clone().find(is!(What::Term { term: entered, .. } if entered == term)));
        let during = own.filter(|event| begun.is_none_or(|begun| event.number > begun.number));
        let replies = Vec::from_iter(during.filter(is!(Deliver(Message { body: Body::VoteReply { .. }, .. }))));

        let votes = BTreeMap::from_iter(replies.iter().rev().filter_map(|arrival| {
            let reply = arrival.arrived().filter(|reply| !reply.is_rejection() && reply.from != server)?;
            (self.trace.term_asked(reply) == term).then_some((reply.from, *arrival))
        }));
        let voters = votes.keys().copied().chain([server]).collect();
        let verdict = match won.or(replies.last().copied()).or(begun) {
            Some(counted) if self.trace.is_complete() => self.is_majority(counted, &voters),
            _ => Verdict::Unknown,
        };
        Election { candidacy, won, replies, votes, verdict }
    }

    /// Returns the last reply to `server` whose term is higher than its request's term, but not higher than a term that
    /// the server had already reached. A server that compares replies only with their requests would re-enter that
    /// term.
    pub(crate) fn reply_of_passed_term(&self, server: ServerId) -> Option<Event<'a>> {
        let mut reached = 0;
        let mut found = None;
        for event in self.events_of(server) {
            let is_passed = |reply: Message<'_>| (self.trace.term_asked(reply) + 1..=reached).contains(&reply.term);
            match event.what {
                What::Restart => found = None,
                Deliver(reply) if is_passed(reply) => found = Some(event),
                What::Send(sent) => reached = reached.max(sent.term).max(self.trace.term_asked(sent)),
                _ => {}
            }
        }
        found
    }

    /// Returns the evidence that the server of `shown` had at that event for treating `index` as committed.
    pub(crate) fn support(&self, shown: Event<'a>, index: Index) -> Support<'a> {
        let replies = self.trace.on_node_before(shown).filter_map(|arrival| {
            let reply = arrival.arrived().filter(|reply| reply.body == Body::AppendReply { success: true })?;
            Some((arrival, self.trace.sending_of(reply)?.sent()?))
        });
        let acknowledgments = Vec::from_iter(replies.filter(|(_, request)| request.end().index >= index));

        let lost_in = |term| self.own_copy_lost(shown, EntryId { index, term });
        let own_copy_in = |term| BTreeSet::from_iter(shown.node.filter(|_| lost_in(term).is_none()));
        let mut holders = BTreeMap::<Term, (Event<'a>, BTreeSet<ServerId>)>::new();
        for (arrival, request) in acknowledgments.iter().filter(|(_, request)| request.end().term == request.term) {
            let (first, servers) = holders.entry(request.term).or_insert_with(|| (arrival, own_copy_in(request.term)));
            *first = arrival;
            servers.insert(request.to);
        }
        let last_term = self.trace.on_node_before(shown).find_map(|event| event.won_term()).unwrap_or_default();
        let own_copy_lost = lost_in(holders.keys().next_back().copied().unwrap_or(last_term));

        // A cluster of one server needs no replies, even if it has grown since.
        let alone = (self.first_step_with(shown, index).unwrap_or(shown), own_copy_in(last_term));
        // The time at which the leader counted is unknown, so accept any of its configurations since the first reply.
        let mut verdicts = Vec::new();
        for (first, servers) in holders.into_values().chain([alone]) {
            let own = self.memberships.changes.iter().copied().filter(|change| change.node == shown.node);
            let changes = own.filter(|change| (first.number..shown.number).contains(&change.number));
            let moments = changes.filter(is!(What::Members { .. })).chain([first, shown]);
            verdicts.extend(moments.map(|moment| self.is_majority(moment, &servers)));
        }
        let verdict = match () {
            () if verdicts.contains(&Verdict::Right) => Verdict::Right,
            () if verdicts.contains(&Verdict::Unknown) || !self.trace.is_complete() => Verdict::Unknown,
            () => Verdict::Wrong(()),
        };
        Support { acknowledgments, own_copy_lost, verdict }
    }

    /// Returns the first event at which the server of `shown` may have had its entry at `index`. Returns `None` if the
    /// time does not matter, because the cluster's members never change.
    fn first_step_with(&self, shown: Event<'a>, index: Index) -> Option<Event<'a>> {
        let server = shown.node.filter(|_| self.may_have_configurations())?;
        let since = self.sources_of(server, index, None, shown).next().map_or(0, |source| source.number);
        self.trace.on_node_before(shown).rfind(|event| event.number >= since)
    }

    /// Returns the crash in which the server of `shown` lost `entry`, which its own `start` had created. An unsaved
    /// copy counts towards a majority unless a crash destroys it, because nothing has to be saved before part 2C.
    ///
    /// The term matters: after such a crash, the server may store and commit another entry at the same index.
    fn own_copy_lost(&self, shown: Event<'a>, entry: EntryId) -> Option<Event<'a>> {
        let server = shown.node?;
        let (call, _) = self.starts(server, entry.index, shown).find(|(_, returned)| *returned == entry)?;
        self.crash_undoing(call, server)
    }
}
