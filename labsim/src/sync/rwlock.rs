//! Read-write locks: many readers or one writer.
//!
//! As in `mutex.rs`, the data lies in a parking_lot lock in every world, and a simulated thread
//! only ever tries it. This file decides which threads wait, which are woken, and which go first:
//!
//! - A reader that comes while a writer waits, waits too. Else readers that keep
//!   coming would keep the writer out for ever.
//! - When a writer is done and both sorts wait, the seed chooses: all of the
//!   readers that wait by then, or one of the writers. The readers so chosen may
//!   overtake the writers that still wait. They are finitely many, so neither
//!   sort starves.
//! - When the last reader is done, it is a writer's turn.
//!
//! Boundary: one lock. The one without readers is in `mutex.rs`.

use std::cell::Cell;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::mutex::ENDLESS;
use super::owns_value;
use super::waiting::{Timeout, enter, take};
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::base::unwinding::OnDrop;
use crate::real;
use crate::sim::{self, Core, Home, WaitList, Why};

/// A lock that many threads may have for reading, or one for writing, as
/// `parking_lot::RwLock`: no poisoning.
///
/// A thread that reads must not read again before it is done: if a writer has
/// come in between, the writer waits for the first reading to end, and the second
/// reading waits for the writer. A simulation reports that deadlock when it
/// happens. If a thread locks again what it has for writing, or locks for writing
/// what it has for reading, that is reported at once.
///
/// Either sort counts as a held lock: a thread that sleeps, receives or makes a
/// call while it holds one fails the run.
///
/// ```
/// use labsim::sync::{Arc, RwLock};
/// use labsim::{Config, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let leader = Arc::new(RwLock::new("nobody"));
///     let theirs = Arc::clone(&leader);
///     let election = thread::spawn("election", move || *theirs.write() = "S2");
///     election.join().unwrap();
///     let (one, two) = (leader.try_read().unwrap(), leader.try_read().unwrap());
///     assert!(leader.try_write().is_none());
///     (*one, *two)
/// });
/// assert_eq!(outcome.result.unwrap(), ("S2", "S2"));
/// ```
pub struct RwLock<T> {
    home: Home,
    /// Simulated threads that wait to read.
    readers: WaitList,
    /// Simulated threads that wait to write, except those that were just woken.
    writers: WaitList,
    /// Simulated threads that want to write and had to wait for it: all of
    /// `writers`, and those that were just woken.
    writers_pending: AtomicUsize,
    data: parking_lot::RwLock<T>,
}

impl<T> RwLock<T> {
    /// A lock that is free.
    pub const fn new(value: T) -> Self {
        Self {
            home: Home::new(),
            readers: WaitList::new(),
            writers: WaitList::new(),
            writers_pending: AtomicUsize::new(0),
            data: parking_lot::RwLock::new(value),
        }
    }

