//! Provides the decoded events of a run, and finds those that are linked to a given event.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::ops::Range;

use grading::check::Finding;
use labsim::record::Record;
use raft_interface::{EntryId, ServerId, Term};

use super::reactions::Reactions;
use super::{Action, Key, Message, TypedEvent, What, cause_chains, descriptions, links};
use crate::grouped;

pub(crate) type Event<'a> = &'a TypedEvent<'a>;

/// The indexes in [`Trace::events`] of the events with each key. Most readers need none of these, so they are lazy.
type Positions<K> = OnceCell<BTreeMap<K, Vec<usize>>>;

pub(crate) struct Trace<'a> {
    record: &'a Record,
    pub(crate) events: Vec<TypedEvent<'a>>,
    /// For each RPC ID, the indexes in `events` of its messages, duplicates, losses and failure.
    calls: Positions<u64>,
    /// For each node, the indexes in `events` of its events.
    nodes: Positions<Option<ServerId>>,
    /// For each thread, the indexes in `events` of its events.
    threads: Positions<u32>,
    pub(super) reactions: OnceCell<Reactions>,
}

impl<'a> Trace<'a> {
    pub(crate) fn new(record: &'a Record) -> Self {
        let mut events = Vec::from_iter(record.events.iter().map(TypedEvent::decode));
        links::mark_elections(&mut events);
        links::mark_disk_owners(&mut events);
        let (calls, nodes, threads, reactions) = Default::default();
        Self { record, events, calls, nodes, threads, reactions }
    }

    fn calls(&self) -> &BTreeMap<u64, Vec<usize>> {
        self.positions(&self.calls, |event| event.call().filter(|_| !matches!(event.what, What::Diversion { .. })))
    }

    fn nodes(&self) -> &BTreeMap<Option<ServerId>, Vec<usize>> {
        self.positions(&self.nodes, |event| Some(event.node))
    }

    fn threads(&self) -> &BTreeMap<u32, Vec<usize>> {
        self.positions(&self.threads, |event| Some(event.thread))
    }

