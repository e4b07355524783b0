//! Finds obvious violations in a register or mutex history in a single pass, without a search.
//!
//! If many calls never return, proving that no valid order exists is slow, because each of them may or may not have
//! taken effect. However, most invalid histories contain one of two simple violations:
//!
//! - An operation observed a value that could not have been written yet.
//! - An operation observed a stale value. Every write of that value finished before some other write began, and that
//!   other write finished before the value was observed.
//!
//! One pass over the events finds the first such operation. The search then only has to verify the history up to that
//! point.
//!
//! Passing this check does not prove that a history is linearizable.

use super::explain::{observed_value, written_value};
use super::history::{Model, Operation};
use super::model::{Object, Table};
use super::search_tables::{Event, NEVER};

/// Finds the first operation that saw a value which was not written yet or was surely overwritten, and returns the
/// position of its return in `events`. These are the calls and returns on one register or mutex.
pub(super) fn first_contradiction(object: Object<'_>, history: &[Operation], events: &[Event]) -> Option<usize> {
    if object.model == Model::KeyValue {
        return None;
    }
    // Positions are counted from 1, so that the initial value can be treated as written at position 0.
    let mut ends: Table<usize, u32> = Table::default();
    ends.extend((1..).zip(events).filter(|(_, event)| event.is_return).map(|(at, event)| (event.index, at)));

    // For each value, the latest return position among its writes that have begun so far.
    let mut written: Table<&str, u32> = Table::from_iter([(object.initial(), 0)]);
    // The latest call position among the writes that have returned so far.
    let mut newest = 0;
    let mut calls: Table<usize, (u32, u32)> = Table::default();
    for (at, event) in (1..).zip(events) {
        let operation = &history[event.index];
        if !event.is_return {
            calls.insert(event.index, (at, newest));
            if let Some(value) = written_value(operation) {
                let end = ends.get(&event.index).copied().unwrap_or(NEVER);
                let last = written.entry(value).or_default();
                *last = end.max(*last);
            }
            continue;
        }
        let (call, before) = calls.remove(&event.index)?;
        if let Some(value) = observed_value(operation) {
            // The value was never written, or a completed write began after its last write had returned.
            if written.get(value).is_none_or(|last| *last < before) {
                return Some(at as usize - 1);
            }
        }
        if written_value(operation).is_some() {
            newest = call.max(newest);
        }
    }
    None
}
