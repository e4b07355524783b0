//! Macros that generate the methods shared by all lock types and their guards.
//!
//! The macros expect a guard to have the fields `lock` and `held`. `held` is `None` while the lock is temporarily
//! released.
//!
//! The actual locking and unlocking is in `acquire_and_release.rs`.

use std::fmt;
use std::ops::{Deref, DerefMut};

use super::acquire_and_release::MappedGuard;
use super::static_reset::for_writing;
use crate::base::execution_mode::{Mode, mode};
use crate::sim;

pub(super) const HELD: &str = "a guard may only be used by the thread that holds the lock";

/// Runs `print`, which formats a lock for `Debug`, without letting any other simulated thread run. Formatting acquires
/// the underlying parking_lot lock directly, bypassing the simulation, so another thread would unexpectedly find it
/// locked.
pub(super) fn without_switching(print: impl FnOnce() -> fmt::Result) -> fmt::Result {
    if mode() == Mode::Simulated { sim::with(|core| core.observe(print)) } else { print() }
}

/// Implements `Default` and `From` for a lock type by calling its `new`.
macro_rules! impl_default_and_from {
    ($lock:ident) => {
        impl<T: Default> Default for $lock<T> {
            fn default() -> Self {
                Self::new(T::default())
            }
        }

        impl<T> From<T> for $lock<T> {
            fn from(value: T) -> Self {
                Self::new(value)
            }
        }
    };
}
pub(crate) use impl_default_and_from;

/// Implements the methods and traits that give access to a lock's value, such as `get_mut`, `into_inner` and `Debug`.
/// They forward to the parking_lot lock in the field `$data`.
macro_rules! impl_value_access {
    ($lock:ident, $($data:ident).+) => {
        impl<T: ?Sized> $lock<T> {
            /// Returns a mutable reference to the value. The borrow is exclusive, so no locking is needed.
            pub fn get_mut(&mut self) -> &mut T {
                super::for_writing(self.$($data).+.get_mut())
            }

            /// Returns a raw pointer to the value.
            pub fn data_ptr(&self) -> *mut T {
                let data = self.$($data).+.data_ptr();
                super::static_reset::note_store(data);
                data
            }
        }

        impl<T> $lock<T> {
            /// Consumes the lock and returns the value.
            pub fn into_inner(self) -> T {
                self.$($data).+.into_inner()
            }
        }

        crate::sync::impl_default_and_from!($lock);

        impl<T: ?Sized + std::fmt::Debug> std::fmt::Debug for $lock<T> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                super::lock_macros::without_switching(|| self.$($data).+.fmt(f))
            }
        }
    };
}
pub(super) use impl_value_access;

/// Generates the four methods that acquire a lock, such as `lock`, `try_lock`, `try_lock_for` and `try_lock_until`.
/// Each one calls the method `$take` with a different timeout.
macro_rules! acquire_methods {
    ($(#[$doc:meta])* $take:ident -> $guard:ident: $wait:ident, $try:ident, $for:ident, $until:ident) => {
        $(#[$doc])*
        #[inline]
        #[track_caller]
        pub fn $wait(&self) -> $guard<'_, T> {
            $guard { lock: self, held: Some(self.$take(Timeout::Never).expect(ENDLESS)) }
        }

        #[doc = concat!("Like [`Self::", stringify!($wait), "`], but returns `None` instead of blocking.")]
        #[track_caller]
        pub fn $try(&self) -> Option<$guard<'_, T>> {
            Some($guard { lock: self, held: Some(self.$take(Timeout::Zero)?) })
        }

        #[doc = concat!("Like [`Self::", stringify!($wait), "`], but gives up after `timeout`.")]
        #[track_caller]
        pub fn $for(&self, timeout: Duration) -> Option<$guard<'_, T>> {
            Some($guard { lock: self, held: Some(self.$take(Timeout::After(timeout))?) })
        }

        #[doc = concat!("Like [`Self::", stringify!($wait), "`], but gives up at `deadline`.")]
        #[track_caller]
        pub fn $until(&self, deadline: Instant) -> Option<$guard<'_, T>> {
            Some($guard { lock: self, held: Some(self.$take(Timeout::at(deadline))?) })
        }
    };
}
pub(super) use acquire_methods;

