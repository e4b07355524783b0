//! Collects the events of a run for its record, and drops the least important ones if there are too many.
//!
//! When the number of events exceeds the limit by 25%, the recorder drops the oldest `Detail` events, followed by the
//! oldest `Normal` events. Milestones are never dropped. The remaining events show the end of the run in full, along
//! with an outline of the whole run. If the recorder has a focus, it reserves half of the limit for the events around that
//! time, a quarter for the latest events, and a little for the first ones.

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use crate::base::event::{Class, Event, Field, Record, ThreadName, Value};
use crate::base::failure::Failure;
use crate::base::stack_traces::Stack;

/// The name of the event field that holds return addresses until the run ends.
pub(crate) const ADDRESSES: &str = "labsim_return_addresses";

/// Collects the events of a run while it is in progress.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    is_on: bool,
    limit: usize,
    /// The event count above which the recorder drops the least important events. It is 25% higher than `limit`, so
    /// that events are dropped in batches.
    drop_at: usize,
    events: Vec<(Class, Event)>,
    threads: Vec<ThreadName>,
    emitted: u64,
    /// The time around which no events are dropped.
    pub(crate) focus: Option<Duration>,
    /// A cache of source locations as text, keyed by address. It is never iterated, so its order cannot affect a run.
    places: BTreeMap<usize, Arc<str>>,
}

impl Recorder {
    /// Creates a recorder that keeps at most `limit` events. The most important events, those of the class `Milestone`,
    /// are never dropped, even if that exceeds the limit.
    pub(crate) fn new(limit: usize) -> Self {
        Self { is_on: true, limit, drop_at: limit + limit / 4, ..Self::default() }
    }

    /// Adds a thread's name to the run's record, and returns the index by which events refer to the thread.
    pub(crate) fn add_thread(&mut self, thread: ThreadName) -> u32 {
        self.threads.push(thread);
        self.threads.len() as u32 - 1
    }

    /// Converts a source location to the value of an event's field, and caches its text.
    pub(crate) fn place(&mut self, place: &'static Location<'static>) -> Value {
        let text = || crate::base::stack_traces::with_slashes(&place.to_string()).into();
        let text = self.places.entry(std::ptr::from_ref(place).addr()).or_insert_with(text);
        Value::Shared(Arc::clone(text))
    }

    /// Adds an event and returns the number assigned to it.
    pub(crate) fn push(&mut self, class: Class, mut event: Event) -> u64 {
        self.emitted += 1;
        event.number = self.emitted;
        event.causes.retain(|cause| (1..event.number).contains(cause));
        if event.causes.len() > 1 {
            event.causes.sort_unstable();
            event.causes.dedup();
        }
        self.events.push((class, event));
        if self.events.len() > self.drop_at {
            self.drop_excess();
            // Raise the threshold if milestones alone exceed the limit. Otherwise, every new event would trigger
            // another full scan.
            self.drop_at = self.events.len().max(self.limit) + self.limit / 4;
        }
        self.emitted
    }

    /// Returns the number of the latest event.
    pub(crate) fn emitted(&self) -> u64 {
        self.emitted
    }

    pub(crate) fn amend(&mut self, number: u64, fields: Vec<Field>) {
        let Some((_, event)) = self.find(number) else { return };
        for (name, value) in fields {
            match event.fields.iter_mut().find(|(known, _)| *known == name) {
                Some(field) => field.1 = value,
                None => event.fields.push((name, value)),
            }
        }
    }

    pub(crate) fn set_class(&mut self, number: u64, class: Class) {
        if let Some(found) = self.find(number) {
            found.0 = class;
        }
    }

    fn find(&mut self, number: u64) -> Option<&mut (Class, Event)> {
        let at = self.events.binary_search_by_key(&number, |(_, event)| event.number).ok()?;
        Some(&mut self.events[at])
    }

