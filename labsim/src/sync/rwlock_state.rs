//! Tracks which simulated threads hold a read-write lock, and decides which threads get it next.
//!
//! - A reader that arrives while a writer is waiting must also wait. Otherwise, a steady stream of readers could starve
//!   the writer.
//! - If both readers and writers are waiting when a writer releases the lock, the seed determines whether all the
//!   waiting readers or one of the writers goes next. Readers chosen this way may overtake the waiting writers. Readers
//!   that arrive later may not, so neither side starves.
//! - When the last reader releases the lock, a writer goes next.
//! - An upgrade waits only for the current readers, and takes priority over all writers.

use std::cell::Cell;
use std::mem::DropGuard;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::timed_lock_waits::{Reservation, Timeout, take};
use crate::base::ids::CallSite;
use crate::sim::{Core, Owner, Sharing, WaitKind, WaitList};

/// The modes in which a read-write lock can be held.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    /// A read lock of a `RecursiveRwLock`. It can join existing readers even if a writer is waiting.
    Recursive,
    /// A read lock that can be upgraded to a write lock. Only one thread at a time can hold it.
    Upgradable,
    Write,
}

impl Access {
    fn sharing(self) -> Sharing {
        match self {
            Self::Read | Self::Recursive => Sharing::Shared,
            Self::Upgradable => Sharing::Upgradable,
            Self::Write => Sharing::Exclusive,
        }
    }
}

#[derive(Clone, Copy)]
struct State {
    /// How many threads hold the lock for reading, not counting the upgradable reader.
    reading: usize,
    is_upgradable: bool,
    is_written: bool,
    is_being_upgraded: bool,
    /// The number of writers waiting for the lock. A writer is counted until it acquires the lock, times out or is
    /// killed.
    writers_pending: usize,
}

impl State {
    const FREE: Self =
        Self { reading: 0, is_upgradable: false, is_written: false, is_being_upgraded: false, writers_pending: 0 };

    fn is_read(self) -> bool {
        self.reading > 0 || self.is_upgradable
    }

    /// Returns true if new readers must wait because a writer or an upgrade is pending. As in parking_lot, a waiting
    /// writer does not block readers while a thread holds an upgradable read lock.
    fn keeps_readers_out(self) -> bool {
        self.is_being_upgraded || self.writers_pending > 0 && !self.is_upgradable
    }

    fn admits(self, access: Access, may_overtake: bool) -> bool {
        let may_read = may_overtake || !self.keeps_readers_out();
        !self.is_written
            && match access {
                Access::Read => may_read,
                Access::Recursive => may_read || self.is_read(),
                Access::Upgradable => may_read && !self.is_upgradable,
                Access::Write => !self.is_read(),
            }
    }

    fn set(&mut self, access: Access, is_held: bool) {
        match access {
            Access::Read | Access::Recursive if is_held => self.reading += 1,
            Access::Read | Access::Recursive => self.reading -= 1,
            Access::Upgradable => self.is_upgradable = is_held,
            Access::Write => self.is_written = is_held,
        }
    }
}

/// The simulation's bookkeeping for a read-write lock.
pub(super) struct Shared {
    pub(super) owner: Owner,
    state: Mutex<State>,
    readers: WaitList,
    writers: WaitList,
    upgrader: WaitList,
    reservation: Reservation,
    /// Whether the lock is a static whose data has not yet been reset for this run.
    pub(super) is_stale: AtomicBool,
}

impl Shared {
    pub(super) const fn new() -> Self {
        Self {
            owner: Owner::new(),
            state: Mutex::new(State::FREE),
            readers: WaitList::new(),
            writers: WaitList::new(),
            upgrader: WaitList::new(),
            reservation: Reservation::none(),
            is_stale: AtomicBool::new(false),
        }
    }

    pub(super) fn serial(&self, core: &Core, place: CallSite) -> u32 {
        self.owner.enter(core, place, || {
            [&self.readers, &self.writers, &self.upgrader].into_iter().for_each(WaitList::clear);
            *self.state.lock() = State::FREE;
            self.reservation.set(None);
            self.is_stale.store(true, Ordering::Relaxed);
        })
    }

    fn state(&self) -> State {
        *self.state.lock()
    }

    /// Returns true if the lock is held in a way that conflicts with `access`, such as by a writer when `access` is a
    /// read. Waiting threads are not considered.
    pub(super) fn excludes(&self, access: Access) -> bool {
        !self.state().admits(access, true)
    }

