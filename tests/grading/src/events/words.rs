//! An event as a readable line.
//!
//! Boundary: puts one event into words. Which events matter is decided in `story`.

use std::time::Duration;

use labsim::record::{Event, Record, Value};

use super::fold::{node_of, progress};

/// An event without its time, node and thread.
pub fn words(record: &Record, event: &Event) -> String {
    let number = |name| event.number_of(name).unwrap_or_default();
    let text = |name| event.text_of(name).unwrap_or_default();
    let first_line = || text("message").lines().next().unwrap_or_default();
    let node = |name| machine(record, number(name));
    let (term, index, before, from) = (number("term"), number("index"), number("before"), number("from"));
    let terms = numbers(event, "terms");
    match event.kind {
        "send" => format!("{} to {}", message(event), node("to")),
        "deliver" => format!("{} from {}", message(event), node("from")),
        "loss" => format!("{} {} of call {} is lost: {}", text("method"), text("leg"), number("call"), text("why")),
        "duplicate" => format!("{} of call {} comes twice", text("method"), number("call")),
        "boot" => {
            let vote = event.number_of("vote").map_or("none".to_owned(), |candidate| format!("S{candidate}"));
            let (base, last) = (number("base"), number("base") + terms.len() as u64);
            format!("starts: term {term}, vote {vote}, log up to {last}, snapshot up to {base}")
        }
        "state" => format!("term {term}, {}, commit index {}", text("role"), number("commit")),
        "term" => format!("term {before} -> {term}"),
        "role" => format!("{} -> {} in term {term}", text("before"), text("role")),
        "vote" => match event.number_of("candidate") {
            Some(candidate) => format!("votes for S{candidate} in term {term}"),
            None => format!("withdraws its vote of term {term}"),
        },
        "truncate" => match (number("to") + 1).saturating_sub(from) as usize {
            1 => format!("{} is gone", span(from, 1)),
            count => format!("{} are gone", span(from, count)),
        },
        "append" => format!("{} appended, of {}", span(from, terms.len()), of_terms(&terms)),
        "snapshot" => format!("its snapshot goes up to {index}, of term {term}"),
        "commit" => format!("commit index {before} -> {index}"),
        "applied" => format!("applied {before} -> {index}"),
        "saved" => format!("its log is on disk up to {index}"),
        "progress" => {
            let one = |(peer, next, matched)| format!("S{peer} match {matched} next {next}");
            progress(event).into_iter().map(one).collect::<Vec<_>>().join(", ")
        }
        "apply" => format!("applies `{}` at index {index}", text("command")),
        "members" => format!("counts by {} of index {index}", event.text_of("configuration").unwrap_or_default()),
        "installed" => format!("installs a snapshot up to index {index}"),
        "call" => format!("a client offers `{}` to S{}", text("command"), number("server")),
        "return" => match event.number_of("index") {
            Some(index) => format!("taken: index {index}, term {term}"),
            None => "not taken".to_owned(),
        },
        "order" => format!("one order explains {} calls of clients, and no order more", numbers(event, "calls").len()),
        "invoke" | "check" => text("what").to_owned(),
        "decision" => text("text").to_owned(),
        "result" => format!("is answered: {}", text("outcome")),
        "note" => format!("{}: {}", text("topic"), text("text")),
        "write" => format!("writes {}: {before} -> {} bytes", text("file"), number("after")),
        "sync" => match &texts(event, "files")[..] {
            [] => "its disk is synced, and nothing was written".to_owned(),
            files => format!("its disk is synced: {}", files.join(", ")),
        },
        "cut" | "heal" => format!("link from {} to {}: {}", node("from"), node("to"), event.kind),
        "link" => format!("link from {} to {} changes", node("from"), node("to")),
        "kill" => "the test calls `kill`".to_owned(),
        "crash" => "crashes".to_owned(),
        "deadline" if event.field("due_us") == Some(&Value::Nothing) => "its election timer is off".to_owned(),
        "deadline" => format!("its election timer will ring at {}", exactly(moment(event, "due_us"))),
        "thread" => format!("begins `{}`", text("name")),
        "thread_end" => "ends".to_owned(),
        "preempt" => format!("others run first, at {}", text("place")),
        "restart" | "pause" | "resume" => format!("{}s", event.kind),
        "fail" => first_line().to_owned(),
        "timer" => format!("a timer rings after {} ms", number("waited_us") / 1000),
        "lock_wait" => format!("waits for the lock at {}, which `{}` has", text("place"), text("holder")),
        "violation" => format!("{}: {}", event.text_of("rule").unwrap_or("violation"), first_line()),
        kind => kind.to_owned(),
    }
}

