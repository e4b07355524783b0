//! Pauses and resumes nodes. A paused node's threads freeze, and later continue as if nothing had happened.
//!
//! A paused thread can be woken like any other, by a notification, an unlock or a timer. Instead of entering the ready
//! queue, however, it has the status `Paused` until the node resumes. Code that wakes a thread therefore does not need
//! to know whether the thread is paused.

use super::core::Core;
use super::slot::Status;
use super::thread_table::ThreadTable;
use crate::base::ids::{CallSite, Incarnation};

/// A marker that is mixed into the run's hash when a node is paused. The hash is a fingerprint of the schedule, so it
/// has to reflect pauses too.
const PAUSED: u64 = 1 << 32;
const RESUMED: u64 = 2 << 32;

impl Core {
    /// Pauses the threads of `incarnation`, one incarnation of a node. If the caller is one of them, returns once they
    /// resume.
    pub(crate) fn pause(&self, incarnation: Incarnation, place: CallSite) {
        let is_own = self.incarnation() == Some(incarnation);
        self.threads.borrow_mut().pause(incarnation);
        self.mix(PAUSED | u64::from(incarnation.number));
        // If the caller is an observer, its thread pauses later, after releasing the lock.
        if is_own && !self.must_not_switch() {
            self.stay_while_paused(place);
        }
    }

    pub(crate) fn resume(&self, incarnation: Incarnation) {
        self.threads.borrow_mut().resume(incarnation, self.now());
        self.mix(RESUMED | u64::from(incarnation.number));
    }

    /// Suspends the running thread for as long as its node is paused.
    #[inline(always)]
    pub(super) fn stay_while_paused(&self, place: CallSite) {
        if self.threads.borrow().is_paused(self.running.slot()) {
            self.requeue(place);
            self.suspend();
        }
    }
}

impl ThreadTable {
    fn pause(&mut self, incarnation: Incarnation) {
        self.paused.push(incarnation);
        let ThreadTable { slots, ready, .. } = self;
        for slot in
            slots.iter_mut().filter(|slot| slot.incarnation == Some(incarnation) && slot.status == Status::Ready)
        {
            slot.status = Status::Paused;
        }
        ready.retain(|slot| slots[slot as usize].status == Status::Ready);
    }

    fn resume(&mut self, incarnation: Incarnation, now: u64) {
        self.paused.retain(|paused| *paused != incarnation);
        let ThreadTable { slots, ready, .. } = self;
        for (number, slot) in (0..).zip(slots).filter(|(_, slot)| slot.incarnation == Some(incarnation)) {
            slot.resumed_at = now;
            if slot.status == Status::Paused {
                slot.status = Status::Ready;
                ready.push(number, ready.strategy.rank(&mut slot.scheduling, &mut slot.draws));
            }
        }
    }

    /// Returns true if the thread's node is paused.
    #[inline]
    pub(super) fn is_paused(&self, slot: u32) -> bool {
        self.slots[slot as usize].incarnation.is_some_and(|incarnation| self.paused.contains(&incarnation))
    }

    /// Returns true if some node is paused, and all pending timers belong to threads of paused nodes. Then no timer can
    /// wake a thread that could resume those nodes.
    pub(super) fn all_timers_are_paused(&self) -> bool {
        !self.paused.is_empty()
            && !self
                .timers
                .iter()
                .any(|timer| Self::is_waiting(&self.slots, timer.waiter()) && !self.is_paused(timer.waiter().slot))
    }
}
