//! Implements the `std::sync::Condvar` API on top of labsim's `sync`. As in std, the wait methods take the guard by
//! value and return it.

use std::panic::Location;
use std::sync::LockResult;
use std::time::Duration;

use super::locks::MutexGuard;
use crate::dispatch;
use crate::sim::Core;
use crate::sync::{self, WaitTimeoutResult, opaque};
use crate::time::Instant;

/// A condition variable with the same API as `std::sync::Condvar`. If the lock is poisoned, the wait methods wrap their
/// result in a `PoisonError`.
#[derive(Default)]
pub struct Condvar(sync::Condvar);

type Timed<'a, T> = (MutexGuard<'a, T>, WaitTimeoutResult);

impl Condvar {
    /// Creates a condition variable.
    pub const fn new() -> Self {
        Self(sync::Condvar::new())
    }

    /// Releases the lock, waits to be notified, and reacquires the lock.
    #[track_caller]
    pub fn wait<'a, T: ?Sized>(&self, mut guard: MutexGuard<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        self.wait_once(&mut guard, None);
        guard.lock.poison.check(guard)
    }

    /// Waits for notifications until `condition` returns false for the locked data.
    #[track_caller]
    pub fn wait_while<'a, T: ?Sized, F: FnMut(&mut T) -> bool>(
        &self,
        mut guard: MutexGuard<'a, T>,
        mut condition: F,
    ) -> LockResult<MutexGuard<'a, T>> {
        while condition(&mut guard) {
            guard = self.wait(guard)?;
        }
        Ok(guard)
    }

    /// Waits up to `timeout` for a notification.
    #[track_caller]
    pub fn wait_timeout<'a, T: ?Sized>(
        &self,
        mut guard: MutexGuard<'a, T>,
        timeout: Duration,
    ) -> LockResult<Timed<'a, T>> {
        let result = self.wait_once(&mut guard, Some(timeout));
        guard.lock.poison.check((guard, result))
    }

    /// Waits until `condition` returns false for the locked data, or until `timeout` has passed in total.
    #[track_caller]
    pub fn wait_timeout_while<'a, T: ?Sized, F: FnMut(&mut T) -> bool>(
        &self,
        mut guard: MutexGuard<'a, T>,
        timeout: Duration,
        mut condition: F,
    ) -> LockResult<Timed<'a, T>> {
        let begun = Instant::now();
        while condition(&mut guard) {
            let Some(left) = timeout.checked_sub(begun.elapsed()) else {
                return Ok((guard, WaitTimeoutResult { timed_out: true }));
            };
            guard = self.wait_timeout(guard, left)?.0;
        }
        Ok((guard, WaitTimeoutResult { timed_out: false }))
    }

    #[track_caller]
    fn wait_once<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, timeout: Option<Duration>) -> WaitTimeoutResult {
        let is_spurious = dispatch::in_simulation(Core::wakes_spuriously) == Some(true);
        let timeout = if is_spurious { Some(Duration::ZERO) } else { timeout };
        let result = self.0.wait_with(&guard.lock.inner, &mut guard.held, &|_| {}, timeout, Location::caller(), None);
        WaitTimeoutResult { timed_out: result.timed_out && !is_spurious }
    }

    /// Wakes one waiting thread. In a simulation, the seed determines which one.
    #[track_caller]
    pub fn notify_one(&self) {
        self.0.notify_one();
    }

    /// Wakes all waiting threads.
    #[track_caller]
    pub fn notify_all(&self) {
        self.0.notify_all();
    }
}

opaque!(Condvar);
