//! Tracks which simulated threads hold a read-write lock, and decides which get it next.
//!
//! - A reader that comes while a writer waits, waits too. Else readers that keep
//!   coming would keep the writer out for ever.
//! - When a writer is done and both sorts wait, the seed chooses: all of the
//!   readers that wait by then, or one of the writers. The readers so chosen may
//!   overtake the writers that still wait. They are finitely many, so neither
//!   sort starves.
//! - When the last reader is done, it is a writer's turn.
//! - An upgrade waits only for the readers, and comes before all writers.

use std::cell::Cell;
use std::panic::Location;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::timed_lock_waits::{Heir, Timeout, take};
use crate::base::ids::CallSite;
use crate::base::unwinding::OnDrop;
use crate::sim::{Core, Owner, WaitKind, WaitList};

/// The ways to hold a read-write lock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    /// A read lock that may be taken while other readers hold the lock, even if a writer is waiting, as by
    /// `read_recursive`.
    Recursive,
    /// A read lock that can be upgraded to a write lock. Only one thread at a time can hold it.
    Upgradable,
    Write,
}

#[derive(Clone, Copy)]
struct State {
    /// How many threads hold the lock for reading, not counting the upgradable reader.
    reading: usize,
    is_upgradable: bool,
    is_written: bool,
    is_being_upgraded: bool,
    /// How many writers are waiting for the lock. Each counts until it has the lock, gives up, or dies.
    writers_pending: usize,
}

impl State {
    const FREE: Self =
        Self { reading: 0, is_upgradable: false, is_written: false, is_being_upgraded: false, writers_pending: 0 };

    fn is_read(self) -> bool {
        self.reading > 0 || self.is_upgradable
    }

    /// Returns true if new readers must wait, because a writer or an upgrade to writing is waiting for the lock. As in
    /// parking_lot, a waiting writer does not hold back readers while a thread has an upgradable read lock.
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

pub(super) struct Shared {
    pub(super) owner: Owner,
    state: Mutex<State>,
    readers: WaitList,
    writers: WaitList,
    upgrader: WaitList,
    heir: Heir,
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
            heir: Heir::none(),
            is_stale: AtomicBool::new(false),
        }
    }

    pub(super) fn serial(&self, core: &Core, place: CallSite) -> u32 {
        self.owner.enter(core, place, || {
            [&self.readers, &self.writers, &self.upgrader].into_iter().for_each(WaitList::clear);
            *self.state.lock() = State::FREE;
            self.heir.set(None);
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

    /// Takes the lock within `timeout`. Returns whether it did.
    pub(super) fn take(&self, core: &Core, place: CallSite, access: Access, timeout: Timeout) -> bool {
        let (serial, writes) = (self.serial(core, place), access == Access::Write);
        let (is_its_turn, mut pending) = (Cell::new(false), None);
        // A thread that may not wait cannot wait behind a writer either.
        let is_admitted = || {
            self.state().admits(access, is_its_turn.get() || core.must_not_switch())
                && !(writes && self.heir.is_awaited())
        };
        let wait = |until: Option<u64>| {
            if (writes || self.state().is_written) && until.is_none() {
                core.report_relock(serial, place);
            }
            if writes && pending.is_none() {
                self.state.lock().writers_pending += 1;
                pending = Some(OnDrop(|| {
                    self.state.lock().writers_pending -= 1;
                    self.pass_on(core, false); // Unless it has the lock now, those behind it need not wait any longer.
                }));
            }
            let why = if self.excludes(access) { WaitKind::Lock(serial) } else { WaitKind::BehindWriter(serial) };
            is_its_turn.set(self.wait(core, if writes { &self.writers } else { &self.readers }, why, place, until));
        };
        let is_taken = take(core, serial, place, timeout, is_admitted, wait);
        if is_taken {
            self.state.lock().set(access, true);
            core.lock_taken(serial, place, !writes);
        }
        is_taken
    }

    /// Upgrades the upgradable reader to a writer once the other readers are done. Returns false on a time-out.
    pub(super) fn upgrade(&self, core: &Core, place: CallSite, timeout: Timeout) -> bool {
        let serial = self.serial(core, place);
        self.state.lock().is_being_upgraded = true;
        let _over = OnDrop(|| {
            self.state.lock().is_being_upgraded = false;
            self.pass_on(core, false);
        });
        let wait = |until| _ = self.wait(core, &self.upgrader, WaitKind::Lock(serial), place, until);
        let is_alone = take(core, serial, place, timeout, || self.state().reading == 0, wait);
        if is_alone {
            self.change(core, Access::Upgradable, Access::Write);
        }
        is_alone
    }

    /// Changes the running thread's hold on the lock from the access `from` to `to`, for an upgrade or a downgrade.
    pub(super) fn change(&self, core: &Core, from: Access, to: Access) {
        self.state.lock().set(from, false);
        self.state.lock().set(to, true);
        let serial = self.serial(core, Location::caller());
        core.lock_taken(serial, core.lock_released(serial), to != Access::Write);
        if to != Access::Write {
            self.readers.wake_all(core);
        }
    }

    /// Releases the running thread's `access`, and wakes the next waiters. Returns where the lock was taken.
    pub(super) fn release(&self, core: &Core, access: Access, is_fair: bool) -> CallSite {
        self.state.lock().set(access, false);
        let taken = core.lock_released(self.serial(core, Location::caller()));
        if is_fair && !self.excludes(Access::Write) {
            self.heir.set(self.writers.call_oldest(core).or_else(|| self.readers.call_oldest(core)));
        }
        self.pass_on(core, access == Access::Write);
        taken
    }

    /// Blocks the running thread in `list`. Returns true if it was woken, and false on a time-out.
    #[cold]
    fn wait(&self, core: &Core, list: &WaitList, why: WaitKind, place: CallSite, until: Option<u64>) -> bool {
        let waiter = list.add(core);
        // If the thread dies, it may have been woken: then another one is woken instead.
        let unwound = OnDrop(|| {
            list.remove(waiter);
            self.heir.arrive(core);
            self.pass_on(core, false);
        });
        let timed_out = core.wait(why, place, until);
        unwound.cancel();
        self.heir.arrive(core);
        if timed_out {
            list.remove(waiter);
        }
        !timed_out
    }

    /// Wakes the waiting readers or the one writer that may take the lock next. `was_written` says that a writer has
    /// just released it. Waking too many threads is harmless, since each checks the lock again. Waking too few is not:
    /// while any thread waits, another one must hold the lock or be about to try.
    fn pass_on(&self, core: &Core, was_written: bool) {
        let state = self.state();
        if state.is_written {
            return; // Its holder will pass it on.
        }
        if state.is_read() {
            if state.reading == 0 {
                self.upgrader.wake_all(core);
            }
            if !state.keeps_readers_out() {
                self.readers.wake_all(core);
            }
            return; // The last reader passes it on.
        }
        let readers_go = state.writers_pending == 0 || (was_written && !self.readers.is_empty() && core.pick(2) == 0);
        // Entries of waits that are over wake no thread. Writers that are pending
        // but not in the list are about to try.
        if !readers_go || self.readers.wake_all(core) == 0 {
            self.writers.wake_one(core);
        }
    }
}
