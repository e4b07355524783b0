//! Traces an incorrect result or request back to the code that produced it.
//!
//! Clerks, controllers and workers rarely acquire locks, so this module locates their code using the call stacks
//! recorded with their RPCs instead of using critical sections.

use grading::check::Code;

use super::{Fact, Hop, Walk, back, unknown};
use crate::client_calls::says;
use crate::events::RaftEvent::{self, Flow, Invoke, Restart};
use crate::events::{Body, ClientCall};
use crate::failed_run::Event;

/// The number of replies to the same request from which a call counts as repeated.
const REPEATS_MIN: usize = 10;

impl<'a> Walk<'a> {
    /// The function that the test called has turned the replies into this result.
    pub(super) fn behind_result(&mut self, result: Event<'a>) -> Option<Hop<'a>> {
        let RaftEvent::Result { invoke } = result.what else {
            return self.blame(self.step_producing(result)?, "the call gets its result here");
        };
        let last = *ClientCall::of(self.trace, self.trace.event(invoke)?).attempts.last()?;
        let (event, line) = *self.stack_of(last).first()?;
        self.blame_line(event, line, "the function makes its last request here, and then returns the wrong result")
    }

    pub(super) fn behind_request(&mut self, send: Event<'a>) -> Option<Hop<'a>> {
        if !matches!(send.sent()?.body, Body::Other(_)) {
            return self.behind_raft_request(send);
        }
        // The innermost function that also made the previous request has seen its outcome, and has chosen this one. The
        // functions below it only carry out that choice. Retries have the same stack, so they are skipped.
        let stack = self.stack_of(send);
        let earlier =
            self.trace.on_node_before(send).take_while(|event| !matches!(event.what, Invoke { .. } | Restart));
        let depth = earlier.filter(|event| event.sent().is_some_and(|sent| sent.is_request)).find_map(|previous| {
            self.stack_of(previous).iter().zip(&stack).position(|((_, theirs), (_, own))| theirs != own)
        });
        let (event, line) = *stack.get(depth.unwrap_or(0))?;
        self.blame_line(event, line, format!("{} decides here to send the {}", self.name(send), send.sent()?.method))
    }

    fn behind_raft_request(&mut self, send: Event<'a>) -> Option<Hop<'a>> {
        if self.finding.code == Code::EntriesSentDiffer {
            let entry = self.finding.index.zip(self.finding.term)?;
            let carries = |event: &Event<'_>| event.sent().is_some_and(|sent| sent.entries().any(|own| own == entry));
            let first = self.trace.events.iter().find(carries)?;
            if self.trace.on_node_before(send).find(is!(Restart)).is_some_and(|restart| restart.number > first.number) {
                return unknown(
                    "the sender restarted between the requests, so check how it restores its log and builds requests",
                );
            }
        }
        match self.section_before(send) {
            Some(section) if send.at == self.end.at && section.raw.thread == send.raw.thread => Some(Hop::AsReported),
            Some(section) => self.blame(section, "the last critical section before the request is sent"),
            None => unknown("check the code that builds this request"),
        }
    }

    /// Stops at the request that a call keeps repeating although it gets replies.
    pub(super) fn behind_stuck_call(&mut self, invoke: Event<'a>) -> Option<Hop<'a>> {
        // A check that has found a blocked thread knows better.
        if self.finding.place.is_some() {
            return Some(Hop::AsReported);
        }
        let trace = self.trace;
        let replies = trace.after(invoke).filter(|event| event.sent().is_some_and(|sent| Some(sent.to) == invoke.node));
        let exchanges = Vec::from_iter(replies.filter_map(|reply| {
            let arrival = trace.request_for(reply)?;
            let send = trace.cause(arrival)?;
            Some((trace.call_of(send)?.digest()?, send, arrival, reply))
        }));
        // Followers reject every request, so only a reply after a log entry shows what a service makes of it.
        let has_raft = self.topology.groups.iter().any(|group| group.is_raft);
        let served = exchanges.iter().filter(|(_, _, arrival, _)| !has_raft || self.is_committed(arrival));
        let &(digest, send, _, reply) = served.clone().next_back()?;
        let count = exchanges.iter().filter(|(other, ..)| *other == digest).count();
        served.rev().filter(|(other, ..)| *other == digest).nth(REPEATS_MIN - 1)?;

        let site = send.raw.text_of("site")?;
        self.tell(reply, format!(" answers {} to {}", says(reply), self.name(send)));
        self.blame_line(send, site, format!("this call repeats the same request, and is answered {count} times"))
    }

    /// A worker that sends a request after its last change to a file has left that file unfinished.
    pub(super) fn behind_file(&mut self, change: Event<'a>) -> Option<Hop<'a>> {
        let send = self.trace.in_thread_after(change).find(|event| event.sent().is_some())?;
        self.tell(send, format!(" calls `{}` before it changes that file again", send.sent()?.method));
        back(Fact::Request(send))
    }

    /// Returns the student's lines that led to the request in `send`, outermost first, each with the event that has it. If
    /// the request has a thread of its own, they begin with the lines that spawned that thread.
    fn stack_of(&self, send: Event<'a>) -> Vec<(Event<'a>, &'a str)> {
        let call = self.trace.call_of(send);
        let spawn = self.trace.linked(send, "waker").filter(is!(Flow("spawn")));
        let lines = spawn
            .into_iter()
            .chain(call)
            .flat_map(|event| event.texts("stack").into_iter().map(move |line| (event, line)));
        lines.filter(|(_, line)| self.is_own(line)).collect()
    }
}
