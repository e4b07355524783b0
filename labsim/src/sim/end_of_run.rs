//! Decides when a run is over, cleans up the remaining threads, and builds the run's outcome.
//!
//! See `crash.rs` for how a thread is unwound.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use cpu_time::ThreadTime;

use super::core::Core;
use super::os::exit::{self, park_forever};
use super::spawn::NewThread;
use super::watchdog::Fate;
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::node_clock::{Seconds, nanos};
use crate::base::outcome::Outcome;
use crate::base::stack_traces;
use crate::base::tolerance_rules::LeftBehind;

/// How long the remaining threads may run after the main thread returns. See [`LeftBehind::Drain`].
const DRAIN_NANOS: u64 = 1_000_000_000;
const DRAIN_OPERATIONS: u64 = 10_000;

/// The state that determines when a run ends.
pub(super) struct Ending {
    is_over: Cell<bool>,
    /// `Config::time_limit` in nanoseconds.
    time_limit: u64,
    /// When the remaining threads must stop under [`LeftBehind::Drain`]. This is `None` until the main thread returns.
    drain_limit: Cell<Option<DrainLimit>>,
    /// The OS thread's CPU time at the start of the run.
    cpu_start: ThreadTime,
}

#[derive(Clone, Copy)]
struct DrainLimit {
    nanos: u64,
    operations: u64,
}

impl Ending {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            is_over: Cell::new(false),
            time_limit: nanos(config.time_limit.as_nanos()),
            drain_limit: Cell::new(None),
            cpu_start: ThreadTime::now(),
        }
    }

    /// Returns true once the run is over, whether it passed or failed.
    #[inline]
    pub(super) fn is_over(&self) -> bool {
        self.is_over.get()
    }

    /// Marks the run as over.
    pub(super) fn stop(&self) {
        self.is_over.set(true);
    }

    /// Returns `time` or the deadline for threads that outlive the main thread, whichever is earlier.
    #[inline]
    pub(super) fn clamp_to_drain_limit(&self, time: u64) -> u64 {
        self.drain_limit.get().map_or(time, |limit| time.min(limit.nanos))
    }

    /// Returns true if the main thread has returned and the other threads have used up their extra time or operations.
    #[inline]
    fn is_drained(&self, now: u64, operations: u64) -> bool {
        self.drain_limit.get().is_some_and(|limit| now >= limit.nanos || operations >= limit.operations)
    }
}

impl Core {
    /// Ends the run or lets the remaining threads continue, depending on `Rules::left_behind`.
    pub(super) fn handle_main_exit(&self) {
        match self.config.rules.left_behind {
            LeftBehind::Stop => self.ending.stop(),
            LeftBehind::Drain => {
                let nanos = self.now().saturating_add(DRAIN_NANOS).min(self.ending.time_limit);
                let operations = (self.clock.operations() + DRAIN_OPERATIONS).min(self.config.step_limit);
                self.ending.drain_limit.set(Some(DrainLimit { nanos, operations }));
            }
            LeftBehind::Finish => {}
        }
    }

