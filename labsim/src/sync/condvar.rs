//! Conditions: wait until another thread notifies that something changed.
//!
//! In a simulation a wait ends only by a notification or a time-out. There are
//! no spurious wake-ups, as with parking_lot. Code should check its condition again
//! all the same: other threads run between the wake-up and the lock.
//!
//! Boundary: one condition. Its lock is in `mutex.rs`.

use std::panic::Location;
use std::time::Duration;

use super::mutex::MutexGuard;
use super::waiting::{Chosen, Timeout, enter};
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::real;
use crate::sim::{self, Home, WaitList, Why};
use crate::time::Instant;

/// A condition variable, as `parking_lot::Condvar`.
///
/// ```
/// use labsim::sync::{Arc, Condvar, Mutex};
/// use labsim::thread;
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let shared = Arc::new((Mutex::new(0), Condvar::new()));
///     let theirs = Arc::clone(&shared);
///     thread::spawn("counter", move || {
///         *theirs.0.lock() = 3;
///         theirs.1.notify_all();
///     });
///     let (number, changed) = &*shared;
///     let mut number = number.lock();
///     changed.wait_while(&mut number, |number| *number == 0);
///     *number
/// });
/// assert_eq!(outcome.result.unwrap(), 3);
/// ```
#[derive(Debug, Default)]
pub struct Condvar {
    pub(super) home: Home,
    /// Simulated threads that wait.
    pub(super) waiters: WaitList,
    /// Threads of a real world that wait.
    real_waiters: real::Waiters,
    /// Threads outside of any world that wait.
    condvar: parking_lot::Condvar,
}

/// Whether a wait ended because its time was up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WaitTimeoutResult {
    timed_out: bool,
}

impl WaitTimeoutResult {
    /// True if the time was up, and not because of a notification.
    pub fn timed_out(&self) -> bool {
        self.timed_out
    }
}

impl Condvar {
    /// A condition that no thread waits for.
    pub const fn new() -> Self {
        Self {
            home: Home::new(),
            waiters: WaitList::new(),
            real_waiters: real::Waiters::new(),
            condvar: parking_lot::Condvar::new(),
        }
    }

    /// Releases the lock, waits to be notified, and takes the lock again.
    #[track_caller]
    pub fn wait<T>(&self, guard: &mut MutexGuard<'_, T>) {
        self.wait_timeout(guard, None, Location::caller());
    }

    /// As [`wait`](Self::wait), but waits no longer than `timeout`. Taking the
    /// lock again may take longer.
    #[track_caller]
    pub fn wait_for<T>(&self, guard: &mut MutexGuard<'_, T>, timeout: Duration) -> WaitTimeoutResult {
        self.wait_timeout(guard, Some(timeout), Location::caller())
    }

    /// As [`wait`](Self::wait), but waits no longer than until `deadline`.
    #[track_caller]
    pub fn wait_until<T>(&self, guard: &mut MutexGuard<'_, T>, deadline: Instant) -> WaitTimeoutResult {
        // The clock is read without a step: waiting is one.
        let now = match mode() {
            Mode::Simulated => Instant::at(sim::with(sim::Core::clock_now)),
            Mode::Real | Mode::Outside => Instant::now(),
        };
        self.wait_timeout(guard, Some(deadline.saturating_duration_since(now)), Location::caller())
    }

    /// Waits for as long as `condition` holds of the data.
    #[track_caller]
    pub fn wait_while<T>(&self, guard: &mut MutexGuard<'_, T>, mut condition: impl FnMut(&mut T) -> bool) {
        let place = Location::caller();
        if mode() != Mode::Simulated {
            while condition(guard) {
                self.wait_timeout(guard, None, place);
            }
            return;
        }
        sim::with(|core| {
            core.point(place);
            while condition(guard) {
                let since = core.now();
                // The last check has found that the condition does not hold any more.
                let mut is_fulfilled = false;
                self.wait_simulated(guard, None, place, Why::Condition, &mut |data| {
                    let was_fulfilled = std::mem::replace(&mut is_fulfilled, !condition(data));
                    if was_fulfilled && is_fulfilled {
                        core.report_lost_wake_up(since, place);
                    }
                });
            }
        });
    }

