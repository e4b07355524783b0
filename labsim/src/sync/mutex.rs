//! Implements `Mutex`, which can pass its data to an observer callback on every unlock.
//!
//! `mutex_state.rs` decides which simulated thread gets a mutex.

use std::ops::DerefMut;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::acquire_and_release::{ENDLESS, LockRequest, MappedGuard};
use super::lock_macros::{
    HELD, Observable, acquire_methods, impl_guard_traits, impl_value_access, mapped_guard, release_methods,
};
use super::mutex_state::Exclusive;
use super::static_reset::reset_data;
use super::timed_lock_waits::Timeout;
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::sim::{self, Core, section_probe};
use crate::time::Instant;
use crate::watch::Watch;
use crate::{dispatch, real};

type Show<T> = Box<dyn FnMut(&T, &Watch) + Send>;

/// A callback that receives a mutex's data on every unlock, together with the handle it uses to publish values.
struct Observer<T: ?Sized> {
    /// The observer's callback. Its lock is never contended, since only the holder of the mutex calls it.
    show: parking_lot::Mutex<Show<T>>,
    /// The handle that the callback uses to publish values to the run's listeners. The values are attributed to the
    /// node on which the mutex was created.
    watch: Watch,
    /// Whether a thread was killed while holding the lock, in which case the data may be only partially updated.
    is_partly_updated: AtomicBool,
}

impl<T: ?Sized> Observer<T> {
    fn observe(&self, data: &T) {
        observe_if_consistent(&self.is_partly_updated, &self.watch, &|watch| (*self.show.lock())(data, watch));
    }

    #[cold]
    fn sample(&self, data: &T, access: CallSite) {
        sample(Some(access), &|watch| (*self.show.lock())(data, watch));
    }
}

/// Passes the data to the run's [probe](section_probe), if the calling thread is in the probed section.
#[cold]
fn sample(access: Option<CallSite>, show: &dyn Fn(&Watch)) {
    dispatch::in_simulation(|core| core.sample(access, &|listener| show(&Watch::diverted_to(listener))));
}

/// Calls `show` as an observer callback, unless the data may be only partially updated or observers may not run now.
/// This function is not generic, so it is compiled at labsim's optimization level.
fn observe_if_consistent(is_partly_updated: &AtomicBool, watch: &Watch, show: &dyn Fn(&Watch)) {
    if section_probe::is_in_use() {
        sample(None, show);
    }
    let show = || show(watch);
    if is_partly_updated.load(Ordering::Relaxed) {
        return;
    }
    match mode() {
        Mode::Simulated if sim::with(Core::is_running_normally) => sim::with(|core| core.observe(show)),
        Mode::Real | Mode::Outside if !std::thread::panicking() => real::observe(show),
        _ => is_partly_updated.store(dispatch::is_dying(), Ordering::Relaxed),
    }
}

/// The plain lock inside labsim's `Mutex`. Because it does not contain the observer callback, its data can be coerced
/// to an unsized type such as a trait object.
pub(crate) struct Unobserved<T: ?Sized> {
    pub(super) state: Exclusive,
    pub(crate) data: parking_lot::Mutex<T>,
}

/// The inner guard that a `MutexGuard` wraps. It is `None` while the thread is waiting on a `Condvar`, and remains
/// `None` if the thread is killed during the wait.
pub(crate) type Locked<'a, T> = Option<MappedGuard<'a, parking_lot::MutexGuard<'a, T>>>;

impl<T> Unobserved<T> {
    pub(crate) const fn new(value: T) -> Self {
        Self { state: Exclusive::new(), data: parking_lot::Mutex::new(value) }
    }
}

impl<T: ?Sized> Unobserved<T> {
    #[inline]
    #[track_caller]
    pub(crate) fn take(&self, timeout: Timeout) -> Locked<'_, T> {
        let lock =
            |within: Option<Duration>| within.map_or_else(|| self.data.try_lock(), |time| self.data.try_lock_for(time));
        LockRequest::Plain(&self.state).take(timeout, lock, &|| reset_data(self.data.try_lock()))
    }
}

/// A mutual exclusion lock protecting a `T`. Like `parking_lot::Mutex`, it is not poisoned by a panic.
///
/// If a simulated thread tries to lock a mutex that it already holds, the deadlock is reported immediately. Sleeping,
/// receiving from a channel or making an RPC while holding a lock fails the run, unless the [`Rules`](crate::Rules)
/// allow it.
///
/// `Shown` is always the same as `T`, except in a mutex created by [`coercible`](Mutex::coercible) that has not been
/// coerced yet.
pub struct Mutex<T: ?Sized, Shown: ?Sized = T> {
    observer: Option<Observer<Shown>>,
    pub(super) inner: Unobserved<T>,
}

