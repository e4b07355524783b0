//! Pauses and resumes nodes. A paused node's threads freeze, and later continue as if nothing had happened.
//!
//! A frozen thread is woken like any other, by a notification, a lock, a timer. But it does not
//! enter the list of ready threads: its status is `Paused` until the node is resumed. So code that
//! wakes a thread need not know whether it is frozen.
//!
//! `base/node_clock.rs` computes what clocks show.

use super::core::Core;
use super::slot::{Status, WaitKind, Waiter};
use super::thread_table::Schedule;
use super::timers::Timer;
use crate::base::ids::{CallSite, Incarnation, NodeId};
use crate::base::node_clock::NodeClock;

/// A marker that is mixed into the run's hash when a node is paused. The hash is a fingerprint of the schedule, so it
/// has to reflect pauses too.
const PAUSED: u64 = 1 << 32;
const RESUMED: u64 = 2 << 32;

impl Core {
    /// Freezes the threads of `incarnation`, one incarnation of a node. If the caller is one of them, returns once they
    /// resume.
    pub(crate) fn pause(&self, incarnation: Incarnation, place: CallSite) {
        let is_own = self.incarnation() == Some(incarnation);
        self.schedule.borrow_mut().freeze(incarnation);
        self.mix(PAUSED | u64::from(incarnation.number));
        // An observer is paused once its lock is released.
        if is_own && !self.must_not_switch() {
            self.stay_while_paused(place);
        }
    }

    pub(crate) fn resume(&self, incarnation: Incarnation) {
        self.schedule.borrow_mut().thaw(incarnation, self.now.get());
        self.mix(RESUMED | u64::from(incarnation.number));
    }

    /// Suspends the running thread for as long as its node is paused.
    #[inline]
    pub(super) fn stay_while_paused(&self, place: CallSite) {
        if self.schedule.borrow().is_frozen(self.current.get()) {
            self.queue_up(place);
            self.suspend();
        }
    }

    #[cold]
    pub(super) fn own_clock(&self) -> NodeClock {
        self.incarnation()
            .and_then(|incarnation| self.changed_clocks.borrow().get(&incarnation.node).copied())
            .unwrap_or_default()
    }

    /// Records a node's new clock and moves its timers, so that each fires when the new clock shows its deadline.
    pub(crate) fn clock_changed(&self, node: NodeId, former: NodeClock, clock: NodeClock) {
        self.changed_clocks.borrow_mut().insert(node, clock);
        let mut schedule = self.schedule.borrow_mut();
        schedule.move_timers(node, |due| clock.when(if due == u64::MAX { due } else { former.reading(due) }));
        self.next_due.set(schedule.next_due());
    }
}

impl Schedule {
    fn freeze(&mut self, incarnation: Incarnation) {
        self.paused.push(incarnation);
        let Schedule { slots, ready, .. } = self;
        for slot in
            slots.iter_mut().filter(|slot| slot.incarnation == Some(incarnation) && slot.status == Status::Ready)
        {
            slot.status = Status::Paused;
        }
        ready.retain(|slot| slots[slot as usize].status == Status::Ready);
    }

    fn thaw(&mut self, incarnation: Incarnation, now: u64) {
        self.paused.retain(|paused| *paused != incarnation);
        let Schedule { slots, ready, .. } = self;
        for (number, slot) in (0..).zip(slots).filter(|(_, slot)| slot.incarnation == Some(incarnation)) {
            slot.resumed_at = now;
            if slot.status == Status::Paused {
                slot.status = Status::Ready;
                ready.push(number, ready.rank(&mut slot.scheduling, &mut slot.draws));
            }
        }
    }

    /// True if the thread's node is paused.
    #[inline]
    pub(super) fn is_frozen(&self, slot: u32) -> bool {
        self.slots[slot as usize].incarnation.is_some_and(|incarnation| self.paused.contains(&incarnation))
    }

    /// Returns true if some node is paused, and all pending timers belong to threads of paused nodes. Then no timer can
    /// wake a thread that could resume those nodes.
    pub(super) fn all_timers_are_paused(&self) -> bool {
        !self.paused.is_empty()
            && !self
                .timers
                .iter()
                .any(|timer| Self::is_waiting(&self.slots, timer.waiter()) && !self.is_frozen(timer.waiter().slot))
    }

    /// Replaces the due time of each timer that follows the clock of `node` with `moved(due)`.
    fn move_timers(&mut self, node: NodeId, moved: impl Fn(u64) -> u64) {
        let slots = &self.slots;
        let goes_by_it = |waiter: Waiter| {
            let thread = &slots[waiter.slot as usize];
            // A thread that has not begun represents a message on its way.
            Self::is_waiting(slots, waiter)
                && thread.incarnation.is_some_and(|incarnation| incarnation.node == node)
                && !matches!(thread.why, WaitKind::Ready | WaitKind::World)
        };
        self.timers = self
            .timers
            .iter()
            .map(
                |timer| if goes_by_it(timer.waiter()) { Timer::new(moved(timer.due()), timer.waiter()) } else { timer },
            )
            .collect();
    }
}
