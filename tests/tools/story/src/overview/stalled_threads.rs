//! Describes where a thread was stalled and how its server's state changed during the stall.

use crate::events::What::{Append, Applied, Role, Snapshot, Stall, StallEnd, Term, Truncate};
use crate::events::descriptions::role_name;
use crate::events::{Event, Trace};

/// Describes the start or the end of a stall. Returns `None` for any other event.
pub(super) fn sentence<'a>(trace: &'a Trace<'a>, event: Event<'a>) -> Option<String> {
    let server = trace.name(event.node.filter(|_| matches!(event.what, Stall | StallEnd))?);
    let thread = trace.thread_name(event);
    if matches!(event.what, Stall) {
        return Some(format!("{server}'s thread `{thread}` stalls after this critical section"));
    }
    let start = trace.in_thread_before(event).find(is!(Stall))?;
    let changes = match &changes(trace.on_node_after(start).take_while(|other| other.number < event.number))[..] {
        [] => String::new(),
        [only] => format!("; meanwhile {server} has {only}"),
        [others @ .., last] => format!("; meanwhile {server} has {} and {last}", others.join(", ")),
    };
    Some(format!("{server}'s thread `{thread}` resumes{changes}"))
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
