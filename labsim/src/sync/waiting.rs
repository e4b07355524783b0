//! How a simulated thread waits in a list, and takes a lock.
//!
//! Boundary: the thread that waits. The lock, condition or channel that it waits for wakes it.

use std::time::Duration;

use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::sim::{self, Core, Home, WaitList, Waiter, Why};
use crate::{dispatch, real};

/// How long an operation may wait.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timeout {
    Zero,
    After(Duration),
    Never,
}

impl Timeout {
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
    pub(crate) fn in_machine_time(self) -> Duration {
        match self {
            Timeout::Zero => Duration::ZERO,
            Timeout::After(timeout) => real::machine_time(timeout),
            Timeout::Never => Duration::MAX,
        }
    }
}

/// Takes a step with an object, and checks that it belongs to the caller's world.
#[inline]
#[track_caller]
pub(super) fn enter(home: &Home, place: CallSite) {
    dispatch::step(place);
    match mode() {
        Mode::Simulated => _ = sim::with(|core| home.in_simulation(core, place)),
        Mode::Real | Mode::Outside => home.outside(),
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
pub(crate) fn wait_in(list: &WaitList, core: &Core, why: Why, place: CallSite, until: Option<u64>) {
    let chosen = Chosen::new(list, core);
    let timed_out = core.wait(why, place, until);
    chosen.settle(timed_out);
}

/// Takes the lock with the number `serial`: tries, and waits in between until a time at most.
#[inline]
pub(super) fn take<D>(
    core: &Core,
    serial: u32,
    place: CallSite,
    timeout: Timeout,
    mut try_take: impl FnMut() -> Option<D>,
    mut wait: impl FnMut(Option<u64>),
) -> Option<D> {
    let until = timeout.until(core);
    loop {
        if let Some(data) = try_take() {
            if timeout == Timeout::Never {
                core.check_order(place); // A thread that gives up in time blocks no other for ever.
            }
            return Some(data);
        }
        let must_not_wait = core.must_not_switch();
        let is_over = must_not_wait || until.is_some_and(|until| core.clock_now() >= until);
        if is_over && timeout != Timeout::Never {
            return None;
        }
        if must_not_wait {
            core.lock_while_unwinding(serial, place);
        } else {
            wait(until);
        }
    }
}
