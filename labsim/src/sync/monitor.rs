//! Implements `Monitor`: a locked state, and a condition variable on which threads wait for its changes.
//!
//! The common part of [`Once`](super::Once) and [`Barrier`](super::Barrier). The state is locked
//! for a few instructions, never across a switch and never while a student's code runs. Every
//! change wakes all threads that wait, and each checks the state again: so nothing is lost with a
//! thread that dies after it was woken.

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

    /// Prepares an operation on the monitor's shared state: takes a simulation step, at which the thread may be
    /// preempted, and panics if the monitor belongs to another simulation.
    #[track_caller]
    pub(super) fn enter(&self, place: CallSite) {
        self.changed.enter(place);
    }

    /// Locks the monitor's state and calls `f` with it. `f` must not call a student's code, since no other thread may
    /// run while this lock is held.
    pub(super) fn with<R>(&self, f: impl FnOnce(&mut S) -> R) -> R {
        f(&mut self.state.lock())
    }

    /// Blocks until the closure `decide` returns `Ok` for the monitor's state, and returns the value in it. After an
    /// `Err`, which names the reason to wait, the thread sleeps until the state changes and then tries again. `decide`
    /// may change the state, and must not call a student's code.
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
            // A destructor of a dead thread cannot be cancelled again: it waits like a thread
            // outside of any world.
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

    /// Wakes all waiters, so that they check the state again. Even a killed thread can call this, so others learn of
    /// its death.
    pub(super) fn wake_all(&self) {
        self.changed.wake_all();
    }
}

// No panic leaves these half changed.
impl<S> RefUnwindSafe for Monitor<S> {}
impl RefUnwindSafe for Condvar {}
