//! Locks, condition variables, barriers and atomics that the simulator controls. Their names and signatures match
//! parking_lot 0.13, or `std::sync` for the types that parking_lot does not provide. Some methods that are `const`
//! in those libraries, such as `get_mut`, are not `const` here.
//!
//! | Type | Modeled on | Purpose |
//! |---|---|---|
//! | [`Mutex`], [`Condvar`] | parking_lot | mutual exclusion, and waiting for a change |
//! | [`FairMutex`], [`ReentrantMutex`] | parking_lot | first-come, first-served locking; recursive locking |
//! | [`RwLock`], [`RecursiveRwLock`] | parking_lot | many readers or one writer |
//! | [`Once`] | parking_lot | one-time initialization |
//! | [`OnceLock`], [`LazyLock`] | std | a value that is initialized once |
//! | [`Barrier`] | std | making threads wait for each other |
//! | [`mod@atomic`], [`Arc`] | std | atomic values, and shared ownership |
//!
//! In a simulation, every operation on these types gives the scheduler a chance to switch threads. Outside a simulation
//! they forward to parking_lot and std, at the cost of one thread-local read.
//!
//! # Statics
//!
//! Statics of these types are reset for each run. There are two cases where that is impossible, and in both the second
//! run fails with a hint:
//!
//! - A lock's data can be reset only if it is `()`, a `bool`, an integer of up to 64 bits, an `f64`, a `String`, or an
//!   `Option` or `Vec` of one of these. For any other type, wrap the lock in a [`LazyLock`].
//! - If a static initially points to allocated memory and a run replaces the pointer, the pointer is not restored,
//!   because that run may have freed the memory. This applies both to an [`AtomicPtr`](atomic::AtomicPtr) and to an
//!   address stored in a 64-bit integer. Store the pointer from within the simulation's body instead of before the
//!   runs.
//!
//! Resetting a static does not reset any external state associated with it, such as a file descriptor, a `static mut`
//! or the global logger. For setup that must happen once per process, use std's `Once`, `OnceLock` or `LazyLock`.
//!
//! Runs that use statics execute one at a time, and OS threads may use the same statics only between runs. An OS thread
//! then sees the value that the last run left in a lock or atomic pointer. In any other atomic, it sees the combined
//! effect of all runs. If an OS thread stores to an atomic or mutably borrows a lock's data, the resulting value
//! becomes the initial value for later runs.
//!
//! Boundary: this module covers state shared between the threads of one world. See [`thread`](crate::thread) for
//! threads and [`channel`](crate::channel) for messages.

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

/// Implements `Debug` by printing only the type's name, so that the contents do not need to implement `Debug`.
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
pub(crate) use self::lock_macros::impl_default_and_from;
pub(crate) use self::mutex::{Locked, Unobserved};
pub use self::mutex::{MappedMutexGuard, Mutex, MutexGuard};
pub use self::mutex_variants::{
    FairMutex, FairMutexGuard, MappedFairMutexGuard, MappedReentrantMutexGuard, ReentrantMutex, ReentrantMutexGuard,
};
pub use self::once::{Once, OnceState};
pub use self::rwlock::{
    MappedRecursiveRwLockReadGuard, MappedRecursiveRwLockWriteGuard, MappedRwLockReadGuard, MappedRwLockWriteGuard,
    RecursiveRwLock, RecursiveRwLockGuard, RecursiveRwLockReadGuard, RecursiveRwLockUpgradableReadGuard,
    RecursiveRwLockWriteGuard, RwLock, RwLockGuard, RwLockReadGuard, RwLockUpgradableReadGuard, RwLockWriteGuard,
};
pub(crate) use self::static_reset::{for_writing, is_refused_reset};
pub(crate) use self::timed_lock_waits::{Timeout, wait_in};
