//! Formats recorded events as human-readable lines of text.
//!
//! This module does not decide which events are relevant. That is left to the code that builds a `Story`.

use std::ops::Range;
use std::time::Duration;

use labsim::record::{Event, Record};
use raft_interface::{Index, PeerProgress, ServerId, Term};

use super::typed::{Body, Message, RaftEvent, TypedEvent, node_of, numbers, role_name, server_id};
pub(crate) use grading::events::value_formatting::{listed, names};

/// Describes an event in words, without its time, node and thread.
pub fn words(record: &Record, event: &Event) -> String {
    match TypedEvent::decode(event).what {
        RaftEvent::Send(sent) => format!("{} to {}", message(&sent), machine(record, sent.to)),
        RaftEvent::Deliver(arrived) => format!("{} from {}", message(&arrived), machine(record, arrived.from)),
        RaftEvent::Boot(whole) => {
            let (term, log) = (whole.state.term, &whole.state.log);
            let vote = whole.state.vote.map_or("none".to_owned(), |candidate| candidate.to_string());
            format!(
                "starts: term {term}, vote {vote}, log up to {}, snapshot up to {}",
                log.last().index,
                log.base.index
            )
        }
        RaftEvent::State(whole) => {
            format!("term {}, {}, commit index {}", whole.state.term, role_name(whole.state.role), whole.state.commit)
        }
        RaftEvent::Term { term, before } => format!("term {before} -> {term}"),
        RaftEvent::Role { role, before, term } => {
            format!("{} -> {} in term {term}", role_name(before), role_name(role))
        }
        RaftEvent::Vote { candidate: Some(candidate), term } => format!("votes for {candidate} in term {term}"),
        RaftEvent::Vote { term, .. } => format!("withdraws its vote in term {term}"),
        RaftEvent::Truncate(gone) => {
            format!("{} {} removed", span(&gone), if gone.end == gone.start + 1 { "is" } else { "are" })
        }
        RaftEvent::Append { from, entries } => {
            let terms: Vec<Term> = entries.iter().map(|entry| entry.term).collect();
            format!("{} appended ({})", span(&(from..from + terms.len() as Index)), of_terms(&terms))
        }
        RaftEvent::Snapshot(base) => format!("its snapshot ends at entry {} of term {}", base.index, base.term),
        RaftEvent::Commit { index, before } => format!("commit index {before} -> {index}"),
        RaftEvent::Applied { index, before } => format!("applied {before} -> {index}"),
        RaftEvent::Saved { index, .. } => format!("its log is on disk up to {index}"),
        RaftEvent::Progress(all) => {
            let one = |PeerProgress { server, next, matched }| format!("{server} match {matched} next {next}");
            all.into_iter().map(one).collect::<Vec<_>>().join(", ")
        }
        RaftEvent::Apply { index, command, .. } => format!("applies `{command}` at index {index}"),
        RaftEvent::Members { index, text, .. } => format!("must use configuration {text} from index {index}"),
        RaftEvent::Installed { index } => format!("installs a snapshot up to index {index}"),
        RaftEvent::Call { server, command, .. } => {
            format!("a client submits `{command}` to {}", machine(record, server))
        }
        RaftEvent::Invoke { what, .. } => what.to_owned(),
        RaftEvent::Write { file, before, after } => format!("writes {file}: {before} -> {after} bytes"),
        RaftEvent::Sync { files } if files.is_empty() => "its disk is synced with no pending writes".to_owned(),
        RaftEvent::Sync { files } => format!("its disk is synced: {}", files.join(", ")),
        RaftEvent::Link { from, to, .. } => {
            let how = if event.kind == "link" { " changes".to_owned() } else { format!(": {}", event.kind) };
            format!("link from {} to {}{how}", machine(record, from), machine(record, to))
        }
        RaftEvent::Values { changes, .. } => format!("sets {changes}"),
        RaftEvent::Kill => "the test calls `kill`".to_owned(),
        RaftEvent::Crash => "crashes".to_owned(),
        RaftEvent::Restart | RaftEvent::Pause | RaftEvent::Resume => format!("{}s", event.kind),
        RaftEvent::Deadline(None) => "its election timer is off".to_owned(),
        RaftEvent::Deadline(Some(due)) => format!("its election timer expires at {}", exactly(due)),
        RaftEvent::Timer { waited } => format!("a timer expires after {} ms", waited.as_millis()),
        RaftEvent::ThreadEnd => "ends".to_owned(),
        _ => fields_in_words(event),
    }
}

