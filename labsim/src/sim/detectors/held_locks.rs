//! Tracks the locks that each thread holds, and fails the run if a thread waits while it holds one.
//!
//! The locks themselves are in `sync`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use crate::base::failure::FailureKind;
use crate::base::ids::{CallSite, NodeId};
use crate::base::thread_hazards::{Hazard, HazardKind, HazardListener};
use crate::sim::core::Core;
use crate::sim::recording::moments::Moment;
use crate::sim::slot::{Held, Sharing};

/// Tracks whether the run tolerates *hazards*, which are likely bugs such as sleeping while holding a lock.
#[derive(Default)]
pub(super) struct Hazards {
    /// The callback, set by `watch::tolerate`, that decides whether the run continues after a hazard.
    listener: RefCell<Option<HazardListener>>,
    /// Whether the listener has ever allowed a thread to wait while holding a lock.
    pub(super) has_waited_under_lock: Cell<bool>,
    /// The mutexes that only one thread has asked for, by serial number, each with the first wait under it. This is
    /// `None` unless `watch::excuse_private_locks` has been called.
    private_locks: RefCell<Option<BTreeMap<u32, Option<Hazard>>>>,
}

impl Core {
    #[inline]
    pub(crate) fn lock_taken(&self, serial: u32, place: CallSite, sharing: Sharing) {
        let mut table = self.threads.borrow_mut();
        table.held(self.running.slot()).push(Held { serial, place, sharing });
        table.lock_holders.push(self.running.slot());
        drop(table);
        if self.config.record {
            self.reach(Moment::Section(place));
            self.record_section(serial, place);
        }
    }

    #[inline]
    pub(crate) fn lock_released(&self, serial: u32) -> CallSite {
        let mut table = self.threads.borrow_mut();
        let held = table.held(self.running.slot());
        // The lock being released is almost always the most recently acquired one.
        let found = held.pop_if(|last| last.serial == serial).or_else(|| {
            let at = held.iter().rposition(|held| held.serial == serial);
            at.map(|at| held.remove(at))
        });
        if let Some((held, thread)) = found.zip(table.slots.get_mut(self.running.slot() as usize)) {
            thread.last_section = held.place;
        }
        if let Some(at) = table.lock_holders.iter().rposition(|slot| *slot == self.running.slot()) {
            table.lock_holders.swap_remove(at);
        }
        if self.config.record {
            table.settle_notified(self.running.slot());
        }
        drop(table); // If `expect` panics, the panic hook needs to borrow the table.
        found.expect("a guard must be dropped by the thread that took the lock").place
    }

    /// Returns where the running thread took the lock with the number `serial`, or `None` if it does not hold it.
    pub(crate) fn where_taken(&self, serial: u32) -> Option<CallSite> {
        self.threads
            .borrow_mut()
            .held(self.running.slot())
            .iter()
            .find(|held| held.serial == serial)
            .map(|held| held.place)
    }

    /// Returns the source location at which the running thread took the newest of the locks that it holds, or `None` if
    /// it holds none.
    #[inline]
    pub(crate) fn last_taken(&self) -> Option<CallSite> {
        self.threads.borrow_mut().held(self.running.slot()).last().map(|held| held.place)
    }

    /// Returns the source location at which the running thread took the newest lock that it holds. If it holds none,
    /// returns where it took the lock that it released last, or else where it was spawned.
    pub(crate) fn last_section(&self) -> Option<CallSite> {
        let table = self.threads.borrow();
        let thread = table.slots.get(self.running.slot() as usize)?;
        Some(thread.held.last().map_or(thread.last_section, |held| held.place))
    }

    /// Returns true if a thread that belongs to `node`, or visits it, holds any lock.
    pub(crate) fn is_lock_held_on(&self, node: NodeId) -> bool {
        let table = self.threads.borrow();
        let mut holders = table.lock_holders.iter().map(|slot| &table.slots[*slot as usize]);
        // A thread that leaked a guard stays in the list after it has ended.
        holders.any(|thread| {
            !thread.held.is_empty()
                && thread.host.or(thread.incarnation).is_some_and(|incarnation| incarnation.node == node)
        })
    }

    /// Sets whether the running thread is exempt from the rule against waiting while it holds a lock, as it is inside
    /// `brief_wait`. Returns the previous setting.
    pub(crate) fn set_waits_briefly(&self, waits_briefly: bool) -> bool {
        let mut table = self.threads.borrow_mut();
        std::mem::replace(&mut table.slots[self.running.slot() as usize].waits_briefly, waits_briefly)
    }

    /// Returns the call sites at which the running thread took the locks that it holds.
    pub(crate) fn locks_held(&self) -> Vec<CallSite> {
        self.threads.borrow_mut().held(self.running.slot()).iter().map(|held| held.place).collect()
    }

