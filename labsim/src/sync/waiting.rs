//! How a simulated thread waits in a list, and takes a lock.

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

    /// What the running thread's clock shows when its wait ends; `None` if no clock ever does.
    #[inline]
    pub(crate) fn until(self, core: &Core) -> Option<u64> {
        match self {
            Timeout::Zero => Some(0),
            Timeout::After(timeout) => core.deadline(timeout),
            Timeout::Never => None,
        }
    }

    /// How long an OS thread waits: no machine counts to the greatest `Duration`.
    #[inline]
    pub(crate) fn in_machine_time(self) -> Duration {
        match self {
            Timeout::Zero => Duration::ZERO,
            Timeout::After(timeout) => real::machine_time(timeout),
            Timeout::Never => Duration::MAX,
        }
    }
}

/// A wait whose wake-up is passed on if its thread dies between being woken and running.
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

    /// The wait is over, and its thread runs.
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

/// Waits in `list` to be woken, until `until` at most. If the thread dies when it has been woken,
/// another one is woken instead.
pub(crate) fn wait_in(list: &WaitList, core: &Core, why: WaitKind, place: CallSite, until: Option<u64>) {
    let chosen = Chosen::new(list, core);
    let timed_out = core.wait(why, place, until);
    chosen.settle(timed_out);
}

/// Takes the lock with the number `serial`: tries, and waits in between until a time at most.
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

/// The thread to which a fair unlock has promised a lock, by its serial number; 0 if there is none.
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

    /// The wait of the running thread is over, or it dies: if it is the heir, no other thread waits for it any more.
    pub(super) fn arrive(&self, core: &Core) {
        if self.0.load(Ordering::Relaxed) == core.current_serial() {
            self.set(None);
        }
    }
}
