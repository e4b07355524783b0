//! Parses lines from Jepsen's log files and from its `history.txt`.
//!
//! All these files format an operation in the same way: the process, type, function and value, separated by tabs and
//! optionally followed by an error. The prefix that the logger adds depends on the Jepsen version:
//!
//! ```text
//! 4 :invoke :cas [0 3]
//! INFO  jepsen.util - 4 :invoke :cas [0 3]
//! INFO [2026-02-21 09:05:03,420] jepsen worker 4 - jepsen.util 4 :invoke :cas [0 3]
//! 2026-02-21 09:05:03,420{GMT} INFO [jepsen worker 4] jepsen.util: 4 :invoke :cas [0 3]
//! ```

use super::call_return_matching::{Event, Kind};
use super::edn::{Notation, Reader};
use super::edn_value::Value;
use super::{client, unknown_kind};

/// A log line that contains an operation, split into its parts.
pub(super) struct Line<'a> {
    /// The logger's text before the operation.
    before: &'a str,
    process: &'a str,
    kind: &'a str,
    /// The rest of the line, which has the function, the value and any error.
    rest: &'a str,
}

impl<'a> Line<'a> {
    /// Returns true if the line has a logger's prefix before the operation.
    pub(super) fn is_logged(&self) -> bool {
        !self.before.trim().is_empty()
    }

    /// Returns the operation's words, joined by single spaces, without the logger's prefix.
    pub(super) fn words(&self) -> String {
        let rest = self.rest.split_whitespace();
        [self.process, self.kind].into_iter().chain(rest).collect::<Vec<_>>().join(" ")
    }

    /// Returns true if an error message follows the value. Such a message may continue on the next lines.
    pub(super) fn has_error(&self) -> bool {
        let mut reader = Reader::new(self.rest, Notation::Edn);
        let is_read = (0..2).all(|_| reader.value().is_ok_and(|value| value.is_some()));
        self.kind != ":invoke" && (!is_read || !reader.rest().trim().is_empty())
    }

    /// Parses the line as a client's call or return. Returns `None` for a line of the nemesis, Jepsen's fault injector.
    pub(super) fn event(&self) -> Result<Option<Event<'a>>, String> {
        if self.process == ":nemesis" {
            return Ok(None);
        }
        let client = client(self.process)?;
        let kind = Kind::named(&self.kind[1..]).ok_or_else(|| unknown_kind(&self.kind))?;
        let mut reader = Reader::new(self.rest, Notation::Edn);
        let function = match reader.value()? {
            Some(Value::Keyword(function)) => function,
            _ => return Err(format!("expected a function such as :read after {}", self.kind)),
        };
        // Ignore the value of a `:fail` or `:info` event, which is an error or the original argument.
        let value = match kind {
            Kind::Fail | Kind::Info => Value::Nil,
            Kind::Invoke | Kind::Ok => {
                let value = reader.value()?.ok_or_else(|| format!("expected a value after :{function}"))?;
                let rest = reader.rest();
                if !rest.trim().is_empty() && !rest.starts_with('\t') {
                    return Err(format!("expected the end of the line, found {}", reader.found()));
                }
                value
            }
        };
        Ok(Some(Event { client, kind, function, key: Value::Nil, value }))
    }
}

/// Finds the operation on a line, or returns `None` if the line does not contain one.
pub(super) fn operation(line: &str) -> Option<Line<'_>> {
    let mut before: Option<(usize, &str)> = None;
    for word in line.split_whitespace() {
        let at = word.as_ptr().addr() - line.as_ptr().addr();
        if let Some((start, process)) = before
            && word.starts_with(':')
            && is_process(process)
        {
            let rest = &line[at + word.len()..];
            let found = Line { before: &line[..start], process, kind: word, rest };
            let is_known = Kind::named(&word[1..]).is_some() && rest.trim_start().starts_with(':');
            if is_known || is_of_jepsen(found.before) {
                return Some(found);
            }
        }
        before = Some((at, word));
    }
    None
}

fn is_process(word: &str) -> bool {
    word == ":nemesis" || word.parse::<i64>().is_ok()
}

/// Returns true if a line's prefix names one of the Jepsen loggers that print operations.
fn is_of_jepsen(before: &str) -> bool {
    let logger = before.trim_end_matches([' ', '\t', '-', ':']);
    logger.ends_with("jepsen.util") || logger.ends_with("jepsen.print")
}

/// Converts a Jepsen log in JSON format to plain log lines. Returns `None` if the text is in another format.
pub(super) fn from_json(text: &str) -> Option<String> {
    let first = text.lines().next()?;
    if !first.starts_with('{') || !first.contains("\"logger_name\"") {
        return None;
    }
    let mut log = String::new();
    for line in text.lines() {
        if let Ok(Some(fields @ Value::Map(_))) = Reader::new(line, Notation::Json).value() {
            let text = |name| fields.get(name).and_then(Value::word).unwrap_or_default();
            log += &format!("{}: {}", text("logger_name"), text("message").replace('\n', " "));
        }
        log.push('\n');
    }
    Some(log)
}
