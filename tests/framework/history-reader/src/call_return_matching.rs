//! Matches each call in a history file with its return, to form the clients' operations.
//!
//! A history describes either a single object or one object per key. The key is stored either in `:key` or in the
//! value. In the latter case, which Jepsen uses for independent objects, each value is a pair `[key value]`, or
//! `[key [old new]]` for a compare-and-set. However, a pair could also be an ordinary value, and only the whole file
//! can resolve the ambiguity. The reader first assumes that pairs contain keys. If it finds a call whose value is not
//! such a pair, it rereads the file without that assumption.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use super::edn_value::Value;
use super::{History, expected};
use linear::{Call, Clock, Operation, Outcome};

/// The `:type` of an event: a call (`Invoke`), or one of three kinds of return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Kind {
    pub(super) fn named(word: &str) -> Option<Self> {
        match word {
            "invoke" => Some(Self::Invoke),
            "ok" => Some(Self::Ok),
            "fail" => Some(Self::Fail),
            "info" => Some(Self::Info),
            _ => None,
        }
    }
}

/// A client's call or return, as it appears in the history file.
pub(super) struct Event<'a> {
    pub(super) client: u64,
    pub(super) kind: Kind,
    pub(super) function: Cow<'a, str>,
    /// The key that the operation accesses, from the event's `:key` field. It is `Nil` if there is no such field.
    pub(super) key: Value<'a>,
    pub(super) value: Value<'a>,
}

/// The way in which the events of a history name their keys.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    /// The events have no keys, because the history is about a single object.
    None,
    /// Each event names the key that it accesses in a separate `:key` field.
    Field,
    /// Each event's `:value` field is a `[key value]` pair, whose first element is the key that it accesses.
    Pairs,
}

/// A builder that collects the events of a history into operations.
#[derive(Default)]
pub(super) struct Operations {
    /// The number of the line that is being read, counted from 1.
    pub(super) line: u64,
    /// True as long as the events' values may be read as `[key value]` pairs, as in a history of several keys. The
    /// first value that is not a pair sets it to false, and the file must then be read again from its start.
    pub(super) may_pair: bool,
    /// How the events name their keys. It is `None` until the first call is read.
    keys: Option<Keys>,
    history: Vec<Operation>,
    /// For each client, the index in `history` of its call that has not returned yet.
    open: HashMap<u64, usize>,
    /// The line number of each event that was read so far. While reading, an operation's call and return times are
    /// positions in this list, counted from 1; `finish` converts them.
    lines: Vec<u64>,
    /// The interned keys, so that all operations on a key share one copy of it.
    shared_keys: HashMap<Arc<str>, Arc<str>>,
}

impl Operations {
    pub(super) fn new(may_pair: bool) -> Self {
        Self { may_pair, ..Self::default() }
    }

    /// Adds the next event of the history, which starts or completes an operation.
    pub(super) fn add(&mut self, event: &Event<'_>) -> Result<(), String> {
        self.lines.push(self.line);
        if event.kind == Kind::Invoke { self.invoke(event) } else { self.complete(event) }
    }

    fn now(&self) -> u64 {
        self.lines.len() as u64
    }

    fn invoke(&mut self, event: &Event<'_>) -> Result<(), String> {
        let keys = self.keys_of(event);
        match (*self.keys.get_or_insert(keys), keys) {
            (known, keys) if known == keys => {}
            (Keys::None, Keys::Pairs) => {}
            (Keys::Pairs, Keys::None) => {
                self.may_pair = false;
                return Err("expected a [key value] pair, as in the earlier calls".to_owned());
            }
            (Keys::Field, _) => return Err("expected a :key, as in the earlier calls".to_owned()),
            (_, _) => return Err("unexpected :key; the earlier calls do not have one".to_owned()),
        }
        let (key, value) = self.split(event)?;
        let key = key.map(|key| Arc::clone(self.shared_keys.entry(key).or_insert_with_key(Arc::clone)));
        let call = call(&event.function, key, value)?;
        let client = event.client;
        let index = self.history.len();
        if let Some(before) = self.open.insert(client, index) {
            let Operation { call, called_at, .. } = &self.history[before];
            let line = self.line(*called_at);
            return Err(format!("process {client} starts a new call, but its {call} on line {line} has not returned"));
        }
        let called_at = self.now();
        self.history.push(Operation { client, call, called_at, outcome: Outcome::Unknown, returned_at: 0 });
        Ok(())
    }

    fn complete(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event { client, kind, function, .. } = event;
        let index = self.open.remove(client);
        let index = index.ok_or_else(|| format!("process {client} returns without a matching call"))?;
        if name(&self.history[index].call) != function {
            return Err(self.mismatch(index, &format!("from :{function}")));
        }
        let outcome = match kind {
            Kind::Ok => self.result(event, index)?,
            Kind::Fail => Outcome::Failed,
            Kind::Info | Kind::Invoke => Outcome::Unknown,
        };
        self.history[index].outcome = outcome;
        self.history[index].returned_at = self.now();
        Ok(())
    }

