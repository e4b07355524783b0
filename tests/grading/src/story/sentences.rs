//! Events as sentences of a story.
//!
//! Boundary: one event at a time.

use labsim::record::{Event, Record};

use super::{Step, step};
use crate::events::node_of;
use crate::events::words::{is, machine, names, numbers};

/// An event that matters only if it is evidence, in words.
pub(super) fn evidence(event: &Event) -> Option<String> {
    match event.kind {
        "apply" => {
            let (server, index) = (node_of(event)?, event.number_of("index")?);
            Some(format!("S{server}'s service executes entry {index}: {}", event.text_of("command")?))
        }
        "deliver" => heard(event),
        _ => None,
    }
}

/// What a server hears from another one, in words.
pub(super) fn heard(arrival: &Event) -> Option<String> {
    let (from, to, term) = (arrival.number_of("from")?, arrival.number_of("to")?, arrival.number_of("term")?);
    Some(match (arrival.text_of("method")?, arrival.text_of("leg")?) {
        ("RequestVote", "request") => format!("S{from} asks S{to} for its vote in term {term}"),
        ("RequestVote", _) if is(arrival, "granted") => format!("S{from}'s vote for S{to} arrives"),
        (_, "request") => format!("S{to} hears from S{from}, the leader of term {term}"),
        _ => format!("S{from} answers S{to} in term {term}"),
    })
}

/// An event that matters to a reader, in words.
pub(super) fn sentence(event: &Event) -> Option<String> {
    let server = node_of(event).map(|server| format!("S{server}"))?;
    let number = |name| event.number_of(name);
    let count = numbers(event, "terms").len() as u64;
    let entries = |first: u64, count: u64| {
        if count == 1 { format!("entry {first}") } else { format!("entries {first} to {}", first + count - 1) }
    };
    Some(match event.kind {
        "crash" => format!("{server} crashes"),
        "kill" => format!("The test calls `kill` on {server}"),
        "restart" => format!("{server} starts again"),
        "role" => match event.text_of("role")? {
            "leader" => format!("{server} becomes the leader of term {}", number("term")?),
            "candidate" => format!("{server} becomes a candidate in term {}", number("term")?),
            _ => format!("{server} is a follower in term {}", number("term")?),
        },
        "term" => format!("{server} is in term {} now", number("term")?),
        // That a candidate votes for itself goes without saying.
        "vote" if number("candidate") == node_of(event) => return None,
        "vote" => match number("candidate") {
            Some(candidate) => format!("{server} votes for S{candidate} in term {}", number("term")?),
            None => format!("{server} withdraws its vote of term {}", number("term")?),
        },
        "append" if count > 0 => format!("{server} adds {} to its log", entries(number("from")?, count)),
        "truncate" => {
            format!(
                "{server} removes {} from its log",
                entries(number("from")?, number("to")?.checked_sub(number("from")?)? + 1)
            )
        }
        "snapshot" => format!("{server}'s snapshot covers its log up to entry {}", number("index")?),
        "members" => format!("The latest configuration of {server} is now {}", event.text_of("configuration")?),
        "installed" => format!("{server}'s service takes over a snapshot up to entry {}", number("index")?),
        "commit" => format!("{server} commits up to entry {}", number("index")?),
        "applied" => format!("{server} sets its last applied index to {}", number("index")?),
        "invoke" => format!("Client {} calls {}", number("client")?, event.text_of("what")?),
        "send" | "deliver" if event.text_of("leg") == Some("request") => {
            let (from, to, term) = (number("from")?, number("to")?, number("term")?);
            let verb = if event.kind == "send" { "sends" } else { "has sent" };
            match event.text_of("method")? {
                "RequestVote" => format!("S{from} asks S{to} for its vote in term {term}"),
                "AppendEntries" if count > 0 => format!("S{from} {verb} S{to} {}", entries(number("prev")? + 1, count)),
                "InstallSnapshot" => format!("S{from} {verb} S{to} a snapshot up to entry {}", number("last")?),
                _ => return None,
            }
        }
        _ => return None,
    })
}

/// A message that leaves or arrives, with its contents.
pub(super) fn contents(record: &Record, message: &Event) -> Option<String> {
    let (from, to) = (machine(record, message.number_of("from")?), machine(record, message.number_of("to")?));
    let (method, leg) = (message.text_of("method")?, message.text_of("leg")?);
    let does = match (method, leg, message.number_of("term")) {
        (.., None) => format!("sends {to} a {leg} of {method}"),
        (_, "request", _) => return asked(message).or_else(|| heard(message)),
        ("RequestVote", _, Some(term)) if is(message, "granted") => format!("grants {to} its vote in term {term}"),
        ("RequestVote", _, Some(term)) => format!("refuses {to} its vote, in term {term}"),
        ("AppendEntries", _, Some(term)) if is(message, "success") => {
            format!("accepts a request of {to}, in term {term}")
        }
        ("AppendEntries", _, Some(term)) => format!("refuses a request of {to}, in term {term}"),
        (.., Some(term)) => format!("answers the snapshot of {to}, in term {term}"),
    };
    Some(format!("{from} {does}"))
}

/// A step for a change of state, or for a message.
pub(super) fn said(record: &Record, event: &Event) -> Option<Step> {
    Some(step(event, contents(record, event).or_else(|| sentence(event))?))
}

/// A request of Raft, with what its receiver has to compare.
fn asked(arrival: &Event) -> Option<String> {
    let number = |name| arrival.number_of(name);
    let (from, to, term) = (number("from")?, number("to")?, number("term")?);
    let count = numbers(arrival, "terms").len() as u64;
    Some(match arrival.text_of("method")? {
        "RequestVote" => {
            let log = log((number("last")?, number("last_term")?));
            format!("S{from} asks S{to} for its vote in term {term}, and says that it has {log}")
        }
        "AppendEntries" => {
            let (prev, prev_term) = (number("prev")?, number("prev_term")?);
            let what = match count {
                0 => "a heartbeat".to_owned(),
                1 => format!("entry {}", prev + 1),
                _ => format!("entries {} to {}", prev + 1, prev + count),
            };
            let after = if prev == 0 { String::new() } else { format!(", after {}", entry(prev, prev_term)) };
            format!("S{from} sends S{to} {what}{after}")
        }
        "InstallSnapshot" => format!("S{from} sends S{to} a snapshot up to entry {}", number("last")?),
        _ => return None,
    })
}

/// An entry by its index and term; index 0 is none.
pub(super) fn entry(index: u64, term: u64) -> String {
    if index == 0 { "no entry".to_owned() } else { format!("entry {index} of term {term}") }
}

/// A log by the index and term of its last entry.
pub(super) fn log((index, term): (u64, u64)) -> String {
    if index == 0 { "an empty log".to_owned() } else { format!("a log that ends with {}", entry(index, term)) }
}

/// Servers in a sentence: `S0, S1 and S2`.
pub(super) fn listed(servers: &[u64]) -> String {
    match servers {
        [others @ .., last] if !others.is_empty() => format!("{} and S{last}", names(others, ", ")),
        _ => names(servers, ""),
    }
}
