//! Traces a client's wrong answer to the code that produced it: in the clerk, in a handler, or where commands are applied.

use grading::check::{Code, Finding};

use super::Origin;
use super::failed_run::Event;
use crate::events::RaftEvent::{self, Invoke};
use crate::events::{Trace, TypedEvent};

const EXECUTES_RETRY: &str = "the service executes a command here without recognizing it as a retry";

/// The messages of one call of a client.
pub(super) struct Exchange<'a> {
    trace: &'a Trace<'a>,
    /// The attempts of the call itself, without other requests that the clerk has made for it.
    requests: Vec<Event<'a>>,
    /// The event in which a server sent the reply that the clerk accepted.
    reply: Event<'a>,
}

impl<'a> Exchange<'a> {
    /// Collects the messages of the call that begins with `invoke`. Returns `None` unless that call has returned.
    pub(super) fn of(trace: &'a Trace<'a>, invoke: Event<'_>) -> Option<Self> {
        let later = &trace.events[trace.events.partition_point(|event| event.number <= invoke.number)..];
        let end = later.iter().position(is!(RaftEvent::Result { invoke: of } if of == invoke.number))?;
        let own = later[..end].iter().filter(|event| event.node == invoke.node);
        let arrival = own.clone().rfind(|event| event.arrived().is_some())?;
        let method = arrival.arrived()?.method;
        let requests = own.filter(|event| event.sent().is_some_and(|sent| sent.method == method)).collect();
        Some(Self { trace, requests, reply: trace.event(*arrival.raw.causes.last()?)? })
    }

    /// Blames the last critical section of the thread that has replied.
    pub(super) fn replying_section(&self, label: &str) -> Option<Origin> {
        self.service_section("section", label)
    }

    /// Skips a lock inside Raft, which is the last one that a service without a lock of its own has taken.
    fn service_section(&self, field: &str, label: &str) -> Option<Origin> {
        self.reply.raw.text_of(field).filter(|place| !place.starts_with("raft/"))?;
        Origin::at(self.reply, field, label)
    }

    /// Blames the critical section that has produced the result, which a waiting handler only passes on.
    pub(super) fn producing_section(&self, label: &str) -> Option<Origin> {
        let arrival = self.trace.event(self.reply.sent()?.delivery?)?;
        if arrival.raw.thread != self.reply.raw.thread {
            return self.replying_section(label);
        }
        // A handler that polls has no waker, and the section that produced its result is unknown.
        let is_immediate = self.reply.raw.causes == [arrival.number];
        self.service_section("waker_section", label).or_else(|| self.replying_section(label).filter(|_| is_immediate))
    }

    /// Finds out why this call has taken effect twice in one group of servers.
    pub(super) fn repeated(&self) -> Option<Origin> {
        match self.changed_retry() {
            Some(retry) => {
                Origin::at(retry, "site", "this retry differs from the first attempt, so check that it has the same ID")
            }
            None => self.producing_section(EXECUTES_RETRY),
        }
    }

    /// Returns true if the clerk has sent one request, and so had no choice but to pass on the reply.
    pub(super) fn is_single(&self) -> bool {
        self.requests.len() == 1
    }

    fn changed_retry(&self) -> Option<Event<'a>> {
        let first = self.requests.first()?.raw.text_of("says");
        self.requests.iter().copied().find(|retry| retry.raw.text_of("says") != first)
    }
}

/// Traces a call that has taken effect twice in a service with several groups. The finding cites that call first in time.
pub(super) fn across_groups(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    if finding.code != Code::ExecutedTwice {
        return None;
    }
    let is_cited = |event: &&TypedEvent<'_>| finding.moments.contains(&event.at);
    let mut invokes = trace.events.iter().filter(is_cited).filter(is!(Invoke { .. }));
    let write = invokes.find_map(|invoke| Exchange::of(trace, invoke))?;
    match write.changed_retry() {
        // A retry at another group may differ for a good reason, such as a new configuration number.
        Some(_) => Some(Origin::unknown("the clerk's attempts differ, so check that they all identify the same call")),
        None => write.repeated(),
    }
}
