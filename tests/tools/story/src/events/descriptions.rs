//! Formats recorded events as human-readable lines of text.
//!
//! This module does not decide which events are relevant. That is left to the code that builds a `Story`.

use std::ops::Range;
use std::time::Duration;

use labsim::record::{Event, Record};
use plumbing::place::Place;
use raft_interface::{Index, PeerProgress, ServerId, Term};

use super::decode::{Action, Body, Message, TypedEvent, What, logged, node_of, server_id};
pub(crate) use grading::events::value_formatting::{joined, names, role_name};

/// Describes an event in words, without its time, node and thread.
pub fn words(record: &Record, event: &Event) -> String {
    match TypedEvent::decode(event).what {
        What::Send(sent) => format!("{} to {}", message(&sent), machine(record, sent.to)),
        What::Deliver(arrived) => format!("{} from {}", message(&arrived), machine(record, arrived.from)),
        What::Boot(whole) => {
            let (term, log) = (whole.state.term, &whole.state.log);
            let vote = whole.state.vote.map_or("none".to_owned(), |candidate| candidate.to_string());
            let last = log.last().index;
            format!("publishes its view: term {term}, vote {vote}, log up to {last}, snapshot up to {}", log.base.index)
        }
        What::State(whole) => {
            format!("term {}, {}, commit index {}", whole.state.term, role_name(whole.state.role), whole.state.commit)
        }
        What::Term { term, before } => format!("term {before} -> {term}"),
        What::Role { role, before, term } => format!("{} -> {} in term {term}", role_name(before), role_name(role)),
        What::Vote { candidate: Some(candidate), term } => format!("votes for {candidate} in term {term}"),
        What::Vote { term, .. } => format!("withdraws its vote in term {term}"),
        What::Truncate(gone) => {
            format!("{} {} removed", span(&gone), if gone.end == gone.start + 1 { "is" } else { "are" })
        }
        What::Append { from, entries } => {
            let terms: Vec<Term> = entries.iter().map(|entry| entry.term).collect();
            format!("{} appended ({})", span(&(from..from + terms.len() as Index)), of_terms(&terms))
        }
        What::Snapshot(base) => format!("its snapshot ends at entry {} of term {}", base.index, base.term),
        What::Commit { index, before } => format!("commit index {before} -> {index}"),
        What::Applied { index, before } => format!("applied {before} -> {index}"),
        What::Saved { index, .. } => format!("its log is on disk up to {index}"),
        What::Progress(all) => {
            let one = |PeerProgress { server, next, matched }| format!("{server} match {matched} next {next}");
            all.into_iter().map(one).collect::<Vec<_>>().join(", ")
        }
        What::Apply { index, command, .. } => format!("applies `{command}` at index {index}"),
        What::Members { index, text, .. } => format!("must use configuration {text} from index {index}"),
        What::Installed { index } => format!("installs a snapshot up to index {index}"),
        What::Call { server, command, .. } => format!("a client submits `{command}` to {}", machine(record, server)),
        What::Invoke { what, .. } => what.to_owned(),
        What::Write { file, before, after } => format!("writes {file}: {before} -> {after} bytes"),
        What::Sync { files } if files.is_empty() => "its disk is synced with no pending writes".to_owned(),
        What::Sync { files } => format!("its disk is synced: {}", files.join(", ")),
        What::Link { from, to, .. } => {
            let how = if event.kind == "link" { " changes".to_owned() } else { format!(": {}", event.kind) };
            format!("link from {} to {}{how}", machine(record, from), machine(record, to))
        }
        What::Values { changes, .. } => format!("sets {changes}"),
        What::Kill => "the test calls `kill`".to_owned(),
        What::Crash => "crashes".to_owned(),
        What::Restart | What::Pause | What::Resume => format!("{}s", event.kind),
        What::ServiceStall(duration) => format!("its service stalls for {} ms", duration.as_millis()),
        What::Deadline(None) => "its election timer is off".to_owned(),
        What::Deadline(Some(due)) => format!("its election timer expires at {}", exactly(due)),
        What::Timer { waited } => format!("a timer expires after {} ms", waited.as_millis()),
        What::ThreadEnd => "ends".to_owned(),
        What::Flow(action) if TypedEvent::decode(event).narration().is_none() => {
            match TypedEvent::decode(event).received_index() {
                Some(index) => format!("its service receives entry {index}"),
                None => action_words(action).to_owned(),
            }
        }
        _ => logged::words(event),
    }
}

fn action_words(action: Action) -> &'static str {
    match action {
        Action::Lock => "begins a critical section",
        Action::Put => "sends a message on a channel",
        Action::Take => "receives a message from a channel",
        Action::Encode => "encodes a value",
        Action::Decode => "decodes a value",
        Action::Load => "reads its disk",
        Action::Request => "makes a request",
        Action::Spawn => "spawns a thread",
        Action::Publish => "publishes its view",
        Action::Other => "runs",
    }
}

