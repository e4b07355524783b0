//! Indexes a Raft group's events by log index, in one pass, so that the life of any entry can be looked up quickly.

use std::collections::BTreeMap;
use std::ops::Range;

use grading::topology::GroupLayout;
use labsim::node::NodeId;
use raft_interface::{EntryId, Index, ServerId, Term};

use super::life::{LifeStep, Milestone};
use crate::events::{Body, Event, Message, What};
use crate::facts::{Intake, Model};

/// An event that moves one of a server's indexes, such as its commit index.
#[derive(Clone, Copy)]
pub(super) struct Advance<'a> {
    pub(super) event: Event<'a>,
    pub(super) index: Index,
}

/// The rises of one index, during one incarnation of a server and one leader's term.
pub(super) struct Climb<'a> {
    term: Term,
    /// The number of the event with which the climb begins.
    begin: u64,
    pub(super) advances: Vec<Advance<'a>>,
}

impl<'a> Climb<'a> {
    fn new(term: Term, first: Event<'_>) -> Self {
        Self { term, begin: first.number, advances: Vec::new() }
    }

    /// Returns those of a series of `climbs` that may contain events with these `numbers`.
    pub(super) fn during<'c>(climbs: &'c [Self], numbers: &Range<u64>) -> &'c [Self] {
        let first = climbs.partition_point(|climb| climb.begin <= numbers.start).saturating_sub(1);
        &climbs[first..climbs.partition_point(|climb| climb.begin < numbers.end).max(first)]
    }
}

pub(crate) struct Progress<'a> {
    pub(super) model: &'a Model<'a>,
    pub(super) group: GroupLayout,
    /// The entries, in the order in which they first appear in the record.
    pub(crate) entries: Vec<(EntryId, Event<'a>)>,
    /// The steps whose events name their entry, by the entry's index and term.
    pub(super) named_steps: BTreeMap<(Index, Term), Vec<LifeStep<'a>>>,
    /// The steps whose events cover all entries up to some index, by the server that they concern.
    pub(super) climbs: BTreeMap<(Milestone, ServerId), Vec<Climb<'a>>>,
    /// For each follower, the replies that bring its leader closer: acknowledgments, and rejections of a lower `prev`.
    pub(super) exchanges: BTreeMap<ServerId, Vec<Advance<'a>>>,
    /// True if the record shows what the services receive. Otherwise, only a view shows what is applied.
    has_receipts: bool,
    /// True if the test itself records what it receives. No receipt then has to be inferred from a channel.
    has_test_service: bool,
    /// The indexes that the latest requests of a term have carried, by their receiver and that term.
    carried: BTreeMap<(ServerId, Term), Range<Index>>,
    /// The term and the `prev` of the lowest request that each follower has rejected since it last accepted one.
    rejections: BTreeMap<ServerId, (Term, Index)>,
}

impl<'a> Progress<'a> {
    pub(crate) fn new(model: &'a Model<'a>, group: &GroupLayout) -> Self {
        let trace = model.trace;
        let is_receipt =
            |event: Event<'_>| matches!(event.what, What::Apply { .. }) || event.received_index().is_some();
        let mut progress = Self {
            model,
            group: group.clone(),
            entries: Vec::new(),
            named_steps: BTreeMap::new(),
            climbs: BTreeMap::new(),
            exchanges: BTreeMap::new(),
            has_receipts: trace.events.iter().any(is_receipt),
            has_test_service: trace.events.iter().any(is!(What::Apply { .. })),
            carried: BTreeMap::new(),
            rejections: BTreeMap::new(),
        };
        for event in &trace.events {
            progress.note(event);
        }
        progress
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = ServerId> + Clone + use<> {
        (self.group.first..self.group.first + self.group.servers).map(ServerId)
    }

    pub(super) fn is_member(&self, node: ServerId) -> bool {
        self.group.server(NodeId(node.0)).is_some()
    }

    /// Returns the events that move `server` toward the step `milestone` of a later entry, in order.
    pub(super) fn advances(&self, milestone: Milestone, server: ServerId, numbers: Range<u64>) -> Vec<Advance<'a>> {
        use Milestone::{Acknowledged, Committed, InSnapshot, Known, Sent, Stored};
        let within = |all: &[Advance<'a>]| {
            let [start, end] =
                [numbers.start, numbers.end].map(|bound| all.partition_point(|it| it.event.number < bound));
            all[start..end.max(start)].to_vec()
        };
        if matches!(milestone, Sent | InSnapshot | Stored | Acknowledged) {
            return self.exchanges.get(&server).map_or(Vec::new(), |it| within(it));
        }
        let climbs = self.climbs.get(&(if milestone == Known { Committed } else { milestone }, server));
        let climbs = climbs.map_or(&[][..], |climbs| Climb::during(climbs, &numbers));
        climbs.iter().flat_map(|climb| within(&climb.advances)).collect()
    }

