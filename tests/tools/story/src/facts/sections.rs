//! Finds the critical sections that handled or produced a message, using the order of events within each thread.

use super::Run;
use crate::events::Action::{Lock, Publish, Spawn, Take};
use crate::events::What::{Deadline, Flow, Invoke, Restart, Timer};
use crate::events::{Event, Key};

impl<'a> Run<'a> {
    /// Returns an event that locates the critical section which handled the message in `arrival`: the handler's last
    /// change to the view, or else its first lock acquisition. The handler may have passed the message to another thread.
    pub(crate) fn section_handling(&self, arrival: Event<'a>) -> Option<Event<'a>> {
        if let Some(take) = self.trace.handover_of(arrival) {
            return self.section_after(take);
        }
        let handler = self.trace.in_thread_after(arrival).take_while(|event| event.sent().is_none());
        let change = handler.clone().filter(|event| event.is_change() || matches!(event.what, Deadline(_))).last();
        // Without a view, skip helpers that other threads call too, such as one that only checks for `kill`.
        let mut sections = handler.filter(is!(Flow(Lock)));
        change.or_else(|| sections.clone().find(|section| !self.is_lock_helper(section))).or_else(|| sections.next())
    }

    /// Locates the work on the message that `take` receives, like [`section_handling`](Self::section_handling). Later
    /// sections may do unrelated work, so only the first one counts. Without any lock, returns `take` itself.
    pub(crate) fn section_after(&self, take: Event<'a>) -> Option<Event<'a>> {
        let mut share = self.trace.events_in(self.trace.share_of(take)?).take_while(|event| !event.does(Publish));
        let Some(lock) = share.find(is!(Flow(Lock))) else { return Some(take) };
        let section = share.take_while(|event| !event.does(Lock));
        Some(section.filter(|event| event.is_change() || matches!(event.what, Deadline(_))).last().unwrap_or(lock))
    }

    /// Returns the student's critical section that deals with `input` on the server of the later event `until`. If the
    /// input's own thread has none, it is the first that any thread of that server enters afterwards.
    pub(crate) fn section_for(&self, input: Event<'a>, until: Event<'a>) -> Option<Event<'a>> {
        let is_usable = |event: &Event<'a>| event.number < until.number && self.own_place(event).is_some();
        let own = Some(input).filter(|input| input.is_change()).or_else(|| self.section_handling(input));
        let later = self.trace.on_node_before(until).take_while(|event| event.number > input.number);
        own.filter(is_usable).or_else(|| later.filter(is!(Flow(Lock))).filter(is_usable).last())
    }

    /// Returns the last critical section before `event` in its thread, or else in the thread that spawned or woke it.
    pub(crate) fn section_before(&self, event: Event<'a>) -> Option<Event<'a>> {
        self.trace.in_thread_before(event).find(is!(Flow(Lock))).or_else(|| {
            let waker = self.trace.linked(event, Key::WAKER)?;
            [waker].into_iter().chain(self.trace.in_thread_before(waker)).find(is!(Flow(Lock)))
        })
    }

    /// Returns the thread's critical section before `section`, unless the thread waited for input in between. For a new
    /// thread, returns its parent's last critical section.
    pub(crate) fn section_leading_to(&self, section: Event<'a>) -> Option<Event<'a>> {
        match self.trace.in_thread_before(section).find(|event| event.does(Lock) || event.is_input()) {
            Some(previous) => previous.does(Lock).then_some(previous),
            None => self.section_before(section),
        }
    }

    /// Returns true if `section` probably locks in a helper function: threads of another kind lock at the same line.
    fn is_lock_helper(&self, section: Event<'a>) -> bool {
        let mut sections = self.trace.events.iter().filter(|it| it.does(Lock) && it.place() == section.place());
        sections.any(|other| self.trace.job(other) != self.trace.job(section))
    }

    /// Returns the service's last critical section or timeout before it replies or returns in `output`. If the result
    /// came through a channel, returns the last critical section of the thread that sent it.
    pub(crate) fn step_producing(&self, output: Event<'a>) -> Option<Event<'a>> {
        let mut steps = self.trace.in_thread_before(output).filter(|event| !event.is_in_raft());
        let last = steps.clone().find(is!(Flow(Lock | Take) | Timer { .. }))?;
        // If the result came through a channel, any later critical section only cleans up.
        let wait = steps.find(|event| matches!(event.what, Flow(Take) | Timer { .. }) || event.sent().is_some());
        let Some(take) = wait.filter(|wait| wait.does(Take) && !wait.is_apply_message()) else {
            return Some(last);
        };
        // A thread that takes requests from a queue computes their results itself.
        if self.trace.request_for(output).is_some_and(|request| request.thread != output.thread) {
            return Some(last);
        }
        let put = self.trace.linked(take, Key::PUT).filter(|put| !put.is_in_raft())?;
        self.trace.in_thread_before(put).find(|event| event.does(Lock) && !event.is_in_raft()).or(Some(put))
    }

    /// Returns the event in which a handler's last wait before its `reply` timed out.
    pub(crate) fn timeout_before(&self, reply: Event<'a>) -> Option<Event<'a>> {
        // If another thread sends the reply, its timeout may belong to an unrelated wait.
        let handler = self.trace.request_for(reply)?.thread;
        let is_own = |timer: &Event<'_>| timer.thread == handler && reply.thread == handler && !timer.is_in_raft();
        self.trace.cause(reply).filter(is!(Timer { .. })).filter(is_own)
    }

    /// Returns the student's stack frames for the request in `send`, outermost first, each with the event that recorded
    /// it. If a thread was spawned to send the request, the list begins with the frames that spawned the thread.
    pub(crate) fn stack_of(&self, send: Event<'a>) -> Vec<(Event<'a>, &'a str)> {
        let spawn = self.trace.linked(send, Key::WAKER).filter(is!(Flow(Spawn)));
        let steps = spawn.into_iter().chain(self.trace.step_sending(send));
        let lines = steps.flat_map(|event| event.stack().into_iter().map(move |line| (event, line)));
        lines.filter(|(_, line)| self.is_own(line)).collect()
    }

    /// Returns the student's source line for `event`. For a request from provided code, this is its caller's line.
    pub(crate) fn own_line(&self, event: Event<'a>) -> Option<&'a str> {
        self.own_place(event).or_else(|| Some(self.stack_of(event.sent().and(Some(event))?).pop()?.1))
    }

    /// Returns the stack frame that chose to send the request in `send`: the outermost one that differs from the
    /// previous request's stack. Its function saw the previous result. Retries have an identical stack and are skipped.
    pub(crate) fn line_choosing(&self, send: Event<'a>) -> Option<(Event<'a>, &'a str)> {
        let stack = self.stack_of(send);
        let earlier =
            self.trace.on_node_before(send).take_while(|event| !matches!(event.what, Invoke { .. } | Restart));
        let depth = earlier.filter(|event| event.sent_request().is_some()).find_map(|previous| {
            self.stack_of(previous).iter().zip(&stack).position(|((_, theirs), (_, own))| theirs != own)
        });
        stack.get(depth.unwrap_or(0)).copied()
    }
}
