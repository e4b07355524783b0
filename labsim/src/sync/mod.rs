//! Locks, conditions, barriers and atomics, with the names and signatures of
//! parking_lot 0.12 and, where it has none, of std's `sync`.
//!
//! | | like | |
//! |---|---|---|
//! | [`Mutex`], [`Condvar`] | parking_lot | one thread at a time, and waiting for a change |
//! | [`FairMutex`], [`ReentrantMutex`] | parking_lot | first come, first served; a lock that can be taken twice |
//! | [`RwLock`] | parking_lot | many readers or one writer |
//! | [`Once`] | parking_lot | initialisation that runs once |
//! | [`OnceLock`], [`LazyLock`] | std | a value that is made once |
//! | [`Barrier`] | std | threads that wait for each other |
//! | [`mod@atomic`], [`Arc`] | std | single words, and shared ownership |
//!
//! In a simulation each of their operations is a step at which another thread
//! may take over. Outside they are parking_lot's and std's own, behind one
//! thread-local read.
//!
//! # Statics
//!
//! On Linux, a static of one of these types begins anew with each run. There is one exception: the data of a lock can
//! be reset only if it is `()`, a `bool`, an integer of up to 64 bits, an `f64`, a `String`, or an `Option` or `Vec` of
//! one of these. With other data the second run fails, and says to put the lock into a [`LazyLock`].
//!
//! Runs that use statics take turns, and OS threads must not use the same ones meanwhile. Between runs they may: they
//! find in a lock what the last run has left, and in an atomic the operations of all runs. If they change the value,
//! later runs begin with that.
//!
//! Boundary: shared state between threads of one world. Threads are in
//! [`thread`](crate::thread), messages in [`channel`](crate::channel).

mod anew;
pub mod atomic;
mod barrier;
mod changing;
mod condvar;
mod exclusive;
mod guard;
mod hold;
mod lazy;
mod mutex;
mod once;
mod rwlock;
mod shared;
mod variants;
mod waiting;

pub use std::sync::{Arc, Weak};

/// Types of which a report shows only the name: what they hold need not be `Debug`.
macro_rules! opaque {
    ($($name:ident $(<$($parameter:tt),+>)?),*) => {$(
        impl$(<$($parameter),+>)? std::fmt::Debug for $name$(<$($parameter),+>)? {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.debug_struct(stringify!($name)).finish_non_exhaustive()
            }
        }
    )*};
}
pub(crate) use opaque;

pub(crate) use self::anew::CANNOT_RESET;
pub use self::barrier::{Barrier, BarrierWaitResult};
pub use self::condvar::{Condvar, WaitTimeoutResult};
pub(crate) use self::guard::made_by_new;
pub use self::hold::{MappedGuard, assert_no_lock_held, brief_wait, last_section, locks_held};
pub use self::lazy::{LazyLock, OnceLock};
pub(crate) use self::mutex::{Locked, Unobserved};
pub use self::mutex::{MappedMutexGuard, Mutex, MutexGuard};
pub use self::once::{Once, OnceState};
pub use self::rwlock::{
    MappedRwLockReadGuard, MappedRwLockWriteGuard, RwLock, RwLockGuard, RwLockReadGuard, RwLockUpgradableReadGuard,
    RwLockWriteGuard,
};
pub use self::variants::{
    FairMutex, FairMutexGuard, MappedFairMutexGuard, MappedReentrantMutexGuard, ReentrantMutex, ReentrantMutexGuard,
};
pub(crate) use self::waiting::{Timeout, wait_in};

macro_rules! constructors {
    ($($name:ident: $lock:ident),*) => {$(
        #[doc = concat!("The same as [`", stringify!($lock), "::new`].")]
        pub const fn $name<T>(value: T) -> $lock<T> {
            $lock::new(value)
        }
    )*};
}
constructors!(const_mutex: Mutex, const_fair_mutex: FairMutex, const_reentrant_mutex: ReentrantMutex, const_rwlock: RwLock);
