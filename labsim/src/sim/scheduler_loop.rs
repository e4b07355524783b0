//! Holds the scheduler's main loop, which picks the next thread and runs it.
//!
//! It takes the timers that are due, picks the ready thread with the lowest rank, and switches to it
//! until it waits, ends, or is preempted. If no thread is ready it moves the clock to the next timer. If
//! there is none, nothing can ever happen again: that is a deadlock. The loop runs on the stack of the
//! OS thread itself, the *root*, and every simulated thread on a fiber of its own.
//!
//! Read on in `ready_queue.rs` (how threads get their ranks), `preemption.rs` (how a running thread is preempted), and
//! `wait_list.rs` (which waiting thread is woken).

use std::borrow::Cow;

use super::core::Core;
use super::slot::{Slot, Status, WaitKind};
use super::spawn::NewThread;
use super::timers::Timer;
use crate::base::failure::FailureKind;
use crate::base::node_clock::Seconds;
use crate::base::outcome::TraceStep;
use crate::base::unwinding;

impl Core {
    /// Runs the whole simulation.
    pub(super) fn run(&self, body: Box<dyn FnOnce()>) {
        let main = self.spawn(NewThread::of_the_world("main"), body);
        let mut main = Some(main.expect("the first thread is below the limit").slot);
        while !self.stopping.get() {
            let Some(slot) = self.next_thread() else { break };
            if self.switch_to(slot) && main.take_if(|main| *main == slot).is_some() {
                self.main_has_returned();
            }
        }
        self.end();
    }

    /// Picks the next thread to run, and advances the clock if none is ready. Returns `None` if the run is over.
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
            schedule.ready.set_time(self.now.get());
            if let Some(slot) = schedule.ready.pop() {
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
                self.all_wait_for_ever();
                return None;
            }
            self.was_idle();
            self.now.set(self.drains_until.get().map_or(due, |(end, _)| due.min(end)));
            if self.check_waits() {
                return None;
            }
        }
    }

    /// Wakes the threads whose timers are due.
    #[inline]
    pub(super) fn fire_due_timers(&self) {
        if self.now.get() >= self.next_due.get() {
            self.fire_timers();
        }
    }

    fn fire_timers(&self) {
        let mut schedule = self.schedule.borrow_mut();
        schedule.ready.set_time(self.now.get());
        let mut fired = 0;
        while schedule.next_due() <= self.now.get() {
            let Some(waiter) = schedule.timers.pop().map(Timer::waiter) else { break };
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
        self.turn_began.set(self.now.get());
        self.beat();
        loop {
            let fiber = {
                let mut schedule = self.schedule.borrow_mut();
                let thread = &mut schedule.slots[slot as usize];
                thread.status = Status::Running;
                thread.why = WaitKind::Ready;
                self.draws.set(thread.draws);
                thread.fiber.take()
            };
            let mut fiber = fiber.expect("a thread that is not running has its fiber in its slot");
            unwinding::forget_nesting();
            self.some_thread_unwinds.set(std::thread::panicking());
            let has_ended = fiber.resume();
            self.record_printed();
            if has_ended {
                self.finish(slot, fiber);
                self.unwind_dying_threads();
                return true;
            }
            {
                let thread = &mut self.schedule.borrow_mut().slots[slot as usize];
                thread.fiber = Some(fiber);
                thread.draws = self.draws.get();
                thread.draws.next(); // That one is for the step that picks the next thread.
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

    /// Fails the run if it is past its time limit or step limit. Returns true if the run is over.
    #[inline]
    pub(super) fn is_past_limit(&self) -> bool {
        if self.is_drained() {
            return true;
        }
        let is_past = self.now.get() > self.time_limit || self.steps.get() > self.config.step_limit;
        if is_past {
            self.fail_limit();
        }
        is_past
    }

    #[cold]
    fn fail_limit(&self) {
        if self.now.get() > self.time_limit {
            let message = format!("the run exceeded its time limit of {}", Seconds(self.time_limit));
            self.fail(FailureKind::TimeLimit, self.with_wait_for_unread(message), None);
        } else {
            let message =
                format!("the run took more than {} steps; is a thread stuck in a loop?", self.config.step_limit);
            self.fail(FailureKind::Limit, message, None);
        }
    }
}
