//! Records the `fail` event of a run, which lists the locks that threads hold at the failure, and what they wait for.

use super::event_causes::Causes;
use crate::base::event::{Class, Field, Value};
use crate::base::failure::Failure;
use crate::base::ids::Incarnation;
use crate::base::shared_sort;
use crate::sim::core::Core;
use crate::sim::slot::{Held, Slot, Status, WaitKind};
use crate::world::recorder::fields_of;

/// The maximum number of threads that the `fail` event lists.
const THREADS_MAX: usize = 100;

impl Core {
    /// Records the run's failure as a `fail` event that includes `extra_fields`. Does nothing if the run has already
    /// failed.
    pub(in crate::sim) fn record_failure(&self, failure: &Failure, extra_fields: impl FnOnce() -> Vec<Field>) {
        if self.config.record && !self.world.has_failed() && !self.world.ignores(failure) {
            let fields = [fields_of(failure), vec![("threads", self.recorded_threads())], extra_fields()].concat();
            self.emit(Class::Milestone, "fail", Causes::Last, fields);
        }
    }

    /// Describes one thread for the run's `fail` event. Returns the event fields with its name, its node, the time
    /// `nanos`, and the locks that it held then.
    pub(in crate::sim) fn recorded_thread(
        &self,
        name: &str,
        incarnation: Option<Incarnation>,
        nanos: u64,
        held: &[Held],
    ) -> Vec<Field> {
        vec![
            ("name", name.to_owned().into()),
            ("node", incarnation.map(|incarnation| incarnation.node).into()),
            ("at_us", Value::Fraction(nanos as f64 / 1000.0)),
            self.held_locks_field(held),
        ]
    }

    pub(super) fn held_locks_field(&self, held: &[Held]) -> Field {
        let lock = |held: &Held| vec![("lock", held.serial.into()), ("place", self.recorded_place(held.place))].into();
        ("holds", Value::List(held.iter().map(lock).collect()))
    }

    /// Lists the threads for the `fail` event: the failing one, then lock holders, then those that wait without a
    /// timeout, longest first.
    fn recorded_threads(&self) -> Value {
        // A panic can occur while the thread table is borrowed.
        let Ok(table) = self.threads.try_borrow() else { return Value::List(Vec::new()) };
        let current = self.running.slot();
        let is_relevant = |(slot, thread): &(u32, &Slot)| {
            let is_blocked = thread.is_blocked();
            thread.status != Status::Free && (*slot == current || is_blocked || !thread.held.is_empty())
        };
        let mut threads: Vec<_> = (0..).zip(&table.slots).filter(is_relevant).collect();
        shared_sort::by_key(&mut threads, |(slot, thread)| (*slot != current, thread.held.is_empty(), thread.since));
        Value::List(threads.iter().take(THREADS_MAX).map(|(_, thread)| self.recorded_slot(thread).into()).collect())
    }

    fn recorded_slot(&self, thread: &Slot) -> Vec<Field> {
        if thread.status != Status::Waiting {
            return self.recorded_thread(&thread.name, thread.incarnation, self.now(), &thread.held);
        }
        let mut fields = self.recorded_thread(&thread.name, thread.incarnation, thread.since, &thread.held);
        if let WaitKind::Lock(serial, _) | WaitKind::BehindWriter(serial, _) = thread.why {
            fields.push(("lock", serial.into()));
        }
        fields.push(("waits_for", thread.why.recorded_name().into()));
        fields.push(("place", self.recorded_place(thread.place)));
        fields
    }
}
