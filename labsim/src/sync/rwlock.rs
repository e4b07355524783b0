//! Implements `RwLock`, `RecursiveRwLock` and their guards. Each lock allows either many readers or one writer.
//!
//! `rwlock_state.rs` decides which simulated threads get the lock.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::time::Duration;

use super::acquire_and_release::{ENDLESS, LockRequest, MappedGuard};
use super::lock_macros::{HELD, Observable, acquire_methods, impl_value_access, mapped_guard, release_methods};
use super::rwlock_state::{Access, Shared};
use super::static_reset::reset_data;
use super::timed_lock_waits::Timeout;
use crate::time::Instant;
use crate::{dispatch, real};

/// Defines a read-write lock and its guards, which wrap the parking_lot types of the same names. `$access` is the mode
/// in which `read` acquires the lock, and `$waiting_writer` describes that mode.
macro_rules! rwlock {
    (
        $(#[$doc:meta])*
        $lock:ident, $access:expr, $waiting_writer:literal,
        $guard:ident: $read:ident, $write:ident, $upgradable:ident,
        $mapped_read:ident, $mapped_write:ident
    ) => {
        $(#[$doc])*
        pub struct $lock<T: ?Sized> {
            state: Shared,
            pub(crate) data: parking_lot::$lock<T>,
        }

        impl<T> $lock<T> {
            /// Creates an unlocked lock.
            pub const fn new(value: T) -> Self {
                Self { state: Shared::new(), data: parking_lot::$lock::new(value) }
            }
        }

        impl<T: ?Sized> $lock<T> {
            acquire_methods! {
                /// Acquires a read lock. Blocks while a writer holds the lock.
                #[doc = $waiting_writer]
                take_read -> $read:
                    read, try_read, try_read_for, try_read_until
            }

            #[track_caller]
            fn take_read(&self, timeout: Timeout) -> Option<MappedGuard<'_, parking_lot::$read<'_, T>>> {
                self.take($access, timeout, parking_lot::$lock::try_read, parking_lot::$lock::try_read_for)
            }

            acquire_methods! {
                /// Acquires the write lock. Blocks until there are no other readers or writers.
                take_write -> $write:
                    write, try_write, try_write_for, try_write_until
            }

            #[track_caller]
            fn take_write(&self, timeout: Timeout) -> Option<MappedGuard<'_, parking_lot::$write<'_, T>>> {
                self.take(Access::Write, timeout, parking_lot::$lock::try_write, parking_lot::$lock::try_write_for)
            }

            acquire_methods! {
                /// Acquires a read lock that can later be upgraded to a write lock. Only one thread at a time can
                /// hold an upgradable lock.
                take_upgradable -> $upgradable:
                    upgradable_read, try_upgradable_read, try_upgradable_read_for, try_upgradable_read_until
            }

            #[track_caller]
            fn take_upgradable(&self, timeout: Timeout) -> Option<MappedGuard<'_, parking_lot::$upgradable<'_, T>>> {
                let within = parking_lot::$lock::try_upgradable_read_for;
                self.take(Access::Upgradable, timeout, parking_lot::$lock::try_upgradable_read, within)
            }

            /// Returns true if any reader or writer currently holds the lock.
            #[track_caller]
            pub fn is_locked(&self) -> bool {
                LockRequest::Shared(&self.state, Access::Write).is_taken(|| self.data.is_locked())
            }

            /// Returns true if a writer currently holds the lock.
            #[track_caller]
            pub fn is_locked_exclusive(&self) -> bool {
                LockRequest::Shared(&self.state, Access::Read).is_taken(|| self.data.is_locked_exclusive())
            }

            #[inline]
            #[track_caller]
            fn take<'a, D>(
                &'a self,
                access: Access,
                timeout: Timeout,
                immediately: fn(&'a parking_lot::$lock<T>) -> Option<D>,
                within: fn(&'a parking_lot::$lock<T>, Duration) -> Option<D>,
            ) -> Option<MappedGuard<'a, D>> {
                let lock = |time: Option<Duration>| match time {
                    None => immediately(&self.data),
                    Some(time) => within(&self.data, time),
                };
                LockRequest::Shared(&self.state, access).take(timeout, lock, &|| reset_data(self.data.try_write()))
            }
        }

        impl<T: ?Sized> Observable<T> for $lock<T> {}

        /// A guard that gives read access to the data in the lock.
        pub type $read<'a, T> = $guard<'a, T, parking_lot::$read<'a, T>>;

        /// A guard that gives write access to the data in the lock.
        pub type $write<'a, T> = $guard<'a, T, parking_lot::$write<'a, T>>;

        /// A read guard that can be atomically upgraded to a write guard.
        pub type $upgradable<'a, T> = $guard<'a, T, parking_lot::$upgradable<'a, T>>;

        /// A guard that gives access to the data in the lock. Dropping it releases the lock.
        #[must_use = "if unused the lock is released immediately"]
        pub struct $guard<'a, T: ?Sized, D> {
            lock: &'a $lock<T>,
            held: Option<MappedGuard<'a, D>>,
        }

        impl<'a, T: ?Sized, D> $guard<'a, T, D> {
            #[track_caller]
            fn downgrade_by<E>(guard: Self, to: Access, downgrade: fn(D) -> E) -> $guard<'a, T, E> {
                let MappedGuard { data, mut hold } = guard.held.expect(HELD);
                hold.downgrade(to);
                let guard = $guard { lock: guard.lock, held: Some(MappedGuard { data: downgrade(data), hold }) };
                dispatch::begin_operation(Location::caller());
                guard
            }
        }

        impl<'a, T: ?Sized> $write<'a, T> {
            /// Atomically downgrades to a read guard, so no other writer can acquire the lock in between.
            #[track_caller]
            pub fn downgrade(guard: Self) -> $read<'a, T> {
                Self::downgrade_by(guard, Access::Read, parking_lot::$write::downgrade)
            }

            /// Atomically downgrades to an upgradable read guard, so no other writer can acquire the lock in between.
            #[track_caller]
            pub fn downgrade_to_upgradable(guard: Self) -> $upgradable<'a, T> {
                Self::downgrade_by(guard, Access::Upgradable, parking_lot::$write::downgrade_to_upgradable)
            }
        }

        impl<'a, T: ?Sized> $upgradable<'a, T> {
            /// Turns the upgradable read guard into an ordinary read guard.
            #[track_caller]
            pub fn downgrade(guard: Self) -> $read<'a, T> {
                Self::downgrade_by(guard, Access::Read, parking_lot::$upgradable::downgrade)
            }

            /// Waits until the other readers are done, and turns the upgradable read guard into a write guard.
            #[track_caller]
            pub fn upgrade(guard: Self) -> $write<'a, T> {
                Self::upgrade_within(guard, Timeout::Never).ok().expect(ENDLESS)
            }

            /// Upgrades to a write lock, calls `f` with the data, and downgrades again.
            #[track_caller]
            pub fn with_upgraded<R, F: FnOnce(&mut T) -> R>(&mut self, f: F) -> R {
                Self::upgraded_within(self, Timeout::Never, f).expect(ENDLESS)
            }

            /// Tries to upgrade to a write lock without blocking. On failure, returns the original guard in `Err`.
            #[track_caller]
            pub fn try_upgrade(guard: Self) -> Result<$write<'a, T>, Self> {
                Self::upgrade_within(guard, Timeout::Zero)
            }

            /// Like [`with_upgraded`](Self::with_upgraded), but returns `None` instead of blocking.
            #[track_caller]
            pub fn try_with_upgraded<R, F: FnOnce(&mut T) -> R>(&mut self, f: F) -> Option<R> {
                Self::upgraded_within(self, Timeout::Zero, f)
            }

            /// Tries to upgrade to a write lock within `timeout`. On failure, returns the original guard in `Err`.
            #[track_caller]
            pub fn try_upgrade_for(guard: Self, timeout: Duration) -> Result<$write<'a, T>, Self> {
                Self::upgrade_within(guard, Timeout::After(timeout))
            }

            /// Like [`with_upgraded`](Self::with_upgraded), but gives up after `timeout` and returns `None`.
            #[track_caller]
            pub fn try_with_upgraded_for<R, F: FnOnce(&mut T) -> R>(&mut self, timeout: Duration, f: F) -> Option<R> {
                Self::upgraded_within(self, Timeout::After(timeout), f)
            }

            /// Tries to upgrade to a write lock before `deadline`. On failure, returns the original guard in `Err`.
            #[track_caller]
            pub fn try_upgrade_until(guard: Self, deadline: Instant) -> Result<$write<'a, T>, Self> {
                Self::upgrade_within(guard, Timeout::at(deadline))
            }

            /// Like [`with_upgraded`](Self::with_upgraded), but gives up at `deadline` and returns `None`.
            #[track_caller]
            pub fn try_with_upgraded_until<R, F: FnOnce(&mut T) -> R>(&mut self, deadline: Instant, f: F) -> Option<R> {
                Self::upgraded_within(self, Timeout::at(deadline), f)
            }

            #[track_caller]
            fn upgrade_within(mut guard: Self, timeout: Timeout) -> Result<$write<'a, T>, Self> {
                let is_upgraded = guard.held.as_mut().expect(HELD).hold.upgrade(Location::caller(), timeout);
                if !is_upgraded {
                    return Err(guard);
                }
                let lock = guard.lock;
                let MappedGuard { data, hold } = guard.held.expect(HELD);
                real::stay(match parking_lot::$upgradable::try_upgrade_for(data, timeout.in_real_time()) {
                    Ok(data) => Ok($guard { lock, held: Some(MappedGuard { data, hold }) }),
                    Err(data) => Err($guard { lock, held: Some(MappedGuard { data, hold }) }),
                })
            }

            #[track_caller]
            fn upgraded_within<R>(guard: &mut Self, timeout: Timeout, f: impl FnOnce(&mut T) -> R) -> Option<R> {
                let upgraded = Self::upgrade_within(Self { lock: guard.lock, held: guard.held.take() }, timeout);
                let mut writer = upgraded.map_err(|reader| *guard = reader).ok()?;
                let result = catch_unwind(AssertUnwindSafe(|| f(&mut writer)));
                *guard = $write::downgrade_to_upgradable(writer);
                Some(result.unwrap_or_else(|payload| resume_unwind(payload)))
            }
        }

        impl<T: ?Sized, D: Deref<Target = T>> Deref for $guard<'_, T, D> {
            type Target = T;
            #[inline]
            fn deref(&self) -> &T {
                self.held.as_ref().expect(HELD)
            }
        }

        impl<T: ?Sized, D: DerefMut<Target = T>> DerefMut for $guard<'_, T, D> {
            #[inline]
            fn deref_mut(&mut self) -> &mut T {
                self.held.as_mut().expect(HELD)
            }
        }

        impl<T: ?Sized + fmt::Debug, D: Deref<Target = T>> fmt::Debug for $guard<'_, T, D> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }

        impl<T: ?Sized + fmt::Display, D: Deref<Target = T>> fmt::Display for $guard<'_, T, D> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }

        impl_value_access!($lock, data);
        release_methods!($read, rwlock -> $lock, take_read);
        release_methods!($write, rwlock -> $lock, take_write);
        release_methods!($upgradable, rwlock -> $lock, take_upgradable);
        mapped_guard!($lock, $read -> $mapped_read);
        mapped_guard!($lock, $write -> $mapped_write, mut);
    };
}

