//! Implements std's `Mutex` and `RwLock`, including poisoning, on top of labsim's `sync`.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::atomic::Ordering;
use std::sync::{LockResult, PoisonError, TryLockError, TryLockResult};

use crate::dispatch;
use crate::sync::atomic::AtomicBool;
use crate::sync::{self, Locked, Timeout, Unobserved};

/// A lock with the same API as `std::sync::Mutex`.
pub struct Mutex<T: ?Sized> {
    pub(super) poison: Poison,
    pub(super) inner: Unobserved<T>,
}

/// A reader-writer lock with the same API as `std::sync::RwLock`.
pub struct RwLock<T: ?Sized> {
    poison: Poison,
    inner: sync::RwLock<T>,
}

/// A guard that gives access to the data in a [`Mutex`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released immediately"]
pub struct MutexGuard<'a, T: ?Sized> {
    _section: Section<'a>,
    pub(super) lock: &'a Mutex<T>,
    pub(super) held: Locked<'a, T>,
}

/// A guard that gives read access to the data in an [`RwLock`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released immediately"]
pub struct RwLockReadGuard<'a, T: ?Sized>(sync::MappedRwLockReadGuard<'a, T>);

/// A guard that gives write access to the data in an [`RwLock`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released immediately"]
pub struct RwLockWriteGuard<'a, T: ?Sized> {
    _section: Section<'a>,
    held: sync::RwLockWriteGuard<'a, T>,
}

pub(super) struct Poison(AtomicBool);

/// Poisons a lock when dropped, if a panic began while the lock was held. It must be a guard's first field, so that it
/// is dropped before the lock is released.
struct Section<'a>(Option<&'a Poison>);

impl Poison {
    fn is_set(&self) -> bool {
        self.0.quietly(|flag| flag.load(Ordering::Relaxed))
    }

    pub(super) fn check<V>(&self, value: V) -> LockResult<V> {
        if self.is_set() { Err(PoisonError::new(value)) } else { Ok(value) }
    }

    fn begin(&self) -> Section<'_> {
        Section((!dispatch::panicking()).then_some(self))
    }
}

impl Drop for Section<'_> {
    fn drop(&mut self) {
        if let Some(poison) = self.0.filter(|_| dispatch::panicking()) {
            poison.0.quietly(|flag| flag.store(true, Ordering::Relaxed));
        }
    }
}

impl<T: ?Sized> Mutex<T> {
    /// Acquires the lock, blocking until it is available. If the lock is poisoned, the error contains the guard.
    #[track_caller]
    pub fn lock(&self) -> LockResult<MutexGuard<'_, T>> {
        self.guard(self.inner.take(Timeout::Never))
    }

    /// Tries to acquire the lock without blocking.
    #[track_caller]
    pub fn try_lock(&self) -> TryLockResult<MutexGuard<'_, T>> {
        Ok(self.guard(Some(self.inner.take(Timeout::Zero).ok_or(TryLockError::WouldBlock)?))?)
    }

    fn guard<'a>(&'a self, held: Locked<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        self.poison.check(MutexGuard { _section: self.poison.begin(), lock: self, held })
    }
}

impl<T: ?Sized> RwLock<T> {
    /// Acquires a read lock. If the lock is poisoned, the error contains the guard.
    #[track_caller]
    pub fn read(&self) -> LockResult<RwLockReadGuard<'_, T>> {
        self.poison.check(reader(self.inner.read()))
    }

    /// Tries to acquire a read lock without blocking.
    #[track_caller]
    pub fn try_read(&self) -> TryLockResult<RwLockReadGuard<'_, T>> {
        Ok(self.poison.check(reader(self.inner.try_read().ok_or(TryLockError::WouldBlock)?))?)
    }

    /// Acquires the write lock. If the lock is poisoned, the error contains the guard.
    #[track_caller]
    pub fn write(&self) -> LockResult<RwLockWriteGuard<'_, T>> {
        self.writer(self.inner.write())
    }

    /// Tries to acquire the write lock without blocking.
    #[track_caller]
    pub fn try_write(&self) -> TryLockResult<RwLockWriteGuard<'_, T>> {
        Ok(self.writer(self.inner.try_write().ok_or(TryLockError::WouldBlock)?)?)
    }

    fn writer<'a>(&'a self, held: sync::RwLockWriteGuard<'a, T>) -> LockResult<RwLockWriteGuard<'a, T>> {
        self.poison.check(RwLockWriteGuard { _section: self.poison.begin(), held })
    }
}