    /// Reduces the number of stored events to `limit` by dropping the oldest `Detail` events, and then the oldest
    /// `Normal` events. Milestones and the events around the focus are never dropped.
    fn drop_excess(&mut self) {
        let focused = self.focused_numbers();
        // The first events show which threads a node starts with, and the latest show what they are doing at the end.
        let limit = self.limit as u64;
        let middle = self.focus.map_or(0..u64::MAX, |_| limit / 32..self.emitted.saturating_sub(limit / 4));
        let is_reserved = |event: &Event| focused.contains(&event.number) || !middle.contains(&event.number);
        let droppable = self.events.iter().filter(|(_, event)| !is_reserved(event));
        let count = |class| droppable.clone().filter(|(known, _)| *known == class).count();
        let excess = self.events.len().saturating_sub(self.limit);
        let mut details = count(Class::Detail).min(excess);
        let mut others = count(Class::Normal).min(excess - details);
        self.events.retain(|(class, event)| {
            let left = match class {
                _ if is_reserved(event) => return true,
                Class::Detail => &mut details,
                Class::Normal => &mut others,
                Class::Milestone => return true,
            };
            let is_kept = *left == 0;
            *left = left.saturating_sub(1);
            is_kept
        });
    }

    /// Returns the numbers of the events around the focus. Until the run reaches it, those are the latest events.
    fn focused_numbers(&self) -> Range<u64> {
        let Some(focus) = self.focus else { return 0..0 };
        let first = self.events.get(self.events.partition_point(|(_, event)| event.at < focus));
        let middle = first.map_or(self.emitted, |(_, event)| event.number);
        let reach = self.limit as u64 / 4;
        middle.saturating_sub(reach)..middle + reach
    }

    /// Removes and returns the events of a finished run. Adds an event for `failure` if none has been recorded.
    pub(crate) fn take(&mut self, failure: Option<&Failure>) -> Record {
        if !self.is_on {
            return Record::default();
        }
        let is_recorded = self.events.iter().rev().any(|(_, event)| event.kind == "fail");
        if let Some(failure) = failure.filter(|_| !is_recorded) {
            let last = self.events.last().map_or(Duration::ZERO, |(_, event)| event.at);
            let thread = self.add_thread(ThreadName { name: failure.thread.clone().into(), node: None });
            let causes = Vec::new();
            let fields = fields_of(failure);
            let at = failure.at.max(last);
            self.push(Class::Milestone, Event { number: 0, at, node: None, thread, kind: "fail", causes, fields });
        }
        self.drop_excess();
        let Self { events, threads, emitted, .. } = std::mem::take(self);
        let mut record = Record { dropped: emitted - events.len() as u64, ..Record::default() };
        // Keep and renumber only the threads that the remaining events refer to. In a long run, most threads have no
        // events left.
        let mut numbers: Vec<Option<u32>> = vec![None; threads.len()];
        record.events.extend(events.into_iter().map(|(_, mut event)| {
            let old_index = event.thread as usize;
            event.thread = *numbers[old_index].get_or_insert_with(|| {
                record.threads.push(threads[old_index].clone());
                record.threads.len() as u32 - 1
            });
            event
        }));
        resolve_stacks(&mut record, failure.is_some());
        record
    }
}

/// Removes the return addresses from all events, because they differ between processes. If the run failed, replaces
/// them with the corresponding source lines.
fn resolve_stacks(record: &mut Record, has_failed: bool) {
    let mut resolved = BTreeMap::new();
    for event in &mut record.events {
        let Some(at) = event.fields.iter().position(|(name, _)| *name == ADDRESSES) else { continue };
        if let (_, Value::Numbers(addresses)) = event.fields.remove(at)
            && has_failed
        {
            let lines = resolved.entry(addresses).or_insert_with_key(|addresses| {
                let addresses = Vec::from_iter(addresses.iter().map(|address| *address as usize));
                let stack = Stack::from_addresses(&addresses).without_provided_code();
                Value::List(stack.lines().map(|line| Value::Shared(line.into())).collect())
            });
            event.fields.push(("stack", lines.clone()));
        }
    }
}

pub(crate) fn fields_of(failure: &Failure) -> Vec<Field> {
    vec![
        ("failure", format!("{:?}", failure.kind).into()),
        ("message", failure.message.clone().into()),
        ("node_name", failure.node.clone().into()),
    ]
}
