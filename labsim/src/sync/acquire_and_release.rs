//! Acquires and releases every kind of lock, both in a simulation and on OS threads.
//!
//! The data is always protected by a parking_lot lock. A simulated thread first obtains a [`Hold`] from the simulation,
//! and can then acquire the parking_lot lock without blocking. In other words, the simulation decides which thread gets
//! a lock, and parking_lot provides the memory safety.
//!
//! `mutex_state.rs` and `rwlock_state.rs` decide which simulated thread gets a lock.

use std::mem::DropGuard;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::mutex_state::Exclusive;
use super::rwlock_state::{Access, Shared};
use super::static_reset::Reset;
use super::timed_lock_waits::Timeout;
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::sim::{self, Core, Owner, Point};
use crate::{dispatch, real};

pub(super) const ENDLESS: &str = "a wait with no timeout should always acquire the lock";
pub(super) const FREE: &str =
    "a static lock is still held, either by an OS thread or by a thread left over from an earlier run";

/// A lock to acquire, together with the kind of access requested.
#[derive(Clone, Copy)]
pub(super) enum LockRequest<'a> {
    Plain(&'a Exclusive),
    Fair(&'a Exclusive),
    Reentrant(&'a Exclusive),
    Shared(&'a Shared, Access),
}

/// A guard that marks a lock as held in the simulation's bookkeeping until it is dropped. On OS threads it contains
/// `None` and does nothing.
pub(super) struct Hold<'a>(Option<LockRequest<'a>>);

/// A lock guard for a component of the locked data, returned by `map`. Dropping it releases the lock.
#[must_use = "if unused the lock is released immediately"]
pub struct MappedGuard<'a, D> {
    /// The guard of the underlying parking_lot lock. It must be dropped before `hold`, because dropping `hold` releases
    /// the lock in the simulation and may let another thread acquire it.
    pub(super) data: D,
    pub(super) hold: Hold<'a>,
}

impl<'a> LockRequest<'a> {
    /// Acquires the lock and returns its guard, or returns `None` if `timeout` expires first. Works both in a
    /// simulation and on an OS thread.
    ///
    /// `lock` tries to acquire the underlying parking_lot lock, either immediately or within the given time. `reset`
    /// restores the initial data the first time a run acquires a static lock.
    #[inline]
    #[track_caller]
    pub(super) fn take<D>(
        self,
        timeout: Timeout,
        lock: impl Fn(Option<Duration>) -> Option<D>,
        reset: &dyn Fn() -> Reset,
    ) -> Option<MappedGuard<'a, D>> {
        let mode = mode();
        if mode == Mode::Simulated {
            let hold = self.take_simulated(Location::caller(), timeout, reset)?;
            return Some(MappedGuard { data: lock(None).expect(FREE), hold });
        }
        self.parts().0.outside();
        let within = (timeout != Timeout::Zero).then(|| timeout.in_real_time());
        let data = if mode == Mode::Outside { lock(within) } else { take_real(|| lock(within)) };
        Some(MappedGuard { data: data?, hold: Hold(None) })
    }

    /// Returns the lock's `owner` and `is_stale` fields.
    #[inline]
    fn parts(self) -> (&'a Owner, &'a AtomicBool) {
        match self {
            Self::Plain(lock) | Self::Fair(lock) | Self::Reentrant(lock) => (&lock.owner, &lock.is_stale),
            Self::Shared(lock, _) => (&lock.owner, &lock.is_stale),
        }
    }

    fn take_simulated(self, place: CallSite, timeout: Timeout, reset: &dyn Fn() -> Reset) -> Option<Hold<'a>> {
        sim::with(|core| {
            if timeout != Timeout::Never {
                core.tries_lock();
            }
            core.point_of(Point::Lock, place);
            let hold = self.acquire(core, place, timeout)?;

            // A static lock may still contain data from an earlier run.
            let is_stale = self.parts().1;
            if is_stale.load(Ordering::Relaxed) {
                is_stale.store(false, Ordering::Relaxed);
                reset().report(core, place);
            }
            core.point_with_lock(place);
            Some(hold)
        })
    }

    /// Acquires the lock in the simulation's bookkeeping, without a preemption point. Returns `None` on timeout.
    #[inline(always)]
    pub(super) fn acquire(self, core: &Core, place: CallSite, timeout: Timeout) -> Option<Hold<'a>> {
        let is_taken = match self {
            Self::Reentrant(lock) => {
                let was_held = lock.take_again(core, place);
                if was_held {
                    return Some(Hold(Some(self)));
                }
                lock.take(core, place, timeout)
            }
            Self::Plain(lock) | Self::Fair(lock) => lock.take(core, place, timeout),
            Self::Shared(lock, access) => lock.take(core, place, access, timeout),
        };
        let hold = is_taken.then(|| Hold(Some(self)))?;
        if timeout == Timeout::Never {
            core.check_order(place); // Only untimed waits are checked, since a timed wait cannot deadlock.
        }
        Some(hold)
    }

    /// Returns true if the lock is held in a way that would block this request. On OS threads, this calls `outside`,
    /// which queries the underlying parking_lot lock.
    #[track_caller]
    pub(super) fn is_taken(self, outside: impl FnOnce() -> bool) -> bool {
        let place = Location::caller();
        dispatch::in_simulation(Core::tries_lock);
        dispatch::begin_operation(place);
        let simulated = |core: &Core| {
            self.parts().0.is_in(core)
                && match self {
                    Self::Plain(lock) | Self::Fair(lock) | Self::Reentrant(lock) => lock.is_taken(),
                    Self::Shared(lock, access) => lock.excludes(access),
                }
        };
        dispatch::in_simulation(simulated).unwrap_or_else(outside)
    }
}

