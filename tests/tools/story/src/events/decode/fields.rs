//! Reads the fields that several kinds of events share, and the structures that a few events contain.

use std::time::Duration;

use grading::check::Finding;
use labsim::record::{Event, Record, Value};
use raft_interface::{EntryId, Index, ServerId, Shown};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{Action, TypedEvent, What};

/// The position of `Snapshot` among the variants of `ApplyMsg`.
const SNAPSHOT_VARIANT: u64 = 1;

/// A field that links an event to another event or to a log entry. [`events`](crate::events) describes the derived ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key(pub(super) &'static str);

/// How a client's call has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending<'a> {
    /// A key-value clerk has acknowledged a write.
    Done,
    /// A key-value clerk has returned this value.
    Value(&'a str),
    /// A key-value clerk has returned something else, such as an error, which this text describes.
    Unusual(&'a str),
    /// The client of any other service has returned this reply. A finding cites such a call by its return.
    Reply(&'a str),
}

/// A thread, as [`labsim::record`] describes it.
#[derive(Clone, Deserialize)]
pub(crate) struct Thread {
    pub(crate) name: String,
    pub(crate) node: Option<ServerId>,
    pub(crate) at_us: f64,
    pub(crate) holds: Vec<Held>,
    pub(crate) waits_for: Option<Wait>,
    pub(crate) lock: Option<u64>,
    pub(crate) place: Option<String>,
}

/// What a thread waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wait {
    Lock,
    Condvar,
    Receive,
    Send,
    Thread,
    #[serde(other)]
    Time,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Held {
    pub(crate) lock: u64,
    pub(crate) place: String,
}

impl Thread {
    /// Returns the time at which the thread began to wait.
    pub(crate) fn at(&self) -> Duration {
        from_micros(self.at_us).unwrap_or_default()
    }
}

impl Wait {
    /// Returns the words that follow "waits".
    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Lock => "for a lock",
            Self::Condvar => "on a Condvar",
            Self::Receive => "for a message",
            Self::Send => "to send on a channel",
            Self::Thread => "for another thread",
            Self::Time => "in a sleep",
        }
    }
}

impl Key {
    pub(crate) const DECODED_IN: Self = Self("decoded_in");
    pub(crate) const ENCODED_IN: Self = Self("encoded_in");
    pub(crate) const ENTRY: Self = Self("entry");
    pub(crate) const ENTRY_TERM: Self = Self("entry_term");
    pub(crate) const HANDLED_IN: Self = Self("handled_in");
    pub(crate) const INDEX: Self = Self("index");
    pub(crate) const MADE_IN: Self = Self("made_in");
    pub(crate) const REQUEST: Self = Self("request");
    pub(crate) const TERM: Self = Self("term");
    /// The event that spawned the thread, or the last critical section of the thread that last woke it.
    pub(crate) const WAKER: Self = Self("waker");
}

impl<'a> TypedEvent<'a> {
    pub(crate) fn get(&self, key: Key) -> Option<u64> {
        self.raw.number_of(key.0)
    }