    fn positions<'p, K: Ord>(
        &self,
        cell: &'p Positions<K>,
        key: fn(&TypedEvent<'_>) -> Option<K>,
    ) -> &'p BTreeMap<K, Vec<usize>> {
        cell.get_or_init(|| grouped(self.events.iter().zip(0..).filter_map(|(event, at)| Some((key(event)?, at)))))
    }

    /// Returns false if the recorder has dropped events. The absence of an event then proves nothing.
    pub(crate) fn is_complete(&self) -> bool {
        self.record.dropped == 0
    }

    /// Returns the number of the event from which the record has all events until the end of the run. Only in that part
    /// does the absence of an event prove that it did not happen.
    pub(crate) fn complete_from(&self) -> u64 {
        if self.is_complete() {
            return 0;
        }
        let emitted = self.record.dropped.saturating_add(self.events.len() as u64);
        let unbroken_end =
            self.events.iter().rev().zip((0..=emitted).rev()).take_while(|(event, number)| event.number == *number);
        unbroken_end.last().map_or(u64::MAX, |(event, _)| event.number)
    }

    /// Returns the event with this number, unless it was dropped.
    pub(crate) fn event(&self, number: u64) -> Option<&TypedEvent<'a>> {
        self.events.get(self.events.binary_search_by_key(&number, |event| event.number).ok()?)
    }

    /// Returns the events before `event`, the latest first.
    pub(crate) fn before(&'a self, event: Event<'_>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.events[..self.events.partition_point(|other| other.number < event.number)].iter().rev()
    }

    pub(crate) fn after(&'a self, event: Event<'_>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.events[self.events.partition_point(|other| other.number <= event.number)..].iter()
    }

    /// Returns the events on `node` whose numbers are below `end`, in order.
    pub(crate) fn on_node_until(
        &'a self,
        node: Option<ServerId>,
        end: u64,
    ) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.within(self.nodes().get(&node), 0..end)
    }

    /// Returns the earlier events on the node of `event`, the latest first.
    pub(crate) fn on_node_before(&'a self, event: Event<'a>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone {
        self.on_node_until(event.node, event.number).rev()
    }

    /// Returns the later events on the node of `event`, in order.
    pub(crate) fn on_node_after(&'a self, event: Event<'a>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone {
        self.within(self.nodes().get(&event.node), event.number + 1..u64::MAX)
    }

    /// Returns the events at `positions` that have one of these `numbers`, in order.
    fn within(
        &'a self,
        positions: Option<&'a Vec<usize>>,
        numbers: Range<u64>,
    ) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        let all = positions.map_or(&[][..], Vec::as_slice);
        let [first, end] =
            [numbers.start, numbers.end].map(|it| all.partition_point(|at| self.events[*at].number < it));
        all[first..end.max(first)].iter().map(|position| &self.events[*position])
    }

    /// Returns the earlier events on the node of `event` since its last restart, the latest first.
    pub(crate) fn since_restart(&'a self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone {
        self.on_node_before(event).take_while(|other| !matches!(other.what, What::Restart))
    }

    /// Returns the events of `thread` that have one of these `numbers`, in order.
    pub(crate) fn of_thread(
        &'a self,
        thread: u32,
        numbers: Range<u64>,
    ) -> impl DoubleEndedIterator<Item = Event<'a>> + use<'a> {
        self.within(self.threads().get(&thread), numbers)
    }

    /// Returns the event in which the program spawned `thread`, or `None` if the test or the network spawned it.
    pub(crate) fn spawn_of(&'a self, thread: u32) -> Option<Event<'a>> {
        let waker = self.of_thread(thread, 0..u64::MAX).find_map(|event| event.get(Key::WAKER))?;
        self.event(waker).filter(|spawn| spawn.does(Action::Spawn) && spawn.thread != thread)
    }

    /// Returns the earlier events of the thread of `event`, the latest first.
    pub(crate) fn in_thread_before(&'a self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone {
        let own = self.within(self.threads().get(&event.thread), 0..event.number).rev();
        own.take_while(|other| !matches!(other.what, What::ThreadBegin))
    }

    /// Returns the later events of the thread of `event`, in order.
    pub(crate) fn in_thread_after(&'a self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone {
        let own = self.within(self.threads().get(&event.thread), event.number + 1..u64::MAX);
        own.take_while(|other| !matches!(other.what, What::ThreadEnd))
    }

    /// Returns the event whose number is stored in the field `key` of `event`.
    pub(crate) fn linked(&self, event: Event<'_>, key: Key) -> Option<&TypedEvent<'a>> {
        self.event(event.get(key)?)
    }

    /// Returns the direct cause of an event. For the arrival of a message, that is the event that sent it.
    pub(crate) fn cause(&self, event: Event<'_>) -> Option<&TypedEvent<'a>> {
        self.event(*event.raw.causes.last()?)
    }

    /// Follows the recorded causes of `event` back to the nearest arrival, timer, call of `start`, crash or restart.
    pub(crate) fn trigger(&self, event: Event<'_>) -> Option<&TypedEvent<'a>> {
        self.event(cause_chains::origin(self.record, event.raw)?.number)
    }

    /// Returns the messages, duplicates, losses and failure of the RPC with this ID, in order.
    pub(crate) fn of_call(&self, call: u64) -> impl DoubleEndedIterator<Item = &TypedEvent<'a>> + Clone {
        self.calls().get(&call).into_iter().flatten().map(|position| &self.events[*position])
    }

    /// Returns the events in which the request of the RPC with this ID and its duplicates reach the server, in order.
    pub(crate) fn arrivals_of(&self, call: u64) -> impl DoubleEndedIterator<Item = &TypedEvent<'a>> {
        self.of_call(call).filter(|event| event.arrived_request().is_some())
    }

    /// Returns the event that sends the request to which `message` belongs.
    pub(crate) fn sending_of(&self, message: Message<'_>) -> Option<&TypedEvent<'a>> {
        self.of_call(message.call).find(|event| event.sent_request().is_some())
    }

    /// Returns the `flow` event in which a thread makes the request that `send` sends.
    pub(crate) fn step_sending(&'a self, send: Event<'a>) -> Option<Event<'a>> {
        self.in_thread_before(send).next().filter(|step| step.does(Action::Request))
    }

    /// Returns the term of the request that `reply` answers, which may differ from the reply's own term.
    pub(crate) fn term_asked(&self, reply: Message<'_>) -> Term {
        self.sending_of(reply).and_then(|send| send.sent()).map_or(reply.term, |request| request.term)
    }

    /// Returns the `deliver` event of the request that the `send` event `reply` answers.
    pub(crate) fn request_for(&self, reply: Event<'_>) -> Option<&TypedEvent<'a>> {
        self.event(reply.sent()?.delivery?)
    }

    /// Returns the `send` event of the reply to the request that `arrival` delivers.
    pub(crate) fn reply_to(&self, arrival: Event<'_>) -> Option<&TypedEvent<'a>> {
        let is_its_reply = |reply: Message<'_>| reply.delivery == Some(arrival.number);
        self.of_call(arrival.arrived()?.call).find(|event| event.sent().is_some_and(is_its_reply))
    }

    /// Like [`reply_to`](Self::reply_to), but returns the reply itself.
    pub(crate) fn reply_message(&self, arrival: Event<'_>) -> Option<Message<'a>> {
        self.reply_to(arrival)?.sent()
    }

    /// If `start` returns an entry in `end`, returns the event that calls it, the server, and that entry.
    pub(crate) fn start_ending_in(&self, end: Event<'_>) -> Option<(&TypedEvent<'a>, ServerId, EntryId)> {
        let What::Return { call, entry } = end.what else { return None };
        let call = self.event(call)?;
        let What::Call { server, .. } = call.what else { return None };
        Some((call, server, entry?))
    }

    /// Returns true if `crash` is not a fault, but only stops the threads of a program that has exited.
    pub(crate) fn is_exit(&'a self, crash: Event<'_>) -> bool {
        self.before(crash).next().is_some_and(TypedEvent::is_exit)
    }

    pub(crate) fn name(&self, node: ServerId) -> String {
        descriptions::machine(self.record, node)
    }

    pub(crate) fn actor(&self, event: Event<'_>) -> String {
        event.node.map_or_else(|| "the test".to_owned(), |node| self.name(node))
    }

    pub(crate) fn node_named(&self, name: &str) -> Option<ServerId> {
        (0..).zip(&self.record.nodes).find(|(_, node)| *node == name).map(|(number, _)| ServerId(number))
    }

    pub(crate) fn thread_name(&self, event: Event<'_>) -> &'a str {
        descriptions::thread(self.record, event.raw)
    }

    /// Returns the thread's *job*: its name without digits, which is the same for threads that do the same work.
    pub(crate) fn job(&self, event: Event<'_>) -> String {
        descriptions::without_numbers(self.thread_name(event))
    }

    /// Formats a thread's name together with the name of its node.
    pub(crate) fn full_name(&self, thread: &str, node: Option<ServerId>) -> String {
        node.map_or_else(|| format!("`{thread}`"), |node| format!("`{thread}` of {}", self.name(node)))
    }

    /// Describes an event on one line, without its time, node and thread.
    pub(crate) fn words(&self, event: Event<'_>) -> String {
        descriptions::words(self.record, event.raw).replace('\n', " ")
    }
}

impl TypedEvent<'_> {
    pub(crate) fn is_caused_by(&self, cause: Event<'_>) -> bool {
        self.raw.causes.contains(&cause.number)
    }

    /// Returns true if `finding` cites this event, and the event is of a kind that matters to its rule.
    pub(crate) fn is_evidence_for(&self, finding: &Finding) -> bool {
        cause_chains::is_evidence(self.raw, finding)
    }
}