    fn note(&mut self, event: Event<'a>) {
        if let Some((call, server, entry)) = self.model.trace.start_ending_in(event)
            && self.is_member(server)
        {
            return self.add(entry, Milestone::Submitted, server, call);
        }
        let Some(server) = event.node.filter(|node| self.is_member(*node)) else { return };
        let mut applied = None;
        match event.what {
            What::Append { from, ref entries } => {
                for (index, entry) in (from..).zip(entries) {
                    self.add(EntryId { index, term: entry.term }, Milestone::Stored, server, event);
                }
            }
            What::Commit { index, .. } => _ = self.rise(Milestone::Committed, server, 0, Advance { event, index }),
            What::Applied { index, .. } if !self.has_receipts => applied = Some(index),
            What::Apply { index, .. } | What::Installed { index } => applied = Some(index),
            What::Flow(_) if !self.has_test_service => applied = event.received_index(),
            What::Crash => {
                for milestone in [Milestone::Announced, Milestone::Committed, Milestone::Applied] {
                    self.climbs.entry((milestone, server)).or_default().push(Climb::new(0, event));
                }
            }
            What::Send(request) if request.is_of_leader() => self.note_request(event, request),
            What::Deliver(message) if message.is_request => self.note_arrival(event, message),
            What::Deliver(reply) => _ = self.note_reply(event, reply),
            _ => {}
        }
        if let Some(index) = applied {
            self.rise(Milestone::Applied, server, 0, Advance { event, index });
        }
    }

    fn note_request(&mut self, send: Event<'a>, request: Message<'a>) {
        for entry in self.fresh_entries(request) {
            self.add(entry, Milestone::Sent, request.to, send);
        }
        // A follower commits only up to the last entry that the request covers.
        let index = request.commit().min(request.end().index);
        self.rise(Milestone::Announced, request.to, request.term, Advance { event: send, index });
    }

    fn note_arrival(&mut self, arrival: Event<'a>, request: Message<'a>) {
        if let Body::SnapshotRequest { last } = request.body
            && Intake::of(self.model.trace, arrival).is_some()
        {
            self.rise(Milestone::InSnapshot, request.to, request.term, Advance { event: arrival, index: last.index });
        }
        arrival.entry().into_iter().for_each(|entry| self.add(entry, Milestone::Submitted, request.to, arrival));
    }

    fn note_reply(&mut self, arrival: Event<'a>, reply: Message<'a>) -> Option<()> {
        let request =
            self.model.trace.sending_of(reply)?.sent().filter(|it| it.is_of_leader() && it.term == reply.term)?;
        let follower = request.to;
        let mut advance = Advance { event: arrival, index: request.end().index };
        let is_closer = match request.body {
            Body::AppendRequest { prev, .. } if reply.is_rejection() => {
                advance.index = prev.index;
                let lowest = self.rejections.entry(follower).or_insert((0, 0));
                let is_lower = request.term > lowest.0 || request.term == lowest.0 && prev.index < lowest.1;
                if is_lower {
                    *lowest = (request.term, prev.index);
                }
                is_lower
            }
            Body::AppendRequest { .. } => self.rise(Milestone::Acknowledged, follower, request.term, advance),
            // The request may contain only a chunk, so its reply does not prove that the snapshot is stored.
            _ => self.exchanges.get(&follower).and_then(|all| all.last()).is_none_or(|last| last.index < advance.index),
        };
        if is_closer {
            self.exchanges.entry(follower).or_default().push(advance);
        }
        if is_closer && !reply.is_rejection() {
            self.rejections.remove(&follower);
        }
        Some(())
    }

    /// Returns the entries of `request`, except for those that its term's previous requests have carried. This keeps
    /// the cost low if a leader resends its whole log each time.
    fn fresh_entries(&mut self, request: Message<'a>) -> Vec<EntryId> {
        let Body::AppendRequest { terms: terms @ [_, ..], .. } = request.body else { return Vec::new() };
        let new = request.indexes();
        let known = self.carried.entry((request.to, request.term)).or_insert(new.start..new.start);
        if new.start > known.end || new.end < known.start {
            *known = new.start..new.start;
        }
        let fresh = (new.start..known.start).chain(known.end..new.end);
        *known = known.start.min(new.start)..known.end.max(new.end);
        fresh.map(|index| EntryId { index, term: terms[(index - new.start) as usize] }).collect()
    }

    /// Adds a step of `entry`, unless it already has that step for that server.
    fn add(&mut self, entry: EntryId, milestone: Milestone, server: ServerId, event: Event<'a>) {
        let steps = self.named_steps.entry((entry.index, entry.term)).or_default();
        if steps.is_empty() {
            self.entries.push((entry, event));
        }
        if !steps.iter().any(|step| step.milestone == milestone && step.server == server) {
            steps.push(LifeStep::new(milestone, server, event));
        }
    }

    /// Adds `advance` to the climb of a leader's `term`, or of the server's incarnation if `term` is 0. Returns false if
    /// it is not a rise, or if its term is over.
    fn rise(&mut self, milestone: Milestone, server: ServerId, term: Term, advance: Advance<'a>) -> bool {
        let climbs = self.climbs.entry((milestone, server)).or_default();
        if climbs.last().is_none_or(|climb| climb.term < term) {
            climbs.push(Climb::new(term, advance.event));
        }
        let Some(climb) = climbs.last_mut().filter(|climb| climb.term == term) else { return false };
        let is_rise = advance.index > climb.advances.last().map_or(0, |last| last.index);
        climb.advances.extend(is_rise.then_some(advance));
        is_rise
    }
}
