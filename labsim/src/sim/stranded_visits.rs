//! Ends a call of `Node::visit_while_up` whose node has crashed, where it would wait for the node's dead threads.
//!
//! Such a visit is *stranded*. It is ended only at a wait, so a call that needs no other thread takes the same steps with
//! and without this file.

use std::panic::resume_unwind;

use super::core::Core;
use super::slot::{Slot, Status, Waiter};
use crate::base::ids::Incarnation;
use crate::base::unwinding::Crashed;

impl Core {
    /// Sets whether the running thread's visit ends with the crash of its node. Returns the previous value.
    pub(crate) fn set_ends_with_host(&self, ends: bool) -> bool {
        std::mem::replace(&mut self.schedule.borrow_mut().slots[self.current.get() as usize].ends_with_host, ends)
    }

    /// True if the running thread is inside `Node::visit_while_up`. The panic hook may ask at any moment.
    #[inline]
    pub(crate) fn ends_with_host(&self) -> bool {
        let Ok(schedule) = self.schedule.try_borrow() else { return false };
        schedule.slots.get(self.current.get() as usize).is_some_and(|thread| thread.ends_with_host)
    }

    /// Unwinds the running thread to its visit, if that visit is stranded.
    #[inline]
    pub(super) fn end_stranded_visit(&self) {
        let has_crashed = |host: Incarnation| !self.world.is_current(host);
        if self.ends_with_host() && self.may_end_visit() && self.host().is_some_and(has_crashed) {
            resume_unwind(Box::new(Crashed));
        }
    }

    /// Wakes the threads that the crash of `host` has stranded in a wait.
    pub(super) fn wake_visitors_of(&self, host: Incarnation) {
        let is_stranded = |thread: &Slot| {
            let is_waiting = thread.status == Status::Waiting && thread.why.may_outlast_a_crash();
            is_waiting && thread.ends_with_host && thread.host == Some(host)
        };
        let schedule = self.schedule.borrow();
        let stranded = (0..).zip(schedule.slots.iter()).filter(|(_, thread)| is_stranded(thread));
        let waiters = Vec::from_iter(stranded.map(|(slot, thread)| Waiter { slot, epoch: thread.epoch }));
        drop(schedule);
        for waiter in waiters {
            self.wake(waiter);
        }
    }
}
