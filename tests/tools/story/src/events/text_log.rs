//! Writes the events of a recorded run as a text log for other tools to read. Two formats are supported.
//!
//! The `dslogs` format is read by a log viewer script that many of the course's students use with their own debug
//! output. The script shows each server in its own column and each topic in its own color. A line consists of the time
//! in tenths of a millisecond, a four-letter topic and a message. The message's second character selects the column,
//! except that messages with the topic `TEST` span all columns.
//!
//! The `short` format prints one line per event in fixed-width columns, which makes it easy to search and compare.

use std::collections::BTreeSet;
use std::io::{self, Write};

use grading::topology::Topology;
use labsim::node::NodeId;
use labsim::record::{Event, Record};

use super::descriptions::{exactly, logged_words, node, node_width, thread};
use super::{LogFilter, TypedEvent, node_of, topology};

/// The format in which the events of a run are written as a text log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogFormat {
    /// The format of the course's `dslogs` script: time in tenths of a millisecond, topic, server and text.
    Dslogs,
    /// A format with fixed columns: event number, time, node, kind, thread and text.
    Short,
}

/// Writes the events that pass `filter` as a text log. It omits timers that had no effect, since a polling thread has
/// thousands. It also omits preemptions, and the start and end of threads that send or receive messages.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub fn write_log(format: LogFormat, record: &Record, filter: &LogFilter, to: &mut dyn Write) -> io::Result<()> {
    let events = Vec::from_iter(record.events.iter().filter(|event| !TypedEvent::decode(event).is_for_tracing()));
    let leads_on = |event: &&Event| !matches!(event.kind, "timer" | "thread" | "thread_end" | "lock_wait" | "preempt");
    let led_on: BTreeSet<u64> =
        events.iter().copied().filter(leads_on).flat_map(|event| &event.causes).copied().collect();
    let named_groups = topology(record, 0);
    let messages = record.events.iter().filter(|event| matches!(event.kind, "send" | "deliver" | "loss"));
    let callers: BTreeSet<u32> = messages.map(|event| event.thread).collect();
    let is_shown = |event: &&Event| match event.kind {
        "timer" => led_on.contains(&event.number),
        "thread" | "thread_end" => !callers.contains(&event.thread),
        kind => kind != "preempt",
    };
    for event in events.into_iter().filter(is_shown).filter(|event| filter.admits(&TypedEvent::decode(event))) {
        match format {
            LogFormat::Dslogs => write_dslogs(record, &named_groups, event, to)?,
            LogFormat::Short => write_short(record, event, to)?,
        }
    }
    to.flush()
}

/// Writes an event as a `dslogs` line, such as `003051 VOTE S0 votes for S2 in term 1`. A server in a named group uses
/// its node number as the column: `003051 VOTE N3 shard/S0 votes for S2 in term 1`.
fn write_dslogs(record: &Record, named_groups: &Topology, event: &Event, to: &mut dyn Write) -> io::Result<()> {
    let Some(topic) = topic(event) else { return Ok(()) };
    let (node, what) = (node(record, event), logged_words(record, event));
    let is_server = node.strip_prefix('S').is_some_and(|id| id.parse::<u32>().is_ok());
    let column = node_of(event).filter(|node| named_groups.locate(NodeId(*node as u32)).is_some());
    // Clients and the test itself have no column.
    let topic = if is_server || column.is_some() { topic } else { "TEST" };
    let node = column.map_or(node.clone(), |column| format!("N{column} {node}"));
    let text = if node == "-" { what } else { format!("{node} {what}") };
    writeln!(to, "{:06} {topic} {}", event.at.as_micros() / 100, plain(&text))
}

/// Escapes the square brackets in `text` that the `dslogs` script would read as a color or a style.
pub(crate) fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    let mut backslashes = 0;
    for (at, char) in text.char_indices() {
        if char == '[' && is_tag(&text[at + 1..]) {
            // Also double the backslashes before the bracket, so that the script prints them literally.
            plain.extend(std::iter::repeat_n('\\', backslashes + 1));
        }
        backslashes = if char == '\\' { backslashes + 1 } else { 0 };
        plain.push(char);
    }
    // Double any trailing backslashes, which would escape the closing color tag that the script appends.
    plain.extend(std::iter::repeat_n('\\', backslashes));
    plain
}

/// Returns the four-letter `dslogs` topic of an event, as the course's handouts and scripts use it.
fn topic(event: &Event) -> Option<&'static str> {
    let typed = TypedEvent::decode(event);
    Some(match (event.kind, typed.message().map_or("", |message| message.method)) {
        ("vote", _) | ("send" | "deliver", "RequestVote") => "VOTE",
        ("role", _) => "LEAD",
        ("term", _) => "TERM",
        ("send" | "deliver", "InstallSnapshot") | ("snapshot" | "installed", _) => "SNAP",
        ("send" | "deliver", _) => "LOG1",
        ("append" | "truncate", _) => "LOG2",
        ("commit" | "applied" | "apply", _) => "CMIT",
        ("sync", _) => "PERS",
        ("loss" | "duplicate" | "no_reply", _) => "DROP",
        ("timer", _) => "TIMR",
        ("call" | "return" | "invoke" | "result", _) => "CLNT",
        ("check" | "cut" | "heal" | "link" | "crash" | "restart" | "pause" | "resume" | "boot", _) => "TEST",
        ("note" | "values", _) => "INFO",
        ("warning", _) => "WARN",
        ("violation", _) => "ERRO",
        _ if typed.narration().is_some() => "INFO",
        _ => return None,
    })
}

/// True if `rest`, the text after an opening square bracket, would be read as a style tag by the `dslogs` script.
fn is_tag(rest: &str) -> bool {
    let begins = rest.starts_with(|next: char| next.is_ascii_lowercase() || matches!(next, '#' | '/' | '@'));
    let end = rest.find(['[', ']']);
    begins && end.is_some_and(|end| rest[end..].starts_with(']'))
}

fn write_short(record: &Record, event: &Event, to: &mut dyn Write) -> io::Result<()> {
    let (number, at, node, kind) = (event.number, exactly(event.at), node(record, event), event.kind);
    let name: String = thread(record, event).chars().take(20).collect();
    let what = logged_words(record, event);
    writeln!(to, "{number:>7} {at:>11} {node:<width$} {kind:<10} {name:<20} {what}", width = node_width(record))
}