    /// Takes the lock for reading, waiting as long as that takes.
    #[inline]
    #[track_caller]
    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        self.take_read(Timeout::Never).expect(ENDLESS)
    }

    /// Takes the lock for writing, waiting as long as that takes.
    #[inline]
    #[track_caller]
    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        self.take_write(Timeout::Never).expect(ENDLESS)
    }

    /// Takes the lock for reading if no thread writes or waits to write.
    #[inline]
    #[track_caller]
    pub fn try_read(&self) -> Option<RwLockReadGuard<'_, T>> {
        self.take_read(Timeout::Zero)
    }

    /// Takes the lock for writing if it is free.
    #[inline]
    #[track_caller]
    pub fn try_write(&self) -> Option<RwLockWriteGuard<'_, T>> {
        self.take_write(Timeout::Zero)
    }

    /// Takes the lock for reading if it can within `timeout`.
    #[track_caller]
    pub fn try_read_for(&self, timeout: Duration) -> Option<RwLockReadGuard<'_, T>> {
        self.take_read(Timeout::After(timeout))
    }

    /// Takes the lock for writing if it becomes free within `timeout`.
    #[track_caller]
    pub fn try_write_for(&self, timeout: Duration) -> Option<RwLockWriteGuard<'_, T>> {
        self.take_write(Timeout::After(timeout))
    }

    #[inline]
    #[track_caller]
    fn take_read(&self, timeout: Timeout) -> Option<RwLockReadGuard<'_, T>> {
        let place = Location::caller();
        enter(&self.home, place);
        let data = match timeout {
            _ if mode() == Mode::Simulated => sim::with(|core| self.read_simulated(core, place, timeout)),
            Timeout::Zero => self.data.try_read(),
            _ => real::stay(self.data.try_read_for(timeout.in_machine_time())),
        };
        Some(RwLockGuard { lock: self, data: Some(data?) })
    }

    #[inline]
    #[track_caller]
    fn take_write(&self, timeout: Timeout) -> Option<RwLockWriteGuard<'_, T>> {
        let place = Location::caller();
        enter(&self.home, place);
        let data = match timeout {
            _ if mode() == Mode::Simulated => sim::with(|core| self.write_simulated(core, place, timeout)),
            Timeout::Zero => self.data.try_write(),
            _ => real::stay(self.data.try_write_for(timeout.in_machine_time())),
        };
        Some(RwLockGuard { lock: self, data: Some(data?) })
    }

    fn read_simulated(
        &self,
        core: &Core,
        place: CallSite,
        timeout: Timeout,
    ) -> Option<parking_lot::RwLockReadGuard<'_, T>> {
        let serial = self.home.in_simulation(core, place);
        let is_its_turn = Cell::new(false);
        let try_take = || {
            // A thread that may not wait cannot wait behind a writer either.
            let goes_behind = !is_its_turn.get() && !core.must_not_switch() && self.has_pending_writers();
            let data = if goes_behind { None } else { self.data.try_read() };
            data.inspect(|_| core.lock_shared(serial, place))
        };
        let wait = |until: Option<u64>| {
            let is_written = self.data.is_locked_exclusive();
            if is_written && until.is_none() {
                core.report_relock(serial, place);
            }
            let why = if is_written { Why::Lock(serial) } else { Why::BehindWriter(serial) };
            let timed_out = self.wait_simulated(core, &self.readers, why, place, until);
            is_its_turn.set(!timed_out);
        };
        take(core, serial, place, timeout, try_take, wait)
    }

    fn write_simulated(
        &self,
        core: &Core,
        place: CallSite,
        timeout: Timeout,
    ) -> Option<parking_lot::RwLockWriteGuard<'_, T>> {
        let serial = self.home.in_simulation(core, place);
        // From its first wait until it has the lock, or gives up, or dies: readers that come now let
        // it go first.
        let mut pending = None;
        let try_take = || self.data.try_write().inspect(|_| core.lock_taken(serial, place));
        let wait = |until: Option<u64>| {
            if until.is_none() {
                core.report_relock(serial, place);
            }
            pending.get_or_insert_with(|| {
                self.writers_pending.fetch_add(1, Ordering::Relaxed);
                OnDrop(|| {
                    self.writers_pending.fetch_sub(1, Ordering::Relaxed);
                    // Unless it has the lock now, those behind it need not wait any longer.
                    self.pass_on(core, false);
                })
            });
            self.wait_simulated(core, &self.writers, Why::Lock(serial), place, until);
        };
        take(core, serial, place, timeout, try_take, wait)
    }

    /// Waits in `list`. Returns whether the time was up.
    #[cold]
    fn wait_simulated(&self, core: &Core, list: &WaitList, why: Why, place: CallSite, until: Option<u64>) -> bool {
        let waiter = list.add(core);
        // If the thread dies, it may have been woken: then another one is woken instead.
        let unwound = OnDrop(|| {
            list.remove(waiter);
            self.pass_on(core, false);
        });
        let timed_out = core.wait(why, place, until);
        unwound.cancel();
        if timed_out {
            list.remove(waiter);
        }
        timed_out
    }

    #[inline]
    fn has_pending_writers(&self) -> bool {
        self.writers_pending.load(Ordering::Relaxed) > 0
    }

    /// Wakes the threads whose turn it is, by the lock's present state. Waking too
    /// many does no harm, since each of them tries again. But as long as a thread
    /// waits for the lock, another one must hold it or be about to try.
    #[inline]
    fn pass_on(&self, core: &Core, was_written: bool) {
        if !self.readers.is_empty() || !self.writers.is_empty() {
            self.wake_next(core, was_written);
        }
    }

    #[cold]
    fn wake_next(&self, core: &Core, was_written: bool) {
        if self.data.is_locked_exclusive() {
            return; // Its holder will pass it on.
        }
        let has_writers = self.has_pending_writers();
        if self.data.is_locked() {
            if !has_writers {
                self.readers.wake_all(core); // A writer gave up.
            }
            return; // Else the last reader passes it on.
        }
        let readers_go = !has_writers || (was_written && !self.readers.is_empty() && core.pick(2) == 0);
        // Entries of waits that are over wake no thread. Writers that are pending
        // but not in the list are about to try.
        if !readers_go || self.readers.wake_all(core) == 0 {
            self.writers.wake_one(core);
        }
    }
}

/// Read access to the data of an [`RwLock`].
pub type RwLockReadGuard<'a, T> = RwLockGuard<'a, T, parking_lot::RwLockReadGuard<'a, T>>;

/// Write access to the data of an [`RwLock`].
pub type RwLockWriteGuard<'a, T> = RwLockGuard<'a, T, parking_lot::RwLockWriteGuard<'a, T>>;

/// Access to the data of an [`RwLock`]. Dropping it releases the lock.
#[must_use = "if unused the lock is released at once"]
pub struct RwLockGuard<'a, T, D> {
    lock: &'a RwLock<T>,
    /// Empty while the guard is dropped.
    data: Option<D>,
}

const DROPPED: &str = "a guard is used only before it is dropped";

impl<T, D: Deref<Target = T>> Deref for RwLockGuard<'_, T, D> {
    type Target = T;
    #[inline]
    fn deref(&self) -> &T {
        self.data.as_ref().expect(DROPPED)
    }
}

impl<T, D: DerefMut<Target = T>> DerefMut for RwLockGuard<'_, T, D> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.data.as_mut().expect(DROPPED)
    }
}

impl<T, D> Drop for RwLockGuard<'_, T, D> {
    #[inline]
    fn drop(&mut self) {
        let RwLock { home, data, .. } = self.lock;
        let was_written = data.is_locked_exclusive();
        drop(self.data.take());
        if mode() == Mode::Simulated {
            sim::with(|core| {
                let taken = core.lock_released(home.in_simulation(core, Location::caller()));
                self.lock.pass_on(core, was_written);
                core.point(taken);
            });
        }
    }
}

owns_value!(RwLock);

impl<T: fmt::Debug, D: Deref<Target = T>> fmt::Debug for RwLockGuard<'_, T, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
