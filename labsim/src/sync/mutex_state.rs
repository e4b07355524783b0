//! Tracks whether a simulated mutex is locked and which threads are waiting for it.
//!
//! A thread that finds the mutex locked blocks in the scheduler. Being woken does not give it the lock. It has to try
//! again, and another thread may have acquired the lock first. Only a fair unlock reserves the lock for the woken
//! thread.
//!
//! A simulation runs on a single OS thread, so these fields are never contended.

use std::mem::DropGuard;
use std::panic::Location;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};

use super::timed_lock_waits::{Reservation, Timeout, take, wait_in};
use crate::base::ids::CallSite;
use crate::sim::{Core, Owner, Sharing, WaitKind, WaitList};

const NO_USER: u32 = u32::MAX - 1;
const SHARED: u32 = u32::MAX;

/// The simulation's bookkeeping for a mutex.
pub(super) struct Exclusive {
    pub(super) owner: Owner,
    waiters: WaitList,
    /// The number of times the holder has acquired the lock, or 0 if the lock is free. Only a reentrant lock can exceed
    /// 1.
    depth: AtomicU32,
    reservation: Reservation,
    /// The serial number of the only thread that has asked for the lock so far, or else [`NO_USER`] or [`SHARED`].
    user: AtomicU32,
    /// Whether the lock is a static whose data has not yet been reset for this run.
    pub(super) is_stale: AtomicBool,
}

impl Exclusive {
    pub(super) const fn new() -> Self {
        Self {
            owner: Owner::new(),
            waiters: WaitList::new(),
            depth: AtomicU32::new(0),
            reservation: Reservation::none(),
            user: AtomicU32::new(NO_USER),
            is_stale: AtomicBool::new(false),
        }
    }

    /// Returns the number that identifies this lock within the run. The first time a run uses a static lock, this also
    /// clears any holder and waiters left over from an earlier run.
    #[inline]
    pub(super) fn serial(&self, core: &Core, place: CallSite) -> u32 {
        self.owner.enter(core, place, || {
            self.waiters.clear();
            self.depth.store(0, Relaxed);
            self.reservation.set(None);
            self.user.store(NO_USER, Relaxed);
            self.is_stale.store(true, Relaxed);
        })
    }

    pub(super) fn is_taken(&self) -> bool {
        self.depth.load(Relaxed) > 0 || self.reservation.is_reserved()
    }

    /// Tries to acquire the lock within `timeout`. Returns true on success.
    #[inline(always)]
    pub(super) fn take(&self, core: &Core, place: CallSite, timeout: Timeout) -> bool {
        let serial = self.serial(core, place);
        if self.user.load(Relaxed) != SHARED {
            self.note_user(core, serial);
        }
        // The first condition is a shortcut for the usual case, a plain `lock` of a free mutex.
        let is_free = timeout == Timeout::Never && !self.is_taken()
            || take(core, serial, place, timeout, || !self.is_taken(), |until| self.wait(core, serial, place, until));
        if is_free {
            self.depth.store(1, Relaxed);
            core.lock_taken(serial, place, Sharing::Exclusive);
        }
        is_free
    }

    #[cold]
    fn note_user(&self, core: &Core, serial: u32) {
        let (user, thread) = (self.user.load(Relaxed), core.running_serial());
        if user == NO_USER {
            self.user.store(thread, Relaxed);
            core.lock_is_private(serial);
        } else if user != thread {
            self.user.store(SHARED, Relaxed);
            core.lock_is_shared(serial);
        }
    }

    /// If the running thread already holds this reentrant lock, increments the lock count and returns true. Otherwise,
    /// returns false and changes nothing.
    pub(super) fn take_again(&self, core: &Core, place: CallSite) -> bool {
        let is_own = core.where_taken(self.serial(core, place)).is_some();
        self.depth.fetch_add(is_own.into(), Relaxed);
        is_own
    }

    #[cold]
    fn wait(&self, core: &Core, serial: u32, place: CallSite, until: Option<u64>) {
        if until.is_none() {
            core.report_relock(serial, place);
        }
        let _over = DropGuard::new((), |()| self.reservation.clear_if_own(core));
        wait_in(&self.waiters, core, WaitKind::Lock(serial, Sharing::Exclusive), place, until);
    }

    /// Decrements the lock count. If the lock is now free, wakes a waiter and returns the call site that acquired the
    /// lock.
    #[inline(always)]
    pub(super) fn release(&self, core: &Core, is_fair: bool) -> Option<CallSite> {
        let depth = self.depth.load(Relaxed) - 1;
        self.depth.store(depth, Relaxed);
        if depth > 0 {
            return None;
        }
        let taken = core.lock_released(self.serial(core, Location::caller()));
        if is_fair {
            self.reservation.set(self.waiters.call_oldest(core));
        } else if !self.waiters.is_empty() {
            self.waiters.wake_one(core);
        }
        Some(taken)
    }
}
