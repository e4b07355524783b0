//! Parses histories of client operations for the checker in `linear`. Start with [`read`] in this file, which detects
//! the format. The supported formats are:
//!
//! - EDN: maps with the keys `:process`, `:type`, `:f` and `:value`, either in sequence or in a single vector. Jepsen
//!   and Maelstrom use this format for `history.edn`, and Knossos and Porcupine use it for their data files.
//! - Plain text: a process, type, function and value on each line, as in Jepsen's `history.txt` and log files.
//! - JSON: the same maps as in EDN, with strings instead of keywords.
//! - A recorded run: the output of `cargo lab replay --ndjson`.
//!
//! Timestamps are available only for recorded runs; the other formats rely on the order of events. If a call has not
//! returned by the end of the file, its outcome is unknown. The parser ignores operations that do not come from a
//! client, such as those of `:nemesis`, as well as extra map keys and unrelated log lines.
//!
//! Boundary: this crate converts bytes or text into operations. It neither opens files nor checks histories.

mod call_return_matching;
mod edn;
mod edn_value;
mod jepsen_log;
mod recorded_run;
#[cfg(test)]
mod tests;
mod text_decoding;

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;

use self::call_return_matching::{Event, Kind, Operations};
use self::edn::{Notation, Reader};
use self::edn_value::Value;
pub use self::text_decoding::decode;
use self::text_decoding::text::with_encoding_advice;
use linear::{Clock, Model, Operation, abbreviated, quoted};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// The error for a file that cannot be read as a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Malformed {
    /// The line of the error, counted from 1. It is 0 if the error is about the whole file.
    pub line: u64,
    /// A description of what is wrong and what was expected.
    pub message: String,
}

impl Malformed {
    fn file(message: &str) -> Self {
        Self { line: 0, message: message.to_owned() }
    }
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line > 0 {
            write!(f, "line {}: ", self.line)?;
        }
        write!(f, "{}", self.message)
    }
}

/// A history as it was read from a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History {
    /// The operations, in the order of their calls.
    pub operations: Vec<Operation>,
    /// The unit of the operations' call and return times: lines, events or seconds.
    pub clock: Clock,
    /// True if the file was read as a history of several keys, because every value in it is a `[key value]` pair.
    pub by_pairs: bool,
}

/// Parses a history in any supported format. If `may_pair` is true and all values are `[key value]` pairs, it is read
/// as a history of several keys, as Jepsen writes it.
pub fn read(text: &str, may_pair: bool) -> Result<History, Malformed> {
    if text.trim().is_empty() {
        return Err(Malformed::file("is empty: expected a history"));
    }
    if let Some(history) = recorded_run::read(text) {
        return history;
    }
    let log = jepsen_log::from_json(text);
    let text = log.as_deref().unwrap_or(text);
    let mut operations = Operations::new(may_pair);
    let mut done = events(text, &mut operations);
    if may_pair && !operations.may_pair {
        operations = Operations::new(false);
        done = events(text, &mut operations);
    }
    match done {
        Ok(()) => Ok(operations.finish()),
        Err(message) => {
            let line = text.lines().nth(operations.line.saturating_sub(1) as usize).unwrap_or_default();
            Err(Malformed { line: operations.line, message: with_encoding_advice(message, line) })
        }
    }
}

/// Parses a history in any supported format, and returns only its operations. If all values are `[key value]` pairs, it
/// is read as a history of several keys. An empty text has no operations.
pub fn parse(text: &str) -> Result<Vec<Operation>, Malformed> {
    if text.trim().is_empty() { Ok(Vec::new()) } else { read(text, true).map(|history| history.operations) }
}

