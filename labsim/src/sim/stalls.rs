//! Consults the run's stall policy after each unlock, and puts the thread to sleep if the policy returns a duration.
//!
//! The public API is in `crate::stall`.

use std::cell::{Cell, RefCell};
use std::panic::Location;
use std::time::Duration;

use super::core::Core;
use super::recording::event_causes::Causes;
use super::slot::Waiter;
use crate::base::event::Class;
use crate::base::ids::{CallSite, NodeId};
use crate::base::node_clock::nanos;

pub(super) type StallPolicy = Box<dyn FnMut(&Unlock<'_>) -> Option<Duration>>;

/// The end of a critical section, after which its thread holds no lock.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Unlock<'a> {
    /// The name of the thread.
    pub thread: &'a str,
    /// The node whose code the thread runs.
    pub node: Option<NodeId>,
    /// True if the thread does not belong to that node, and is inside [`Node::visit`](crate::node::Node::visit).
    pub is_visit: bool,
    /// Where the thread took the lock.
    pub section: &'static Location<'static>,
    /// A handle to the stall that begins if the policy returns a duration. If the policy returns `None`, discard it.
    pub stall: Stall,
}

/// A handle with which a stall can be ended early.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Stall {
    simulation: u32,
    waiter: Waiter,
}

/// The run's stall policy, if it has one.
#[derive(Default)]
pub(super) struct Stalls {
    /// The callback, set by `stall::at_unlocks`, that decides whether a thread stalls after an unlock.
    policy: RefCell<Option<StallPolicy>>,
    /// Whether `policy` is set. Every unlock checks this flag, which is cheaper than borrowing the policy.
    has_policy: Cell<bool>,
}

impl Core {
    pub(crate) fn set_stall_policy(&self, policy: StallPolicy) -> Option<StallPolicy> {
        self.stalls.has_policy.set(true);
        self.stalls.policy.replace(Some(policy))
    }

    /// Lets the policy stall the running thread, which has just released the lock that it took at `section`.
    #[inline]
    pub(crate) fn offer_stall(&self, section: CallSite) {
        if self.stalls.has_policy.get() {
            self.stall_if_wanted(section);
        }
    }

    #[inline(never)]
    fn stall_if_wanted(&self, section: CallSite) {
        // If killed threads have yet to be unwound, another switch would precede the stall's wait, and the handle would
        // not identify that wait.
        if self.must_not_switch() || self.kills.are_pending() || self.is_unwinding() || self.last_taken().is_some() {
            return;
        }
        let name = self.current_name();
        let host = self.host();
        let unlock = Unlock {
            thread: &name,
            node: host.or_else(|| self.incarnation()).map(|incarnation| incarnation.node),
            is_visit: host.is_some(),
            section,
            stall: Stall { simulation: self.id, waiter: self.next_wait() },
        };
        let Some(duration) = self.stalls.policy.borrow_mut().as_mut().and_then(|policy| policy(&unlock)) else {
            return;
        };
        self.postpone_stuck_check(self.now().saturating_add(nanos(duration.as_nanos())));
        self.record_stall("stall", &unlock);
        self.sleep_in_world(duration, section);
        self.end_stranded_visit();
        self.record_stall("stall_end", &unlock);
    }

    pub(crate) fn stall_running_thread(&self, limit: Duration, place: CallSite, begins: impl FnOnce(Stall)) {
        if !self.is_muted(place) {
            self.no_lock_held("sleeps", place);
            begins(Stall { simulation: self.id, waiter: self.next_wait() });
            self.sleep_in_world(limit, place);
        }
    }

    fn record_stall(&self, kind: &'static str, unlock: &Unlock<'_>) {
        if self.config.record {
            let mut fields = vec![("target", unlock.node.into()), ("place", self.recorded_place(unlock.section))];
            fields.extend(self.stack_field());
            self.emit(Class::Milestone, kind, Causes::Aside, fields);
        }
    }

    pub(crate) fn end_stall(&self, stall: Stall, delay: Duration) {
        if stall.simulation == self.id && self.is_waiting(stall.waiter) {
            let due = self.now().saturating_add(nanos(delay.as_nanos()));
            self.clock.set_next_due(self.threads.borrow_mut().set_timer(due, stall.waiter));
        }
    }
}
