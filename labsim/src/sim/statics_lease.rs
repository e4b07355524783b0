//! Lets only one run at a time use the locks, condition variables and atomics that are stored in statics.
//!
//! Tests run in parallel, but a static, and any data that it guards, is shared by the whole process. A run therefore
//! acquires the *lease* when it first uses such a static, and holds it until the run ends. A single lease covers all
//! statics, so two runs cannot deadlock.
//!
//! `object_binding.rs` decides which objects need the lease.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// The run that holds the lease. This uses std's mutex for the same reason as `POOL` in `fiber.rs`.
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

/// Releases the lease if `run` holds it.
pub(super) fn release(run: u32) {
    let released = lock().take_if(|holder| *holder == run);
    if released.is_some() {
        RELEASED.notify_one();
    }
}
