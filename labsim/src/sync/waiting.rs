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

/// A guard for a thread's entry in a wait list. If the thread is woken but dies before it runs, the guard's drop wakes
/// another waiter.
pub(super) struct Chosen<'a> {
    list: &'a WaitList,
    core: &'a Core,
    waiter: Waiter,
}

impl<'a> Chosen<'a> {
    /// Adds the running thread's next wait to `list`.
    pub(super) fn new(list: &'a WaitList, core: &'a Core) -> Self {
        Self { list, core, waiter: list.add(core) }
    }

    /// Disarms the guard after a normal end of the wait, so that it wakes no other waiter. Removes the list entry after
    /// a time-out.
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

/// Takes the lock numbered `serial`: calls `try_take`, and `wait` after each failed try. Returns false on a time-out.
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

/// The serial number of the thread for which a fair unlock has reserved the lock, or 0 if there is none.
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

    /// Clears the lock's reservation if it is for the running thread. Called when that thread stops waiting or dies.
    pub(super) fn arrive(&self, core: &Core) {
        if self.0.load(Ordering::Relaxed) == core.current_serial() {
            self.set(None);
        }
    }
}