    /// Tries to acquire the lock within `timeout`. Returns true on success.
    pub(super) fn take(&self, core: &Core, place: CallSite, access: Access, timeout: Timeout) -> bool {
        let serial = self.serial(core, place);
        let writes = access == Access::Write;
        let is_its_turn = Cell::new(false);
        let mut pending = None;
        // A reader may overtake waiting writers if it was woken for its turn, or if it is not allowed to block.
        let is_admitted = || {
            self.state().admits(access, is_its_turn.get() || core.must_not_switch())
                && !(writes && self.reservation.is_reserved())
        };
        let wait = |until: Option<u64>| {
            if (writes || self.state().is_written) && until.is_none() {
                core.report_relock(serial, place);
            }

            // Count a writer as pending from its first wait until `take` returns, so that new readers queue behind it.
            if writes && pending.is_none() {
                self.state.lock().writers_pending += 1;
                pending = Some(DropGuard::new((), |()| {
                    self.state.lock().writers_pending -= 1;
                    // If this writer failed to get the lock, the threads queued behind it can proceed.
                    self.wake_next(core, false);
                }));
            }
            let kind = if self.excludes(access) { WaitKind::Lock } else { WaitKind::BehindWriter };
            let why = kind(serial, access.sharing());
            is_its_turn.set(self.wait(core, if writes { &self.writers } else { &self.readers }, why, place, until));
        };
        let is_taken = take(core, serial, place, timeout, is_admitted, wait);
        if is_taken {
            self.state.lock().set(access, true);
            core.lock_taken(serial, place, access.sharing());
            // While the lock is held in these modes, a waiting writer no longer keeps readers out.
            if matches!(access, Access::Recursive | Access::Upgradable) {
                self.readers.wake_all(core);
            }
        }
        is_taken
    }

    /// Upgrades the upgradable reader to a writer once the other readers are done. Returns false on timeout.
    pub(super) fn upgrade(&self, core: &Core, place: CallSite, timeout: Timeout) -> bool {
        let serial = self.serial(core, place);
        self.state.lock().is_being_upgraded = true;
        let _over = DropGuard::new((), |()| {
            self.state.lock().is_being_upgraded = false;
            self.wake_next(core, false);
        });
        let why = WaitKind::Lock(serial, Sharing::Exclusive);
        let wait = |until| _ = self.wait(core, &self.upgrader, why, place, until);
        let is_alone = take(core, serial, place, timeout, || self.state().reading == 0, wait);
        if is_alone {
            self.change(core, Access::Upgradable, Access::Write);
        }
        is_alone
    }

    /// Upgrades or downgrades the running thread's access mode. `from` is the current mode and `to` is the new one.
    pub(super) fn change(&self, core: &Core, from: Access, to: Access) {
        self.state.lock().set(from, false);
        self.state.lock().set(to, true);
        let serial = self.serial(core, Location::caller());
        core.lock_taken(serial, core.lock_released(serial), to.sharing());
        if to != Access::Write {
            self.readers.wake_all(core);
        }
    }

    /// Releases the running thread's `access` and wakes the next waiters. Returns the call site that acquired the lock.
    pub(super) fn release(&self, core: &Core, access: Access, is_fair: bool) -> CallSite {
        self.state.lock().set(access, false);
        let taken = core.lock_released(self.serial(core, Location::caller()));
        if is_fair && !self.excludes(Access::Write) {
            self.reservation.set(self.writers.call_oldest(core).or_else(|| self.readers.call_oldest(core)));
        }
        self.wake_next(core, access == Access::Write);
        taken
    }

    /// Blocks the running thread on the wait list `list`. Returns true if it was woken, or false if it timed out.
    #[cold]
    fn wait(&self, core: &Core, list: &WaitList, why: WaitKind, place: CallSite, until: Option<u64>) -> bool {
        let waiter = list.add(core);
        // If this thread is killed after being woken, wake another thread so that the wakeup is not lost.
        let unwound = DropGuard::new((), |()| {
            list.remove(waiter);
            self.reservation.clear_if_own(core);
            self.wake_next(core, false);
        });
        let timed_out = core.wait(why, place, until);
        DropGuard::dismiss(unwound);
        self.reservation.clear_if_own(core);
        if timed_out {
            list.remove(waiter);
        }
        !timed_out
    }

    /// Wakes the threads that may acquire the lock next: either the waiting readers or one writer. `was_written` is
    /// true if a writer has just released the lock.
    ///
    /// Waking too many threads is harmless, since each one rechecks the lock, but waking too few could block a thread
    /// forever. Whenever a thread is waiting, another thread must either hold the lock or be about to try to acquire
    /// it.
    fn wake_next(&self, core: &Core, was_written: bool) {
        let state = self.state();
        if state.is_written {
            return; // The writer will wake the waiters when it releases the lock.
        }
        if state.is_read() {
            if state.reading == 0 {
                self.upgrader.wake_all(core);
            }
            if !state.keeps_readers_out() {
                self.readers.wake_all(core);
            }
            return; // The last reader to release the lock will wake the remaining waiters.
        }
        let readers_go = state.writers_pending == 0 || (was_written && !self.readers.is_empty() && core.pick(2) == 0);
        let readers_woken = if readers_go { self.readers.wake_all(core) } else { 0 };
        // The reader list may contain only stale entries, so fall back to a writer if no reader was woken. A pending
        // writer that is not on the wait list needs no wakeup, because it is already about to retry.
        if readers_woken == 0 {
            self.writers.wake_one(core);
        }
    }
}