/// Generates the guard methods that release the lock fairly or temporarily, such as `unlock_fair`, `unlocked` and
/// `bump`. `$take` is the method used to reacquire the lock.
macro_rules! release_methods {
    ($guard:ident, $name:ident -> $lock:ident, $take:ident) => {
        impl<'a, T: ?Sized> $guard<'a, T> {
            /// Returns the lock that the guard belongs to.
            pub fn $name(guard: &Self) -> &'a $lock<T> {
                guard.lock
            }

            /// Releases the lock and hands it to the thread that has waited longest.
            pub fn unlock_fair(mut guard: Self) {
                let MappedGuard { data, mut hold } = guard.held.take().expect(HELD);
                guard.lock.end_section(&data);
                parking_lot::$guard::unlock_fair(data);
                hold.unlock(true);
            }

            /// Releases the lock while `f` runs, and reacquires it afterward.
            #[track_caller]
            pub fn unlocked<F: FnOnce() -> U, U>(guard: &mut Self, f: F) -> U {
                Self::released_by(guard, drop, f)
            }

            /// Hands the lock to the thread that has waited longest, runs `f`, and reacquires the lock.
            #[track_caller]
            pub fn unlocked_fair<F: FnOnce() -> U, U>(guard: &mut Self, f: F) -> U {
                Self::released_by(guard, Self::unlock_fair, f)
            }

            /// Temporarily yields the lock to a waiting thread, if there is one.
            #[track_caller]
            pub fn bump(guard: &mut Self) {
                Self::unlocked_fair(guard, || {});
            }

            #[track_caller]
            fn released_by<U>(guard: &mut Self, release: fn(Self), f: impl FnOnce() -> U) -> U {
                release(Self { lock: guard.lock, held: guard.held.take() });
                let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(f));
                guard.held = guard.lock.$take(Timeout::Never);
                result.unwrap_or_else(|payload| std::panic::resume_unwind(payload))
            }
        }
    };
}
pub(super) use release_methods;

/// Generates `map`, `try_map` and `try_map_or_err`, which convert a `$guard` into a `$mapped` guard for a component of
/// the locked data. `$guard` must define `parts` and `from_parts`, which disassemble and reassemble the guard.
macro_rules! map_methods {
    ($guard:ident -> $mapped:ident $(, $mut:tt)?) => {
        impl<'a, T: ?Sized> $guard<'a, T> {
            /// Creates a guard for the component of the data that `f` returns.
            pub fn map<U: ?Sized, F: FnOnce(&$($mut)? T) -> &$($mut)? U>(guard: Self, f: F) -> $mapped<'a, U> {
                let (_, MappedGuard { hold, $($mut)? data }) = Self::parts(guard);
                $(super::for_writing(&$mut *data);)?
                MappedGuard { data: parking_lot::$guard::map(data, f), hold }
            }

            /// Tries to create a guard for a component of the data. If `f` returns `None`, the original guard is
            /// returned in `Err`.
            pub fn try_map<U: ?Sized, F>(guard: Self, f: F) -> Result<$mapped<'a, U>, Self>
            where
                F: FnOnce(&$($mut)? T) -> Option<&$($mut)? U>,
            {
                let (rest, MappedGuard { hold, $($mut)? data }) = Self::parts(guard);
                $(super::for_writing(&$mut *data);)?
                match parking_lot::$guard::try_map(data, f) {
                    Ok(data) => Ok(MappedGuard { data, hold }),
                    Err(data) => Err(Self::from_parts(rest, MappedGuard { data, hold })),
                }
            }

            /// Tries to create a guard for a component of the data. If `f` fails, the original guard is returned along
            /// with the error.
            pub fn try_map_or_err<U: ?Sized, F, E>(guard: Self, f: F) -> Result<$mapped<'a, U>, (Self, E)>
            where
                F: FnOnce(&$($mut)? T) -> Result<&$($mut)? U, E>,
            {
                let mut error = None;
                let mapped = Self::try_map(guard, |data| f(data).map_err(|found| error = Some(found)).ok());
                mapped.map_err(|guard| (guard, error.expect("only an error leaves no part")))
            }
        }
    };
}
pub(super) use map_methods;

