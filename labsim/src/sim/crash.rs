//! Kills the threads of a crashed node by unwinding their stacks.
//!
//! A crash has two phases:
//!
//! 1. [`Core::crash`] marks all of the node's threads as dying, whether they are running, ready or waiting. This takes
//!    effect immediately: none of them continues its normal execution.
//! 2. Before any other thread runs, the scheduler resumes each dying thread one last time. The call to `suspend` in
//!    which the thread had stopped (see `thread_switch.rs`) panics with the payload `Dying`, which unwinds the stack
//!    without failing the run. The newest thread goes first, because a child may borrow from its parent's stack frame.
//!
//! Unwinding runs destructors, which free the thread's memory and release its locks. However, the destructors cannot
//! send, spawn or notify (see `destructors.rs`). Restarting the node does not bring its threads back.
//!
//! Unwinding one stack costs as much as fifty operations. As an optimization, two kinds of threads, of which there can
//! be hundreds, return normally instead: those that have not started, and those in `links::travel_unless_killed`. The
//! scheduler resumes them during a panic of its own, so `std::thread::panicking()` is true in their destructors too.

use std::cell::Cell;
use std::mem::DropGuard;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::core::Core;
use super::destructors::UnwindingCounters;
use super::slot::Status;
use super::thread_table::ThreadTable;
use crate::base::ids::Incarnation;
use crate::base::unwinding::Dying;

/// Tracks killed threads until they have been unwound.
#[derive(Default)]
pub(super) struct Kills {
    are_pending: Cell<bool>,
    /// Whether the running thread has been killed and is being unwound.
    is_unwinding: Cell<bool>,
    pub(super) counters: UnwindingCounters,
}

impl Kills {
    /// Returns true if there are killed threads that the scheduler has yet to unwind.
    #[inline]
    pub(super) fn are_pending(&self) -> bool {
        self.are_pending.get()
    }
}

/// The running thread was killed while it was suspended, and has to [unwind](Self::unwind).
///
/// The unwinder needs thousands of instructions for each stack frame, and twice as many if the frame has something to
/// drop. The functions in which most threads wait therefore clean up and return this error before they unwind.
#[must_use = "a killed thread must unwind"]
pub(crate) struct Killed;

impl Killed {
    /// Unwinds the running thread. This does not invoke the panic hook.
    #[inline(always)]
    pub(crate) fn unwind(self) -> ! {
        resume_unwind(Box::new(Dying))
    }
}

impl Core {
    /// Kills all threads that belong to `incarnation`. If the caller is one of them, this does not return, unless
    /// the caller is unwinding or running an observer. An observer finishes before its thread is unwound.
    pub(crate) fn crash(&self, incarnation: Incarnation) {
        {
            let mut table = self.threads.borrow_mut();
            let ThreadTable { slots, ready, paused, .. } = &mut *table;
            paused.retain(|paused| *paused != incarnation);
            for slot in slots.iter_mut() {
                if slot.status != Status::Free && slot.incarnation == Some(incarnation) {
                    slot.status = Status::Dying;
                    self.kills.are_pending.set(true);
                }
            }
            ready.retain(|slot| slots[slot as usize].status == Status::Ready);
            if self.config.record {
                table.pass_cause_to_dying(self.running.slot(), incarnation);
            }
        }
        // Threads from outside the node may be waiting in a direct call to it (`Node::visit`).
        self.wake_visitors_of(incarnation);
        self.mix(u64::from(incarnation.number)); // The crash is part of the run's hash.

        // Let the scheduler unwind the threads now or, if switching is not allowed here, at the next opportunity.
        self.preemption.request_housekeeping();
        if self.kills.are_pending() && !self.must_not_switch() {
            self.suspend();
        }
    }

    /// Kills and unwinds all remaining threads at the end of a run.
    pub(super) fn kill_all_threads(&self) {
        let mut table = self.threads.borrow_mut();
        table.ready.retain(|_| false);
        for slot in &mut table.slots {
            if slot.status != Status::Free {
                slot.status = Status::Dying;
            }
        }
        drop(table);
        self.kills.are_pending.set(true);
        self.unwind_dying_threads();
    }

    /// Returns true if the running thread is being unwound because its node has crashed or the run is over.
    #[inline]
    pub(crate) fn is_dying(&self) -> bool {
        self.kills.is_unwinding.get()
    }

    /// Unwinds every thread that is marked as dying, newest first.
    #[inline]
    pub(super) fn unwind_dying_threads(&self) {
        if self.kills.are_pending() {
            self.kills.are_pending.set(false);
            self.unwind_newest_first();
        }
    }

    #[cold]
    fn unwind_newest_first(&self) {
        let is_dying = |slot: u32| self.threads.borrow().slots[slot as usize].status == Status::Dying;
        let returns_if_killed = |slot: u32| self.threads.borrow().slots[slot as usize].returns_if_killed;
        let mut threads = self.threads.borrow().alive();
        while let Some(first) = threads.pop() {
            match (is_dying(first), returns_if_killed(first)) {
                (false, _) => {}
                (true, false) => self.unwind(first),

                // Consecutive threads that return normally share a single panic.
                (true, true) => while_panicking(|| {
                    self.unwind(first);
                    while let Some(next) = threads.pop_if(|next| !is_dying(*next) || returns_if_killed(*next)) {
                        if is_dying(next) {
                            self.unwind(next);
                        }
                    }
                }),
            }
        }
    }

    /// Unwinds the killed thread in `slot`. The caller is the scheduler's main loop, or another unwinding thread that
    /// needs a lock which this thread holds.
    pub(super) fn unwind(&self, slot: u32) {
        let fiber = self.threads.borrow_mut().slots[slot as usize].fiber.take();
        let Some(mut fiber) = fiber else {
            return; // An outer call is already unwinding this thread.
        };
        self.record_printed();

        // Save the caller's state, because the caller may itself be a thread that is being unwound.
        let outer_slot = self.running.slot();
        let outer_is_dying = self.is_dying();
        let outer_next_due = self.clock.next_due();
        let outer_draws = self.running.draws();

        // Resume the thread one last time. It sees that it has been killed, and unwinds or returns.
        self.running.set_slot(slot);
        self.running.set_draws(self.threads.borrow().slots[slot as usize].draws);
        self.kills.is_unwinding.set(true);
        self.clock.set_next_due(0); // Forces every preemption point to take the slow path.
        self.kills.counters.reset();
        let ended = fiber.resume();
        self.record_printed();
        assert!(ended, "a dying thread was suspended again");
        self.finish(slot, fiber);

        self.running.set_slot(outer_slot);
        self.kills.is_unwinding.set(outer_is_dying);
        self.clock.set_next_due(outer_next_due);
        self.running.set_draws(outer_draws);
    }

    /// Unwinds the running thread after it has been killed. Does nothing if the OS thread is already panicking, in
    /// which case the thread can return normally instead.
    pub(super) fn unwind_unless_panicking(&self) {
        if !std::thread::panicking() {
            Killed.unwind();
        }
    }
}

/// Calls `f` while `std::thread::panicking()` is true, by running it in a destructor during a short unwinding.
fn while_panicking(f: impl FnOnce()) {
    let _ = catch_unwind(AssertUnwindSafe(|| {
        let _call = DropGuard::new((), |()| f());
        Killed.unwind()
    }));
}
