//! Traces an incorrect result or request back to the code that produced it.
//!
//! Clerks, controllers and workers rarely acquire locks, so this module locates their code using the call stacks
//! recorded with their RPCs instead of using critical sections.

use grading::check::Code;

use super::{Hop, Walk, Weight, back};
use crate::Mark;
use crate::events::What::{self, Boot, Restart};
use crate::events::{Action, Event, Key};

impl<'a> Walk<'a> {
    /// Traces an incorrect `result` to the function that the test called, which computed it from the replies.
    pub(super) fn behind_result(&mut self, result: Event<'a>) -> Option<Hop<'a>> {
        let What::Result { invoke, .. } = result.what else { return self.behind_direct_call(result) };
        let last = self.run.call(self.trace.event(invoke)?)?.requests.last()?.send;
        let (event, line) = *self.run.stack_of(last).first()?;
        self.mark_line(event, line, "the call makes its last request here, and then returns the wrong result")
    }

    /// Traces an incorrect result of a call that the test made directly on a server. `result` is its narrated return.
    fn behind_direct_call(&mut self, result: Event<'a>) -> Option<Hop<'a>> {
        let begun = self.trace.in_thread_before(result).find(|event| event.narration().is_some());
        let is_in_call =
            |waker: &Event<'_>| waker.does(Action::Lock) && begun.is_some_and(|it| it.number < waker.number);
        // Mark the thread that woke the caller, unless a later timeout is what made the call return.
        let timer = self.trace.in_thread_before(result).find(is!(What::Timer { .. }));
        let waker = self.trace.linked(result, Key::WAKER).filter(is_in_call).filter(|waker| !waker.is_in_raft());
        if let Some(waker) = waker.filter(|waker| timer.is_none_or(|timer| timer.number < waker.number)) {
            let thread = self.trace.thread_name(waker);
            self.pass(waker, format!("'s thread `{thread}` enters its last critical section before it wakes the call"));
            return self.mark(waker, "the last critical section of the thread that wakes the call");
        }
        self.mark(self.run.step_producing(result)?, "the last recorded event before the call returns")
    }

    pub(super) fn behind_request(&mut self, send: Event<'a>) -> Option<Hop<'a>> {
        let request = send.sent()?;
        if request.is_of_raft() {
            return self.behind_raft_request(send);
        }
        let (event, line) = self.run.line_choosing(send)?;
        let label = format!("this line leads to {}'s {} request", self.trace.actor(send), request.method);
        self.mark_line(event, line, label)
    }

    fn behind_raft_request(&mut self, send: Event<'a>) -> Option<Hop<'a>> {
        let finding = self.run.finding;
        if finding.code == Code::EntriesSentDiffer {
            let entry = finding.index.zip(finding.term)?;
            let carries = |event: &Event<'_>| event.sent().is_some_and(|sent| sent.entries().any(|own| own == entry));
            let first = self.trace.events.iter().find(carries)?;
            self.show(Weight::Path, first);
            let restart = self.trace.on_node_before(send).find(is!(Restart));
            if let Some(restart) = restart.filter(|restart| restart.number > first.number) {
                self.show(Weight::Path, self.trace.on_node_after(restart).find(is!(Boot(_))).unwrap_or(restart));
                return self.suspect("the code that restores the log, or in the code that builds requests");
            }
        }
        match self.run.section_before(send) {
            Some(section) if send.at == self.run.end.at && section.thread == send.thread => Some(Hop::AsReported),
            Some(section) => self.mark(section, "the last critical section before the request is sent"),
            None => Some(Hop::Stop(Mark::unknown(None))),
        }
    }

    /// Traces an unfinished file to the next request that its writer sent after `change`, the file's last change.
    pub(super) fn behind_file(&mut self, change: Event<'a>) -> Option<Hop<'a>> {
        let send = self.trace.in_thread_after(change).find(|event| event.sent().is_some())?;
        self.show(Weight::Path, send);
        back(Self::behind_request, send)
    }
}
