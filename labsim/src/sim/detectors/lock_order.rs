//! Detects potential deadlocks caused by threads that acquire locks in opposite orders.
//!
//! Such threads only deadlock if a few operations interleave in a particular way, which most schedules miss. The risk,
//! however, is visible in any schedule in which both threads take their locks, even one after the other. If
//! `Config::lock_order` is set, labsim records each lock that is acquired while others are held. It fails the run as
//! soon as it has seen two opposite orders or a cycle of three locks.
//!
//! The following cases are considered safe and are not reported:
//!
//! - A single thread uses both orders.
//! - Both threads hold a third lock (a *guard lock*) throughout.
//! - The threads only conflict as readers. The check ignores that a waiting writer could come between them.
//! - One thread was spawned after the other had taken its locks.
//! - A lock is acquired with `try_lock` or a timeout. Other locks acquired while it is held still count.
//!
//! The check does not account for ordering through messages or joins, so code that relies on those is still reported.
//!
//! See `lock_graph.rs` for the graph and `sync` for the locks themselves.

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
            return; // The thread is unwinding or running an observer.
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
            [one, other] => format!("possible deadlock: {one} and {other} take two locks in opposite orders"),
            names => format!("possible deadlock: {} take three locks in a cycle", names.join(" and ")),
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
        let failure = self.failure(FailureKind::Deadlock, text);
        let failure = Failure { place: Some(place.to_string()), waits, is_only_possible: true, ..failure };
        let thread = |one: &Acquisition| {
            self.recorded_thread(&one.name, one.incarnation, one.nanos, &[one.held, one.taken]).into()
        };
        self.fail_with_fields(failure, || vec![("cycle", Value::List(cycle.iter().map(thread).collect()))]);
        self.stop_here(place);
    }
}
