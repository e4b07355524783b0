//! Defines `WaitList`, the list of the threads that wait for one lock, condition variable or channel.
//!
//! An entry whose wait was ended by a timeout or a crash is recognized by its epoch, and skipped.
//!
//! The locks and channels that use these lists are in `sync` and `channel`. Waking a thread only makes it ready, and
//! the scheduler decides when it runs.

use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use super::core::Core;
use super::slot::Waiter;

#[derive(Debug, Default)]
pub(crate) struct WaitList {
    /// The number of entries, kept outside the lock so that an empty list needs no locking. Only one OS thread runs a
    /// simulation, so it always matches `entries`.
    len: AtomicUsize,
    entries: Mutex<Vec<Waiter>>,
}

impl WaitList {
    pub(crate) const fn new() -> Self {
        Self { len: AtomicUsize::new(0), entries: Mutex::new(Vec::new()) }
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.len.load(Ordering::Relaxed) == 0
    }

    /// Removes any waiters left over from an earlier run.
    pub(crate) fn clear(&self) {
        self.entries.lock().clear();
        self.len.store(0, Ordering::Relaxed);
    }

    /// Adds the calling thread to the list for the wait that it is about to begin, and returns the entry.
    pub(crate) fn add(&self, core: &Core) -> Waiter {
        let waiter = core.next_wait();
        let mut entries = self.entries.lock();
        entries.push(waiter);
        self.len.store(entries.len(), Ordering::Relaxed);
        waiter
    }

    /// Removes `waiter` from the list. Returns true if it was still there.
    pub(crate) fn remove(&self, waiter: Waiter) -> bool {
        let mut entries = self.entries.lock();
        let Some(at) = entries.iter().rposition(|entry| *entry == waiter) else {
            return false;
        };
        entries.remove(at);
        self.len.store(entries.len(), Ordering::Relaxed);
        true
    }

    /// Wakes one waiter, chosen by the seed. Returns whether there was one.
    #[inline]
    pub(crate) fn wake_one(&self, core: &Core) -> bool {
        !self.is_empty() && self.call_one(core).is_some()
    }

    /// Wakes one of the waiting threads, chosen at random by the seed, and returns its entry. Returns `None` if no
    /// thread waits.
    pub(crate) fn call_one(&self, core: &Core) -> Option<Waiter> {
        self.wake_chosen(core, |count| core.pick(count))
    }

    /// Wakes the thread that has waited longest, as a fair unlock requires. Returns that thread's serial number, or
    /// `None` if no thread waits.
    pub(crate) fn call_oldest(&self, core: &Core) -> Option<u32> {
        self.wake_chosen(core, |_| 0).map(|waiter| core.threads.borrow().slots[waiter.slot as usize].serial)
    }

    /// Wakes and returns one waiter. `choose` gets the number of waiters, and returns the index of the one to wake.
    #[inline]
    fn wake_chosen(&self, core: &Core, choose: impl Fn(usize) -> usize) -> Option<Waiter> {
        while !self.is_empty() {
            let mut entries = self.entries.lock();
            let waiter = match entries.len() {
                1 => entries.pop()?,
                count => entries.remove(choose(count)),
            };
            self.len.store(entries.len(), Ordering::Relaxed);
            drop(entries); // Release the list before `wake` borrows the thread table.
            let is_woken = core.wake(waiter);
            if is_woken {
                return Some(waiter);
            }
        }
        None
    }

    /// Returns true if a thread is still waiting, ignoring stale entries.
    pub(crate) fn has_waiter(&self, core: &Core) -> bool {
        !self.is_empty() && self.entries.lock().iter().any(|waiter| core.is_waiting(*waiter))
    }

    /// Wakes all waiters. Returns how many there were.
    #[inline]
    pub(crate) fn wake_all(&self, core: &Core) -> usize {
        if self.is_empty() { 0 } else { self.wake_each(core) }
    }

    #[inline(never)] // Keeps `wake_all` small enough to be inlined.
    fn wake_each(&self, core: &Core) -> usize {
        self.len.store(0, Ordering::Relaxed);
        self.entries.lock().drain(..).filter(|waiter| core.wake(*waiter)).count()
    }
}