    /// As [`wait_while`](Self::wait_while), for `timeout` in all at most. The
    /// result shows whether the condition still held then.
    #[track_caller]
    pub fn wait_while_for<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        condition: impl FnMut(&mut T) -> bool,
        timeout: Duration,
    ) -> WaitTimeoutResult {
        let deadline = Instant::now().checked_add(timeout);
        self.wait_while_deadline(guard, condition, deadline, Location::caller())
    }

    /// As [`wait_while_for`](Self::wait_while_for), until `deadline` at most.
    #[track_caller]
    pub fn wait_while_until<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        condition: impl FnMut(&mut T) -> bool,
        deadline: Instant,
    ) -> WaitTimeoutResult {
        self.wait_while_deadline(guard, condition, Some(deadline), Location::caller())
    }

    fn wait_while_deadline<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: impl FnMut(&mut T) -> bool,
        deadline: Option<Instant>,
        place: CallSite,
    ) -> WaitTimeoutResult {
        while condition(guard) {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            if left == Some(Duration::ZERO) || self.wait_timeout(guard, left, place).timed_out {
                return WaitTimeoutResult { timed_out: condition(guard) };
            }
        }
        WaitTimeoutResult { timed_out: false }
    }

    /// Wakes one waiting thread, in a simulation one chosen by the seed.
    /// Returns whether there was one.
    #[track_caller]
    pub fn notify_one(&self) -> bool {
        self.notify(|| match mode() {
            Mode::Simulated => sim::with(|core| self.waiters.wake_one(core)),
            Mode::Real | Mode::Outside => self.real_waiters.wake_one() || self.condvar.notify_one(),
        })
    }

    /// Wakes all waiting threads. Returns how many there were.
    #[track_caller]
    pub fn notify_all(&self) -> usize {
        self.notify(|| self.wake_all())
    }

    #[track_caller]
    fn notify<R: Default>(&self, wake: impl FnOnce() -> R) -> R {
        let place = Location::caller();
        let is_simulated = mode() == Mode::Simulated;
        if is_simulated && sim::with(|core| core.is_muted(place)) {
            return R::default();
        }
        enter(&self.home, place);
        let woken = wake();
        if is_simulated {
            sim::with(|core| core.point(place));
        }
        woken
    }

    /// Wakes all waiting threads. Unlike a notification this is no step, and also has an effect if
    /// a dead thread calls it.
    pub(super) fn wake_all(&self) -> usize {
        match mode() {
            Mode::Simulated => sim::with(|core| self.waiters.wake_all(core)),
            Mode::Real | Mode::Outside => self.real_waiters.wake_all() + self.condvar.notify_all(),
        }
    }

    /// Waits on an OS thread, in the way of `mode`. Returns whether the time was up.
    pub(super) fn wait_outside<T>(
        &self,
        mode: Mode,
        data: &mut parking_lot::MutexGuard<'_, T>,
        timeout: Option<Duration>,
    ) -> bool {
        if mode == Mode::Real {
            return self.real_waiters.wait(data, timeout.map(real::machine_time));
        }
        let for_ever = Duration::MAX; // No machine counts as far.
        self.condvar.wait_for(data, timeout.unwrap_or(for_ever)).timed_out()
    }

    fn wait_timeout<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        timeout: Option<Duration>,
        place: CallSite,
    ) -> WaitTimeoutResult {
        let timed_out = match mode() {
            Mode::Simulated => self.wait_simulated(guard, timeout, place, Why::Condvar, &mut |_| {}),
            mode => {
                self.home.outside();
                guard.mutex.observe(guard);
                // Not in the guard: a thread that is killed while it waits is in no critical
                // section.
                let mut data = guard.data.take().expect("the guard's own thread waits");
                let timed_out = self.wait_outside(mode, &mut data, timeout);
                guard.data = Some(data);
                timed_out
            }
        };
        WaitTimeoutResult { timed_out }
    }

    /// Waits. `check` is called now and then while a thread waits without a time-out, with the lock
    /// held and no other thread running; see `sim/stuck.rs`. Returns whether the time was up.
    fn wait_simulated<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        timeout: Option<Duration>,
        place: CallSite,
        why: Why,
        check: &mut dyn FnMut(&mut T),
    ) -> bool {
        sim::with(|core| {
            self.home.in_simulation(core, place);
            if core.is_muted(place) && timeout.is_some() {
                return true; // A destructor of a dead thread must not wait.
            }
            // A thread that changes the condition without the lock, and notifies,
            // may do so just now, and wake no thread.
            core.point(place);
            // Between here and `wait` no other thread runs: a notification that comes after the
            // lock is released finds this one in the list.
            let mut chosen = Chosen::new(&self.waiters, core);
            let mutex = guard.mutex;
            let data = guard.data.take().expect("the guard's own thread waits");
            mutex.unlock_simulated(core, data);
            let until = timeout.and_then(|timeout| core.deadline(timeout));
            let since = core.now();
            let timed_out = loop {
                let timed_out = core.wait_from(since, why, place, until);
                if !core.was_woken_to_check() {
                    break timed_out;
                }
                // The scheduler woke this thread at a moment when no other could
                // run, and none runs until this one waits again: no notification
                // can come meanwhile, and be missed.
                chosen.settle(true);
                core.observe(|| mutex.check_alone(check));
                if core.has_failed() {
                    core.stop_here(place);
                }
                chosen = Chosen::new(&self.waiters, core);
            };
            if timed_out {
                chosen.settle(true);
                guard.data = mutex.lock_simulated(core, place, Timeout::Never);
            } else {
                // A thread that dies before it has the lock passes its
                // notification on.
                guard.data = mutex.lock_simulated(core, place, Timeout::Never);
                chosen.settle(false);
            }
            timed_out
        })
    }
}