    /// Fails the run if the running thread holds a lock. Called before a wait that may take a long time.
    #[inline]
    pub(crate) fn no_lock_held(&self, doing: &str, place: CallSite) {
        self.no_lock_held_at_channel(doing, place, || false);
    }

    /// Like [`no_lock_held`](Self::no_lock_held), for an operation that does not block if `is_ready` returns true.
    /// Readiness depends on the schedule, so holding a lock is a hazard even if the operation is ready.
    #[inline]
    pub(crate) fn no_lock_held_at_channel(&self, doing: &str, place: CallSite, is_ready: impl FnOnce() -> bool) {
        if let Some(taken) = self.last_taken() {
            self.report_wait_under_lock(doing, taken, place, is_ready());
        }
    }

    #[cold]
    fn report_wait_under_lock(&self, doing: &str, taken: CallSite, place: CallSite, is_ready: bool) {
        // An unwinding thread is exempt, because it will not actually wait and is about to drop its guards.
        if !self.config.rules.waits_with_lock && !self.must_not_switch() {
            if self.threads.borrow().slots[self.running.slot() as usize].waits_briefly {
                return;
            }
            let name = self.current_name();
            let message = format!("thread `{name}` {doing} while holding the lock taken at {taken}; release it first");
            let hazard = Hazard { is_ready, ..self.hazard(HazardKind::WaitUnderLock, message, place) };
            if !self.postpone(&hazard) {
                self.raise_wait_under_lock(hazard);
            }
        }
    }

    fn raise_wait_under_lock(&self, hazard: Hazard) {
        let place = hazard.place;
        let Some(message) = self.unless_tolerated(hazard) else {
            return self.detectors.hazards.has_waited_under_lock.set(true);
        };
        self.world.remark("set Rules::waits_with_lock to allow this".to_owned());
        self.fail(FailureKind::LockHeld, message, Some(place));
        self.stop_here(place);
    }

    /// Stores `hazard` and returns true if no other thread has ever asked for a lock that the running thread holds.
    fn postpone(&self, hazard: &Hazard) -> bool {
        let Some(private) = &mut *self.detectors.hazards.private_locks.borrow_mut() else { return false };
        let mut table = self.threads.borrow_mut();
        let held = table.held(self.running.slot());
        let is_private = held.iter().all(|held| private.contains_key(&held.serial));
        for held in held.iter().filter(|_| is_private && !hazard.is_ready) {
            private.entry(held.serial).or_default().get_or_insert_with(|| hazard.clone());
        }
        is_private
    }

    pub(crate) fn excuse_private_locks(&self) {
        self.detectors.hazards.private_locks.borrow_mut().get_or_insert_default();
    }

    /// Notes that a thread has asked for the mutex `serial` for the first time.
    pub(crate) fn lock_is_private(&self, serial: u32) {
        if let Some(private) = &mut *self.detectors.hazards.private_locks.borrow_mut() {
            private.insert(serial, None);
        }
    }

    /// Notes that a second thread asks for the mutex `serial`, and reports any earlier wait under it.
    pub(crate) fn lock_is_shared(&self, serial: u32) {
        let wait = self.detectors.hazards.private_locks.borrow_mut().as_mut().and_then(|all| all.remove(&serial)?);
        if let Some(hazard) = wait.filter(|_| !self.must_not_switch()) {
            self.raise_wait_under_lock(hazard);
        }
    }

    /// Returns the number that identifies the running thread within the run.
    pub(crate) fn running_serial(&self) -> u32 {
        self.threads.borrow().slots.get(self.running.slot() as usize).map_or(0, |thread| thread.serial)
    }

    /// Describes a risky operation of the running thread, such as a wait under a lock.
    pub(super) fn hazard(&self, kind: HazardKind, message: String, place: CallSite) -> Hazard {
        let node = self.host().or_else(|| self.incarnation()).map(|incarnation| incarnation.node);
        Hazard { kind, thread: self.current_name().into_owned(), node, place, message, is_ready: false }
    }

    /// Returns the message with which `hazard` fails the run, or `None` if the run's hazard listener tolerates it.
    pub(super) fn unless_tolerated(&self, hazard: Hazard) -> Option<String> {
        let is_tolerated =
            self.detectors.hazards.listener.borrow_mut().as_mut().is_some_and(|listener| listener(&hazard));
        (!is_tolerated).then_some(hazard.message)
    }

    /// Returns the slot of a thread that holds the lock `serial`, and the source location at which it took the lock.
    pub(in crate::sim) fn holder(&self, serial: u32) -> Option<(u32, CallSite)> {
        self.threads.borrow().holders(serial).first().copied()
    }

    /// Sets the hazard listener and returns the previous one.
    pub(crate) fn set_hazard_listener(&self, listener: HazardListener) -> Option<HazardListener> {
        self.detectors.hazards.listener.replace(Some(listener))
    }
}
