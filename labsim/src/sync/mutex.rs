//! Mutexes, and the observed mutex, which publishes its data.
//!
//! The data lies in a parking_lot mutex in every world. A simulated thread only
//! ever tries it: if it is taken, the thread waits in the scheduler, and tries
//! again when it is woken. So the simulation decides which thread gets a lock, and
//! parking_lot provides the memory safety.
//!
//! Boundary: one lock. Conditions are in `condvar.rs`.

use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::owns_value;
use super::waiting::{Timeout, take, wait_in};
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::base::unwinding::OnDrop;
use crate::sim::{self, Core, Home, WaitList, Why};
use crate::time::Instant;
use crate::watch::Watch;
use crate::{dispatch, real};

type Show<T> = Box<dyn FnMut(&T, &Watch) + Send>;

/// The observer of a lock's data.
struct Observer<T> {
    /// Only the thread that has the data locked runs it: its own lock is always free.
    show: parking_lot::Mutex<Show<T>>,
    /// A thread was killed while it held the lock: its half-made change remains.
    is_half_done: AtomicBool,
}

/// A lock around `T`, as `parking_lot::Mutex`: no poisoning.
///
/// A simulated thread that locks twice is reported at once. Any thread that
/// sleeps, receives or makes a call while it holds a lock fails the run.
pub struct Mutex<T> {
    home: Home,
    waiters: WaitList,
    observer: Option<Observer<T>>,
    data: parking_lot::Mutex<T>,
}

impl<T> Mutex<T> {
    /// A lock that is free.
    pub const fn new(value: T) -> Self {
        Self { home: Home::new(), waiters: WaitList::new(), observer: None, data: parking_lot::Mutex::new(value) }
    }

    /// A lock that shows its data to `observer` each time it is released.
    ///
    /// `observer` runs at the end of every critical section, just before the
    /// lock is free: at each unlock, and at each wait on a [`Condvar`]. So
    /// publishing a state cannot be forgotten, and what is published is never
    /// half a change. It must not lock, wait, or panic. It does not run when
    /// the thread is being unwound, since the section was not finished then.
    ///
    /// If a crash has killed the thread, the section is never finished. From then on the lock
    /// shows nothing, and ends each [`visit`](crate::node::visit) that takes it. So a lock of
    /// this sort belongs to one node.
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
        let observer =
            Observer { show: parking_lot::Mutex::new(Box::new(observer)), is_half_done: AtomicBool::new(false) };
        Self { observer: Some(observer), ..Self::new(value) }
    }

    /// Takes the lock, waiting for it as long as that takes.
    #[inline]
    #[track_caller]
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.take(Timeout::Never).expect(ENDLESS)
    }

    /// Takes the lock if it is free.
    #[inline]
    #[track_caller]
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        self.take(Timeout::Zero)
    }

    /// Takes the lock if it becomes free within `timeout`.
    #[track_caller]
    pub fn try_lock_for(&self, timeout: Duration) -> Option<MutexGuard<'_, T>> {
        self.take(Timeout::After(timeout))
    }

    /// Takes the lock if it becomes free before `deadline`.
    #[track_caller]
    pub fn try_lock_until(&self, deadline: Instant) -> Option<MutexGuard<'_, T>> {
        self.try_lock_for(deadline.saturating_duration_since(Instant::now()))
    }

    #[inline]
    #[track_caller]
    fn take(&self, timeout: Timeout) -> Option<MutexGuard<'_, T>> {
        let data = match mode() {
            Mode::Simulated => {
                let place = Location::caller();
                sim::with(|core| {
                    core.point(place);
                    self.lock_simulated(core, place, timeout)
                })
            }
            mode => {
                self.home.outside();
                self.lock_outside(mode, timeout)
            }
        };
        let guard = MutexGuard { mutex: self, data: Some(data?) };
        if self.is_half_done() {
            dispatch::visit::end_visit();
        }
        Some(guard)
    }

    #[inline]
    fn lock_outside(&self, mode: Mode, timeout: Timeout) -> Option<parking_lot::MutexGuard<'_, T>> {
        if mode == Mode::Outside && timeout == Timeout::Never {
            return Some(self.data.lock());
        }
        loop {
            real::check();
            let data = match timeout {
                Timeout::Zero => return self.data.try_lock(),
                Timeout::After(timeout) => return self.data.try_lock_for(real::machine_time(timeout)),
                Timeout::Never => self.data.lock(),
            };
            // While this thread waited it may have been paused: then others
            // shall have the lock. Or it may have died.
            if !real::is_paused() {
                real::check_alive();
                return Some(data);
            }
        }
    }

    /// Passes the data to `check`, if the lock is free. For a simulated thread that runs alone: no
    /// other can notice that the lock was taken.
    pub(super) fn check_alone(&self, check: &mut dyn FnMut(&mut T)) {
        if let Some(mut data) = self.data.try_lock() {
            check(&mut data);
        }
    }

    /// True if a thread holds the lock at this moment.
    #[track_caller]
    pub fn is_locked(&self) -> bool {
        dispatch::step(Location::caller());
        self.data.is_locked()
    }

    /// Takes the lock, waiting in the scheduler.
    #[inline]
    pub(super) fn lock_simulated(
        &self,
        core: &Core,
        place: CallSite,
        timeout: Timeout,
    ) -> Option<parking_lot::MutexGuard<'_, T>> {
        let serial = self.home.in_simulation(core, place);
        let try_take = || self.data.try_lock().inspect(|_| core.lock_taken(serial, place));
        take(core, serial, place, timeout, try_take, |until| self.wait_simulated(core, serial, place, until))
    }

    #[cold]
    fn wait_simulated(&self, core: &Core, serial: u32, place: CallSite, until: Option<u64>) {
        if until.is_none() {
            core.report_relock(serial, place);
        }
        wait_in(&self.waiters, core, Why::Lock(serial), place, until);
    }

    /// True if a crash has left the data half changed.
    #[inline]
    fn is_half_done(&self) -> bool {
        self.observer.as_ref().is_some_and(|observer| observer.is_half_done.load(Ordering::Relaxed))
    }

    /// Releases the lock for a simulated thread. Returns where it was taken.
    #[inline]
    pub(super) fn unlock_simulated(&self, core: &Core, data: parking_lot::MutexGuard<'_, T>) -> CallSite {
        if self.observer.is_none() {
            drop(data);
            return self.pass_on(core);
        }
        // If the observer panics, the lock is released all the same: first `data` is dropped, then this.
        let unwound = OnDrop(|| _ = self.pass_on(core));
        let data = data;
        self.observe(&data);
        drop(data);
        unwound.cancel();
        self.pass_on(core)
    }

    /// The running thread has released the lock. Returns where it had taken it.
    #[inline]
    fn pass_on(&self, core: &Core) -> CallSite {
        let taken = core.lock_released(self.home.in_simulation(core, Location::caller()));
        if !self.waiters.is_empty() {
            self.waiters.wake_one(core);
        }
        taken
    }

    /// Shows the data to the observer. The lock stays locked.
    #[inline]
    pub(super) fn observe(&self, data: &T) {
        if let Some(observer) = &self.observer {
            observer.observe(data);
        }
    }
}