/// Defines the mapped guard type `$mapped`, and the `map` methods that create it from a `$guard`.
macro_rules! mapped_guard {
    ($lock:ident, $guard:ident -> $mapped:ident $(, $mut:tt)?) => {
        #[doc = concat!("A [`", stringify!($guard), "`] for a component of the locked data.")]
        pub type $mapped<'a, T> = MappedGuard<'a, parking_lot::$mapped<'a, T>>;

        impl<'a, T: ?Sized> $guard<'a, T> {
            fn parts(mut guard: Self) -> (&'a $lock<T>, MappedGuard<'a, parking_lot::$guard<'a, T>>) {
                assert!(!guard.lock.is_observed(), "the guard of an observed lock cannot be mapped; pass a reference");
                (guard.lock, guard.held.take().expect(HELD))
            }

            fn from_parts(lock: &'a $lock<T>, held: MappedGuard<'a, parking_lot::$guard<'a, T>>) -> Self {
                Self { lock, held: Some(held) }
            }
        }

        impl<T: ?Sized> $mapped<'_, T> {
            /// Releases the lock and hands it to the thread that has waited longest.
            pub fn unlock_fair(guard: Self) {
                let MappedGuard { data, mut hold } = guard;
                parking_lot::$mapped::unlock_fair(data);
                hold.unlock(true);
            }
        }

        super::lock_macros::map_methods!($guard -> $mapped $(, $mut)?);
        super::lock_macros::map_methods!($mapped -> $mapped $(, $mut)?);
    };
}
pub(super) use mapped_guard;

/// Implements `Deref`, `Debug` and `Display` for a guard by forwarding to its data. Pass `mut` to implement `DerefMut`
/// as well.
macro_rules! impl_guard_traits {
    ($guard:ident) => {
        impl<T: ?Sized> std::ops::Deref for $guard<'_, T> {
            type Target = T;
            #[inline]
            fn deref(&self) -> &T {
                &self.held.as_ref().expect(HELD).data
            }
        }

        impl<T: ?Sized + std::fmt::Debug> std::fmt::Debug for $guard<'_, T> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                (**self).fmt(f)
            }
        }

        impl<T: ?Sized + std::fmt::Display> std::fmt::Display for $guard<'_, T> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                (**self).fmt(f)
            }
        }
    };
    ($guard:ident, mut) => {
        impl_guard_traits!($guard);

        impl<T: ?Sized> std::ops::DerefMut for $guard<'_, T> {
            #[inline]
            fn deref_mut(&mut self) -> &mut T {
                self.held.as_mut().expect(HELD)
            }
        }
    };
}
pub(super) use impl_guard_traits;

/// Lets a guard pass the locked data to the lock's observer, a callback that runs at each unlock. Only a `Mutex` can
/// have an observer, so the default methods do nothing.
pub(super) trait Observable<T: ?Sized> {
    fn is_observed(&self) -> bool {
        false
    }

    /// Passes the data to the lock's observer callback, if it has one. A guard calls this at the end of each critical
    /// section, just before the lock is released.
    fn end_section(&self, _data: &T) {}
}

impl<D> MappedGuard<'_, D> {
    pub(super) fn parts(guard: Self) -> ((), Self) {
        ((), guard)
    }

    pub(super) fn from_parts((): (), guard: Self) -> Self {
        guard
    }
}

impl<D: Deref> Deref for MappedGuard<'_, D> {
    type Target = D::Target;
    fn deref(&self) -> &D::Target {
        &self.data
    }
}

impl<D: DerefMut> DerefMut for MappedGuard<'_, D> {
    #[inline]
    fn deref_mut(&mut self) -> &mut D::Target {
        for_writing(&mut *self.data)
    }
}

impl<D: fmt::Debug> fmt::Debug for MappedGuard<'_, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.data.fmt(f)
    }
}

impl<D: fmt::Display> fmt::Display for MappedGuard<'_, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.data.fmt(f)
    }
}
