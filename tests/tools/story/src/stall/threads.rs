//! Describes what a thread is doing at the end of a stall: it has exited, it waits, or it polls.

use super::{Clue, Rank, Stall};
use crate::events::Action::{Lock, Put, Request, Spawn, Take};
use crate::events::What::{
    self, Applied, Call, Compact, Deliver, Flow, Invoke, Progress, Return, Send, ThreadBegin, ThreadEnd, Values, Waits,
};
use crate::events::{Event, Wait};
use crate::{MarkKind, grouped};

/// The events of one thread, in order. There is at least one.
pub(super) type Thread<'s, 'a> = &'s [Event<'a>];

impl<'a> Stall<'a> {
    pub(super) fn thread_of(&self, event: Event<'_>) -> Option<Thread<'_, 'a>> {
        self.threads.get(&event.thread).map(Vec::as_slice)
    }

    pub(super) fn who(&self, event: Event<'_>) -> String {
        self.trace.full_name(self.trace.thread_name(event), event.node)
    }

    /// Returns true if `thread` belongs to the test, and so runs the student's code only during a call.
    pub(super) fn is_of_test(&self, thread: Thread<'_, 'a>) -> bool {
        let is_handler = thread.iter().any(|event| event.arrived_request().is_some());
        let has_begun = thread.iter().any(is!(ThreadBegin | Invoke { .. }));
        !is_handler && has_begun && self.trace.spawn_of(thread[0].thread).is_none()
    }

    /// If `thread` has long been stuck at a line of the student's code, returns its waits there (several if it polls).
    pub(super) fn last_waits(&self, thread: Thread<'_, 'a>) -> Option<Vec<Event<'a>>> {
        let last = thread.iter().rfind(|event| event.wait().is_some())?;
        self.run.own_place(last).filter(|_| last.wait_end().is_none_or(|end| end >= self.run.end.at))?;
        let is_work = |event: Event<'a>| match event.what {
            Send(_) | Deliver(_) | Flow(Spawn) | Invoke { .. } | What::Result { .. } | Return { .. } => true,
            Applied { .. } | Progress(_) | Values { .. } => true,
            // Polling through Raft's channels and retrying a blocked send do not count as work.
            Flow(Take) => event.is_in_raft() == last.is_in_raft(),
            Flow(Put) => event.is_in_raft() == last.is_in_raft() && event.place() != last.place(),
            _ => event.is_change() || event.narration().is_some(),
        };
        let idle = thread.rsplit(|event| is_work(event)).next()?.iter().copied();
        if self.is_old(last) {
            return Some(vec![last]);
        }
        let waits = Vec::from_iter(idle.filter(|event| event.wait() == last.wait() && event.place() == last.place()));
        self.is_old(waits.first()?).then_some(waits)
    }

    /// Describes a thread that has exited or is stuck. `due` is an event of the critical section that gave it work.
    pub(super) fn stopped(&self, rank: Rank, thread: Thread<'_, 'a>, due: Option<Event<'a>>) -> Option<Clue<'a>> {
        let mut steps = thread.iter().copied().filter(is!(Flow(_) | Waits(_)));
        let step = steps.rfind(|event| self.run.own_place(event).is_some())?;
        let who = self.who(step);
        if let Some(end) = thread.last().filter(is!(ThreadEnd)) {
            // Mark the last wait for input, which is in the loop that ended. The very last event may be in a helper.
            let input =
                thread.iter().rfind(|it| it.is_input() && it.is_in_raft() == step.is_in_raft()).unwrap_or(&step);
            let mark = self.mark(input, "the thread exits without coming back to this line");
            let mark = mark.map(|mark| mark.of_kind(MarkKind::Exit));
            return Some(Clue { mark, ..self.clue(rank, step, format!("{who} exits"), "").at(end) });
        }
        if step.does(Request) {
            let send = thread.iter().rfind(|event| event.message().is_some()).filter(|send| self.is_old(send))?;
            let request = send.sent()?;
            let text = format!("{who} calls {} on {}, and gets no reply", request.method, self.trace.name(request.to));
            return Some(self.clue(rank, send, text, "the thread does nothing after this call"));
        }

        let waits = self.last_waits(thread)?;
        let last = *waits.last()?;
        let what = last.wait()?.words();
        let text = match waits.len() {
            1 if last.wait_end().is_none() => format!("{who} starts waiting {what} and never resumes"),
            count => format!("{who} waits {what}{}, and is still waiting at the end", times(count)),
        };
        let mut clue = self.clue(rank, waits[0], text, &format!("{who} is still waiting here"));
        if let Some(section) = self.missed_waker(thread, last, due) {
            // The record does not show a thread that wakes only to check its condition.
            let (deed, effect) =
                if section.notifies() { ("notifies a Condvar", "end the wait of") } else { ("takes the lock", "wake") };
            let outcome = format!("does not {effect} `{}`", self.trace.thread_name(last));
            clue.lines.push(self.run.line(section, format!("{} {deed}, but {outcome}", self.who(section))));
            clue.mark = self.mark(section, &format!("this critical section {outcome}"));
        }
        Some(clue)
    }

    /// Returns the critical section that most likely should have ended a long `wait` on a Condvar.
    fn missed_waker(&self, thread: Thread<'_, 'a>, wait: Event<'a>, due: Option<Event<'a>>) -> Option<Event<'a>> {
        wait.wait().filter(|kind| *kind == Wait::Condvar && self.is_old(wait))?;
        let later = self.events_of(wait.node).filter(|event| event.number > wait.number);
        let lock = thread.iter().rfind(|event| event.does(Lock) && event.is_in_raft() == wait.is_in_raft())?.lock();
        let mut sections =
            later.clone().filter(|it| it.does(Lock) && it.lock() == lock && self.run.own_place(it).is_some());
        if let Some(due) = due {
            return sections.rfind(|section| section.thread == due.thread && section.number <= due.number);
        }

        // Skip threads with the waiter's job and the test's own queries, which rarely change the awaited condition.
        let by_line = grouped(sections.map(|section| (section.place(), section)));
        let candidates = by_line.values().filter_map(|all| {
            let last = *all.last()?;
            let call = self.trace.in_thread_before(last).find(is!(Call { .. } | Compact { .. } | Return { .. }));
            let is_query = last.is_in_raft() && call.is_none_or(is!(Return { .. }));
            let is_poll = (all.len() > 1 || is_query) && self.is_of_test(self.thread_of(last)?);
            (!is_poll && self.trace.job(last) != self.trace.job(wait)).then_some(last)
        });
        candidates.max_by_key(|section| {
            let changes_view = later.clone().any(|event| event.is_change() && event.place() == section.place());
            (changes_view, !section.notifies(), section.number)
        })
    }
}

/// Formats a count as ` 3 times`, or as an empty string if it is 1.
pub(super) fn times(count: usize) -> String {
    if count == 1 { String::new() } else { format!(" {count} times") }
}
