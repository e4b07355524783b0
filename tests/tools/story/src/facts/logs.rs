//! Tracks which entry each server holds at each index, at any moment of a run.
//!
//! A view shows a server's log. Without one, the log is inferred: a server holds the entries that its `start` returns,
//! those that it sends as a leader, and those in the requests that it accepts.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{Index, ServerId, Shown, Term};

use crate::events::What::{Append, Boot, Crash, Deliver, Flow, Return, Send, Truncate};
use crate::events::{Action, Body, Event, Message, Trace};

/// The event number of something that the record never shows.
const NEVER: u64 = u64::MAX;

/// A change of what a server holds at one index.
#[derive(Clone, Copy)]
pub(crate) struct Holding<'a> {
    /// The change of the view, the arrival of the request, the call of `start`, or the leader's first request with it.
    pub(crate) event: Event<'a>,
    /// The term of the entry, or `None` if the server drops its entry.
    pub(crate) term: Option<Term>,
    pub(crate) digest: Option<u64>,
    /// The number of the event from which the change may have happened.
    pub(crate) since: u64,
    /// The number of the event by which it has happened, such as the reply to the request, or `u64::MAX`.
    pub(crate) settled: u64,
}

/// The changes of each server's log, by index and in order.
#[derive(Default)]
pub(crate) struct History<'a>(BTreeMap<(ServerId, Index), Vec<Holding<'a>>>);

#[derive(Default)]
pub(crate) struct Logs<'a> {
    pub(crate) shown: History<'a>,
    pub(crate) inferred: History<'a>,
    with_views: BTreeSet<ServerId>,
    /// Each server's crashes, and the arrivals of the snapshots that it does not reject. Either may change its whole log.
    upheavals: BTreeMap<ServerId, Vec<Event<'a>>>,
    /// The highest term of the requests that each server has taken in since its last crash, and when that was settled.
    latest_terms: BTreeMap<ServerId, (Term, u64)>,
    /// The digests of the commands in any log.
    pub(super) commands: BTreeSet<u64>,
}

/// What a server does with a leader's request that it does not reject.
#[derive(Clone, Copy)]
pub(crate) struct Intake<'a> {
    pub(crate) request: Message<'a>,
    /// The handler's first recorded step.
    pub(crate) begin: Option<Event<'a>>,
    /// The event that sends the reply. Without one, the record cannot tell whether the request was accepted.
    pub(crate) reply: Option<Event<'a>>,
}

impl<'a> Intake<'a> {
    /// Returns `None` unless `arrival` delivers a leader's request, or if the server rejects it.
    pub(crate) fn of(trace: &'a Trace<'a>, arrival: Event<'a>) -> Option<Self> {
        let request = arrival.arrived().filter(Message::is_of_leader)?;
        let reply = trace.reply_to(arrival);
        let is_rejection =
            |it: Message<'_>| it.is_rejection() || it.body == Body::SnapshotReply && it.term > request.term;
        let begin = || trace.in_thread_after(arrival).find(is!(Flow(_) | Send(_)));
        let is_rejected = reply.and_then(|reply| reply.sent()).is_some_and(is_rejection);
        (!is_rejected).then(|| Self { request, begin: begin(), reply })
    }
}

impl<'a> Holding<'a> {
    fn new(event: Event<'a>, since: u64, settled: u64) -> Self {
        Self { event, term: None, digest: None, since, settled }
    }

    fn with(self, entry: Shown) -> Self {
        Self { term: Some(entry.term), digest: Some(entry.digest), ..self }
    }

    /// Returns true if the record shows that the change has happened by the event with this `number`.
    pub(crate) fn is_settled_at(&self, number: u64) -> bool {
        self.settled <= number
    }

    pub(crate) fn is_ever_settled(&self) -> bool {
        self.settled != NEVER
    }

    fn has_entry_of(&self, other: &Self) -> bool {
        self.term == other.term && self.digest.zip(other.digest).is_none_or(|(own, theirs)| own == theirs)
    }
}

impl<'a> History<'a> {
    pub(crate) fn at(&self, server: ServerId, index: Index) -> &[Holding<'a>] {
        self.0.get(&(server, index)).map_or(&[], Vec::as_slice)
    }

    /// Returns the last change that may have happened by the event with this `number`, even if a snapshot follows it.
    pub(crate) fn last(&self, server: ServerId, index: Index, number: u64) -> Option<Holding<'a>> {
        self.at(server, index).iter().rfind(|holding| holding.since <= number).copied()
    }

    /// Returns the highest index at which `server` has ever had an entry.
    pub(crate) fn last_index(&self, server: ServerId) -> Index {
        self.0.range((server, 0)..=(server, Index::MAX)).next_back().map_or(0, |((_, index), _)| *index)
    }

    fn push(&mut self, server: ServerId, index: Index, holding: Holding<'a>) {
        self.0.entry((server, index)).or_default().push(holding);
    }

    /// Adds `drop`, which has no entry, to each index from `first` on at which `server` has an entry.
    fn drop_from(&mut self, server: ServerId, first: Index, drop: Holding<'a>) {
        for (_, changes) in self.0.range_mut((server, first)..=(server, Index::MAX)) {
            changes.extend(changes.last().and_then(|last| last.term).map(|_| drop));
        }
    }
}