/// Describes an event in words by reading its fields by name. It is the fallback for the kinds of events whose fields
/// `RaftEvent` does not decode.
fn fields_in_words(event: &Event) -> String {
    let text = |name| event.text_of(name).unwrap_or_default();
    let call = event.number_of("call").unwrap_or_default();
    let first_line = text("message").lines().next().unwrap_or_default();
    match event.kind {
        "loss" => format!("{} {} of call {call} is lost: {}", text("method"), text("leg"), text("why")),
        "clock" => format!("its clock runs at {}% of normal speed", event.number_of("percent").unwrap_or_default()),
        "duplicate" => format!("{} of call {call} is duplicated", text("method")),
        "diversion" => format!("call {call}: the scenario {}", text("fate")),
        "recovery" => "the final recovery check begins".to_owned(),
        "return" => match event.number_of("index").zip(event.number_of("term")) {
            Some((index, term)) => format!("accepted: index {index}, term {term}"),
            None => "not accepted".to_owned(),
        },
        "order" => format!("the longest valid ordering covers {} client calls", numbers(event, "calls").len()),
        "group" if text("name").is_empty() => "the test adds its servers".to_owned(),
        "group" => format!("the test adds group {}", text("name")),
        "check" => text("what").to_owned(),
        "decision" => text("text").to_owned(),
        "result" => format!("is answered: {}", text("outcome")),
        "note" => format!("{}: {}", text("topic"), text("text")),
        "thread" => format!("begins `{}`", text("name")),
        "preempt" => format!("is preempted at {}", text("place")),
        "stall" => format!("stalls after the critical section at {}", text("place")),
        "stall_end" => "resumes after stalling".to_owned(),
        "lock_wait" => format!("waits for the lock at {}, held by `{}`", text("place"), text("holder")),
        "fail" => first_line.to_owned(),
        "violation" => format!("{}: {first_line}", event.text_of("rule").unwrap_or("violation")),
        "warning" => format!("warning {}: {first_line}", text("code")),
        kind => event.text_of("narration").unwrap_or(kind).to_owned(),
    }
}

/// Describes the contents of a message in one line of text.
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

fn of_terms(terms: &[Term]) -> String {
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

/// Returns the name of the thread in which an event happened.
pub(crate) fn thread<'a>(record: &'a Record, event: &Event) -> &'a str {
    record.threads.get(event.thread as usize).map_or("", |thread| &thread.name)
}

/// Formats an event as a line with its time in seconds, its node, its thread and what happened.
pub(crate) fn line(record: &Record, event: &Event) -> String {
    let mut what = words(record, event).replace('\n', " ");
    if let Some(place) = event.text_of("place") {
        let line = source_line(place);
        // The state that a server shows has changed somewhere in the critical section that is over now.
        let section = if event.number_of("server").is_some() { "section at " } else { "" };
        what += &format!(" ({section}{line})");
    }
    let (at, node, thread) = (exactly(event.at), node(record, event), short(thread(record, event), 18));
    format!("{at:>11} {node:<width$} {thread:<18} {what}", width = node_width(record))
}

/// The width of a column of node names.
pub(super) fn node_width(record: &Record) -> usize {
    record.nodes.iter().map(String::len).fold(4, usize::max)
}

/// Strips the column from a `file:line:column` location. A location without a column stays as it is.
pub(crate) fn source_line(place: &str) -> String {
    place.rsplit_once(':').map(|(line, _)| line).filter(|line| line.contains(':')).unwrap_or(place).to_owned()
}

/// Returns the name of the node that an event belongs to, or `-` if it has none.
pub(crate) fn node(record: &Record, event: &Event) -> String {
    node_of(event).map_or("-".to_owned(), |node| machine(record, server_id(node)))
}

/// The name of a node, by its number.
pub(crate) fn machine(record: &Record, node: ServerId) -> String {
    record.nodes.get(node.0 as usize).map_or_else(|| node.to_string(), String::clone)
}

/// Truncates a text to `width` characters, and ends it with `~` if it was cut.
pub(crate) fn short(text: &str, width: usize) -> String {
    if text.chars().count() <= width { text.to_owned() } else { text.chars().take(width - 1).chain(['~']).collect() }
}
