//! Implements `FairMutex` and `ReentrantMutex`.
//!
//! `mutex_state.rs` decides which simulated thread gets the lock.

use std::panic::Location;
use std::time::Duration;

use super::acquire_and_release::{ENDLESS, LockRequest, MappedGuard};
use super::lock_macros::{
    HELD, Observable, acquire_methods, impl_guard_traits, impl_value_access, mapped_guard, release_methods,
};
use super::mutex_state::Exclusive;
use super::static_reset::{reject_if_used, reset_data};
use super::timed_lock_waits::Timeout;
use crate::dispatch;
use crate::time::Instant;

macro_rules! mutex {
    ($(#[$doc:meta])* $lock:ident, $guard:ident, $wanted:ident, $reset:ident) => {
        $(#[$doc])*
        pub struct $lock<T: ?Sized> {
            state: Exclusive,
            data: parking_lot::$lock<T>,
        }

        #[doc = concat!("A guard for a locked [`", stringify!($lock), "`]. Dropping it releases the lock.")]
        #[must_use = "if unused the lock is released immediately"]
        pub struct $guard<'a, T: ?Sized> {
            lock: &'a $lock<T>,
            held: Option<MappedGuard<'a, parking_lot::$guard<'a, T>>>,
        }

        impl<T> $lock<T> {
            /// Creates an unlocked mutex.
            pub const fn new(value: T) -> Self {
                Self { state: Exclusive::new(), data: parking_lot::$lock::new(value) }
            }
        }

        impl<T: ?Sized> $lock<T> {
            acquire_methods! {
                /// Acquires the lock, blocking until it is available.
                take -> $guard: lock, try_lock, try_lock_for, try_lock_until
            }

            /// Returns true if the lock is currently held.
            #[track_caller]
            pub fn is_locked(&self) -> bool {
                LockRequest::$wanted(&self.state).is_taken(|| self.data.is_locked())
            }

            #[track_caller]
            fn take(&self, timeout: Timeout) -> Option<MappedGuard<'_, parking_lot::$guard<'_, T>>> {
                let Self { state, data } = self;
                let lock = |time: Option<Duration>| time.map_or_else(|| data.try_lock(), |time| data.try_lock_for(time));
                LockRequest::$wanted(state).take(timeout, lock, &|| $reset(data.try_lock()))
            }
        }

        impl<T: ?Sized> Observable<T> for $lock<T> {}

        impl_value_access!($lock, data);
    };
}

mutex! {
    /// A mutex that is granted to threads in arrival order, like `parking_lot::FairMutex`.
    FairMutex, FairMutexGuard, Fair, reset_data
}
impl_guard_traits!(FairMutexGuard, mut);
release_methods!(FairMutexGuard, mutex -> FairMutex, take);
mapped_guard!(FairMutex, FairMutexGuard -> MappedFairMutexGuard, mut);

mutex! {
    /// A mutex that one thread can lock recursively, like `parking_lot::ReentrantMutex`.
    ReentrantMutex, ReentrantMutexGuard, Reentrant, reject_if_used
}
impl_guard_traits!(ReentrantMutexGuard);
release_methods!(ReentrantMutexGuard, remutex -> ReentrantMutex, take);
mapped_guard!(ReentrantMutex, ReentrantMutexGuard -> MappedReentrantMutexGuard);

impl<T: ?Sized> ReentrantMutex<T> {
    /// Returns true if the calling thread holds the lock.
    #[track_caller]
    pub fn is_owned_by_current_thread(&self) -> bool {
        let place = Location::caller();
        dispatch::in_simulation(|core| core.where_taken(self.state.serial(core, place)).is_some())
            .unwrap_or_else(|| self.data.is_owned_by_current_thread())
    }
}