/// Describes an event for a log, on one line. Messages begin with their call number, so that users can search for it.
pub(super) fn logged_words(record: &Record, event: &Event) -> String {
    let text = match TypedEvent::decode(event).what {
        What::Send(sent) => format!("call {} to {}: {}", sent.call, machine(record, sent.to), message(&sent)),
        What::Deliver(arrived) => {
            format!("call {} from {}: {}", arrived.call, machine(record, arrived.from), message(&arrived))
        }
        _ => words(record, event),
    };
    text.replace('\n', " ")
}

pub(crate) fn message(message: &Message<'_>) -> String {
    let Message { method, term, .. } = *message;
    match message.body {
        Body::VoteRequest { last } => format!("{method}: term {term}, last entry {} of term {}", last.index, last.term),
        Body::VoteReply { granted } => format!("{} vote: term {term}", if granted { "a" } else { "no" }),
        Body::AppendRequest { prev, terms, commit } => {
            let what = match terms {
                [] => "no entries".to_owned(),
                _ => format!("{} of {}", span(&message.indexes()), of_terms(terms)),
            };
            format!("{method}: term {term}, prev {} of term {}, {what}, commit {commit}", prev.index, prev.term)
        }
        Body::AppendReply { success } => format!("{} to {method}: term {term}", if success { "yes" } else { "no" }),
        Body::SnapshotRequest { last } => {
            format!("{method}: term {term}, up to entry {} of term {}", last.index, last.term)
        }
        Body::SnapshotReply => format!("reply to {method}: term {term}"),
        Body::Other(says) => {
            let leg = if message.is_request { "request" } else { "reply" };
            says.map_or_else(|| format!("{method} {leg}"), |says| format!("{method} {leg}: {says}"))
        }
    }
}

/// Formats a range of log indexes as `entry 4` or `entries 4 to 7`.
pub(crate) fn span(indexes: &Range<Index>) -> String {
    let (first, last) = (indexes.start, indexes.end.saturating_sub(1));
    if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

pub(super) fn of_terms(terms: &[Term]) -> String {
    match (terms.first(), terms.last()) {
        (Some(first), Some(last)) if first == last => format!("term {first}"),
        (Some(first), Some(last)) => format!("terms {first} to {last}"),
        _ => "no term".to_owned(),
    }
}

/// Formats a time as seconds with six decimals.
pub(crate) fn exactly(moment: Duration) -> String {
    format!("{}.{:06}", moment.as_secs(), moment.subsec_micros())
}

/// Formats a time or a duration as seconds with three decimals.
pub(crate) fn seconds(moment: Duration) -> String {
    format!("{}.{:03}", moment.as_secs(), moment.subsec_millis())
}

/// Formats a duration in milliseconds, with one decimal if it is below 10 ms.
pub(crate) fn millis(duration: Duration) -> String {
    let decimals = usize::from(duration < Duration::from_millis(10));
    format!("{:.decimals$} ms", duration.as_secs_f64() * 1000.0)
}

pub(super) fn thread<'a>(record: &'a Record, event: &Event) -> &'a str {
    record.threads.get(event.thread as usize).map_or("", |thread| &thread.name)
}

/// Formats an event as a line with its time in seconds, its node, its thread and what happened.
pub(super) fn line(record: &Record, event: &Event) -> String {
    let mut what = logged_words(record, event);
    let typed = TypedEvent::decode(event);
    if let Some(place) = typed.place() {
        let line = source_line(place);
        // A state change is recorded at the unlock, so only its critical section is known, and not its exact line.
        let section = if typed.names_server() { "section at " } else { "" };
        what += &format!(" ({section}{line})");
    }
    let at = exactly(event.at);
    let node = node(record, event);
    let thread = shortened(thread(record, event), 18, "~");
    format!("{at:>11} {node:<width$} {thread:<18} {what}", width = node_width(record))
}

pub(crate) fn node_width(record: &Record) -> usize {
    record.nodes.iter().map(String::len).fold(4, usize::max)
}

/// Strips the column from a `file:line:column` location. A location without a column stays as it is.
pub(crate) fn source_line(place: &str) -> String {
    Place::parse(place).without_column().to_string()
}

/// Formats a location as ` (file:line)`, or as an empty string if it is unknown.
pub(crate) fn located(place: Option<&str>) -> String {
    place.map(|place| format!(" ({})", source_line(place))).unwrap_or_default()
}

/// Returns the name of the node that an event belongs to, or `-` if it has none.
pub(super) fn node(record: &Record, event: &Event) -> String {
    node_of(event).map_or("-".to_owned(), |node| machine(record, server_id(node)))
}

pub(super) fn machine(record: &Record, node: ServerId) -> String {
    record.nodes.get(node.0 as usize).map_or_else(|| node.to_string(), String::clone)
}

/// Truncates a text to `width` characters, and ends it with `mark` if it was cut.
pub(crate) fn shortened(text: &str, width: usize, mark: &str) -> String {
    let kept = text.chars().take(width - mark.len());
    if text.chars().count() <= width { text.to_owned() } else { kept.chain(mark.chars()).collect() }
}

/// Removes the numbers from a text, so that texts which differ only in a counter are equal.
pub(crate) fn without_numbers(text: &str) -> String {
    text.replace(|char: char| char.is_ascii_digit(), "")
}