impl<'a> Logs<'a> {
    pub(super) fn new(trace: &'a Trace<'a>) -> Self {
        let mut logs = Self::default();
        for event in &trace.events {
            logs.note_view(trace, event);
            logs.infer(trace, event);
        }
        logs
    }

    pub(crate) fn has_view(&self, server: ServerId) -> bool {
        self.with_views.contains(&server)
    }

    /// Returns the history that is the most exact for `server`.
    pub(crate) fn of(&self, server: ServerId) -> &History<'a> {
        if self.has_view(server) { &self.shown } else { &self.inferred }
    }

    /// Returns the entry that `server` has most likely at `index` in the event `until`, which is the last that it may
    /// have stored. Returns `None` if it has none, or if the record cannot tell.
    pub(crate) fn holding(&self, server: ServerId, index: Index, until: Event<'_>) -> Option<Holding<'a>> {
        let last = self.of(server).last(server, index, until.number)?;
        (last.term.is_some() && self.lasts(server, index, &last, until)).then_some(last)
    }

    /// Like [`holding`](Self::holding), but only once the change is settled. The digest is that of a message if
    /// possible, because a view may use any hash function.
    pub(crate) fn entry(&self, server: ServerId, index: Index, until: Event<'_>) -> Option<Shown> {
        let held = self.holding(server, index, until).filter(|held| held.is_settled_at(until.number))?;
        let carried = self.inferred.last(server, index, until.number).filter(|it| it.term == held.term);
        Some(Shown { term: held.term?, digest: carried.and_then(|it| it.digest).or(held.digest)? })
    }

    /// Returns the number of the first event that shows that `server` has the entry of `term` at `index`.
    pub(super) fn first_with(&self, server: ServerId, index: Index, term: Term) -> Option<u64> {
        let changes = self.shown.at(server, index).iter().chain(self.inferred.at(server, index));
        changes.filter(|change| change.term == Some(term)).map(|change| change.event.number).min()
    }

    /// Returns false if a snapshot replaces `holding` before `until`, or if a crash interrupts its request. The server
    /// may then restart with either the request's entries or the ones that they replaced.
    pub(super) fn lasts(&self, server: ServerId, index: Index, holding: &Holding<'a>, until: Event<'_>) -> bool {
        !self.upheavals(server, holding.since, until.number).iter().any(|upheaval| match upheaval.arrived() {
            Some(snapshot) => snapshot.end().index >= index,
            None => !holding.is_settled_at(upheaval.number),
        })
    }

    /// Returns the crashes and snapshots of `server` between two event numbers. Without a view, the record cannot tell
    /// which entries survive them.
    pub(crate) fn upheavals(&self, server: ServerId, since: u64, until: u64) -> &[Event<'a>] {
        let all = self.upheavals.get(&server).map_or(&[][..], Vec::as_slice);
        let [first, end] = [since, until + 1].map(|bound| all.partition_point(|event| event.number < bound));
        &all[first..end.max(first)]
    }

    fn note_view(&mut self, trace: &'a Trace<'a>, event: Event<'a>) -> Option<()> {
        let server = event.node.filter(|_| matches!(event.what, Boot(_) | Append { .. } | Truncate(_)))?;
        self.with_views.insert(server);
        // A view shows a change only at the end of its critical section.
        let lock = trace.in_thread_before(event).find(|it| it.does(Action::Lock));
        let since = lock.filter(|lock| lock.place() == event.place()).unwrap_or(event).number;
        let change = Holding::new(event, since, event.number);
        match &event.what {
            Boot(whole) => {
                let change = Holding { since: event.number, ..change };
                self.shown.drop_from(server, whole.state.log.last().index + 1, change);
                whole.state.log.entries().for_each(|(index, entry)| self.shown.push(server, index, change.with(entry)));
            }
            Truncate(indexes) => self.shown.drop_from(server, indexes.start, change),
            Append { from, entries } => {
                for (index, entry) in (*from..).zip(entries) {
                    let changes = self.shown.0.entry((server, index)).or_default();
                    // A truncation just before it is part of this change.
                    changes.pop_if(|last| last.term.is_none() && last.event.number + 1 == event.number);
                    changes.push(change.with(*entry));
                    self.commands.insert(entry.digest);
                }
            }
            _ => {}
        }
        Some(())
    }

    fn infer(&mut self, trace: &'a Trace<'a>, event: Event<'a>) -> Option<()> {
        match event.what {
            Crash => {
                self.upheavals.entry(event.node?).or_default().push(event);
                self.latest_terms.remove(&event.node?);
            }
            Return { .. } => self.note_start(trace, event)?,
            Send(request) if request.is_of_leader() => {
                // A thread can send a request long after it has built it.
                let is_late = self.latest_terms.get(&request.from).is_some_and(|(term, _)| *term > request.term);
                let change = Holding::new(event, event.number, event.number);
                self.note_entries(request.from, request, Some(event), change, is_late);
            }
            Deliver(_) => self.note_intake(trace, event, Intake::of(trace, event)?),
            _ => {}
        }
        Some(())
    }

    fn note_start(&mut self, trace: &'a Trace<'a>, end: Event<'a>) -> Option<()> {
        let (call, server, entry) = trace.start_ending_in(end)?;
        let is_late = self.latest_terms.get(&server).is_some_and(|(term, _)| *term > entry.term);
        // `start` returns even if its server crashes during the call, and the entry may then be lost.
        let has_crashed = self.upheavals(server, call.number, end.number).iter().any(is!(Crash));
        let (since, settled) = if has_crashed { (call.number, NEVER) } else { (end.number, end.number) };
        let changes = self.inferred.0.entry((server, entry.index)).or_default();
        let new = Holding { term: Some(entry.term), digest: call.digest(), ..Holding::new(call, since, settled) };
        // The leader may have sent the entry before `start` returned.
        if let Some(sent) = changes.iter_mut().rfind(|sent| sent.since > call.number && sent.has_entry_of(&new)) {
            sent.event = call;
        } else if !is_late || changes.is_empty() {
            changes.push(Holding { settled: if is_late { NEVER } else { new.settled }, ..new });
        }
        Some(())
    }

    fn note_intake(&mut self, trace: &'a Trace<'a>, arrival: Event<'a>, intake: Intake<'a>) {
        let Intake { request, begin, reply } = intake;
        let settled = reply.map_or(NEVER, |reply| reply.number);
        // Requests may be handled in another order than they arrive in.
        let latest = self.latest_terms.entry(request.to).or_default();
        let is_late = latest.0 > request.term && latest.1 > arrival.number;
        if request.term > latest.0 {
            *latest = (request.term, settled);
        }
        if let Body::SnapshotRequest { .. } = request.body {
            return self.upheavals.entry(request.to).or_default().push(arrival);
        }
        let Some(begin) = begin.or(reply) else { return };
        let change = Holding::new(arrival, begin.number, settled);
        self.note_entries(request.to, request, trace.sending_of(request), change, is_late);
    }

    /// Notes that `server` holds the entries of `request`, which `send` sends. If the request `is_late`, a later leader
    /// may have replaced them, so they only fill gaps.
    fn note_entries(
        &mut self,
        server: ServerId,
        request: Message<'a>,
        send: Option<Event<'a>>,
        change: Holding<'a>,
        is_late: bool,
    ) {
        let Body::AppendRequest { terms, .. } = request.body else { return };
        let digests = send.map_or(&[][..], |send| send.digests());
        let indexes = request.indexes();
        let new = |index: Index| {
            let position = (index - indexes.start) as usize;
            Holding { term: Some(terms[position]), digest: digests.get(position).copied(), ..change }
        };
        let upheaval = self.upheavals(server, 0, change.event.number).last().map_or(0, |last| last.number);
        let is_news = |index: &Index| match self.inferred.at(server, *index).last() {
            Some(last) if !is_late => {
                let is_confirmed = change.is_ever_settled() && (!last.is_ever_settled() || last.since < upheaval);
                is_confirmed || !last.has_entry_of(&new(*index))
            }
            last => last.is_none(),
        };
        // A leader may resend its whole log each time, so skip the entries between two that are known.
        let news = match indexes.clone().next().filter(is_news) {
            Some(_) => Vec::from_iter(indexes.clone().filter(is_news)),
            None => Vec::from_iter(indexes.clone().rev().take_while(is_news)),
        };
        let held = |index: &Index| self.inferred.at(server, *index).last()?.term;
        let has_conflict = news.iter().any(|index| held(index).is_some_and(|term| Some(term) != new(*index).term));
        // The conflict may be at an entry that is unknown here. An older entry cannot follow the new ones, however.
        let following = self.inferred.0.range((server, indexes.end)..=(server, Index::MAX)).next();
        let following = following.and_then(|(_, changes)| changes.last()?.term).filter(|_| !news.is_empty());
        if has_conflict || following.is_some_and(|term| terms.last().is_some_and(|last| term < *last)) {
            self.inferred.drop_from(server, indexes.end, change);
        }
        for index in news {
            self.commands.extend(new(index).digest);
            let settled = if is_late { NEVER } else { change.settled };
            self.inferred.push(server, index, Holding { settled, ..new(index) });
        }
    }
}