/// Parses the argument of `--initial`: the value that each register or key has before the history begins.
pub fn initial(model: Model, word: &str) -> Result<Arc<str>, String> {
    if model == Model::Mutex {
        return Err("--initial applies only to registers and keys; a mutex always starts unlocked".to_owned());
    }
    let mut reader = Reader::new(word, Notation::Edn);
    let value = reader.value()?.filter(|_| reader.peek().is_none());
    let value = match value {
        // The shell has removed any quotes, so treat several words or a bare symbol as a string.
        None => Value::Text(word.into()),
        Some(Value::Atom(symbol)) if symbol.starts_with(char::is_alphabetic) && !is_boolean(&symbol) => {
            Value::Text(symbol)
        }
        Some(value) => value,
    };
    match (model, value) {
        (Model::KeyValue, Value::Text(text)) => Ok((*text).into()),
        (Model::KeyValue, _) => Ok(word.into()),
        (_, value) => Ok(value.to_string().into()),
    }
}

fn is_boolean(word: &str) -> bool {
    word == "true" || word == "false"
}

/// Detects whether a text is EDN or JSON. Returns `None` if it is in a line-based format, such as a log.
fn notation(text: &str) -> Option<Notation> {
    let first = Reader::new(text, Notation::Edn).peek()?;
    // A log may begin with a bracket too.
    if !"{[(#".contains(first) || text.lines().take(LINES_TRIED).any(|line| jepsen_log::operation(line).is_some()) {
        return None;
    }
    let inside = text.trim_start_matches(|char: char| char == '[' || char.is_whitespace());
    let is_json = inside.strip_prefix('{').is_some_and(|entries| {
        let mut reader = Reader::new(entries, Notation::Edn);
        reader.peek() == Some('"') && reader.value().is_ok() && reader.rest().trim_start().starts_with(':')
    });
    Some(if is_json { Notation::Json } else { Notation::Edn })
}

/// How many lines at the start of a file are searched for an operation, to tell a Jepsen log from EDN or JSON.
const LINES_TRIED: usize = 20;

fn events(text: &str, operations: &mut Operations) -> Result<(), String> {
    match notation(text) {
        Some(notation) => forms(text, notation, operations),
        None => lines(text, operations),
    }
}

/// Reads the events of an EDN or JSON history, whose maps are at the top level or all in one vector or list.
fn forms(text: &str, notation: Notation, operations: &mut Operations) -> Result<(), String> {
    let mut reader = Reader::new(text, notation);
    let closing = match reader.peek() {
        Some('[') if holds_maps(&reader) => Some(']'),
        Some('(') if holds_maps(&reader) => Some(')'),
        _ => None,
    };
    if closing.is_some() {
        reader.pass();
    }
    loop {
        reader.peek();
        operations.line = reader.line();
        let form = reader.value().inspect_err(|_| operations.line = reader.line())?;
        let Some(form) = form else { break };
        if let Some(event) = event(form)? {
            operations.add(&event)?;
        }
    }
    let closed = closing.map_or(Ok(()), |closing| reader.close(closing));
    let ended = closed.and_then(|()| match reader.peek() {
        None => Ok(()),
        Some(_) => Err(format!("expected the end of the file, found {}", reader.found())),
    });
    operations.line = reader.line();
    ended
}

/// Returns true if the bracket at the reader's position opens one list around all events of the history, and false if
/// it opens a single event.
fn holds_maps(reader: &Reader<'_>) -> bool {
    let mut inside = reader.clone();
    inside.pass();
    inside.peek().is_none_or(|first| "{[(#])".contains(first))
}