    /// Returns the event's source location. For a change of state, that is where the critical section began.
    pub(crate) fn place(&self) -> Option<&'a str> {
        self.raw.text_of("place")
    }

    /// Returns the line that makes the request which is sent in this event.
    pub(crate) fn site(&self) -> Option<&'a str> {
        self.raw.text_of("site")
    }

    /// Returns the source lines of the thread's stack, outermost first.
    pub(crate) fn stack(&self) -> Vec<&'a str> {
        texts(self.raw, "stack")
    }

    /// Returns true if the event names its server, as a change of state does.
    pub(crate) fn names_server(&self) -> bool {
        self.raw.number_of("server").is_some()
    }

    /// Returns the digest of the bytes that this event handles.
    pub(crate) fn digest(&self) -> Option<u64> {
        self.raw.number_of("digest")
    }

    /// Returns the entries in the request that is sent in this event, with their indexes.
    pub(crate) fn sent_entries(&self) -> impl Iterator<Item = (Index, Shown)> + use<'a> {
        let entries = self.sent().into_iter().flat_map(|request| request.entries());
        entries.zip(numbers(self.raw, "digests")).map(|((index, term), &digest)| (index, Shown { term, digest }))
    }

    pub(crate) fn sends_configuration(&self) -> bool {
        is(self.raw, "has_configuration")
    }

    /// Returns the log entry that a server has appended for the client's request that arrives in this event.
    pub(crate) fn entry(&self) -> Option<EntryId> {
        Some(EntryId { index: self.get(Key::ENTRY)?, term: self.get(Key::ENTRY_TERM)? })
    }

    /// Returns what a scenario does to the message that is sent in this event.
    pub(crate) fn diversion(&self) -> Option<&'a str> {
        self.raw.text_of("diverted")
    }

    /// Returns the methods of a server that lacks the method whose reply arrives in this event.
    pub(crate) fn known_methods(&self) -> Option<&'a str> {
        self.raw.text_of("known_methods")
    }

    pub(crate) fn has_wrong_type(&self) -> bool {
        self.raw.field("has_wrong_type").is_some()
    }

    /// Returns true if this event completes a change of a group's partition.
    pub(crate) fn changes_partition(&self) -> bool {
        // An event of a lab may have a field of the same name.
        self.raw.field("groups").is_some() && self.narration().is_none()
    }

    /// Returns the sentence with which a lab describes this event.
    pub(crate) fn narration(&self) -> Option<&'a str> {
        self.raw.text_of("narration")
    }

    pub(crate) fn is_highlight(&self) -> bool {
        self.raw.field("is_highlight").is_some()
    }

    /// Returns true if this event says that a program has ended. The crash after it only ends the program's threads.
    pub(crate) fn is_exit(&self) -> bool {
        self.raw.field("is_exit").is_some()
    }

    /// Returns true if the thread holds a lock during this step.
    pub(crate) fn is_locked(&self) -> bool {
        is(self.raw, "is_locked")
    }

    /// Returns the lock that the thread takes, or begins to wait for.
    pub(crate) fn lock(&self) -> Option<u64> {
        self.raw.number_of("lock")
    }

    /// Returns the locks that the thread holds during this wait or request.
    pub(crate) fn held_locks(&self) -> Vec<Held> {
        structure(self.raw, "holds").unwrap_or_default()
    }

    /// Returns true if the thread notifies a Condvar in or after this critical section.
    pub(crate) fn notifies(&self) -> bool {
        is(self.raw, "notifies")
    }

    /// Returns what the thread begins to wait for in this event.
    pub(crate) fn wait(&self) -> Option<Wait> {
        if let What::Waits(wait) = self.what { Some(wait) } else { None }
    }

    /// Returns true if a thread may ask or wait for its next task in this way.
    pub(crate) fn is_input(&self) -> bool {
        let is_idle = self.wait().is_some_and(|wait| !matches!(wait, Wait::Lock | Wait::Send));
        is_idle || self.does(Action::Take) || self.does(Action::Request)
    }

    /// Returns the time at which that wait ends, if it ever does.
    pub(crate) fn wait_end(&self) -> Option<Duration> {
        moment(self.raw, "until_us")
    }

    /// Returns the index from which a follower's rejection asks the leader to retry.
    pub(crate) fn retry_hint(&self) -> Option<Index> {
        self.raw.number_of("retry_at")
    }

    pub(crate) fn channel(&self) -> Option<u64> {
        self.raw.number_of("channel")
    }

    /// Returns true if this event moves an `ApplyMsg` through a channel.
    pub(crate) fn is_apply_message(&self) -> bool {
        self.raw.text_of("type").is_some_and(|name| name.ends_with("::ApplyMsg"))
    }

    /// Returns true if the `ApplyMsg` in this event contains a snapshot.
    pub(crate) fn is_snapshot_message(&self) -> bool {
        self.raw.number_of("variant") == Some(SNAPSHOT_VARIANT)
    }

    /// Returns the index of the command or snapshot that a student's service receives in this event, if it is known.
    pub(crate) fn received_index(&self) -> Option<Index> {
        self.does(Action::Take).then(|| self.get(Key::INDEX))?
    }

    /// Returns true if the event happened in the crate `raft`, as opposed to a service on top of it.
    pub(crate) fn is_in_raft(&self) -> bool {
        self.place().is_some_and(|place| place.starts_with("raft/"))
    }

    /// Returns the finding of a violation or a warning.
    pub(crate) fn finding(&self) -> Option<Finding> {
        structure(self.raw, "finding")
    }

    /// Returns the threads that had failed, held a lock or waited at the end of the run. Older files list none.
    pub(crate) fn threads(&self) -> Vec<Thread> {
        structure(self.raw, "threads").unwrap_or_default()
    }

    /// Returns the threads whose lock order can deadlock.
    pub(crate) fn lock_cycle(&self) -> Vec<Thread> {
        structure(self.raw, "cycle").unwrap_or_default()
    }

    /// Returns the name of the failing thread's node.
    pub(crate) fn node_name(&self) -> Option<&'a str> {
        self.raw.text_of("node_name")
    }

    /// Returns the files that the course provides, or `None` if the record is too old to list them.
    pub(crate) fn provided_files(&self) -> Option<Vec<&'a str>> {
        self.raw.field("provided").map(|_| texts(self.raw, "provided"))
    }

    /// Returns the `waited_since`, `sent_since` and `is_omission` of a violation.
    pub(in crate::events) fn timing(&self) -> (Option<Duration>, Option<Duration>, bool) {
        (moment(self.raw, "waited_since_us"), moment(self.raw, "sent_since_us"), is(self.raw, "is_omission"))
    }
}

