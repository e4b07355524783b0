//! Tracks *visits*, in which a thread calls a node's code directly from outside the node.
//!
//! A call to `Node::visit_while_up` is *stranded* if the node crashes, because it could wait forever for the node's
//! killed threads. A stranded visit is only aborted when it waits or yields, so a call that does not depend on other
//! threads is unaffected.

use std::panic::resume_unwind;

use super::core::Core;
use super::slot::{Slot, Status, Waiter};
use crate::base::ids::Incarnation;
use crate::base::unwinding::Crashed;

impl Core {
    /// Sets whether the running thread is calling a node's code directly from outside the node (`node::visit`). Returns
    /// the previous value.
    pub(crate) fn set_visiting(&self, visits: bool) -> bool {
        let mut table = self.threads.borrow_mut();
        std::mem::replace(&mut table.slots[self.running.slot() as usize].visits, visits)
    }

    /// Returns the node incarnation whose code the running thread is calling directly, inside `Node::visit`. Returns
    /// `None` outside such a call.
    pub(crate) fn host(&self) -> Option<Incarnation> {
        self.threads.try_borrow().ok()?.slots.get(self.running.slot() as usize)?.host
    }

    /// Sets the node incarnation whose code the running thread is calling directly (`Node::visit`), so that the threads
    /// it spawns belong to that node. Returns the previous value.
    pub(crate) fn set_host(&self, host: Option<Incarnation>) -> Option<Incarnation> {
        self.record_printed();
        self.end_turn();
        std::mem::replace(&mut self.threads.borrow_mut().slots[self.running.slot() as usize].host, host)
    }

    /// Returns true if the running thread is in a direct call into a node's code (`node::visit`) that may be aborted
    /// now by unwinding. That is not allowed while the thread is already unwinding or is running an observer callback.
    pub(crate) fn may_end_visit(&self) -> bool {
        !self.must_not_switch() && self.threads.borrow().slots[self.running.slot() as usize].visits
    }

    /// Sets whether the running thread's visit ends with the crash of its node. Returns the previous value.
    pub(crate) fn set_ends_with_host(&self, ends: bool) -> bool {
        std::mem::replace(&mut self.threads.borrow_mut().slots[self.running.slot() as usize].ends_with_host, ends)
    }

    /// Returns true if the running thread is inside `Node::visit_while_up`. The panic hook may call this at any time.
    #[inline]
    pub(crate) fn ends_with_host(&self) -> bool {
        let Ok(table) = self.threads.try_borrow() else { return false };
        table.slots.get(self.running.slot() as usize).is_some_and(|thread| thread.ends_with_host)
    }

    /// Aborts the running thread's visit by unwinding, if the visit is stranded.
    #[inline]
    pub(super) fn end_stranded_visit(&self) {
        if self.ends_with_host() {
            self.end_visit_if_host_crashed();
        }
    }

    #[inline(never)] // Keeps `end_stranded_visit` small enough to be inlined.
    fn end_visit_if_host_crashed(&self) {
        let has_crashed = |host: Incarnation| !self.world.is_current(host);
        if self.may_end_visit() && self.host().is_some_and(has_crashed) {
            resume_unwind(Box::new(Crashed));
        }
    }

    /// Wakes the threads that the crash of `host` has stranded in a wait.
    pub(super) fn wake_visitors_of(&self, host: Incarnation) {
        let is_stranded = |thread: &Slot| {
            let is_waiting = thread.status == Status::Waiting && thread.why.may_outlast_a_crash();
            is_waiting && thread.ends_with_host && thread.host == Some(host)
        };
        let table = self.threads.borrow();
        let stranded = (0..).zip(table.slots.iter()).filter(|(_, thread)| is_stranded(thread));
        let waiters = Vec::from_iter(stranded.map(|(slot, thread)| Waiter { slot, epoch: thread.epoch }));
        drop(table);
        for waiter in waiters {
            self.wake(waiter);
        }
    }
}
