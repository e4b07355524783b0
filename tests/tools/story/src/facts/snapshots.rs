//! Finds out where a snapshot came from, and how a student's service handled what it received from Raft.

use raft_interface::Index;

use super::Run;
use crate::events::What::{Compact, Deliver};
use crate::events::{Body, Event, Key, Message};

/// The snapshots that a server's Raft had received before it delivered or sent a given snapshot.
pub(crate) struct Lineage<'a> {
    /// The first InstallSnapshot request with the same data and the same index.
    pub(crate) copy: Option<Event<'a>>,
    /// The first snapshot that the server received for the same index, regardless of its data.
    pub(crate) for_index: Option<Event<'a>>,
    /// The last snapshot that the server received with the same data, regardless of its index.
    pub(crate) with_data: Option<Event<'a>>,
    /// The number of the later of `for_index` and `with_data`, or 0.
    pub(crate) last_input: u64,
    /// True if a request for this index has data that no service created. It may be a chunk, whose digest is useless.
    pub(crate) has_chunks: bool,
}

impl<'a> Run<'a> {
    /// Returns the lineage of the snapshot up to `index` that is delivered or sent in `shown`.
    pub(crate) fn lineage(&self, shown: Event<'a>, index: Index) -> Lineage<'a> {
        let mut incoming = self.trace.on_node_before(shown).filter(|event| incoming_snapshot(event).is_some());
        let mut for_index = incoming.clone().filter(|event| incoming_snapshot(event) == Some(index));
        let has_data = |event: &Event<'_>| event.digest().is_some() && event.digest() == shown.digest();
        let made_before = |arrival| self.trace.before(arrival).filter(is!(Compact { .. }));
        let is_made = |arrival: Event<'a>| made_before(arrival).any(|made| made.digest() == arrival.digest());
        let has_chunks = for_index.clone().any(|event| event.arrived().is_some() && !is_made(event));
        let copy = for_index.clone().rfind(|event| event.arrived().is_some() && has_data(event));
        let (for_index, with_data) = (for_index.next_back(), incoming.find(has_data));
        let last_input = for_index.into_iter().chain(with_data).map(|event| event.number).max().unwrap_or(0);
        Lineage { copy, for_index, with_data, last_input, has_chunks }
    }

    /// Returns the messages from Raft that the service of `event` had received since its last restart, the latest
    /// first.
    pub(crate) fn received_before(&self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone + use<'a> {
        self.trace.since_restart(event).filter(|event| event.received_index().is_some())
    }

    /// Returns the last snapshot that the service of `event` had received since its last restart.
    pub(crate) fn restore_before(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.received_before(event).find(|receipt| receipt.is_snapshot_message())
    }

    /// Returns the critical section that created the snapshot in `restore`, and the event that encoded it. If only one
    /// of the two is known, it is returned twice.
    pub(crate) fn making_of(&self, restore: Event<'a>) -> Option<(Event<'a>, Event<'a>)> {
        let [section, encoding] = [Key::MADE_IN, Key::ENCODED_IN].map(|key| self.trace.linked(restore, key));
        section.or(encoding).zip(encoding.or(section))
    }

    /// Returns true if a service had already handled the entry at `index` when it created and encoded a snapshot.
    pub(crate) fn is_made_after(&self, (section, encoding): (Event<'a>, Event<'a>), index: Index) -> bool {
        let receipt = self.received_before(encoding).find(|receipt| receipt.received_index() == Some(index));
        let handled = receipt.and_then(|receipt| self.trace.linked(receipt, Key::HANDLED_IN));
        receipt.is_some() && handled.is_none_or(|handled| handled.number <= section.number)
    }

    /// Returns the student's critical section that handled a message from Raft, or else the event that decoded it.
    pub(crate) fn handling_of(&self, receipt: Event<'a>) -> Option<Event<'a>> {
        let mut steps =
            [Key::HANDLED_IN, Key::DECODED_IN].into_iter().filter_map(|key| self.trace.linked(receipt, key));
        steps.find(|step| step.place().is_some_and(|place| self.is_own(place)))
    }
}

/// Returns the last index of the snapshot that a server's Raft gets in this event, from its service or from a leader.
pub(crate) fn incoming_snapshot(event: Event<'_>) -> Option<Index> {
    match event.what {
        Deliver(Message { body: Body::SnapshotRequest { last }, .. }) => Some(last.index),
        Compact { index } => Some(index),
        _ => None,
    }
}
