//! Collects the messages that belong to a single client call.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::EntryId;

use super::RaftEvent::{self, Flow, Invoke};
use super::{Trace, TypedEvent};

type Event<'a> = &'a TypedEvent<'a>;

/// The most bytes by which two attempts of a call differ in size. A counter grows by this much when it passes 250.
const SIZE_DIFFERENCE_MAX: u64 = 2;

/// A client's call.
pub(crate) struct ClientCall<'a> {
    pub(crate) invoke: Event<'a>,
    pub(crate) result: Option<Event<'a>>,
    /// The events that send the call's attempts.
    pub(crate) attempts: Vec<Event<'a>>,
    /// The events in which the attempts, or their duplicates, reach a server.
    pub(crate) arrivals: Vec<Event<'a>>,
    /// The events that send the replies which reach the client during the call, in the order of their arrival.
    pub(crate) replies: Vec<Event<'a>>,
}

impl<'a> ClientCall<'a> {
    /// Returns the call that a finding cites by the time of its start or its return. One call may start at the time at which
    /// another returns. The key-value labs, whose results have an `ending`, cite the start.
    pub(crate) fn cited(trace: &'a Trace<'a>, moment: Duration) -> Option<Self> {
        let mut events = trace.events.iter().filter(|event| event.at == moment);
        let returned = events.clone().find_map(|event| match event.what {
            RaftEvent::Result { invoke } if event.raw.field("ending").is_none() => trace.event(invoke),
            _ => None,
        });
        Some(Self::of(trace, returned.or_else(|| events.find(is!(Invoke { .. })))?))
    }

    pub(crate) fn of(trace: &'a Trace<'a>, invoke: Event<'a>) -> Self {
        let result = trace.after(invoke).find(is!(RaftEvent::Result { invoke: of } if of == invoke.number));
        let during = trace.after(invoke).take_while(|event| result.is_none_or(|result| event.number < result.number));
        let own = during.filter(|event| event.node == invoke.node);

        // A clerk may ask for something else first, such as a session, and may use the same method for that. Its last
        // request is the call itself.
        let mut attempts = Vec::from_iter(own.clone().filter(|event| event.sent().is_some()));
        let last = attempts.last().and_then(|last| last.sent());
        attempts.retain(|event| {
            let both = event.sent().zip(last);
            both.is_some_and(|(sent, last)| {
                sent.method == last.method && sent.bytes.abs_diff(last.bytes) <= SIZE_DIFFERENCE_MAX
            })
        });

        let numbers = BTreeSet::from_iter(attempts.iter().filter_map(|event| Some(event.sent()?.call)));
        let is_of_call = |event: &Event<'a>| event.arrived().is_some_and(|message| numbers.contains(&message.call));
        let arrivals = trace.after(invoke).filter(|event| event.node != invoke.node).filter(is_of_call).collect();
        let replies = own.filter(is_of_call).filter_map(|arrival| trace.cause(arrival)).collect();
        Self { invoke, result, attempts, arrivals, replies }
    }
}

impl TypedEvent<'_> {
    /// Returns the log entry that a server has appended for the client's request that arrives in this event.
    pub(crate) fn entry(&self) -> Option<EntryId> {
        Some(EntryId { index: self.raw.number_of("entry")?, term: self.raw.number_of("entry_term")? })
    }
}

impl<'a> Trace<'a> {
    /// Returns the `flow` event of the request in `send`, which has the request's digest and its caller's stack.
    pub(crate) fn call_of(&'a self, send: Event<'a>) -> Option<Event<'a>> {
        self.in_thread_before(send).next().filter(is!(Flow("call")))
    }
}
