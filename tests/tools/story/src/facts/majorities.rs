//! Checks whether a majority has elected a leader, or has stored an entry, as far as that leader could know.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{Index, ServerId, Term};

use super::{Run, Verdict};
use crate::events::What::{self, Deliver};
use crate::events::{Body, Event, Message};

/// A server's attempt to win a term.
pub(crate) struct Election<'a> {
    pub(crate) candidacy: Option<Event<'a>>,
    pub(crate) won: Option<Event<'a>>,
    /// The replies to vote requests of any term that arrive between the candidacy and the win, in order.
    pub(crate) replies: Vec<Event<'a>>,
    /// The first vote of each other server for this term.
    pub(crate) votes: BTreeMap<ServerId, Event<'a>>,
    /// Whether the votes are a majority.
    pub(crate) verdict: Verdict,
}

/// A leader's grounds for treating an index as committed.
pub(crate) struct Support<'a> {
    /// The arrivals of the replies that acknowledge the index, each with its request, the latest first.
    pub(crate) acknowledgments: Vec<(Event<'a>, Message<'a>)>,
    /// The crash in which the leader lost its own copy, because it had not synced it.
    pub(crate) own_copy_lost: Option<Event<'a>>,
    /// Whether a majority has acknowledged an entry from its leader's own term, at that index or later (§5.4.2).
    pub(crate) verdict: Verdict,
}

impl<'a> Run<'a> {
    /// Checks whether `servers` are a majority in the configuration that the server of `event` has at that time.
    pub(crate) fn is_majority(&self, event: Event<'_>, servers: &BTreeSet<ServerId>) -> Verdict {
        let Some(server) = event.node else { return Verdict::Unknown };
        let cluster = self.cluster_after(|other| other.number <= event.number);
        cluster.is_majority(server, |member| servers.contains(&member)).into()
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
            (self.term_asked(reply) == term).then_some((reply.from, *arrival))
        }));
        let voters = votes.keys().copied().chain([server]).collect();
        let verdict = match won.or(replies.last().copied()).or(begun) {
            Some(counted) if self.trace.is_complete() => self.is_majority(counted, &voters),
            _ => Verdict::Unknown,
        };
        Election { candidacy, won, replies, votes, verdict }
    }

    /// Returns the term of the request that `reply` answers, whichever term the reply has.
    pub(crate) fn term_asked(&self, reply: Message<'_>) -> Term {
        self.trace.sending_of(reply).and_then(|send| send.sent()).map_or(reply.term, |request| request.term)
    }

    /// Returns what the server of `shown` knew at that time about the copies of `index`.
    pub(crate) fn support(&self, shown: Event<'a>, index: Index) -> Support<'a> {
        let replies = self.trace.on_node_before(shown).filter_map(|arrival| {
            let reply = arrival.arrived().filter(|reply| reply.body == Body::AppendReply { success: true })?;
            Some((arrival, self.trace.sending_of(reply)?.sent()?))
        });
        let acknowledgments = Vec::from_iter(replies.filter(|(_, request)| request.end().index >= index));

        // A copy in memory is as good as any until a crash destroys it. Nothing needs saving before part 2C.
        let own_copy_lost = self.start_of(shown, index).and_then(|call| self.crash_undoing(call, shown.node?));
        let own_copy = shown.node.filter(|_| own_copy_lost.is_none());
        let mut holders = BTreeMap::<Term, (Event<'a>, BTreeSet<ServerId>)>::new();
        for (arrival, request) in acknowledgments.iter().filter(|(_, request)| request.end().term == request.term) {
            holders.entry(request.term).or_insert((arrival, BTreeSet::from_iter(own_copy))).1.insert(request.to);
        }

        // A cluster of one server needs no replies.
        let alone = (shown, BTreeSet::from_iter(own_copy));
        let verdicts = Vec::from_iter(holders.into_values().chain([alone]).map(|(at, all)| self.is_majority(at, &all)));
        let verdict = match () {
            () if verdicts.contains(&Verdict::Right) => Verdict::Right,
            () if verdicts.contains(&Verdict::Unknown) || !self.trace.is_complete() => Verdict::Unknown,
            () => Verdict::Wrong(()),
        };
        Support { acknowledgments, own_copy_lost, verdict }
    }
}
