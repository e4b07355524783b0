//! The loop that picks the next thread.
//!
//! It takes the timers that are due, picks one of the ready threads by the seed, and switches to it
//! until it waits, ends, or is preempted. If no thread is ready it moves the clock to the next timer. If
//! there is none, nothing can ever happen again: that is a deadlock. The loop runs on the stack of the
//! OS thread itself, the *root*, and every simulated thread on a fiber of its own.
//!
//! Boundary: knows threads and timers, but not what threads wait for.

use std::borrow::Cow;
use std::cmp::Reverse;

use super::core::{Core, Why};
use super::fiber;
use super::spawn::NewThread;
use super::table::{Slot, Status};
use super::watchdog::Fate;
use crate::base::clock::Seconds;
use crate::base::config::Preemption;
use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, set_mode};
use crate::base::outcome::TraceStep;
use crate::base::{stack, unwinding};

impl Core {
    /// Runs the whole simulation, and reports how it ended.
    pub(super) fn run(&self, body: Box<dyn FnOnce()>) {
        set_mode(Mode::Simulated);
        let main = self.spawn(NewThread::of_the_world("main"), body);
        let main = main.expect("the first thread is below the limit").slot;
        while !self.stopping.get() {
            let Some(slot) = self.next_thread() else { break };
            let ended = self.switch_to(slot);
            if ended && slot == main {
                self.stopping.set(true);
            }
        }

        if self.config.stacks && self.stopping.get() {
            *self.stacks.borrow_mut() = self.collect_stacks();
        }
        self.tear_down();
        set_mode(Mode::Outside);
        self.send_outcome(Fate::Ends);
    }

    /// Picks the next thread. Moves the clock if it must; `None` ends the run.
    fn next_thread(&self) -> Option<u32> {
        self.take_step();
        if self.obey_watchdog(None) {
            return None;
        }
        loop {
            if self.is_past_limit() {
                return None;
            }
            self.fire_due_timers();
            let mut schedule = self.schedule.borrow_mut();
            let count = schedule.ready.len();
            if count > 0 {
                let at = if count == 1 { 0 } else { schedule.draws.pick(count) };
                let slot = schedule.ready.swap_remove(at);
                drop(schedule);
                return if self.seems_busy() && self.sample_busy(slot, None) { None } else { Some(slot) };
            }
            // If only timers are left whose waits ended before they came due, this is a deadlock.
            // It is reported now, and not when they would come due.
            schedule.drop_stale_timers();
            let due = if schedule.all_timers_are_paused() { u64::MAX } else { schedule.next_due() };
            self.next_due.set(due);
            drop(schedule); // Reports and checks read the table.
            if due == u64::MAX {
                self.report_deadlock();
                return None;
            }
            self.was_idle();
            self.now.set(due);
            if self.check_waits() {
                return None;
            }
        }
    }

    pub(super) fn fire_due_timers(&self) {
        if self.now.get() < self.next_due.get() {
            return;
        }
        let mut schedule = self.schedule.borrow_mut();
        let mut fired = 0;
        while schedule.next_due() <= self.now.get() {
            let Some(Reverse((_, _, waiter))) = schedule.timers.pop() else { break };
            if schedule.wake(waiter) {
                schedule.slots[waiter.slot as usize].timed_out = true;
                fired += 1;
            }
        }
        self.next_due.set(schedule.next_due());
        self.timer_events.set(self.timer_events.get() + fired);
    }

    /// Lets a thread run until it waits, ends or is preempted. Returns whether
    /// it ended.
    pub(super) fn switch_to(&self, slot: u32) -> bool {
        self.mix((u64::from(slot) << 48) ^ self.now.get());
        if self.config.trace {
            self.trace_switch(slot);
        }
        self.current.set(slot);
        self.beat();
        loop {
            let fiber = {
                let mut schedule = self.schedule.borrow_mut();
                let thread = &mut schedule.slots[slot as usize];
                thread.status = Status::Running;
                thread.why = Why::Ready;
                thread.fiber.take()
            };
            let mut fiber = fiber.expect("a thread that is not running has its fiber in its slot");
            unwinding::forget_nesting();
            if fiber.resume() {
                self.finish(slot, fiber);
                self.unwind_dying_threads();
                return true;
            }
            if let empty @ None = &mut self.schedule.borrow_mut().slots[slot as usize].fiber {
                *empty = Some(fiber); // A plain assignment would also check what it drops.
            }
            // Crashes are carried out here, on the root's stack, which is never unwound. The thread
            // that asked for a crash goes on at once: it is not preempted.
            if !self.kills_pending.get() {
                return false;
            }
            self.unwind_dying_threads();
            if self.schedule.borrow().slots[slot as usize].status != Status::Running {
                return false;
            }
        }
    }