/// Converts a parsed map or vector to a client's call or return. A vector lists process, type, function and value.
/// Returns `None` for an event of the nemesis, Jepsen's fault injector.
fn event(form: Value<'_>) -> Result<Option<Event<'_>>, String> {
    let entries = match form.untagged() {
        Value::Map(entries) => entries,
        Value::List(items) if (3..=5).contains(&items.len()) => {
            let names = ["process", "type", "f", "value", "error"].map(|name| Value::Keyword(name.into()));
            names.into_iter().zip(items).collect()
        }
        other => return Err(expected("a map with :process, :type, :f and :value", &other)),
    };
    let mut fields = [const { None }; 5];
    for (name, part) in entries {
        let place = ["process", "type", "f", "key", "value"].iter().position(|field| name.word() == Some(field));
        let Some(place) = place else { continue }; // Other keys, such as :time and :error, do not matter.
        if fields[place].replace(part).is_some() {
            return Err(format!("duplicate key {name} in the map"));
        }
    }
    let [process, kind, function, key, value] = fields;
    let process = process.ok_or("expected a :process in the map")?;
    if process.word() == Some("nemesis") {
        return Ok(None);
    }
    let kind = kind.ok_or("expected a :type in the map")?;
    let function = match function.ok_or("expected a :f in the map")? {
        Value::Keyword(function) | Value::Text(function) => function,
        other => return Err(expected("a function name for :f", &other)),
    };
    Ok(Some(Event {
        client: client(&process.to_string())?,
        kind: kind.word().and_then(Kind::named).ok_or_else(|| unknown_kind(&kind))?,
        function,
        key: key.unwrap_or(Value::Nil),
        value: value.unwrap_or(Value::Nil),
    }))
}

fn client(process: &str) -> Result<u64, String> {
    process.parse().map_err(|_| expected("a process number or :nemesis", &process))
}

fn unknown_kind(word: &dyn fmt::Display) -> String {
    expected(":invoke, :ok, :fail or :info", word)
}

fn expected(what: &str, found: &dyn fmt::Display) -> String {
    format!("expected {what}, found {}", abbreviated(&found.to_string()))
}

/// Reads the events of a line-based history, such as a Jepsen log or `history.txt`.
fn lines(text: &str, operations: &mut Operations) -> Result<(), String> {
    // `is_log` is whether operations have a logger's prefix, once known. `other` is the first non-operation line.
    let (mut is_log, mut other) = (None, None);
    let mut has_error = false;
    let mut logged = HashSet::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        operations.line = number;
        let found = jepsen_log::operation(line);
        let operation = found.as_ref().filter(|found| is_log.is_none_or(|is_log| is_log == found.is_logged()));
        let Some(operation) = operation else {
            // A test may print its operations again at the end, without the logger's prefix. Skip those repetitions.
            if found.is_some_and(|found| !logged.contains(&found.words())) {
                return Err(format!(
                    "expected an operation in the same format as the other lines, found {}",
                    quoted(line)
                ));
            }
            if let Some((number, title)) = other.filter(|_| is_log.is_none() && is_map(line)) {
                operations.line = number;
                return Err(unexpected(title) + "; delete this line if it is a title");
            }
            if is_map(line) {
                return Err(format!("expected PROCESS :TYPE :F VALUE, as on the other lines, found {}", quoted(line)));
            }
            // Other lines are allowed only in a log, or as the continuation of a multi-line error message.
            if is_log == Some(false) && !(has_error && may_be_continuation(line)) {
                return Err(unexpected(line));
            }
            other.get_or_insert((number, line));
            continue;
        };
        if let Some((number, line)) = other.filter(|_| is_log.is_none() && !operation.is_logged()) {
            operations.line = number;
            return Err(unexpected(line));
        }
        is_log = Some(operation.is_logged());
        has_error = operation.has_error();
        if operation.is_logged() {
            logged.insert(operation.words());
        }
        if let Some(event) = operation.event()? {
            operations.add(&event)?;
        }
    }
    if let Some((number, line)) = other.filter(|_| is_log.is_none() && !text.contains("jepsen.")) {
        operations.line = number;
        return Err(unexpected(line));
    }
    Ok(())
}

/// Returns true if a line is an event written as an EDN map or vector.
fn is_map(line: &str) -> bool {
    let mut reader = Reader::new(line, Notation::Edn);
    line.starts_with(['{', '[']) && matches!(reader.value().map(|form| form.map(event)), Ok(Some(Ok(_))))
}

/// Returns true if a line can be skipped as the continuation of a multi-line error message. Returns false for a line
/// that resembles an operation.
fn may_be_continuation(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let process = words.next().filter(|word| word.parse::<i64>().is_ok());
    let kind = process.and(words.next()).unwrap_or_default().trim_start_matches(':').to_lowercase();
    Kind::named(&kind).is_none() && !line.contains('\0')
}

fn unexpected(line: &str) -> String {
    format!("expected an operation (an EDN map or PROCESS :TYPE :F VALUE), found {}", quoted(line.trim()))
}
