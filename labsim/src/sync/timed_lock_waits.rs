//! Blocks a simulated thread until it is woken or gets a lock, with an optional time-out.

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

    /// Converts the time-out to a deadline on the running thread's clock, or to `None` if it never expires.
    #[inline]
    pub(crate) fn until(self, core: &Core) -> Option<u64> {
        match self {
            Timeout::Zero => Some(0),
            Timeout::After(timeout) => core.deadline(timeout),
            Timeout::Never => None,
        }
    }

    /// Converts the time-out to the real time that an OS thread waits. `Never` becomes `Duration::MAX`.
    #[inline]
    pub(crate) fn in_machine_time(self) -> Duration {
        match self {
            Timeout::Zero => Duration::ZERO,
            Timeout::After(timeout) => real::machine_time(timeout),
            Timeout::Never => Duration::MAX,
        }
    }
}

/// A guard that keeps a wake-up from being lost while a thread is in a wait list. If the thread is woken but killed
/// before it runs, dropping the guard wakes another waiter instead.
pub(super) struct Chosen<'a> {
    list: &'a WaitList,
    core: &'a Core,
    waiter: Waiter,
}

impl<'a> Chosen<'a> {
    /// Adds the running thread to `list` for the wait that it is about to begin, and returns the guard for that entry.
    pub(super) fn new(list: &'a WaitList, core: &'a Core) -> Self {
        Self { list, core, waiter: list.add(core) }
    }

    /// Consumes the guard after the wait has ended normally, without passing the wake-up on to another thread as a drop
    /// would. If the wait timed out, also removes the thread from the wait list.
    pub(super) fn settle(self, timed_out: bool) {
        if timed_out {
            self.list.remove(self.waiter);
        }
        std::mem::forget(self);
    }
}

impl Drop for Chosen<'_> {
    fn drop(&mut self) {
        // Unwound while waiting. If the entry is gone, this thread was chosen.
        if !self.list.remove(self.waiter) {
            self.list.wake_one(self.core);
        }
    }
}

/// Blocks in `list` until woken, or until the deadline `until`. If the thread dies after it was woken, another one is
/// woken instead.
pub(crate) fn wait_in(list: &WaitList, core: &Core, why: WaitKind, place: CallSite, until: Option<u64>) {
    let chosen = Chosen::new(list, core);
    let timed_out = core.wait(why, place, until);
    chosen.settle(timed_out);
}

/// Runs the retry loop by which a simulated thread takes a lock: calls `try_take`, and blocks in `wait` after each
/// failed try. Returns true once it has the lock, and false on a time-out. `serial` is the lock's serial number.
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

/// Reserves a lock after a fair unlock for the thread that has waited longest, so that no other thread takes it first.
/// It holds that thread's serial number, or 0 if there is no reservation.
pub(super) struct Heir(AtomicU32);

impl Heir {
    pub(super) const fn none() -> Self {
        Self(AtomicU32::new(0))
    }

    pub(super) fn set(&self, heir: Option<u32>) {
        self.0.store(heir.unwrap_or(0), Ordering::Relaxed);
    }

    #[inline]
    pub(super) fn is_awaited(&self) -> bool {
        self.0.load(Ordering::Relaxed) != 0
    }

    /// Ends the reservation that a fair unlock has made for the running thread, if there is one. Called when the thread
    /// stops waiting for the lock, or is killed.
    pub(super) fn arrive(&self, core: &Core) {
        if self.0.load(Ordering::Relaxed) == core.current_serial() {
            self.set(None);
        }
    }
}