/// The contents of a message.
pub(crate) fn message(event: &Event) -> String {
    let number = |name| event.number_of(name).unwrap_or_default();
    let method = event.text_of("method").unwrap_or_default();
    let Some(term) = event.number_of("term") else {
        let leg = event.text_of("leg").unwrap_or_default();
        return event.text_of("says").map_or(format!("{method} {leg}"), |says| format!("{method} {leg}: {says}"));
    };
    let (last, last_term) = (number("last"), number("last_term"));
    match (method, event.text_of("leg").unwrap_or_default()) {
        ("RequestVote", "request") => format!("RequestVote: term {term}, last entry {last} of term {last_term}"),
        ("RequestVote", _) if is(event, "granted") => format!("a vote: term {term}"),
        ("RequestVote", _) => format!("no vote: term {term}"),
        ("AppendEntries", "request") => {
            let (prev, prev_term, commit) = (number("prev"), number("prev_term"), number("leader_commit"));
            let terms = numbers(event, "terms");
            let what = match terms.len() {
                0 => "no entries".to_owned(),
                count => format!("{} of {}", span(prev + 1, count), of_terms(&terms)),
            };
            format!("AppendEntries: term {term}, prev {prev} of term {prev_term}, {what}, commit {commit}")
        }
        ("AppendEntries", _) if is(event, "success") => format!("yes to AppendEntries: term {term}"),
        ("AppendEntries", _) => format!("no to AppendEntries: term {term}"),
        ("InstallSnapshot", "request") => {
            format!("InstallSnapshot: term {term}, up to entry {last} of term {last_term}")
        }
        (method, _) => format!("answer to {method}: term {term}"),
    }
}

pub(crate) fn numbers(event: &Event, name: &str) -> Vec<u64> {
    match event.field(name) {
        Some(Value::Numbers(numbers)) => numbers.clone(),
        _ => Vec::new(),
    }
}

/// True if the field `name` is a true flag.
pub(crate) fn is(event: &Event, name: &str) -> bool {
    event.field(name) == Some(&Value::Flag(true))
}

/// The moment in the field `name`; zero if it has none.
pub(crate) fn moment(event: &Event, name: &str) -> Duration {
    event.field(name).and_then(time_of).unwrap_or_default()
}

/// The moment that a value has in microseconds.
pub(crate) fn time_of(value: &Value) -> Option<Duration> {
    match value {
        Value::Fraction(micros) => from_micros(*micros),
        Value::Number(micros) => from_micros(*micros as f64),
        _ => None,
    }
}

/// Moments are written in microseconds, and are exact to the nanosecond.
pub(crate) fn from_micros(micros: f64) -> Option<Duration> {
    let nanos = (micros * 1000.0).round();
    (0.0..u64::MAX as f64).contains(&nanos).then(|| Duration::from_nanos(nanos as u64))
}

pub(crate) fn texts<'a>(event: &'a Event, name: &str) -> Vec<&'a str> {
    let Some(Value::List(all)) = event.field(name) else { return Vec::new() };
    let text = |value: &'a Value| match value {
        Value::Text(text) => Some(&**text),
        _ => None,
    };
    all.iter().filter_map(text).collect()
}

/// This number of entries from `from` on.
fn span(from: u64, count: usize) -> String {
    if count == 1 { format!("entry {from}") } else { format!("entries {from} to {}", from + count as u64 - 1) }
}

fn of_terms(terms: &[u64]) -> String {
    match (terms.first(), terms.last()) {
        (Some(first), Some(last)) if first == last => format!("term {first}"),
        (Some(first), Some(last)) => format!("terms {first} to {last}"),
        _ => "no term".to_owned(),
    }
}

/// A moment in seconds, with all microseconds.
pub(crate) fn exactly(moment: Duration) -> String {
    format!("{}.{:06}", moment.as_secs(), moment.subsec_micros())
}

/// A moment or a span for which milliseconds are exact enough.
pub(crate) fn seconds(moment: Duration) -> String {
    format!("{}.{:03}", moment.as_secs(), moment.subsec_millis())
}

/// The thread of an event, by name.
pub(crate) fn thread<'a>(record: &'a Record, event: &Event) -> &'a str {
    record.threads.get(event.thread as usize).map_or("", |thread| &thread.name)
}

/// A line: seconds, node, thread, and what happened.
pub(crate) fn line(record: &Record, event: &Event) -> String {
    let mut what = words(record, event).replace('\n', " ");
    if let Some(place) = event.text_of("place") {
        let line = source_line(place);
        // The state that a server shows has changed somewhere in the critical section that is over now.
        let section = if event.number_of("server").is_some() { "section at " } else { "" };
        what += &format!(" ({section}{line})");
    }
    let (at, node, thread) = (exactly(event.at), node(record, event), short(thread(record, event), 18));
    format!("{at:>11} {node:<4} {thread:<18} {what}")
}

/// A place in a source without its column, which is of no use. One that was read off a stack has none.
pub(crate) fn source_line(place: &str) -> String {
    place.rsplit_once(':').map(|(line, _)| line).filter(|line| line.contains(':')).unwrap_or(place).to_owned()
}

/// The node of an event.
pub(crate) fn node(record: &Record, event: &Event) -> String {
    node_of(event).map_or("-".to_owned(), |node| machine(record, node))
}

/// The name of a node, by its number.
pub(crate) fn machine(record: &Record, node: u64) -> String {
    let name = usize::try_from(node).ok().and_then(|node| record.nodes.get(node));
    name.map_or_else(|| format!("S{node}"), String::clone)
}

/// Servers by their names.
pub(crate) fn names<'a>(servers: impl IntoIterator<Item = &'a u64>, between: &str) -> String {
    servers.into_iter().map(|server| format!("S{server}")).collect::<Vec<_>>().join(between)
}

/// The beginning of a text, up to this number of characters.
pub(crate) fn short(text: &str, width: usize) -> String {
    if text.chars().count() <= width { text.to_owned() } else { text.chars().take(width - 1).chain(['~']).collect() }
}
