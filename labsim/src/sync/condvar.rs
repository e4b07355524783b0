//! Implements `Condvar`, which lets a thread wait until another thread notifies it of a change.
//!
//! In a simulation, a wait ends only with a notification or a timeout. As in parking_lot, there are no spurious
//! wakeups. Callers should still recheck their condition, because other threads can run before the woken thread
//! reacquires the lock.

use std::panic::Location;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::acquire_and_release::{FREE, Hold, LockRequest, MappedGuard};
use super::lock_macros::{HELD, Observable};
use super::mutex::{Locked, MutexGuard, Unobserved};
use super::mutex_state::Exclusive;
use super::opaque;
use super::timed_lock_waits::{Timeout, WakeupGuard};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::sim::{self, Killed, Owner, WaitKind, WaitList};
use crate::time::Instant;
use crate::{dispatch, real};

/// A condition variable, like `parking_lot::Condvar`.
///
/// ```
/// use labsim::sync::{Arc, Condvar, Mutex};
/// use labsim::thread;
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let shared = Arc::new((Mutex::new(0), Condvar::new()));
///     let theirs = Arc::clone(&shared);
///     thread::spawn("counter", move || {
///         *theirs.0.lock() = 3;
///         theirs.1.notify_all();
///     });
///     let (number, changed) = &*shared;
///     let mut number = number.lock();
///     changed.wait_while(&mut number, |number| *number == 0);
///     *number
/// });
/// assert_eq!(outcome.result.unwrap(), 3);
/// ```
#[derive(Default)]
pub struct Condvar {
    owner: Owner,
    /// The simulated threads that are waiting for a notification.
    pub(super) waiters: WaitList,
    /// The serial number of the mutex that simulated threads use with this `Condvar`. Used to detect an attempt to wait
    /// with a different mutex.
    lock: AtomicU32,
    /// The threads that are waiting for a notification in a real-time run, which uses OS threads.
    real_waiters: real::Waiters,
    /// The condition variable used by threads that are not part of any run.
    condvar: parking_lot::Condvar,
}

/// Indicates whether a timed wait on a condition variable timed out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WaitTimeoutResult {
    pub(crate) timed_out: bool,
}

impl WaitTimeoutResult {
    /// Returns true if the wait timed out instead of being ended by a notification.
    pub fn timed_out(&self) -> bool {
        self.timed_out
    }
}

impl Condvar {
    /// Creates a condition variable.
    pub const fn new() -> Self {
        Self {
            owner: Owner::new(),
            waiters: WaitList::new(),
            lock: AtomicU32::new(0),
            real_waiters: real::Waiters::new(),
            condvar: parking_lot::Condvar::new(),
        }
    }