    /// Returns the outcome that an `:ok` event gives the operation at `index`, or an error if it does not fit the call.
    fn result(&self, event: &Event<'_>, index: usize) -> Result<Outcome, String> {
        let (key, value) = self.split(event)?;
        let call = &self.history[index].call;
        if let Some(key) = key.filter(|key| call.key() != Some(key)) {
            return Err(self.mismatch(index, &format!("from :{} on key {key}", event.function)));
        }
        Ok(match call.plain() {
            Call::Get { .. } | Call::Read if *value == Value::Nil => Outcome::Value(None),
            Call::Get { .. } => Outcome::Value(Some(text(value)?)),
            Call::Read => Outcome::Value(Some(value.to_string().into())),
            // A return need not repeat the call's value, and any value in a mutex's return is ignored.
            Call::Acquire | Call::Release => Outcome::Done,
            _ if *value == Value::Nil => Outcome::Done,
            _ if self::call(&event.function, call.key().cloned(), value).as_ref() == Ok(call) => Outcome::Done,
            _ => return Err(self.mismatch(index, &value.to_string())),
        })
    }

    fn mismatch(&self, index: usize, what: &str) -> String {
        let Operation { client, call, called_at, .. } = &self.history[index];
        let (line, what) = (self.line(*called_at), super::abbreviated(what));
        format!("process {client} returns {what}, but its call on line {line} was {call}")
    }

    fn line(&self, moment: u64) -> u64 {
        self.lines[moment as usize - 1]
    }

    /// Determines where an event names the key that it accesses: in its `:key` field, in a `[key value]` pair as its
    /// value, or nowhere.
    fn keys_of(&self, event: &Event<'_>) -> Keys {
        let is_cas = event.function == "cas";
        let is_pair = event.value.pair().is_some_and(|(_, value)| !is_cas || value.pair().is_some());
        match event.key {
            Value::Nil if is_pair && self.may_pair => Keys::Pairs,
            Value::Nil => Keys::None,
            _ => Keys::Field,
        }
    }

    /// Returns the key of an event, if it has one, and its value.
    fn split<'e, 'a>(&self, event: &'e Event<'a>) -> Result<(Option<Arc<str>>, &'e Value<'a>), String> {
        let (key, value) = match (self.keys, &event.value, event.value.pair()) {
            (Some(Keys::Pairs), Value::Nil, _) => (None, &Value::Nil),
            (Some(Keys::Pairs), _, Some((key, value))) => (Some(key), value),
            (Some(Keys::Pairs), value, None) => {
                return Err(expected("a [key value] pair like those in the calls", value));
            }
            (_, value, _) => (Some(&event.key).filter(|key| **key != Value::Nil), value),
        };
        Ok((key.map(|key| key_name(&event.function, key)), value))
    }

    pub(super) fn finish(mut self) -> History {
        let by_pairs = self.keys == Some(Keys::Pairs);
        if !self.lines.is_sorted_by(|one, next| one < next) {
            return History { operations: self.history, clock: Clock::Events, by_pairs };
        }
        for operation in &mut self.history {
            operation.called_at = self.lines[operation.called_at as usize - 1];
            if operation.returned_at > 0 {
                operation.returned_at = self.lines[operation.returned_at as usize - 1];
            }
        }
        self.history.shrink_to_fit();
        History { operations: self.history, clock: Clock::Lines, by_pairs }
    }
}

/// Returns the name that history files use for this call's function (`:f`).
fn name(call: &Call) -> &'static str {
    match call {
        Call::Get { .. } => "get",
        Call::Put { .. } => "put",
        Call::Append { .. } => "append",
        Call::Read => "read",
        Call::Write(_) => "write",
        Call::CompareAndSet { .. } => "cas",
        Call::Acquire => "acquire",
        Call::Release => "release",
        Call::At { call, .. } => name(call),
    }
}

fn call(function: &str, key: Option<Arc<str>>, value: &Value<'_>) -> Result<Call, String> {
    let call = match function {
        "get" | "put" | "append" => {
            let key = key.ok_or_else(|| format!("expected a :key, which :{function} requires"))?;
            return Ok(match function {
                "get" => Call::Get { key },
                "put" => Call::Put { key, value: text(value)? },
                _ => Call::Append { key, value: text(value)? },
            });
        }
        "read" => Call::Read,
        "write" => Call::Write(value.to_string().into()),
        "cas" => {
            let pair = value.pair().ok_or_else(|| expected("an [old new] pair such as [0 3]", value))?;
            Call::CompareAndSet { expected: pair.0.to_string().into(), new: pair.1.to_string().into() }
        }
        "acquire" => Call::Acquire,
        "release" => Call::Release,
        "txn" => {
            return Err("a :txn reads and writes several keys at once; transactions are not supported".to_owned());
        }
        _ => {
            return Err(format!(
                "unsupported operation :{function}; expected :read, :write or :cas for a register, :get, :put or \
                 :append for a key, or :acquire or :release for a mutex"
            ));
        }
    };
    Ok(match key {
        Some(key) => Call::At { key, call: Box::new(call) },
        None => call,
    })
}

/// Converts a key to the string that a `Call` stores. A string key of get, put or append stays as it is, and any other
/// key is written as EDN.
fn key_name(function: &str, key: &Value<'_>) -> Arc<str> {
    match (function, key) {
        ("get" | "put" | "append", Value::Text(text)) => (&**text).into(),
        _ => key.to_string().into(),
    }
}

/// Converts a string, number or keyword to the string that a key/value operation uses. Fails on other values.
fn text(value: &Value<'_>) -> Result<Arc<str>, String> {
    match value {
        Value::Text(text) => Ok((&**text).into()),
        Value::Atom(_) | Value::Keyword(_) => Ok(value.to_string().into()),
        _ => Err(expected("a string or a number", value)),
    }
}