/// Converts a read guard to a mapped guard, which is covariant in `T` like std's read guard.
fn reader<T: ?Sized>(guard: sync::RwLockReadGuard<'_, T>) -> RwLockReadGuard<'_, T> {
    RwLockReadGuard(sync::RwLockReadGuard::map(guard, |data| data))
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// Atomically downgrades to a read guard, so no other writer can acquire the lock in between.
    #[track_caller]
    pub fn downgrade(guard: Self) -> RwLockReadGuard<'a, T> {
        reader(sync::RwLockWriteGuard::downgrade(guard.held))
    }
}

macro_rules! lock {
    ($lock:ident, $new:path, $peek:ident) => {
        impl<T> $lock<T> {
            /// Creates a lock in the unlocked state.
            pub const fn new(value: T) -> Self {
                Self { poison: Poison(AtomicBool::new(false)), inner: $new(value) }
            }

            /// Consumes the lock and returns its value. If the lock is poisoned, the error contains the value.
            pub fn into_inner(self) -> LockResult<T> {
                self.poison.check(self.inner.data.into_inner())
            }
        }

        impl<T: ?Sized> $lock<T> {
            /// Returns a mutable reference to the value, without locking. If the lock is poisoned, the error holds the
            /// reference.
            pub fn get_mut(&mut self) -> LockResult<&mut T> {
                self.poison.check(sync::for_writing(self.inner.data.get_mut()))
            }

            /// Returns true if a thread panicked while holding the lock exclusively.
            #[track_caller]
            pub fn is_poisoned(&self) -> bool {
                self.poison.0.load(Ordering::Relaxed)
            }

            /// Clears the poisoned state, indicating that the data is consistent again.
            #[track_caller]
            pub fn clear_poison(&self) {
                self.poison.0.store(false, Ordering::Relaxed);
            }
        }

        sync::impl_default_and_from!($lock);

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $lock<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let mut fields = f.debug_struct(stringify!($lock));
                // Formatting the data may perform simulator operations and switch threads, so acquire the lock through
                // the scheduler.
                match self.$peek() {
                    Ok(data) => fields.field("data", &data),
                    Err(TryLockError::Poisoned(error)) => fields.field("data", error.get_ref()),
                    Err(TryLockError::WouldBlock) => fields.field("data", &format_args!("<locked>")),
                };
                fields.field("poisoned", &self.poison.is_set()).finish_non_exhaustive()
            }
        }

        impl<T: ?Sized> UnwindSafe for $lock<T> {}
        impl<T: ?Sized> RefUnwindSafe for $lock<T> {}
    };
}
lock!(Mutex, Unobserved::new, try_lock);
lock!(RwLock, sync::RwLock::new, try_read);

macro_rules! guard {
    ($guard:ident, $own:ident => $shared:expr $(, $unique:expr)?) => {
        impl<T: ?Sized> Deref for $guard<'_, T> {
            type Target = T;
            fn deref(&$own) -> &T {
                $shared
            }
        }

        $(impl<T: ?Sized> DerefMut for $guard<'_, T> {
            fn deref_mut(&mut $own) -> &mut T {
                $unique
            }
        })?

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $guard<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }

        impl<T: ?Sized + fmt::Display> fmt::Display for $guard<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }

        impl<T: ?Sized> UnwindSafe for $guard<'_, T> {}
        impl<T: ?Sized> RefUnwindSafe for $guard<'_, T> {}
    };
}
const OWNED: &str = "a wait owns the guard";
guard!(MutexGuard, self => self.held.as_ref().expect(OWNED), self.held.as_mut().expect(OWNED));
guard!(RwLockReadGuard, self => &self.0);
guard!(RwLockWriteGuard, self => &self.held, &mut self.held);
