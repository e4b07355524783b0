//! Traces recorded events back to their causes, for example to explain each change to a field of a server's state.
//!
//! See `descriptions.rs` for how the events are formatted.

use std::iter::successors;

use labsim::record::{Event, Record};

use super::descriptions::line;
use super::node_of;
use grading::check::{Finding, Kind, Rule};

const CHAIN_MAX: usize = 200;

/// Lists every change of a server's `field`, as one line for each change with its cause below it.
///
/// # Errors
///
/// If there is no such field.
pub fn why(record: &Record, servers: usize, server: usize, field: &str) -> Result<Vec<String>, String> {
    const FIELDS: [(&str, &[&str]); 10] = [
        ("term", &["term"]),
        ("role", &["role"]),
        ("vote", &["vote"]),
        ("log", &["append", "truncate"]),
        ("snapshot", &["snapshot"]),
        ("commit", &["commit"]),
        ("applied", &["applied", "installed"]),
        ("saved", &["saved"]),
        ("match", &["progress"]),
        ("timer", &["deadline"]),
    ];
    let Some((_, kinds)) = FIELDS.iter().find(|(name, _)| *name == field) else {
        let names: Vec<&str> = FIELDS.iter().map(|(name, _)| *name).collect();
        return Err(format!("unknown field `{field}`; the fields are {}", names.join(", ")));
    };
    let mut lines = Vec::new();
    let own = record.events.iter().filter(|event| server < servers && node_of(event) == Some(server as u64));
    for event in own.filter(|event| kinds.contains(&event.kind) || event.kind == "boot") {
        lines.push(line(record, event));
        lines.extend(origin(record, event).map(|cause| format!("    because {}", line(record, cause).trim_start())));
    }
    Ok(lines)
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