impl<T, Shown: ?Sized> Mutex<T, Shown> {
    /// Like [`new`](Mutex::new), but the resulting mutex can be coerced to hold a trait object or a slice.
    ///
    /// ```
    /// use labsim::sync::{Arc, Mutex};
    /// let number: Arc<Mutex<dyn ToString>> = Arc::new(Mutex::coercible(7));
    /// assert_eq!(number.lock().to_string(), "7");
    /// ```
    pub const fn coercible(value: T) -> Self {
        Self { observer: None, inner: Unobserved::new(value) }
    }
}

impl<T> Mutex<T> {
    /// Creates an unlocked mutex.
    pub const fn new(value: T) -> Self {
        Self::coercible(value)
    }

    /// Creates a mutex that passes its data to `observer` every time the lock is released.
    ///
    /// `observer` runs at the end of every critical section, just before an unlock or a wait on a [`Condvar`] releases
    /// the lock. This means that you cannot forget to publish a state change, and that a partial update is never
    /// published. The observer must not acquire a lock, block or panic. It does not run while the thread is unwinding,
    /// because the critical section did not complete.
    ///
    /// If a crash kills the thread that holds the lock, its critical section never completes. From then on the observer
    /// is no longer called, and any [`visit`](crate::node::visit) that acquires the lock is aborted. An observed mutex
    /// therefore belongs to a single node, the one on which it was created. Listeners can identify that node by using
    /// [`subscribe_with_owner`](crate::watch::subscribe_with_owner).
    ///
    /// [`Condvar`]: super::Condvar
    ///
    /// ```
    /// use labsim::{Config, simulate, sync::Mutex, watch};
    /// use std::sync::{Arc, atomic::{AtomicU64, Ordering}};
    /// let seen = Arc::new(AtomicU64::new(0));
    /// let sum = Arc::clone(&seen);
    /// simulate(Config::seed(1), move || {
    ///     watch::subscribe(move |_, value: &u64| { sum.fetch_add(*value, Ordering::Relaxed); });
    ///     let number = Mutex::observed(0, |number: &u64, watch| watch.publish(|| *number));
    ///     *number.lock() = 20;
    ///     *number.lock() += 1;
    /// });
    /// assert_eq!(seen.load(Ordering::Relaxed), 20 + 21);
    /// ```
    pub fn observed(value: T, observer: impl FnMut(&T, &Watch) + Send + 'static) -> Self {
        let observer = Observer {
            show: parking_lot::Mutex::new(Box::new(observer)),
            watch: Watch::of_current_node(),
            is_partly_updated: AtomicBool::new(false),
        };
        Self { observer: Some(observer), ..Self::new(value) }
    }
}

impl<T: ?Sized> Mutex<T> {
    acquire_methods! {
        /// Acquires the lock, blocking until it is available.
        take -> MutexGuard: lock, try_lock, try_lock_for, try_lock_until
    }

    /// Returns true if the lock is currently held.
    #[track_caller]
    pub fn is_locked(&self) -> bool {
        LockRequest::Plain(&self.inner.state).is_taken(|| self.inner.data.is_locked())
    }

    #[inline]
    #[track_caller]
    fn take(&self, timeout: Timeout) -> Locked<'_, T> {
        let held = self.inner.take(timeout)?;
        if self.observer.as_ref().is_some_and(|observer| observer.is_partly_updated.load(Ordering::Relaxed)) {
            dispatch::direct_node_calls::end_visit();
        }
        Some(held)
    }
}

impl<T: ?Sized> Observable<T> for Mutex<T> {
    fn is_observed(&self) -> bool {
        self.observer.is_some()
    }

    #[inline]
    fn end_section(&self, data: &T) {
        if let Some(observer) = &self.observer {
            observer.observe(data);
        }
    }
}

/// A guard that gives access to the data in a [`Mutex`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released immediately"]
pub struct MutexGuard<'a, T: ?Sized> {
    pub(super) lock: &'a Mutex<T>,
    pub(super) held: Locked<'a, T>,
}

impl<'a, T: ?Sized> MutexGuard<'a, T> {
    /// Leaks the guard and returns a mutable reference to the data. The mutex stays locked forever.
    pub fn leak(mut guard: Self) -> &'a mut T {
        let MappedGuard { data, hold } = guard.held.take().expect(HELD);
        std::mem::forget(hold);
        parking_lot::MutexGuard::leak(data)
    }
}

impl<T: ?Sized> Drop for MutexGuard<'_, T> {
    #[inline]
    fn drop(&mut self) {
        if let Some(held) = &self.held {
            self.lock.end_section(&held.data);
        }
    }
}

impl<T: ?Sized> DerefMut for MutexGuard<'_, T> {
    #[inline]
    #[track_caller]
    fn deref_mut(&mut self) -> &mut T {
        let data: &mut T = self.held.as_mut().expect(HELD);
        if section_probe::is_in_use()
            && let Some(observer) = &self.lock.observer
        {
            observer.sample(data, Location::caller());
        }
        data
    }
}

impl_value_access!(Mutex, inner.data);
impl_guard_traits!(MutexGuard);
release_methods!(MutexGuard, mutex -> Mutex, take);
mapped_guard!(Mutex, MutexGuard -> MappedMutexGuard, mut);
