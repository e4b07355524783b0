//! Finds the events related to a given event, such as those before or after it, those on the same thread, and those
//! that involve the same message.

use super::{RaftEvent, Trace, TypedEvent};

type Event<'a> = &'a TypedEvent<'a>;

impl<'a> Trace<'a> {
    /// Returns the events before `event`, the latest first.
    pub(crate) fn before(&'a self, event: Event<'_>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.events[..self.events.partition_point(|other| other.number < event.number)].iter().rev()
    }

    /// Returns the events after `event`, in order.
    pub(crate) fn after(&'a self, event: Event<'_>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        self.events[self.events.partition_point(|other| other.number <= event.number)..].iter()
    }

    /// Returns the earlier events on the node of `event`, the latest first.
    pub(crate) fn on_node_before(&'a self, event: Event<'a>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone {
        self.before(event).filter(move |other| other.node == event.node)
    }

    /// Returns the earlier events of the thread of `event`, the latest first.
    pub(crate) fn in_thread_before(&'a self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone {
        let own = self.before(event).filter(move |other| other.raw.thread == event.raw.thread);
        own.take_while(|other| !matches!(other.what, RaftEvent::ThreadBegin))
    }

    /// Returns the later events of the thread of `event`, in order.
    pub(crate) fn in_thread_after(&'a self, event: Event<'a>) -> impl Iterator<Item = Event<'a>> + Clone {
        let own = self.after(event).filter(move |other| other.raw.thread == event.raw.thread);
        own.take_while(|other| !matches!(other.what, RaftEvent::ThreadEnd))
    }

    /// Returns the event whose number is in this field of `event`.
    pub(crate) fn linked(&'a self, event: Event<'_>, field: &str) -> Option<Event<'a>> {
        self.event(event.raw.number_of(field)?)
    }

    /// Returns the direct cause of an event. For the arrival of a message, that is the event that sent it.
    pub(crate) fn cause(&'a self, event: Event<'_>) -> Option<Event<'a>> {
        self.event(*event.raw.causes.last()?)
    }

    /// Returns the arrival of the request that is answered in the event `reply`.
    pub(crate) fn request_for(&'a self, reply: Event<'_>) -> Option<Event<'a>> {
        self.event(reply.sent()?.delivery?)
    }
}

impl<'a> TypedEvent<'a> {
    pub(crate) fn place(&self) -> Option<&'a str> {
        self.raw.text_of("place")
    }

    /// Returns the digest of the bytes that this event handles.
    pub(crate) fn digest(&self) -> Option<u64> {
        self.raw.number_of("digest")
    }

    /// Returns the texts in a list field, such as `stack`.
    pub(crate) fn texts(&self, field: &str) -> Vec<&'a str> {
        super::typed::texts(self.raw, field)
    }

    /// Returns true if the event happened in the crate `raft`, as opposed to a service on top of it.
    pub(crate) fn is_in_raft(&self) -> bool {
        self.place().is_some_and(|place| place.starts_with("raft/"))
    }

    /// Returns true if a critical section outside Raft begins in this event.
    pub(crate) fn is_service_section(&self) -> bool {
        matches!(self.what, RaftEvent::Flow("lock")) && !self.is_in_raft()
    }
}