    /// Ends the run and returns `Break` if it has reached a limit. Exceeding the time limit or the operation limit is a
    /// failure, but using up the extra time after the main thread has returned is not.
    #[inline]
    pub(super) fn check_limits(&self) -> ControlFlow<()> {
        if self.ending.is_drained(self.now(), self.clock.operations()) {
            self.ending.stop();
            return ControlFlow::Break(());
        }
        if self.now() > self.ending.time_limit || self.clock.operations() > self.config.step_limit {
            self.report_exceeded_limit();
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    #[cold]
    fn report_exceeded_limit(&self) {
        if self.now() > self.ending.time_limit {
            let message = format!("the run exceeded its time limit of {}", Seconds(self.ending.time_limit));
            self.fail(FailureKind::TimeLimit, self.with_unread_message_hint(message), None);
        } else {
            let message =
                format!("the run took more than {} operations; is a thread stuck in a loop?", self.config.step_limit);
            self.fail(FailureKind::Limit, message, None);
        }
    }

    /// Reports a deadlock. Called when no thread is ready and no timer is set. Does nothing if all threads have ended,
    /// or if the main thread has returned and the others are being drained.
    pub(super) fn report_deadlock_if_any(&self) {
        if self.ending.drain_limit.get().is_none() && self.threads.borrow().count() > 0 {
            self.report_deadlock();
        }
    }

    /// Reports the panics that are left at the end of the run, and cleans up the remaining threads.
    pub(super) fn end(&self) {
        self.report_unjoined_panic();
        self.report_unfinished_panic();
        self.ending.stop();
        self.collect_failing_stack();
        if self.config.stacks {
            self.collect_stacks();
        }
        // Save the final time, operation count and hash now, because cleanup is not part of the run.
        self.detectors
            .watchdog
            .last_position
            .get_or_init(|| (self.now(), self.clock.operations(), self.recording.hash()));
        self.world.ignores_panics.store(true, Ordering::Relaxed);
        // A thread that blocked in the middle of a panic cannot be unwound a second time.
        if self.config.rules.unwinds_at_end && !std::thread::panicking() {
            self.tear_down();
        } else {
            self.threads
                .borrow_mut()
                .slots
                .iter_mut()
                .flat_map(|thread| thread.locals.drain(..))
                .for_each(std::mem::forget);
        }
    }

    /// Cleans up at the end of a run: kills each remaining thread and unwinds its stack, so that its destructors run.
    fn tear_down(&self) {
        self.kill_all_threads();

        // Observers may own objects that belong to this simulation, so they must be dropped before it ends.
        let watchers = std::mem::take(&mut *self.world.watchers.lock());
        let values = std::mem::take(&mut *self.world.environment.lock());
        if watchers.is_empty() && values.is_empty() {
            return;
        }
        // They cannot be dropped on the scheduler's stack, where code cannot block or be unwound. Move them into a new
        // thread instead, and kill that thread before it starts.
        let owner = self.spawn(NewThread::without_node("watchers"), move || drop((watchers, values)));
        if owner.is_some() {
            self.threads.borrow_mut().threads_spawned -= 1; // This internal thread does not count toward the total.
            self.tear_down();
        }
    }

    /// Fails and ends the run from within the running thread. No thread is unwound, and the OS thread parks forever.
    #[cold]
    pub(crate) fn abandon(&self, what: &str, place: CallSite) -> ! {
        let message = format!("thread `{}` {what}", self.current_name());
        self.fail(FailureKind::Panic, message, Some(place));
        self.send_outcome(Fate::Abandoned);
        park_forever()
    }

    /// Fails and ends the run because the running thread used something outside the simulator's control. `what`
    /// describes the action for the failure message. The OS thread then parks forever.
    #[cold]
    pub(crate) fn leave_world(&self, what: &str) -> ! {
        self.fail_outside(format!("thread `{}` {what}", self.current_name()));
        self.send_outcome(Fate::Abandoned);
        park_forever()
    }

    /// Handles a simulated thread's call of `process::exit`: fails the run and sends its outcome. Returns a channel on
    /// which the thread must wait for permission to exit. The message may carry a replacement exit code.
    #[cold]
    pub(crate) fn leave_program(&self, status: i32) -> Receiver<Option<i32>> {
        self.fail_outside(format!("thread `{}` called process::exit({status})", self.current_name()));
        let permission = exit::register_exit_call();
        self.send_outcome(Fate::Fatal);
        permission
    }

    fn fail_outside(&self, message: String) {
        let addresses = stack_traces::addresses();
        self.fail_with(Failure { addresses, ..self.failure(FailureKind::OutsideWorld, message) });
    }

    /// Fails the run because the scheduler itself has panicked, which is a bug in this crate.
    pub(super) fn report_own_panic(&self, message: &str) {
        let at = Duration::from_nanos(self.now());
        let message = format!("the simulator could not continue: {message}");
        self.world.ignores_panics.store(false, Ordering::Relaxed);
        self.world.fail(Failure::new(FailureKind::Panic, message, at, "scheduler"));
    }

    fn send_outcome(&self, fate: Fate) {
        if let Some(outcome) = self.take_outcome(fate) {
            self.detectors.watchdog.send(fate, outcome);
        }
    }

    /// Takes the run's outcome, with its counts and trace. Returns `None` if the watchdog has taken it already.
    pub(super) fn take_outcome(&self, fate: Fate) -> Option<Outcome<()>> {
        self.publish_position();
        // A program that never uses the clock cannot tell a delay from an ordinary preemption, so omit those remarks.
        if let Some(mut remarks) = self.world.remarks.try_lock().filter(|_| !self.clock.was_used()) {
            remarks.retain(|remark| !remark.is_about_a_delay);
        }
        let mut outcome = self.detectors.watchdog.take_outcome(fate, None)?;
        outcome.timer_events = self.clock.timer_events();
        outcome.threads = self.threads.try_borrow().map_or(0, |table| table.threads_spawned.into());
        outcome.trace = self.recording.tracer.take();
        outcome.cpu = self.ending.cpu_start.elapsed() + self.detectors.watchdog.nested_cpu();
        if let Err(failure) = &mut outcome.result {
            self.detectors.stacks.add_to(failure);
        }
        Some(outcome)
    }
}