impl<T> Observer<T> {
    fn observe(&self, data: &T) {
        if self.is_half_done.load(Ordering::Relaxed) {
            return;
        }
        let show = || (*self.show.lock())(data, &Watch::THE);
        match mode() {
            Mode::Simulated if !sim::with(Core::must_not_switch) => sim::with(|core| core.observe(show)),
            Mode::Real | Mode::Outside if !std::thread::panicking() => real::observe(show),
            _ => self.is_half_done.store(dispatch::is_dying(), Ordering::Relaxed),
        }
    }
}

/// Where the locks that the calling thread holds were taken, first one first. Always empty on OS
/// threads, where they are not tracked.
pub fn locks_held() -> Vec<&'static Location<'static>> {
    match mode() {
        Mode::Simulated => sim::with(Core::locks_held),
        Mode::Real | Mode::Outside => Vec::new(),
    }
}

/// Fails the run if the calling thread holds a lock where it is about to wait
/// for another thread. `doing` completes the sentence "thread `x` .. while it holds
/// a lock". Notices nothing on OS threads.
#[track_caller]
pub fn assert_no_lock_held(doing: &str) {
    let place = Location::caller();
    if mode() == Mode::Simulated {
        sim::with(|core| core.no_lock_held(doing, place));
    }
}

/// Access to the data of a [`Mutex`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released at once"]
pub struct MutexGuard<'a, T> {
    pub(super) mutex: &'a Mutex<T>,
    /// Empty while its thread waits on a condition.
    pub(super) data: Option<parking_lot::MutexGuard<'a, T>>,
}

pub(super) const ENDLESS: &str = "a wait without a time-out ends with the lock";
const WAITING: &str = "a guard is used only by its own thread, which is not waiting";

impl<T> Deref for MutexGuard<'_, T> {
    type Target = T;
    #[inline]
    fn deref(&self) -> &T {
        self.data.as_ref().expect(WAITING)
    }
}

impl<T> DerefMut for MutexGuard<'_, T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.data.as_mut().expect(WAITING)
    }
}

impl<T> Drop for MutexGuard<'_, T> {
    #[inline]
    fn drop(&mut self) {
        // Empty if its thread died while it waited on a condition.
        let Some(data) = self.data.take() else { return };
        if mode() == Mode::Simulated {
            sim::with(|core| {
                let place = self.mutex.unlock_simulated(core, data);
                if self.mutex.observer.is_some() {
                    core.settle_observed(place);
                }
                core.point(place);
            });
        } else {
            self.mutex.observe(&data);
        }
    }
}

owns_value!(Mutex);

impl<T: fmt::Debug> fmt::Debug for MutexGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

impl<T: fmt::Display> fmt::Display for MutexGuard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
