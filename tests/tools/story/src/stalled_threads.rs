//! Describes where a thread was stalled and how its server's state changed during the stall.

use labsim::record::Record;

use super::failed_run::Event;
use crate::events::RaftEvent::{Append, Applied, Role, Snapshot, Term, Truncate};
use crate::events::TypedEvent;
use crate::events::event_descriptions::machine;
use crate::events::typed::role_name;

/// Returns a sentence for each start and each end of a stall among `events`.
pub(super) fn sentences<'a>(record: &Record, events: &'a [TypedEvent<'a>]) -> Vec<(Event<'a>, String)> {
    let describe = |(at, event): (usize, Event<'a>)| {
        let server = machine(record, event.node.filter(|_| matches!(event.raw.kind, "stall" | "stall_end"))?);
        let thread = &record.threads.get(event.raw.thread as usize)?.name;
        if event.raw.kind == "stall" {
            return Some((event, format!("{server}'s thread `{thread}` stalls after this critical section")));
        }
        let is_start = |other: Event<'_>| other.raw.kind == "stall" && other.raw.thread == event.raw.thread;
        let meanwhile = &events[events[..at].iter().rposition(is_start)?..at];
        let changes = changes(meanwhile.iter().filter(|other| other.node == event.node));
        let changes = match &changes[..] {
            [] => String::new(),
            [only] => format!("; meanwhile {server} has {only}"),
            [others @ .., last] => format!("; meanwhile {server} has {} and {last}", others.join(", ")),
        };
        Some((event, format!("{server}'s thread `{thread}` resumes{changes}")))
    };
    events.iter().enumerate().filter_map(describe).collect()
}

/// Returns the last change of each part of a server's state, in words that follow "has".
fn changes<'a>(events: impl Iterator<Item = Event<'a>>) -> Vec<String> {
    let [mut role, mut term, mut log, mut applied] = [const { None }; 4];
    for event in events {
        match &event.what {
            Role { role: now, .. } => role = Some(format!("become {}", role_name(*now))),
            Term { term: now, .. } => term = Some(format!("entered term {now}")),
            Snapshot(base) => log = Some(format!("compacted its log up to entry {}", base.index)),
            Append { .. } | Truncate(_) if log.is_none() => log = Some("changed its log".to_owned()),
            Applied { index, .. } => applied = Some(format!("applied up to entry {index}")),
            _ => {}
        }
    }
    [term, role, log, applied].into_iter().flatten().collect()
}
