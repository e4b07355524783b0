//! Implements `Monitor`, which pairs lock-protected state with a condition variable that signals changes to it.
//!
//! [`Once`](super::Once) and [`Barrier`](super::Barrier) are both built on it. The state is locked only for a few
//! instructions, never across a thread switch or while user code is running. A change wakes all waiting threads and
//! each rechecks the state, so no wakeup is lost if a woken thread is killed.

use std::panic::RefUnwindSafe;

use super::Condvar;
use super::timed_lock_waits::wait_in;
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::sim::{self, Core, WaitKind};

#[derive(Debug)]
pub(super) struct Monitor<S> {
    state: parking_lot::Mutex<S>,
    changed: Condvar,
}

impl<S> Monitor<S> {
    pub(super) const fn new(state: S) -> Self {
        Self { state: parking_lot::Mutex::new(state), changed: Condvar::new() }
    }

    /// Begins an operation on the monitor's state. The thread may be preempted here. Panics if the monitor belongs to
    /// another simulation.
    #[track_caller]
    pub(super) fn enter(&self, place: CallSite) {
        self.changed.enter(place);
    }

    /// Locks the monitor's state and calls `f` with it. `f` must not call user code, because a thread switch is not
    /// allowed while this lock is held.
    pub(super) fn with<R>(&self, f: impl FnOnce(&mut S) -> R) -> R {
        f(&mut self.state.lock())
    }

    /// Blocks until `decide` returns `Ok` for the monitor's state, and returns the contained value. If `decide` returns
    /// `Err` with a reason for waiting, the thread sleeps until the state changes and then tries again. `decide` may
    /// modify the state, but must not call user code.
    pub(super) fn wait_until<R>(&self, place: CallSite, mut decide: impl FnMut(&mut S) -> Result<R, WaitKind>) -> R {
        if mode() == Mode::Simulated {
            return sim::with(|core| {
                loop {
                    match self.with(&mut decide) {
                        Ok(decision) => return decision,
                        Err(why) => self.wait_simulated(core, why, place),
                    }
                }
            });
        }
        let mut state = self.state.lock();
        loop {
            if let Ok(decision) = decide(&mut state) {
                return decision;
            }
            // A thread that is already unwinding cannot be canceled again, so its destructors use the same plain wait
            // as a thread outside any world.
            let mode = if std::thread::panicking() { Mode::Outside } else { mode() };
            self.changed.wait_outside(mode, &mut state, None);
        }
    }

    fn wait_simulated(&self, core: &Core, why: WaitKind, place: CallSite) {
        if let WaitKind::Once(runner) = why {
            if core.must_not_switch() {
                core.await_while_unwinding(runner, why, place);
                return;
            }
            if runner == core.current_serial() {
                core.report_reinit(place);
            }
        }
        wait_in(&self.changed.waiters, core, why, place, None);
    }

    /// Wakes all waiters so that they recheck the state. This works even in a killed thread, which lets the waiters
    /// notice that it has died.
    pub(super) fn wake_all(&self) {
        self.changed.wake_all();
    }
}

// A panic cannot leave these types in an inconsistent state.
impl<S> RefUnwindSafe for Monitor<S> {}
impl RefUnwindSafe for Condvar {}
