//! Blocks a simulated thread until it is woken or gets a lock, with an optional timeout.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::base::ids::CallSite;
use crate::real;
use crate::sim::{Core, WaitKind, WaitList, Waiter};
use crate::time::Instant;

/// How long an operation may wait.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timeout {
    Zero,
    After(Duration),
    Never,
}

impl Timeout {
    #[track_caller]
    pub(crate) fn at(deadline: Instant) -> Self {
        Self::After(deadline.saturating_duration_since(Instant::now()))
    }

    /// Converts the timeout to a deadline on the running thread's clock, or to `None` if it never expires.
    #[inline]
    pub(crate) fn until(self, core: &Core) -> Option<u64> {
        match self {
            Timeout::Zero => Some(0),
            Timeout::After(timeout) => core.deadline(timeout),
            Timeout::Never => None,
        }
    }

    /// Converts the timeout to the real time that an OS thread waits. `Never` becomes `Duration::MAX`.
    #[inline]
    pub(crate) fn in_real_time(self) -> Duration {
        match self {
            Timeout::Zero => Duration::ZERO,
            Timeout::After(timeout) => real::machine_time(timeout),
            Timeout::Never => Duration::MAX,
        }
    }
}

/// A guard that prevents a lost wakeup while a thread is on a wait list. If the thread is woken but then killed before
/// it runs, dropping the guard wakes another waiter instead.
pub(super) struct WakeupGuard<'a> {
    list: &'a WaitList,
    core: &'a Core,
    waiter: Waiter,
}

impl<'a> WakeupGuard<'a> {
    /// Adds the running thread to `list` just before it blocks, and returns a guard for the new entry.
    pub(super) fn new(list: &'a WaitList, core: &'a Core) -> Self {
        Self { list, core, waiter: list.add(core) }
    }

    /// Disarms the guard after the wait has ended normally, so that no other thread is woken. If the wait timed out,
    /// also removes the thread from the wait list.
    pub(super) fn disarm(self, timed_out: bool) {
        if timed_out {
            self.list.remove(self.waiter);
        }
        std::mem::forget(self);
    }
}

impl Drop for WakeupGuard<'_> {
    fn drop(&mut self) {
        // The thread is unwinding out of its wait. If it is no longer on the list, it has consumed a wakeup, which must
        // be forwarded to another waiter.
        let was_woken = !self.list.remove(self.waiter);
        if was_woken {
            self.list.wake_one(self.core);
        }
    }
}

/// Blocks on the wait list `list` until the thread is woken or the deadline `until` passes. If the thread is killed
/// after being woken, another waiter is woken instead.
pub(crate) fn wait_in(list: &WaitList, core: &Core, why: WaitKind, place: CallSite, until: Option<u64>) {
    let wakeup = WakeupGuard::new(list, core);
    match core.wait_from(core.now(), why, place, until) {
        Ok(timed_out) => wakeup.disarm(timed_out),
        Err(killed) => {
            drop(wakeup);
            killed.unwind()
        }
    }
}

/// The retry loop that a simulated thread uses to acquire a lock. Calls `try_take`, and blocks in `wait` after each
/// failed attempt. Returns true on success and false on timeout. `serial` is the lock's serial number.
#[inline]
pub(super) fn take(
    core: &Core,
    serial: u32,
    place: CallSite,
    timeout: Timeout,
    mut try_take: impl FnMut() -> bool,
    mut wait: impl FnMut(Option<u64>),
) -> bool {
    let until = timeout.until(core);
    loop {
        if try_take() {
            return true;
        }
        let must_not_wait = core.must_not_switch();
        let is_over = must_not_wait || until.is_some_and(|until| core.clock_now() >= until);
        if is_over && timeout != Timeout::Never {
            return false;
        }
        if must_not_wait {
            core.lock_while_unwinding(serial, place);
        } else {
            wait(until);
        }
    }
}

/// After a fair unlock, reserves the lock for the longest-waiting thread so that no other thread can acquire it first.
/// Contains that thread's serial number, or 0 if the lock is not reserved.
pub(super) struct Reservation(AtomicU32);

impl Reservation {
    pub(super) const fn none() -> Self {
        Self(AtomicU32::new(0))
    }

    pub(super) fn set(&self, reservation: Option<u32>) {
        self.0.store(reservation.unwrap_or(0), Ordering::Relaxed);
    }

    #[inline]
    pub(super) fn is_reserved(&self) -> bool {
        self.0.load(Ordering::Relaxed) != 0
    }

    /// Clears the reservation if it belongs to the running thread. Called when the thread stops waiting for the lock or
    /// is killed.
    pub(super) fn clear_if_own(&self, core: &Core) {
        if self.0.load(Ordering::Relaxed) == core.current_serial() {
            self.set(None);
        }
    }
}
