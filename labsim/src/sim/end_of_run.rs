//! Ends a run: stops or unwinds the remaining threads, and builds the run's outcome.
//!
//! How one thread is unwound is in `crash.rs`.

use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use super::core::Core;
use super::os::exit::{self, park_for_ever};
use super::slot::Status;
use super::spawn::NewThread;
use super::watchdog::Fate;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;
use crate::base::stack_traces;
use crate::base::tolerance_rules::LeftBehind;

/// How long the remaining threads may run after the main thread returns. See [`LeftBehind::Drain`].
const DRAIN_NANOS: u64 = 1_000_000_000;
const DRAIN_STEPS: u64 = 10_000;

impl Core {
    pub(super) fn main_has_returned(&self) {
        match self.config.rules.left_behind {
            LeftBehind::Stop => self.stopping.set(true),
            LeftBehind::Drain => {
                let nanos = self.now.get().saturating_add(DRAIN_NANOS).min(self.time_limit);
                self.drains_until.set(Some((nanos, (self.steps.get() + DRAIN_STEPS).min(self.config.step_limit))));
            }
            LeftBehind::Finish => {}
        }
    }

    /// Stops the run, and returns true, if the main thread has returned and the other threads have used up the extra
    /// time or steps that they get to finish.
    #[inline]
    pub(super) fn is_drained(&self) -> bool {
        let is_over = |(nanos, steps)| self.now.get() >= nanos || self.steps.get() >= steps;
        self.drains_until.get().is_some_and(is_over) && {
            self.stopping.set(true);
            true
        }
    }

    /// Reports a deadlock. Called when no thread is ready and no timer is set. Does nothing if all threads have ended,
    /// or if those that wait have only outlived the main thread.
    pub(super) fn all_wait_for_ever(&self) {
        if self.drains_until.get().is_none() && self.schedule.borrow().count() > 0 {
            self.report_deadlock();
        }
    }

    /// Reports the panics and deadlocks that are left at the end of the run, and cleans up the remaining threads.
    pub(super) fn end(&self) {
        self.report_unjoined_panic();
        self.report_unfinished_panic();
        if self.drains_until.get().is_some() && !self.world.has_failed() {
            self.report_cycle("deadlock: threads that outlived `main` are waiting for each other", |_| true);
        }
        self.stopping.set(true);
        if self.config.stacks {
            *self.stacks.borrow_mut() = self.collect_stacks();
        }
        // What follows is not part of the run.
        self.pulse.last_position.get_or_init(|| (self.now.get(), self.steps.get(), self.hash.get()));
        self.world.ignores_panics.store(true, Ordering::Relaxed);
        // A thread that waits in the middle of a panic cannot be unwound a second time.
        if self.config.rules.unwinds_at_end && !std::thread::panicking() {
            self.tear_down();
        } else {
            self.schedule
                .borrow_mut()
                .slots
                .iter_mut()
                .flat_map(|thread| thread.locals.drain(..))
                .for_each(std::mem::forget);
        }
    }

    /// Cleans up at the end of a run: kills each remaining thread and unwinds its stack, so that its destructors run.
    fn tear_down(&self) {
        {
            let mut schedule = self.schedule.borrow_mut();
            schedule.ready.retain(|_| false);
            for slot in &mut schedule.slots {
                if slot.status != Status::Free {
                    slot.status = Status::Dying;
                }
            }
        }
        self.kills_pending.set(true);
        self.unwind_dying_threads();
        // Observers may own objects of this simulation, so they are dropped before it ends. Not
        // here at the root, where nothing can wait or be unwound.
        let watchers = std::mem::take(&mut *self.world.watchers.lock());
        let values = std::mem::take(&mut *self.world.environment.lock());
        if watchers.is_empty() && values.is_empty() {
            return;
        }
        // Instead they belong to a thread that is killed before its first step.
        if self.spawn(NewThread::of_the_world("watchers"), move || drop((watchers, values))).is_some() {
            self.schedule.borrow_mut().threads_made -= 1; // No thread of the program: it does not count.
            self.tear_down();
        }
    }

    /// Fails and ends the run from within the running thread. No thread is unwound, and the OS thread parks for ever.
    #[cold]
    pub(crate) fn abandon(&self, what: &str, place: CallSite) -> ! {
        let message = format!("thread `{}` {what}", self.current_name());
        self.fail(FailureKind::Panic, message, Some(place));
        self.send_outcome(Fate::Abandoned);
        park_for_ever()
    }

    /// Fails and ends the run because the running thread used something outside of the simulator's control. `what`
    /// describes the act for the failure message. The OS thread then parks for ever.
    #[cold]
    pub(crate) fn leave_world(&self, what: &str) -> ! {
        self.fail_outside(format!("thread `{}` {what}", self.current_name()));
        self.send_outcome(Fate::Abandoned);
        park_for_ever()
    }

    /// Handles a simulated thread's call of `process::exit`: fails the run and sends its outcome. Returns a channel on
    /// which the thread must wait until it may really exit. That channel may also bring another exit code.
    #[cold]
    pub(crate) fn leave_program(&self, status: i32) -> Receiver<Option<i32>> {
        self.fail_outside(format!("thread `{}` called process::exit({status})", self.current_name()));
        let may_go = exit::leave();
        self.send_outcome(Fate::Fatal);
        may_go
    }

    fn fail_outside(&self, message: String) {
        let addresses = stack_traces::addresses();
        self.fail_with(Failure { addresses, ..self.failure(FailureKind::OutsideWorld, message) });
    }

    /// Fails the run because the scheduler itself has panicked, which is a bug in this crate.
    pub(super) fn report_own_panic(&self, message: &str) {
        let at = Duration::from_nanos(self.now.get());
        let message = format!("the simulator could not continue: {message}");
        self.world.ignores_panics.store(false, Ordering::Relaxed);
        self.world.fail(Failure::new(FailureKind::Panic, message, at, "scheduler"));
    }

    fn send_outcome(&self, fate: Fate) {
        if let Some(outcome) = self.take_outcome(fate) {
            self.pulse.send(fate, outcome);
        }
    }

    /// Takes the run's outcome, with its counts and trace. Returns `None` if the watchdog has taken it already.
    pub(super) fn take_outcome(&self, fate: Fate) -> Option<Outcome<()>> {
        self.publish_position();
        // To a program without a clock, a delay is a preemption like any other.
        if let Some(mut remarks) = self.world.remarks.try_lock().filter(|_| !self.has_used_time.get()) {
            remarks.retain(|remark| !remark.is_about_a_delay);
        }
        let mut outcome = self.pulse.take_outcome(fate, None)?;
        outcome.timer_events = self.timer_events.get();
        outcome.threads = self.schedule.try_borrow().map_or(0, |schedule| schedule.threads_made.into());
        outcome.trace = self.trace.take();
        outcome.cpu = self.begun.elapsed() + self.pulse.others_cpu();
        if let Err(failure) = &mut outcome.result {
            failure.raw_stacks = self.stacks.take();
        }
        Some(outcome)
    }
}