/// Acquires a lock in a real-time run, where the thread can be paused or killed while it waits.
fn take_real<D>(lock: impl Fn() -> Option<D>) -> Option<D> {
    loop {
        real::check();
        let Some(data) = lock() else { return real::stay(None) };
        // This thread may have been paused or killed while it was waiting. If it was paused, it releases the lock so
        // that other threads can use it, and tries again once it is resumed.
        if !real::is_paused() {
            real::check_alive();
            return Some(data);
        }
    }
}

impl Hold<'_> {
    /// Releases the lock without letting another thread run. Returns the call site that acquired it, or `None` if the
    /// lock is reentrant and still held.
    #[inline]
    pub(super) fn release(&mut self, core: &Core, is_fair: bool) -> Option<CallSite> {
        match self.0.take()? {
            LockRequest::Plain(lock) | LockRequest::Reentrant(lock) => lock.release(core, is_fair),
            LockRequest::Fair(lock) => lock.release(core, true),
            LockRequest::Shared(lock, access) => Some(lock.release(core, access, is_fair)),
        }
    }

    /// Releases the lock in the simulation, and gives the scheduler a chance to switch threads.
    pub(super) fn unlock(&mut self, is_fair: bool) {
        dispatch::in_simulation(|core| {
            if core.config.rules.preempts_drops
                && let Some(place) = core.last_taken()
            {
                // If the thread is killed at this preemption point, the lock must still be released.
                let killed = DropGuard::new((), |()| _ = self.release(core, is_fair));
                core.point_with_lock(place);
                DropGuard::dismiss(killed);
            }
            if let Some(place) = self.release(core, is_fair) {
                core.settle_observed(place);
                core.point(place);
                core.offer_stall(place);
            }
        });
    }

    /// Tries to upgrade a simulated read lock to a write lock within `timeout`, and returns true on success. Always
    /// returns true on OS threads, where the outcome depends only on the parking_lot lock.
    pub(super) fn upgrade(&mut self, place: CallSite, timeout: Timeout) -> bool {
        let Some(LockRequest::Shared(lock, access)) = &mut self.0 else { return true };
        sim::with(|core| {
            core.tries_lock();
            core.point_of(Point::Lock, place);
            let is_upgraded = lock.upgrade(core, place, timeout);
            if is_upgraded {
                *access = Access::Write;
            }
            is_upgraded
        })
    }

    pub(super) fn downgrade(&mut self, to: Access) {
        if let Some(LockRequest::Shared(lock, access)) = &mut self.0 {
            sim::with(|core| lock.change(core, std::mem::replace(access, to), to));
        }
    }
}

impl Drop for Hold<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.0.is_some() {
            self.unlock(false);
        }
    }
}

/// Returns the source locations where the calling thread acquired the locks it currently holds, oldest first. The list
/// is always empty on OS threads, where locks are not tracked.
pub fn locks_held() -> Vec<&'static Location<'static>> {
    match mode() {
        Mode::Simulated => sim::with(Core::locks_held),
        Mode::Real | Mode::Outside => Vec::new(),
    }
}

/// Returns the source location where the calling thread's current or most recent critical section began. If the thread
/// has never held a lock, returns where it was spawned. Returns `None` on OS threads. Calling this does not count as a
/// simulator operation.
pub fn last_section() -> Option<&'static Location<'static>> {
    dispatch::in_simulation(Core::last_section).flatten()
}

/// Runs `wait`, exempting it from the rule that a thread must not block while holding a lock. This is meant for short
/// waits, such as a disk sync.
///
/// Use it in a library function that waits for one of the library's own threads, provided that the thread responds
/// quickly and acquires none of the caller's locks.
///
/// ```
/// use labsim::{Config, channel, simulate, sync::{self, Mutex}, thread};
/// simulate(Config::seed(1), || {
///     let (saved_tx, saved_rx) = channel::bounded(1);
///     thread::spawn("saver", move || saved_tx.send(()));
///     let store = Mutex::new(0);
///     let _held = store.lock();
///     sync::brief_wait(|| saved_rx.recv()).unwrap();
/// }).result.unwrap();
/// ```
pub fn brief_wait<T>(wait: impl FnOnce() -> T) -> T {
    let set = |waits_briefly| dispatch::in_simulation(|core| core.set_waits_briefly(waits_briefly));
    let outer = set(true).unwrap_or_default();
    let _restore = DropGuard::new((), |()| _ = set(outer));
    wait()
}

/// Fails the run if the calling thread holds a lock. Call this before waiting for another thread. `doing` is the verb
/// to use in the failure message, such as "sleeps". Does nothing on OS threads, or if the [`Rules`](crate::Rules) allow
/// waiting with a lock held.
#[track_caller]
pub fn assert_no_lock_held(doing: &str) {
    let place = Location::caller();
    if mode() == Mode::Simulated {
        sim::with(|core| core.no_lock_held(doing, place));
    }
}
