//! Reads the clients' operations from a recorded run of the labs.
//!
//! A record is newline-delimited JSON, with a header followed by one event per line (see `events::write_ndjson`). Two
//! kinds of events concern clients. An `invoke` event describes a call, such as `Append("0", "x 0 1 y")`. A `result`
//! event refers to its `invoke` event, and stores the outcome in the `ending` and `returned` fields.
//!
//! All versions of the format are supported. Records from older releases store the outcome only as Rust debug output,
//! and omit some calls from long runs. They also lack the `call` field, which numbers the calls, and the `text` field,
//! which holds the full version of an abbreviated string.

use std::collections::HashMap;
use std::sync::Arc;

use super::edn::{Notation, Reader};
use super::edn_value::Value;
use super::{History, Malformed, abbreviated};
use linear::may_end_in;
use linear::{Call, Clock, Operation, Outcome};

/// The newest format version of recorded runs (`--ndjson`) that this reader supports.
const VERSION: u64 = 2;

/// Parses the output of `cargo lab replay --ndjson`. Returns `None` if the text is in another format.
pub(super) fn read(text: &str) -> Option<Result<History, Malformed>> {
    let first = text.lines().next().filter(|first| first.starts_with('{') && first.contains("\"fingerprint\""))?;
    let mut run = Run::default();
    let events = (1..).zip(text.lines()).try_for_each(|(line, text)| {
        let done = if line == 1 { run.header(first) } else { run.event(text) };
        done.map_err(|message| Malformed { line, message })
    });
    let events = events.and_then(|()| run.is_whole(text).map_err(|message| Malformed { line: 0, message }));
    Some(events.map(|()| History { operations: run.history, clock: Clock::Seconds, by_pairs: false }))
}

#[derive(Default)]
struct Run {
    /// The number of the run's last event, from the header.
    events: Option<u64>,
    /// The command that records the run again.
    rerun: Option<String>,
    /// True if the file lacks the run's earliest events.
    is_partial: bool,
    history: Vec<Operation>,
    /// The index in `history` of each open call, by the number of its `invoke` event.
    calls: HashMap<u64, usize>,
}

impl Run {
    fn header(&mut self, line: &str) -> Result<(), String> {
        let header = object(line)?;
        let version = number(&header, "version")?;
        if version > VERSION {
            return Err(format!(
                "expected a record of version {VERSION} or older, found version {version}: use a newer release"
            ));
        }
        self.is_partial = number(&header, "dropped")? > 0;
        self.rerun = text(&header, "rerun").ok().map(str::to_owned);
        self.events = number(&header, "events").ok();
        Ok(())
    }

    /// Returns an error if the file of recorded events ends before the run's last event. A file with gaps between its
    /// events is accepted, because a user has filtered it on purpose.
    fn is_whole(&self, text: &str) -> Result<(), String> {
        let lines = text.trim_end().lines();
        let Some((events, first)) = self.events.zip(lines.clone().nth(1)) else { return Ok(()) };
        let number = |line: &str| number(&object(line).ok()?, "number").ok();
        let is_cut = match (number(first), lines.clone().next_back().and_then(number)) {
            (Some(first), Some(last)) => last < events && last + 2 == first + lines.count() as u64,
            (_, last) => last.is_none(),
        };
        if !is_cut {
            return Ok(());
        }
        Err(format!("is truncated: its last event should be number {events}; {}", self.again()))
    }

    /// Returns the advice to record the run again, with the command for it if that is known.
    fn again(&self) -> String {
        let how = self.rerun.as_ref().map(|rerun| format!(": {rerun} --ndjson FILE"));
        format!("record the run again{}", how.unwrap_or_default())
    }

    fn event(&mut self, line: &str) -> Result<(), String> {
        // Most events are not about clients, so skip them without parsing their JSON.
        if !["\"kind\":\"invoke\"", "\"kind\":\"result\""].iter().any(|kind| line.contains(kind)) {
            return if line.starts_with("{\"version\":") {
                Err("another record begins here; put each record in its own file".to_owned())
            } else {
                Ok(())
            };
        }
        let event = object(line)?;
        let fields = find(&event, "fields")?;
        if !matches!(fields, Value::Map(_)) {
            return Err("expected an object for \"fields\"".to_owned());
        }
        let at = text(&event, "at_us")?.parse::<f64>().map_err(|_| "expected a time for \"at_us\"".to_owned())?;
        let at = (at * 1000.0).round() as u64;
        if text(&event, "kind")? == "invoke" {
            self.invoke(fields, number(&event, "number")?, at)
        } else {
            self.complete(fields, at)
        }
    }

    fn invoke(&mut self, fields: &Value<'_>, event: u64, at: u64) -> Result<(), String> {
        if self.is_partial && number(fields, "call") != Ok(self.history.len() as u64) {
            return Err(format!("the record is missing earlier calls; {}", self.again()));
        }
        let call = call(text(fields, "what")?, text(fields, "text").ok())?;
        self.calls.insert(event, self.history.len());
        let client = number(fields, "client")?;
        self.history.push(Operation { client, call, called_at: at, outcome: Outcome::Unknown, returned_at: 0 });
        Ok(())
    }

