//! Detects possible deadlocks from locks that threads take in opposite orders.
//!
//! Whether such threads block each other depends on a few steps: most schedules miss it. But the danger
//! shows in any schedule in which both take their locks, even one after the other. So
//! `Config::lock_order` remembers each lock that is taken while others are held, and fails the run at
//! the second of two opposite orders, or at a cycle of three locks.
//!
//! These cannot lead to a deadlock, and are not reported:
//!
//! - one thread that takes both orders;
//! - two threads that both hold a third lock meanwhile, a *guard lock*;
//! - readers among themselves. That a waiting writer may come between them is ignored;
//! - a thread that was started only after the other one had taken its locks;
//! - a lock taken by `try_lock` or with a time-out. But locks that are taken while it is held
//!   count.
//!
//! Threads may also be ordered by a message or a join. That is not known here, so code that relies
//! on it is reported all the same.
//!
//! The graph is in `lock_graph.rs`; locks and their waiters are in `sync`.

use std::fmt::Write;

use super::lock_graph::Acquisition;
use crate::base::event::Value;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::node_clock::Seconds;
use crate::sim::core::Core;
use crate::sim::slot::Held;

impl Core {
    /// Checks the lock order after the running thread has taken a lock with a blocking call. A cycle fails the run.
    #[inline]
    pub(crate) fn check_order(&self, place: CallSite) {
        if self.config.lock_order && self.threads.borrow_mut().held(self.running.slot()).len() > 1 {
            self.check_order_slow(place);
        }
    }

    #[cold]
    fn check_order_slow(&self, place: CallSite) {
        if self.must_not_switch() {
            return; // It is being unwound, or runs an observer.
        }
        for acquisition in self.acquisitions() {
            let cycle = self.detectors.lock_order.borrow_mut().add(acquisition);
            if let Some(cycle) = cycle {
                self.report_order(&cycle, place);
            }
        }
    }

    /// Returns the new edges for the lock-order graph after the running thread has taken a lock: one `Acquisition` for
    /// each other lock that the thread holds.
    fn acquisitions(&self) -> Vec<Acquisition> {
        let table = self.threads.borrow();
        let thread = &table.slots[self.running.slot() as usize];
        let Some((taken, before)) = thread.held.split_last() else { return Vec::new() };
        let others = before.iter().filter(|held| held.serial != taken.serial);
        let acquisition = |held: &Held| Acquisition {
            thread: thread.serial,
            name: thread.name.clone(),
            incarnation: thread.incarnation,
            threads_spawned: table.threads_spawned,
            nanos: self.now(),
            held: *held,
            taken: *taken,
            all_held: others.clone().copied().collect(),
        };
        others.clone().map(acquisition).collect()
    }

    /// Fails the run for a lock-order cycle, with a line for each thread of the cycle.
    #[cold]
    fn report_order(&self, cycle: &[Acquisition], place: CallSite) {
        const LOCKS: [&str; 3] = ["the first lock", "the second lock", "the third lock"];
        let names: Vec<String> =
            cycle.iter().map(|acquisition| self.name_with_node(&acquisition.name, acquisition.incarnation)).collect();
        let mut text = match &names[..] {
            [one, other] => format!("deadlock: {one} and {other} take two locks in opposite orders"),
            names => format!("deadlock: {} take three locks in a cycle", names.join(" and ")),
        };
        text += "; under another schedule they could block each other forever";
        for (at, (name, acquisition)) in names.iter().zip(cycle).enumerate() {
            let held = LOCKS[at];
            let taken = LOCKS[(at + 1) % cycle.len()];
            let at = Seconds(acquisition.nanos);
            let first = acquisition.held.place;
            let second = acquisition.taken.place;
            let _ = write!(text, "\n  {name} took {held} at {first} and then {taken} at {second}, at {at}");
        }
        let waits = cycle.iter().flat_map(|one| [one.held.place, one.taken.place]).collect();
        let failure = Failure { place: Some(place.to_string()), waits, ..self.failure(FailureKind::Deadlock, text) };
        let thread = |one: &Acquisition| {
            self.recorded_thread(&one.name, one.incarnation, one.nanos, &[one.held, one.taken]).into()
        };
        self.fail_with_fields(failure, || vec![("cycle", Value::List(cycle.iter().map(thread).collect()))]);
        self.stop_here(place);
    }
}
