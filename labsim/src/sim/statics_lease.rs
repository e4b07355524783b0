//! Lets only one run at a time use the locks, condition variables and atomics that are stored in statics.
//!
//! Tests run side by side, and such an object exists only once, or guards data that does.
//! So a run takes the *lease* when it first touches one,
//! and keeps it to its end. There is one lease for all of them, so that two runs cannot wait for each other.
//!
//! `object_binding.rs` decides which objects need the lease.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The run that has the lease. The lock is std's, for the same reason as the lock of the stacks in `fiber.rs`.
static HOLDER: Mutex<Option<u32>> = Mutex::new(None);
static RELEASED: Condvar = Condvar::new();

fn lock() -> MutexGuard<'static, Option<u32>> {
    HOLDER.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn holder() -> Option<u32> {
    *lock()
}

/// Blocks the OS thread until `run` has the lease, which is the exclusive right to use statics.
pub(super) fn acquire(run: u32) {
    let holder = RELEASED.wait_while(lock(), |holder| holder.is_some_and(|holder| holder != run));
    *holder.unwrap_or_else(PoisonError::into_inner) = Some(run);
}

/// Gives up the exclusive right of `run` to use statics. Does nothing if `run` does not have it.
pub(super) fn release(run: u32) {
    let released = lock().take_if(|holder| *holder == run);
    if released.is_some() {
        RELEASED.notify_one();
    }
}
