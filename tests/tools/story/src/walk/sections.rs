//! Finds the critical section that handled or produced a message.

use std::collections::BTreeSet;

use super::Walk;
use crate::events::RaftEvent::{Append, Commit, Deadline, Flow, Snapshot, Term, Timer, Truncate, Vote};
use crate::events::event_descriptions::thread;
use crate::failed_run::Event;

impl<'a> Walk<'a> {
    /// Returns the critical section in which a server handled the message that arrives in `arrival`.
    pub(super) fn section_handling(&self, arrival: Event<'a>) -> Option<Event<'a>> {
        let handler = self.trace.in_thread_after(arrival).take_while(|event| event.sent().is_none());
        let changes = handler.clone().filter(is!(Term { .. }
            | Vote { .. }
            | Append { .. }
            | Truncate(_)
            | Snapshot(_)
            | Commit { .. }
            | Deadline(_)));
        if let Some(change) = changes.last() {
            return Some(change);
        }

        // Without a view, skip helpers that other threads call too, such as one that only checks for `kill`.
        let name = thread(self.trace.record, arrival.raw);
        let of_others = self.trace.events.iter().filter(|event| thread(self.trace.record, event.raw) != name);
        let shared = BTreeSet::from_iter(of_others.filter(is!(Flow("lock"))).map(|section| section.place()));
        let mut sections = handler.filter(is!(Flow("lock")));
        sections.clone().find(|section| !shared.contains(&section.place())).or_else(|| sections.next())
    }

    /// Returns the last critical section before `event` in its thread, or else in the thread that spawned or woke it.
    pub(super) fn section_before(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.trace.in_thread_before(event).find(is!(Flow("lock"))).or_else(|| {
            let waker = self.trace.linked(event, "waker")?;
            [waker].into_iter().chain(self.trace.in_thread_before(waker)).find(is!(Flow("lock")))
        })
    }

    /// Returns the last step of a service before it replies or returns in `output`: a critical section, or a wait that
    /// timed out. If the result came through a channel, the step is that of the sender.
    pub(super) fn step_producing(&self, output: Event<'a>) -> Option<Event<'a>> {
        let mut steps = self.trace.in_thread_before(output).filter(|event| !event.is_in_raft());
        let last = steps.clone().find(is!(Flow("lock" | "take") | Timer { .. }))?;
        // A section after the result has arrived only cleans up.
        let wait = steps.find(|event| matches!(event.what, Flow("take") | Timer { .. }) || event.sent().is_some());
        let Some(take) = wait.filter(|wait| matches!(wait.what, Flow("take")) && !wait.is_apply_message()) else {
            return Some(last);
        };
        // A thread that takes requests from a queue computes their results itself.
        let request = self.trace.request_for(output);
        if request.is_some_and(|request| request.raw.thread != output.raw.thread) {
            return Some(last);
        }
        let on_channel =
            self.trace.before(take).rev().filter(|event| event.raw.field("channel") == take.raw.field("channel"));
        let position = on_channel.clone().filter(is!(Flow("take"))).count();
        let put = on_channel.filter(is!(Flow("put"))).nth(position).filter(|put| !put.is_in_raft())?;
        self.trace.in_thread_before(put).find(|event| event.is_service_section()).or(Some(put))
    }
}