rwlock! {
    /// A reader-writer lock. Like `parking_lot::RwLock`, it is not poisoned by a panic.
    ///
    /// A thread that holds a read lock must not call `read` again. If a writer arrives between the two calls, the
    /// writer waits for the first read lock to be released, while the second call waits for the writer. A simulation
    /// reports this deadlock when it occurs, and a [`RecursiveRwLock`] avoids it. Relocking while holding the write
    /// lock, or requesting the write lock while holding a read lock, is reported immediately.
    ///
    /// Sleeping, receiving from a channel or making an RPC while holding either a read lock or a write lock fails the
    /// run, unless the [`Rules`](crate::Rules) allow it.
    ///
    /// ```
    /// use labsim::sync::{Arc, RwLock};
    /// use labsim::{Config, simulate, thread};
    /// let outcome = simulate(Config::seed(1), || {
    ///     let leader = Arc::new(RwLock::new("nobody"));
    ///     let theirs = Arc::clone(&leader);
    ///     let election = thread::spawn("election", move || *theirs.write() = "S2");
    ///     election.join().unwrap();
    ///     let (one, two) = (leader.try_read().unwrap(), leader.try_read().unwrap());
    ///     assert!(leader.try_write().is_none());
    ///     (*one, *two)
    /// });
    /// assert_eq!(outcome.result.unwrap(), ("S2", "S2"));
    /// ```
    RwLock, Access::Read, "Also blocks while a writer is waiting.",
    RwLockGuard: RwLockReadGuard, RwLockWriteGuard, RwLockUpgradableReadGuard,
    MappedRwLockReadGuard, MappedRwLockWriteGuard
}

rwlock! {
    /// An [`RwLock`] that one thread can lock for reading several times, like `parking_lot::RecursiveRwLock`. A steady
    /// stream of readers can starve the writers.
    RecursiveRwLock, Access::Recursive, "If readers already hold the lock, a waiting writer does not block this call.",
    RecursiveRwLockGuard: RecursiveRwLockReadGuard, RecursiveRwLockWriteGuard, RecursiveRwLockUpgradableReadGuard,
    MappedRecursiveRwLockReadGuard, MappedRecursiveRwLockWriteGuard
}
