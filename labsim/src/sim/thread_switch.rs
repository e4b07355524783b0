//! Switches between the scheduler and a simulated thread.
//!
//! Each thread runs on a *fiber*, a coroutine with its own stack. The scheduler resumes the fiber in
//! [`Core::switch_to`], and the thread returns control by calling [`Core::suspend`]. If the thread is killed while it
//! is suspended, `suspend` unwinds its stack instead of returning.

use std::cell::Cell;
use std::mem::DropGuard;
use std::panic::Location;

use super::core::Core;
use super::crash::Killed;
use super::fiber;
use super::random_streams::Draws;
use super::slot::{Status, WaitKind};
use crate::base::ids::CallSite;
use crate::base::unwinding;

/// The running thread's most frequently used state, which is accessible without borrowing the thread table.
#[derive(Default)]
pub(super) struct RunningThread {
    slot: Cell<u32>,
    draws: Cell<Draws>,
    turn_start: Cell<u64>,
    is_observing: Cell<bool>,
}

impl RunningThread {
    pub(super) fn new(draws: Draws) -> Self {
        Self { draws: Cell::new(draws), ..Self::default() }
    }

    /// Returns the thread's index in the thread table. Between turns, this is the thread that ran last.
    #[inline]
    pub(super) fn slot(&self) -> u32 {
        self.slot.get()
    }

    /// Treats the thread in `slot` as the running thread, for example to attribute a failure to it.
    #[inline]
    pub(super) fn set_slot(&self, slot: u32) {
        self.slot.set(slot);
    }

    /// Returns a copy of the thread's random stream.
    #[inline]
    pub(super) fn draws(&self) -> Draws {
        self.draws.get()
    }

    #[inline]
    pub(super) fn set_draws(&self, draws: Draws) {
        self.draws.set(draws);
    }

    /// Calls `f` with the thread's random stream.
    #[inline]
    pub(super) fn draw<R>(&self, f: impl FnOnce(&mut Draws) -> R) -> R {
        let mut draws = self.draws.get();
        let drawn = f(&mut draws);
        self.draws.set(draws);
        drawn
    }

    /// Returns the virtual time at which the thread's current turn started.
    pub(super) fn turn_start(&self) -> u64 {
        self.turn_start.get()
    }

    /// Returns true while the thread is running an observer callback, during which no other thread may run.
    #[inline]
    pub(super) fn is_observing(&self) -> bool {
        self.is_observing.get()
    }
}

impl Core {
    /// Runs the thread in `slot` until it blocks, exits or is preempted. Returns true if it exited. `picked_at`
    /// is the line that has chosen the thread.
    #[inline(always)]
    pub(super) fn switch_to(&self, slot: u32, picked_at: CallSite) -> bool {
        self.mix((u64::from(slot) << 48) ^ self.now());
        if self.config.trace {
            self.trace_switch(slot, picked_at);
        }
        self.running.set_slot(slot);
        self.running.turn_start.set(self.now());
        self.report_progress();
        loop {
            // Take the fiber out of the table, which must not stay borrowed while the thread runs.
            let fiber = {
                let mut table = self.threads.borrow_mut();
                let thread = &mut table.slots[slot as usize];
                thread.status = Status::Running;
                thread.why = WaitKind::Ready;
                self.running.set_draws(thread.draws);
                thread.fiber.take()
            };
            let mut fiber = fiber.expect("a thread that is not running has its fiber in its slot");
            unwinding::forget_nesting();
            self.panics.before_resume();
            let has_ended = fiber.resume();
            self.record_printed();
            if has_ended {
                self.finish(slot, fiber);
                self.unwind_dying_threads();
                return true;
            }
            {
                let thread = &mut self.threads.borrow_mut().slots[slot as usize];
                thread.fiber = Some(fiber);
                thread.draws = self.running.draws();
                thread.draws.next(); // Skip the number that the next scheduling decision will use.
            }
            // Killed threads are unwound from here, because the scheduler's own stack is never unwound. Causing a crash
            // is not a preemption, so a thread that suspended only for that reason is resumed immediately.
            if !self.kills.are_pending() {
                return false;
            }
            self.unwind_dying_threads();
            if self.threads.borrow().slots[slot as usize].status != Status::Running {
                return false;
            }
        }
    }

    /// Suspends the running thread. Returns when the scheduler picks it again, or unwinds it if it
    /// was killed meanwhile.
    #[inline(always)] // Every extra stack frame slows down unwinding.
    pub(super) fn suspend(&self) {
        if !self.suspend_without_unwinding() {
            Killed.unwind();
        }
    }

    /// Suspends the running thread. Returns true when the scheduler picks it again, and false if it was killed.
    #[inline(always)]
    pub(super) fn suspend_without_unwinding(&self) -> bool {
        let unwinds = self.config.rules.caught_panics && self.note_unwinding();
        fiber::suspend();
        self.detectors.stacks.capture_if_requested();
        if self.is_dying() && unwinds {
            self.abandon("was killed while blocked in a destructor after a panic", Location::caller());
        }
        !self.is_dying()
    }

    /// Blocks the running thread after a failure, until the scheduler unwinds it. Returns only if the thread is not
    /// allowed to block.
    pub(crate) fn stop_here(&self, place: CallSite) {
        if self.must_not_switch() {
            return;
        }
        loop {
            self.wait(WaitKind::Failed, place, None);
        }
    }

    /// Returns true if the scheduler must not switch threads now, because the running thread is unwinding or running an
    /// observer callback.
    #[inline]
    pub(crate) fn must_not_switch(&self) -> bool {
        self.is_dying() || self.running.is_observing() || std::thread::panicking() && !self.config.rules.caught_panics
    }

    /// Returns true unless the running thread is unwinding or running an observer callback. Only then may it be
    /// preempted, or call the observer of a lock that it releases.
    #[inline]
    pub(crate) fn is_running_normally(&self) -> bool {
        if std::thread::panicking() {
            return self.is_another_unwinding();
        }
        !self.is_dying() && !self.running.is_observing()
    }

    /// Implements `is_running_normally` while some thread is unwinding.
    #[cold]
    fn is_another_unwinding(&self) -> bool {
        !self.must_not_switch() && !self.is_unwinding()
    }

    /// Returns true if the thread with this serial number has nothing to do until it gets an input, or has exited.
    pub(crate) fn awaits_input(&self, serial: u32) -> bool {
        use super::slot::{Status, WaitKind::*};
        let table = self.threads.borrow();
        let thread = table.slots.iter().find(|thread| thread.serial == serial && thread.status != Status::Free);
        thread.is_none_or(|thread| {
            thread.status == Status::Waiting
                && matches!(thread.why, Receive | Select | Condvar | Condition | Sleep | Park)
        })
    }

    /// Runs an observer callback, preventing thread switches until it returns.
    pub(crate) fn observe<R>(&self, observer: impl FnOnce() -> R) -> R {
        let outer = self.running.is_observing.replace(true);
        let _restore = DropGuard::new((), |()| self.running.is_observing.set(outer));
        observer()
    }

    /// Applies the effects of an observer callback, after any lock that it observes is released. If the callback has
    /// failed the run, or has crashed or paused a node, the running thread stops or is suspended here.
    pub(crate) fn settle_observed(&self, place: CallSite) {
        if self.must_not_switch() {
            return;
        }
        if self.ending.is_over() {
            self.stop_here(place);
        }
        if self.kills.are_pending() {
            self.suspend();
        }
        self.stay_while_paused(place);
    }
}
