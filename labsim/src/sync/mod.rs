//! Locks, conditions, barriers and atomics, with the names and signatures of
//! parking_lot 0.12 and, where it has none, of std's `sync`.
//!
//! | | like | |
//! |---|---|---|
//! | [`Mutex`], [`Condvar`] | parking_lot | one thread at a time, and waiting for a change |
//! | [`RwLock`] | parking_lot | many readers or one writer |
//! | [`Once`] | parking_lot | initialisation that runs once |
//! | [`OnceLock`] | std | a value that is made once |
//! | [`Barrier`] | std | threads that wait for each other |
//! | [`mod@atomic`], [`Arc`] | std | single words, and shared ownership |
//!
//! In a simulation each of their operations is a step at which another thread
//! may take over. Outside they are parking_lot's and std's own, behind one
//! thread-local read.
//!
//! Boundary: shared state between threads of one world. Threads are in
//! [`thread`](crate::thread), messages in [`channel`](crate::channel).

pub mod atomic;
mod barrier;
mod changing;
mod condvar;
mod mutex;
mod once;
mod rwlock;
mod waiting;

pub use std::sync::Arc;

/// Types of which a report shows only the name: what they hold need not be `Debug`.
macro_rules! opaque {
    ($($name:ident<$($parameter:tt),*>),*) => {$(
        impl<$($parameter),*> std::fmt::Debug for $name<$($parameter),*> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($name)).finish_non_exhaustive()
            }
        }
    )*};
}
pub(crate) use opaque;

/// What a lock has in common with the others: it owns a value.
macro_rules! owns_value {
    ($lock:ident) => {
        impl<T> $lock<T> {
            /// The value, with no need to lock: there is no other reference to the lock.
            pub fn get_mut(&mut self) -> &mut T {
                self.data.get_mut()
            }

            /// Consumes the lock and returns the value.
            pub fn into_inner(self) -> T {
                self.data.into_inner()
            }
        }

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

        impl<T: std::fmt::Debug> std::fmt::Debug for $lock<T> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.data.fmt(f)
            }
        }
    };
}
use owns_value;

pub use self::barrier::{Barrier, BarrierWaitResult};
pub use self::condvar::{Condvar, WaitTimeoutResult};
pub use self::mutex::{Mutex, MutexGuard, assert_no_lock_held, locks_held};
pub use self::once::{Once, OnceLock, OnceState};
pub use self::rwlock::{RwLock, RwLockGuard, RwLockReadGuard, RwLockWriteGuard};
pub(crate) use self::waiting::{Timeout, wait_in};