/// Returns the findings in the events of this kind, each with its recorded message.
pub(crate) fn findings<'a>(record: &'a Record, kind: &'a str) -> impl Iterator<Item = (Finding, &'a str)> {
    let events = record.events.iter().filter(move |event| event.kind == kind);
    events.filter_map(|event| Some((structure(event, "finding")?, event.text_of("message").unwrap_or_default())))
}

/// The node that caused an event, or that the event is about.
pub fn node_of(event: &Event) -> Option<u64> {
    let about = match event.kind {
        "crash" | "restart" | "pause" | "resume" | "stall" | "stall_end" => event.number_of("target"),
        "call" => None,
        _ => event.number_of("server"),
    };
    about.or_else(|| event.node.map(|node| node.0.into()))
}

/// Decodes the outcome of a `result` event. Earlier releases recorded only the `Debug` text of a clerk's outcome.
pub(super) fn ending(result: &Event) -> Ending<'_> {
    let outcome = result.text_of("outcome").unwrap_or_default();
    match (result.text_of("ending"), result.text_of("returned")) {
        (Some("done"), _) => Ending::Done,
        (Some(_), Some(value)) => Ending::Value(value),
        (Some(_), None) => Ending::Unusual(outcome),
        (None, _) if outcome == "Done" => Ending::Done,
        (None, _) if outcome.starts_with("Value(") => Ending::Unusual(outcome),
        (None, _) => Ending::Reply(outcome),
    }
}

pub(super) fn structure<T: DeserializeOwned>(event: &Event, name: &str) -> Option<T> {
    serde_json::from_value(serde_json::to_value(event.field(name)?).ok()?).ok()
}

pub(super) fn numbers<'a>(event: &'a Event, name: &str) -> &'a [u64] {
    if let Some(Value::Numbers(numbers)) = event.field(name) { numbers } else { &[] }
}

pub(super) fn texts<'a>(event: &'a Event, name: &str) -> Vec<&'a str> {
    let Some(Value::List(values)) = event.field(name) else { return Vec::new() };
    let texts = values.iter().filter_map(|value| match value {
        Value::Text(text) => Some(&**text),
        Value::Shared(text) => Some(&**text),
        _ => None,
    });
    texts.collect()
}

/// True if `event` has a boolean field called `name`, and its value is true.
pub(super) fn is(event: &Event, name: &str) -> bool {
    event.field(name) == Some(&Value::Flag(true))
}

/// Returns the time in the field `name`, which is stored in microseconds.
pub(super) fn moment(event: &Event, name: &str) -> Option<Duration> {
    match event.field(name)? {
        Value::Fraction(micros) => from_micros(*micros),
        Value::Number(micros) => from_micros(*micros as f64),
        _ => None,
    }
}

/// Converts fractional microseconds to a `Duration`, rounded to nanoseconds. Returns `None` if they are out of range.
pub(crate) fn from_micros(micros: f64) -> Option<Duration> {
    let nanos = (micros * 1000.0).round();
    (0.0..u64::MAX as f64).contains(&nanos).then(|| Duration::from_nanos(nanos as u64))
}