    /// Releases the lock, waits to be notified, and reacquires the lock.
    #[track_caller]
    pub fn wait<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>) {
        self.wait_at_most(guard, None, Location::caller());
    }

    /// Like [`wait`](Self::wait), but times out after `timeout`. The time needed to reacquire the lock is not included
    /// in the timeout.
    #[track_caller]
    #[doc(alias = "wait_timeout")] // Lets the compiler suggest this method when a user writes the std name.
    pub fn wait_for<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, timeout: Duration) -> WaitTimeoutResult {
        self.wait_at_most(guard, Some(timeout), Location::caller())
    }

    /// Like [`wait`](Self::wait), but times out at `deadline`.
    #[track_caller]
    pub fn wait_until<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, deadline: Instant) -> WaitTimeoutResult {
        // Read the simulated clock directly. `Instant::now` would count as an operation in addition to the wait.
        let now = match mode() {
            Mode::Simulated => Instant::at(sim::with(sim::Core::clock_now)),
            Mode::Real | Mode::Outside => Instant::now(),
        };
        self.wait_at_most(guard, Some(deadline.saturating_duration_since(now)), Location::caller())
    }

    /// Waits for notifications until `condition` returns false for the locked data.
    #[track_caller]
    pub fn wait_while<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, mut condition: impl FnMut(&mut T) -> bool) {
        let place = Location::caller();
        if mode() != Mode::Simulated {
            while condition(guard) {
                self.wait_at_most(guard, None, place);
            }
            return;
        }
        sim::with(|core| {
            core.point(place);
            while condition(guard) {
                let since = core.now();
                // Whether the previous check found that the thread no longer needs to wait. If two checks in a row find
                // this, a notification is missing.
                let mut is_fulfilled = false;
                let MutexGuard { lock, held } = &mut *guard;
                self.assert_one_lock(&lock.inner.state, place);
                let mut check = |data: &mut T| {
                    let was_fulfilled = std::mem::replace(&mut is_fulfilled, !condition(data));
                    if was_fulfilled && is_fulfilled {
                        core.report_lost_wake_up(since, place);
                    }
                };
                self.wait_with(&lock.inner, held, &|data| lock.end_section(data), None, place, Some(&mut check));
            }
        });
    }

    /// Like [`wait_while`](Self::wait_while), but waits for at most `timeout` in total. The result reports a timeout
    /// only if `condition` is still true at the end.
    #[track_caller]
    pub fn wait_while_for<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        condition: impl FnMut(&mut T) -> bool,
        timeout: Duration,
    ) -> WaitTimeoutResult {
        let deadline = Instant::now().checked_add(timeout);
        self.wait_while_deadline(guard, condition, deadline, Location::caller())
    }

    /// Like [`wait_while_for`](Self::wait_while_for), but takes a deadline instead of a timeout.
    #[track_caller]
    pub fn wait_while_until<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        condition: impl FnMut(&mut T) -> bool,
        deadline: Instant,
    ) -> WaitTimeoutResult {
        self.wait_while_deadline(guard, condition, Some(deadline), Location::caller())
    }

    fn wait_while_deadline<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: impl FnMut(&mut T) -> bool,
        deadline: Option<Instant>,
        place: CallSite,
    ) -> WaitTimeoutResult {
        while condition(guard) {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let timed_out = match left {
                Some(Duration::ZERO) => true,
                _ => self.wait_at_most(guard, left, place).timed_out,
            };
            if timed_out {
                return WaitTimeoutResult { timed_out: condition(guard) };
            }
        }
        WaitTimeoutResult { timed_out: false }
    }

    /// Wakes one waiting thread, and returns false if none was waiting. In a simulation, the seed determines which
    /// thread is woken.
    #[track_caller]
    pub fn notify_one(&self) -> bool {
        self.notify(|| match mode() {
            Mode::Simulated => sim::with(|core| self.waiters.wake_one(core)),
            Mode::Real | Mode::Outside => self.real_waiters.wake_one() || self.condvar.notify_one(),
        })
    }

    /// Wakes all waiting threads. Returns how many there were.
    #[track_caller]
    pub fn notify_all(&self) -> usize {
        self.notify(|| self.wake_all())
    }

    #[track_caller]
    fn notify<R: Default>(&self, wake: impl FnOnce() -> R) -> R {
        let place = Location::caller();
        let is_simulated = mode() == Mode::Simulated;
        if is_simulated && sim::with(|core| core.is_muted(place)) {
            return R::default();
        }
        self.enter(place);
        let woken = wake();
        if is_simulated {
            sim::with(|core| {
                if core.config.record {
                    core.record_notification(place);
                }
                core.point(place);
            });
        }
        woken
    }

    /// Wakes all waiting threads. Unlike `notify_all`, this is not a preemption point, and it works even if the caller
    /// has been killed.
    pub(super) fn wake_all(&self) -> usize {
        match mode() {
            Mode::Simulated => sim::with(|core| self.waiters.wake_all(core)),
            Mode::Real | Mode::Outside => self.real_waiters.wake_all() + self.condvar.notify_all(),
        }
    }

    /// Blocks an OS thread outside a simulation until it is notified. Returns true on timeout.
    pub(super) fn wait_outside<T: ?Sized>(
        &self,
        mode: Mode,
        data: &mut parking_lot::MutexGuard<'_, T>,
        timeout: Option<Duration>,
    ) -> bool {
        if mode == Mode::Real {
            return self.real_waiters.wait(data, timeout.map(real::machine_time));
        }
        let forever = Duration::MAX; // Long enough that it never expires.
        self.condvar.wait_for(data, timeout.unwrap_or(forever)).timed_out()
    }

    #[inline(always)] // Every extra stack frame slows down unwinding.
    fn wait_at_most<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        timeout: Option<Duration>,
        place: CallSite,
    ) -> WaitTimeoutResult {
        let MutexGuard { lock, held } = guard;
        self.assert_one_lock(&lock.inner.state, place);
        self.wait_with(&lock.inner, held, &|data| lock.end_section(data), timeout, place, None)
    }

    /// Panics, as parking_lot does, if other threads are waiting on this `Condvar` with a mutex other than `lock`. This
    /// is checked only in simulations that let programs catch panics (`Rules::caught_panics`).
    fn assert_one_lock(&self, lock: &Exclusive, place: CallSite) {
        dispatch::in_simulation(|core| {
            if core.config.rules.caught_panics {
                self.owner.enter(core, place, || self.waiters.clear());
                let serial = lock.serial(core, place);
                let is_other = self.lock.load(Ordering::Relaxed) != serial && self.waiters.has_waiter(core);
                assert!(!is_other, "attempted to use a condition variable with more than one mutex, at {place}");
                self.lock.store(serial, Ordering::Relaxed);
            }
        });
    }

    /// Begins an operation on this `Condvar`. The thread may be preempted here. Panics if the `Condvar` belongs to
    /// another simulation.
    #[track_caller]
    pub(super) fn enter(&self, place: CallSite) {
        dispatch::begin_operation(place);
        match mode() {
            Mode::Simulated => _ = sim::with(|core| self.owner.enter(core, place, || self.waiters.clear())),
            Mode::Real | Mode::Outside => self.owner.outside(),
        }
    }

    /// The shared implementation of the wait methods. Releases the guard in `held`, waits for a notification, and
    /// reacquires `lock`.
    ///
    /// `end_section` is called with the data just before the lock is released. To detect missed notifications, a
    /// simulation occasionally calls `check` during the wait, while no other thread is running (see
    /// `stuck_thread_detection.rs`).
    #[inline(always)] // Every extra stack frame slows down unwinding.
    pub(crate) fn wait_with<'a, T: ?Sized>(
        &self,
        lock: &'a Unobserved<T>,
        held: &mut Locked<'a, T>,
        end_section: &dyn Fn(&T),
        timeout: Option<Duration>,
        place: CallSite,
        mut check: Option<&mut dyn FnMut(&mut T)>,
    ) -> WaitTimeoutResult {
        // Leave `held` empty during the wait. If the thread is killed while waiting, its guard must not act as though
        // it were still in a critical section.
        let mut leave_section = || held.take().inspect(|own| end_section(own)).expect(HELD);
        let mode = mode();
        if mode != Mode::Simulated {
            self.owner.outside();
            let mut own = leave_section();
            let timed_out = self.wait_outside(mode, &mut own.data, timeout);
            *held = Some(own);
            return WaitTimeoutResult { timed_out };
        }
        let why = if check.is_some() { WaitKind::Condition } else { WaitKind::Condvar };
        let mut check_if_unlocked = || {
            if let Some((check, mut data)) = check.as_mut().zip(lock.data.try_lock()) {
                check(&mut data);
            }
        };
        let waited =
            self.wait_simulated(&lock.state, &mut || leave_section().hold, timeout, place, why, &mut check_if_unlocked);
        let (hold, timed_out) = match waited {
            Ok(Some(woken)) => woken,
            Ok(None) => return WaitTimeoutResult { timed_out: true },
            Err(killed) => killed.unwind(),
        };
        *held = Some(MappedGuard { data: lock.data.try_lock().expect(FREE), hold });
        WaitTimeoutResult { timed_out }
    }

    /// Performs a `Condvar` wait in a simulation. Releases the lock, waits, and returns the reacquired lock together
    /// with whether the wait timed out.
    ///
    /// A killed thread must not block, so a timed wait in one of its destructors returns `None` without releasing the
    /// lock.
    fn wait_simulated<'a>(
        &self,
        lock: &'a Exclusive,
        leave_section: &mut dyn FnMut() -> Hold<'a>,
        timeout: Option<Duration>,
        place: CallSite,
        why: WaitKind,
        check: &mut dyn FnMut(),
    ) -> Result<Option<(Hold<'a>, bool)>, Killed> {
        sim::with(|core| {
            self.owner.enter(core, place, || self.waiters.clear());
            if core.is_muted(place) && timeout.is_some() {
                return Ok(None); // A killed thread's destructors must not block.
            }
            // Allow preemption just before the wait. If another thread changes the condition without holding the lock,
            // its notification can arrive at this point and be lost.
            core.point(place);
            // No other thread runs between here and the wait, so this thread is on the wait list in time for any
            // notification sent after the lock is released.
            let mut wakeup = WakeupGuard::new(&self.waiters, core);
            leave_section().release(core, false);
            let until = timeout.and_then(|timeout| core.deadline(timeout));
            let since = core.now();
            let timed_out = loop {
                let timed_out = core.wait_from(since, why, place, until)?;
                if !core.was_woken_to_check() {
                    break timed_out;
                }
                // The scheduler woke this thread only to check its condition, at a time when no other thread was
                // runnable. No other thread runs until this one waits again, so it cannot miss a notification in
                // between.
                wakeup.disarm(true);
                core.observe(&mut *check);
                if core.has_failed() {
                    core.stop_here(place);
                }
                wakeup = WakeupGuard::new(&self.waiters, core);
            };
            let reacquire =
                || LockRequest::Plain(lock).acquire(core, place, Timeout::Never).map(|hold| (hold, timed_out));
            if timed_out {
                wakeup.disarm(true);
                return Ok(reacquire());
            }
            // Keep the wakeup guard until the lock is reacquired. If this thread is killed first, the guard forwards
            // the notification to another waiter.
            Ok(reacquire().inspect(|_| wakeup.disarm(false)))
        })
    }
}

opaque!(Condvar);
