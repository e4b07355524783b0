//! Locks, condition variables, barriers and atomics that the simulator controls. They have the names and signatures of
//! parking_lot 0.12 or, where it has none, of `std::sync`.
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
//! A static of one of these types is reset for each run. In two cases that is not possible, and the second
//! run fails with a hint:
//!
//! - The data of a lock can be reset only if it is `()`, a `bool`, an integer of up to 64 bits, an `f64`, a `String`,
//!   or an `Option` or `Vec` of one of these. Put a lock with other data into a [`LazyLock`].
//! - A pointer to allocated memory that was stored before the runs is not restored once a run has replaced it, because
//!   that run may have freed the memory. This holds for an [`AtomicPtr`](atomic::AtomicPtr), and for an address in a
//!   64-bit integer. Store the pointer in the body.
//!
//! Whatever else a static stands for is not reset with it: a file descriptor, a `static mut`, a process's logger.
//! So guard set-up that must happen once in the process by std's `Once`, `OnceLock` or `LazyLock`.
//!
//! Runs that use statics take turns, and OS threads must not use the same statics meanwhile. Between runs they may.
//! They find in a lock or a pointer what the last run has left, and in another atomic the operations of all runs. After
//! they have stored into an atomic, or borrowed a lock's data mutably, later runs begin with the value that they leave.
//!
//! Boundary: shared state between threads of one world. Threads are in
//! [`thread`](crate::thread), messages in [`channel`](crate::channel).

mod acquire_and_release;
pub mod atomic;
mod barrier;
mod condvar;
mod lazy;
mod lock_macros;
mod monitor;
mod mutex;
mod mutex_state;
mod mutex_variants;
mod once;
mod rwlock;
mod rwlock_state;
mod static_reset;
mod timed_lock_waits;

pub use std::sync::{Arc, Weak};

/// Implements a `Debug` that prints only the type's name, so that its contents need not be `Debug`.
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

pub use self::acquire_and_release::{MappedGuard, assert_no_lock_held, brief_wait, last_section, locks_held};
pub use self::barrier::{Barrier, BarrierWaitResult};
pub use self::condvar::{Condvar, WaitTimeoutResult};
pub use self::lazy::{LazyLock, OnceLock};
pub(crate) use self::lock_macros::made_by_new;
pub(crate) use self::mutex::{Locked, Unobserved};
pub use self::mutex::{MappedMutexGuard, Mutex, MutexGuard};
pub use self::mutex_variants::{
    FairMutex, FairMutexGuard, MappedFairMutexGuard, MappedReentrantMutexGuard, ReentrantMutex, ReentrantMutexGuard,
};
pub use self::once::{Once, OnceState};
pub use self::rwlock::{
    MappedRwLockReadGuard, MappedRwLockWriteGuard, RwLock, RwLockGuard, RwLockReadGuard, RwLockUpgradableReadGuard,
    RwLockWriteGuard,
};
pub(crate) use self::static_reset::{for_writing, is_refused_reset};
pub(crate) use self::timed_lock_waits::{Timeout, wait_in};

macro_rules! constructors {
    ($($name:ident: $lock:ident),*) => {$(
        #[doc = concat!("The same as [`", stringify!($lock), "::new`].")]
        pub const fn $name<T>(value: T) -> $lock<T> {
            $lock::new(value)
        }
    )*};
}
constructors!(const_mutex: Mutex, const_fair_mutex: FairMutex, const_reentrant_mutex: ReentrantMutex, const_rwlock: RwLock);
