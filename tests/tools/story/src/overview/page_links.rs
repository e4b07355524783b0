//! Links events for the run page, which lacks the `flow` events from which these links follow.
//!
//! | Event | Added field | Value |
//! |---|---|---|
//! | One inside a critical section that changes the view | `section_end` | The section's last change |
//! | The arrival of a request that gets a log entry | `receipt` | The first event in which a service receives that entry |
//! | The same, if a service receives another entry at that index | `is_replaced` | Always `true` |
//! | Such a receipt, or a timer that the page needs as a cause | `is_linked` | Always `true`. The page then has this event |

use std::collections::BTreeMap;

use labsim::record::Field;

use crate::events::What::{Call, Deliver, NoReply, Return, State, Timer};
use crate::events::{Action, Key, Trace};

/// Returns the fields for the `trace` of one group of servers, each with the number of its event.
pub(super) fn of<'a>(trace: &'a Trace<'a>) -> Vec<(u64, Field)> {
    let mut fields = section_ends(trace);
    fields.extend(timers_behind_states(trace).map(|timer| (timer, ("is_linked", true.into()))));
    let mut receipts = BTreeMap::new();
    for event in trace.events.iter().filter(|event| event.is_receipt() && !event.is_snapshot_message()) {
        if let Some((index, term)) = event.received_index().zip(event.get(Key::TERM)) {
            receipts.entry(index).or_insert((term, event.number));
        }
    }
    for (arrival, entry) in trace.events.iter().filter_map(|event| Some((event.number, event.entry()?))) {
        match receipts.get(&entry.index) {
            Some(&(term, receipt)) if term == entry.term => {
                fields.extend([(arrival, ("receipt", receipt.into())), (receipt, ("is_linked", true.into()))]);
            }
            Some(_) => fields.push((arrival, ("is_replaced", true.into()))),
            None => {}
        }
    }
    fields
}

/// Returns the timers after which a thread records all servers' states. Those events have no causes, so such a timer may
/// seem to lead to nothing.
fn timers_behind_states<'a>(trace: &'a Trace<'a>) -> impl Iterator<Item = u64> {
    let earlier = trace.events.iter().filter(is!(State(_))).filter_map(|state| trace.in_thread_before(state).next());
    let origins = earlier.filter_map(|event| Some(event).filter(is!(Timer { .. })).or_else(|| trace.trigger(event)));
    origins.filter(is!(Timer { .. })).map(|timer| timer.number)
}

/// A view's changes are recorded when their section ends, and so after all else that happens in it.
fn section_ends(trace: &Trace<'_>) -> Vec<(u64, Field)> {
    let mut fields = Vec::new();
    // For each thread, the time and the number of the last of its next changes.
    let mut ends = BTreeMap::new();
    for event in trace.events.iter().rev() {
        let is_start = matches!(event.what, Call { .. } | Deliver(_) | NoReply { .. } | Return { .. } | Timer { .. });
        if is_start || event.does(Action::Lock) || event.is_input() {
            ends.remove(&event.thread);
        } else if event.is_change() {
            if ends.get(&event.thread).is_none_or(|(at, _)| *at != event.at) {
                ends.insert(event.thread, (event.at, event.number));
            }
        } else if let Some((_, end)) = ends.get(&event.thread).filter(|(at, _)| *at != event.at) {
            fields.push((event.number, ("section_end", (*end).into())));
        }
    }
    fields
}
