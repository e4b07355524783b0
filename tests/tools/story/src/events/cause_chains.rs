//! Traces recorded events back to their causes, for example to explain each change to a field of a server's state.
//!
//! See `descriptions.rs` for how the events are formatted.

use std::iter::successors;

use labsim::record::{Event, Record};

use super::decode::{TypedEvent, What};
use super::descriptions::line;
use super::node_of;
use grading::check::{Finding, Kind, Rule};

const CHAIN_MAX: usize = 200;

/// The fields that the record follows, each with the other names that a view has for it, and the events that change it.
const FIELDS: [(&str, &[&str], &[&str]); 10] = [
    ("term", &[], &["term"]),
    ("role", &[], &["role"]),
    ("vote", &["voted_for"], &["vote"]),
    ("log", &["last", "changed", "changed_from"], &["append", "truncate"]),
    ("snapshot", &["base"], &["snapshot"]),
    ("commit", &["commit_index"], &["commit"]),
    ("applied", &["last_applied"], &["applied", "installed"]),
    ("saved", &[], &["saved"]),
    ("match", &["progress", "matched", "next"], &["progress"]),
    ("timer", &["election_deadline"], &["deadline"]),
];

/// A field of a Raft server's view, whose changes the record has.
#[derive(Clone, Copy)]
pub struct ViewField(&'static [&'static str]);

impl ViewField {
    /// Finds the field with this name.
    pub fn named(name: &str) -> Option<Self> {
        FIELDS.iter().find(|(own, others, _)| *own == name || others.contains(&name)).map(|(.., kinds)| Self(kinds))
    }

    /// Returns the short name of each field.
    pub fn names() -> impl Iterator<Item = &'static str> {
        FIELDS.iter().map(|(name, ..)| *name)
    }

    /// Lists every change of the field on one node or on all, as one line for each change with its cause below it.
    pub fn changes(self, record: &Record, node: Option<u64>) -> Vec<String> {
        let mut lines = Vec::new();
        let own = record.events.iter().filter(|event| node.is_none() || node_of(event) == node);
        for event in own.filter(|event| self.0.contains(&event.kind) || event.kind == "boot") {
            let indexes = match TypedEvent::decode(event).what {
                What::Boot(whole) => {
                    format!("; commit index {}, applied index {}", whole.state.commit, whole.state.applied)
                }
                _ => String::new(),
            };
            lines.push(line(record, event) + &indexes);
            // An adversary may crash or restart another server in the middle of this one's thread.
            let is_own =
                |cause: &&Event| !matches!(cause.kind, "crash" | "restart") || node_of(cause) == node_of(event);
            let cause = origin(record, event).filter(is_own);
            lines.extend(cause.map(|cause| format!("    because {}", line(record, cause).trim_start())));
        }
        lines
    }
}

/// Iterates from the event with the number `last` back along its chain of causes.
pub(crate) fn chain(record: &Record, last: Option<u64>) -> impl Iterator<Item = &Event> {
    let find = |number: Option<u64>| record.event(number?);
    successors(find(last), move |event| find(event.causes.last().copied())).take(CHAIN_MAX)
}

/// Returns the event that triggered `event`, by following the recorded causes back to the nearest message delivery,
/// timer, client command, crash or restart. A `boot` event is always attributed to the restart, because its state was
/// read from disk.
pub(super) fn origin<'a>(record: &'a Record, event: &Event) -> Option<&'a Event> {
    if event.kind == "boot" {
        let earlier = &record.events[..record.events.partition_point(|other| other.number < event.number)];
        return earlier.iter().rfind(|other| other.kind == "restart" && node_of(other) == node_of(event));
    }
    let is_origin = |event: &&Event| matches!(event.kind, "deliver" | "timer" | "call" | "restart" | "crash");
    chain(record, event.causes.last().copied()).find(is_origin)
}

/// True if `event` is one that `finding` points to as its evidence. A finding cites its evidence by time, so the event
/// must have one of those times, and be of a kind that matters to the broken rule.
pub(crate) fn is_evidence(event: &Event, finding: &Finding) -> bool {
    let is_relevant = match event.kind {
        "write" | "sync" => finding.kind == Kind::PromisedBeforePersisted,
        "deadline" => finding.rule == Some(Rule::Followers2),
        "send" | "deliver" | "call" | "invoke" | "result" | "apply" | "installed" | "crash" | "timer" => true,
        "boot" | "term" | "role" | "vote" | "truncate" | "append" | "snapshot" | "commit" => true,
        _ => false,
    };
    is_relevant && finding.moments.contains(&event.at)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_change_is_not_attributed_to_the_crash_of_another_server() {
        let event = |number: u64, kind, field, server: u64| {
            let (causes, fields) =
                (Vec::from_iter(Some(number - 1).filter(|it| *it > 0)), vec![(field, server.into())]);
            Event { number, at: Duration::ZERO, node: None, thread: 0, kind, causes, fields }
        };
        let events = vec![event(1, "crash", "target", 2), event(2, "role", "server", 1)];
        let changes = ViewField::named("role").unwrap().changes(&Record { events, ..Record::default() }, None);
        assert_eq!(changes.len(), 1, "{changes:?}");
    }
}