    #[cold]
    fn trace_switch(&self, slot: u32) {
        let schedule = self.schedule.borrow();
        let Slot { serial: thread, name, place, .. } = &schedule.slots[slot as usize];
        let mut trace = self.trace.borrow_mut();
        let number = *thread as usize;
        if trace.threads.len() < number {
            trace.threads.resize(number, Cow::Borrowed("never ran"));
        }
        trace.threads[number - 1] = name.clone();
        trace.steps.push(TraceStep { hash: self.hash.get(), nanos: self.now.get(), thread: *thread, place });
    }

    /// The end of `point`: it is time for a timer, or for another thread.
    #[cold]
    #[inline(never)]
    pub(super) fn point_slow(&self, place: CallSite) {
        let may_preempt = self.countdown.get() == 0;
        if may_preempt {
            self.draw_countdown();
        }
        self.beat(); // Destructors take steps too, and may be many.
        if self.must_not_switch() {
            self.throw_if_revived(place);
            self.count_unwinding(place);
            return;
        }
        if self.obey_watchdog(Some(place)) {
            self.stop_here(place);
        }
        if self.is_past_limit() {
            self.stop_here(place);
        }
        if self.seems_busy() && self.sample_busy(self.current.get(), Some(place)) {
            self.stop_here(place);
        }
        if self.stopping.get() {
            self.stop_here(place); // It caught its own panic, which has failed the run.
        }
        self.fire_due_timers();
        if self.kills_pending.get() {
            self.suspend();
        }
        if may_preempt && self.preemption != Preemption::Never {
            self.give_way(place);
        }
    }

    /// Puts the running thread among the ready ones, if there are others.
    fn give_way(&self, place: CallSite) {
        if self.schedule.borrow().ready.is_empty() {
            return;
        }
        self.queue_up(place);
        if self.config.record {
            self.record_preemption(place);
        }
        self.suspend();
    }

    /// Gives the processor to another ready thread, or keeps it if there is none.
    pub(crate) fn yield_now(&self, place: CallSite) {
        if self.must_not_switch() {
            self.throw_if_revived(place);
            self.count_unwinding(place);
            return;
        }
        if self.kills_pending.get() {
            self.suspend();
        }
        self.queue_up(place);
        self.suspend();
    }

    /// Puts the running thread, which is at `place`, among the ready ones.
    pub(super) fn queue_up(&self, place: CallSite) {
        let mut schedule = self.schedule.borrow_mut();
        let current = self.current.get();
        schedule.make_ready(current);
        let thread = &mut schedule.slots[current as usize];
        thread.place = place;
        thread.since = self.now.get();
    }

    /// Suspends the running thread. Returns when the scheduler picks it again, or unwinds it if it
    /// was killed meanwhile.
    #[inline]
    pub(super) fn suspend(&self) {
        fiber::suspend();
        while self.showing_stack.get() {
            *self.shown_stack.borrow_mut() = stack::addresses();
            fiber::suspend();
        }
        if self.dying.get() {
            self.throw();
        }
    }

    /// Waits for the end of the run, which has failed: the root will unwind this thread. Returns
    /// only if the thread must not wait.
    pub(crate) fn stop_here(&self, place: CallSite) {
        if self.must_not_switch() {
            return;
        }
        loop {
            self.wait(Why::Failed, place, None);
        }
    }

    /// Fails the run if it is past one of its limits. Returns whether it is.
    #[inline]
    fn is_past_limit(&self) -> bool {
        let is_past = self.now.get() > self.time_limit || self.steps.get() > self.config.step_limit;
        if is_past {
            self.fail_limit();
        }
        is_past
    }

    #[cold]
    fn fail_limit(&self) {
        if self.now.get() > self.time_limit {
            let message = format!("the run went past its limit of {}", Seconds(self.time_limit));
            self.fail(FailureKind::TimeLimit, message, None);
        } else {
            let message = format!("more than {} steps: does something spin?", self.config.step_limit);
            self.fail(FailureKind::Limit, message, None);
        }
    }
}