    fn complete(&mut self, fields: &Value<'_>, at: u64) -> Result<(), String> {
        let invoke = number(fields, "invoke")?;
        let index = self.calls.remove(&invoke);
        let index = index.ok_or_else(|| format!("expected the call (event {invoke}) to appear before its result"))?;
        let operation = &mut self.history[index];
        if at < operation.called_at {
            return Err("the result has an earlier timestamp than its call".to_owned());
        }
        operation.returned_at = at;
        let words = text(fields, "outcome")?;
        operation.outcome = if fields.get("ending").is_some() { outcome(fields)? } else { printed_outcome(words)? };
        if !may_end_in(&operation.call, &operation.outcome) {
            return Err(super::expected(&format!("a valid outcome for {}", operation.call), &words));
        }
        Ok(())
    }
}

/// Reads the outcome from the fields of a `result`. An `ending` value from a later release is rejected, because
/// treating it as an unknown outcome would make the history easier to accept.
fn outcome(fields: &Value<'_>) -> Result<Outcome, String> {
    match text(fields, "ending")? {
        "done" => Ok(Outcome::Done),
        "failed" => Ok(Outcome::Failed),
        "unknown" => Ok(Outcome::Unknown),
        "value" if fields.get("returned").is_none() => Ok(Outcome::Value(None)),
        "value" => Ok(Outcome::Value(Some(text(fields, "returned")?.into()))),
        other => Err(super::expected("done, failed, unknown or value for \"ending\"", &other)),
    }
}

/// Parses an outcome from its `Debug` text, which is all that the records of older releases store.
fn printed_outcome(words: &str) -> Result<Outcome, String> {
    Ok(match words {
        "Done" => Outcome::Done,
        "Failed" => Outcome::Failed,
        "Value(None)" => Outcome::Value(None),
        _ => match words.strip_prefix("Value(Some(") {
            Some(rest) => Outcome::Value(Some(literal(rest)?.0.into())),
            None => Outcome::Unknown, // A call that returned an error may or may not have taken effect.
        },
    })
}

fn object(line: &str) -> Result<Value<'_>, String> {
    let object = Reader::new(line, Notation::Json).value()?.filter(|value| matches!(value, Value::Map(_)));
    object.ok_or_else(|| "expected a JSON object describing an event".to_owned())
}

fn find<'v, 'a>(object: &'v Value<'a>, name: &str) -> Result<&'v Value<'a>, String> {
    object.get(name).ok_or_else(|| format!("expected \"{name}\" in the event"))
}

/// Returns the field `name` of a JSON object, which must be a string or a number, as text.
fn text<'v>(object: &'v Value<'_>, name: &str) -> Result<&'v str, String> {
    match find(object, name)? {
        Value::Text(text) | Value::Atom(text) => Ok(text),
        _ => Err(format!("expected a string or a number for \"{name}\"")),
    }
}

fn number(object: &Value<'_>, name: &str) -> Result<u64, String> {
    text(object, name)?.parse().map_err(|_| format!("expected a number for \"{name}\""))
}

/// Parses a client's call from its printed form `words`, such as `Put("k", "v")`. If that form shortens a long value,
/// `text` has the whole value.
fn call(words: &str, text: Option<&str>) -> Result<Call, String> {
    let expected = || super::expected("Get, Put or Append", &words);
    let (function, rest) = words.split_once('(').ok_or_else(expected)?;
    let (key, rest) = literal(rest)?;
    let key: Arc<str> = key.into();
    if function == "Get" {
        return Ok(Call::Get { key });
    }
    let (value, rest) = literal(rest.strip_prefix(", ").ok_or_else(expected)?)?;
    let value: Arc<str> = match text {
        Some(text) => text.into(),
        None if rest == ")" => value.into(),
        None => {
            return Err(format!(
                "the record contains a truncated value in {}; record the run again",
                abbreviated(words)
            ));
        }
    };
    match function {
        "Put" => Ok(Call::Put { key, value }),
        "Append" => Ok(Call::Append { key, value }),
        _ => Err(expected()),
    }
}

/// Parses the Rust string literal at the start of `words`, and returns its value and the rest of `words`.
fn literal(words: &str) -> Result<(String, &str), String> {
    let expected = || super::expected("a quoted string", &words);
    let mut text = String::new();
    let mut rest = words.strip_prefix('"').ok_or_else(expected)?;
    loop {
        let end = rest.find(['"', '\\']).ok_or_else(expected)?;
        text.push_str(&rest[..end]);
        if rest[end..].starts_with('"') {
            return Ok((text, &rest[end + 1..]));
        }
        let escape = rest[end + 1..].chars().next().ok_or_else(expected)?;
        rest = &rest[end + 1 + escape.len_utf8()..];
        text.push(match escape {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            '0' => '\0',
            'u' => {
                let (digits, after) =
                    rest.strip_prefix('{').and_then(|rest| rest.split_once('}')).ok_or_else(expected)?;
                rest = after;
                u32::from_str_radix(digits, 16).ok().and_then(char::from_u32).ok_or_else(expected)?
            }
            _ => escape,
        });
    }
}
