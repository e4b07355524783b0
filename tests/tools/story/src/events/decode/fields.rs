//! Reads the fields that several kinds of events share, and the structures that a few events contain.

use std::time::Duration;

use grading::check::Finding;
use labsim::record::{Event, Record, Value};
use raft_interface::{EntryId, Index, ServerId, Shown};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{Action, Explanation, TypedEvent, What};

/// The position of `Snapshot` among the variants of `ApplyMsg`.
const SNAPSHOT_VARIANT: u64 = 1;

/// What has diverted a message, if the record does not say. Earlier releases recorded only the diversions of scenarios.
pub(super) const SCENARIO: &str = "scenario";

/// The name of a field that links an event to another event or to a log entry. See [`events`](crate::events).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Key(pub(crate) &'static str);

/// The outcome of a client's call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending<'a> {
    /// A key-value clerk completed a write.
    Done,
    /// A key-value clerk returned this value.
    Value(&'a str),
    /// A key-value clerk returned something else, such as an error, which this text describes.
    Unusual(&'a str),
    /// The client of any other service returned this reply. Findings identify such a call by its return time.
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
    /// Describes the wait as a phrase that can follow the verb "waits".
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
    /// The event that has sent the message which a `take` event receives.
    pub(crate) const PUT: Self = Self("put");
    pub(crate) const REQUEST: Self = Self("request");
    pub(crate) const TERM: Self = Self("term");
    /// The event that spawned the thread, or the last critical section of the thread that last woke it.
    pub(crate) const WAKER: Self = Self("waker");
    /// The latest event of the thread that ended a wait.
    pub(crate) const WOKEN_BY: Self = Self("woken_by");
}

/// Defines a method of [`TypedEvent`] for each row, which reads one field with the given function.
macro_rules! accessors {
    ($($(#[$doc:meta])* $method:ident: $type:ty = $($read:ident)::+($field:literal);)*) => {
        impl<'a> TypedEvent<'a> {
            $($(#[$doc])* pub(crate) fn $method(&self) -> $type { $($read)::+(self.raw, $field) })*
        }
    };
}

accessors! {
    /// Returns the event's source location. For a change of state, that is where the critical section began.
    place: Option<&'a str> = Event::text_of("place");
    /// Returns the source location of the call that sends this event's request.
    site: Option<&'a str> = Event::text_of("site");
    /// Returns the source lines of the thread's stack, outermost first.
    stack: Vec<&'a str> = texts("stack");
    /// Returns true if the recorder would have captured this event's stack, but had already captured too many.
    lacks_stack: bool = is("lacks_stack");
    /// Returns the digest of the event's payload, such as a command, a request or a snapshot.
    digest: Option<u64> = Event::number_of("digest");
    /// Returns the digests of the entries in the request that is sent in this event.
    digests: &'a [u64] = numbers("digests");
    sends_configuration: bool = is("has_configuration");
    /// If this event delivers the rejection of an unknown method, returns the methods that the server does have.
    known_methods: Option<&'a str> = Event::text_of("known_methods");
    /// Explains why the message that is sent in this event has to wait on its link, if it does.
    hold: Option<Explanation<'a>> = Explanation::in_field("hold");
    /// Like [`hold`](Self::hold), for the message's duplicate.
    duplicate_hold: Option<Explanation<'a>> = Explanation::in_field("duplicate_hold");
    /// Returns true if this event sends a reply which says that the server has no such method.
    is_refusal: bool = is("refused");
    has_wrong_type: bool = has("has_wrong_type");
    /// Returns the *narration*, a sentence that a lab attaches to one of its own events to describe it.
    narration: Option<&'a str> = Event::text_of("narration");
    is_highlight: bool = has("is_highlight");
    /// Returns true if this event records that a program exited. The crash that follows only stops its threads.
    is_exit: bool = has("is_exit");
    /// Returns true if the thread holds a lock during this event.
    is_locked: bool = is("is_locked");
    /// Returns the lock that the thread takes, or begins to wait for.
    lock: Option<u64> = Event::number_of("lock");
    /// Returns the locks that the thread holds during this wait or request.
    held_locks: Vec<Held> = list("holds");
    /// Returns true if the thread notifies a Condvar in or after this critical section.
    notifies: bool = is("notifies");
    /// Returns the time at which the wait that begins in this event ends, if it ever does.
    wait_end: Option<Duration> = moment("until_us");
    /// Returns the index from which a follower's rejection asks the leader to retry.
    retry_hint: Option<Index> = Event::number_of("retry_at");
    channel: Option<u64> = Event::number_of("channel");
    /// Returns the finding that a `violation` or `warning` event stores.
    finding: Option<Finding> = structure("finding");
    /// Returns the threads that had failed, held a lock or waited at the end of the run. Older files list none.
    threads: Vec<Thread> = list("threads");
    /// Returns the threads whose lock acquisition orders form a cycle, and so could deadlock.
    lock_cycle: Vec<Thread> = list("cycle");
    /// Returns the name of the failing thread's node.
    node_name: Option<&'a str> = Event::text_of("node_name");
}

impl<'a> TypedEvent<'a> {
    pub(crate) fn get(&self, key: Key) -> Option<u64> {
        let inferred = self.links.get().and_then(|links| links.iter().find(|(own, _)| *own == key));
        inferred.map(|(_, value)| *value).or_else(|| self.raw.number_of(key.0))
    }

    /// Returns true if the event has a `server` field, as changes to a server's state do.
    pub(crate) fn names_server(&self) -> bool {
        self.raw.number_of("server").is_some()
    }

    /// Returns the entries in the request that is sent in this event, with their indexes.
    pub(crate) fn sent_entries(&self) -> impl Iterator<Item = (Index, Shown)> + use<'a> {
        let entries = self.sent().into_iter().flat_map(|request| request.entries());
        entries.zip(self.digests()).map(|((index, term), &digest)| (index, Shown { term, digest }))
    }

    /// If this event delivers a client's request, returns the log entry that the server appended for the request.
    pub(crate) fn entry(&self) -> Option<EntryId> {
        Some(EntryId { index: self.get(Key::ENTRY)?, term: self.get(Key::ENTRY_TERM)? })
    }

    /// If a scenario or a step diverts the message that this event sends, says so, as in `the step drops this reply`.
    pub(crate) fn diversion(&self) -> Option<String> {
        Some(format!("the {} {}", self.diverted_by()?, self.raw.text_of("diverted")?))
    }

    /// Returns `scenario` or `step` if one of them diverts the message that this event sends.
    pub(crate) fn diverted_by(&self) -> Option<&'a str> {
        self.raw.field("diverted").map(|_| self.raw.text_of("diverted_by").unwrap_or(SCENARIO))
    }

    pub(crate) fn is_diverted_by_scenario(&self) -> bool {
        self.diverted_by() == Some(SCENARIO)
    }

    /// Returns true if this is the last link event of a change to a group's partition.
    pub(crate) fn changes_partition(&self) -> bool {
        // A lab's own event may also have a field named `groups`.
        self.raw.field("groups").is_some() && self.narration().is_none()
    }

    /// Returns what the thread begins to wait for in this event.
    pub(crate) fn wait(&self) -> Option<Wait> {
        if let What::Waits(wait) = self.what { Some(wait) } else { None }
    }

    /// Returns true if the thread may get new work here, by receiving from a channel, making an RPC or waiting idly.
    pub(crate) fn is_input(&self) -> bool {
        let is_idle = self.wait().is_some_and(|wait| !matches!(wait, Wait::Lock | Wait::Send));
        is_idle || self.does(Action::Take) || self.does(Action::Request)
    }

    /// Returns true if this event sends or receives an `ApplyMsg` on a channel.
    pub(crate) fn is_apply_message(&self) -> bool {
        self.raw.text_of("type").is_some_and(|name| name.ends_with("::ApplyMsg"))
    }

    /// Returns the type of the message that this event sends or receives on a channel, and the position of its variant.
    pub(crate) fn variant(&self) -> Option<(&'a str, u64)> {
        self.raw.text_of("type").zip(self.raw.number_of("variant"))
    }

    /// Returns true if a student's service receives an `ApplyMsg` in this event.
    pub(crate) fn is_receipt(&self) -> bool {
        self.does(Action::Take) && self.is_apply_message() && !self.is_in_raft()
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

fn list<T: DeserializeOwned>(event: &Event, name: &str) -> Vec<T> {
    structure(event, name).unwrap_or_default()
}

fn has(event: &Event, name: &str) -> bool {
    event.field(name).is_some()
}

pub(super) fn numbers<'a>(event: &'a Event, name: &str) -> &'a [u64] {
    if let Some(Value::Numbers(numbers)) = event.field(name) { numbers } else { &[] }
}

pub(super) fn texts<'a>(event: &'a Event, name: &str) -> Vec<&'a str> {
    let Some(Value::List(values)) = event.field(name) else { return Vec::new() };
    values.iter().filter_map(text).collect()
}

pub(super) fn text(value: &Value) -> Option<&str> {
    match value {
        Value::Text(text) => Some(text),
        Value::Shared(text) => Some(text),
        _ => None,
    }
}

pub(super) fn is(event: &Event, name: &str) -> bool {
    event.field(name) == Some(&Value::Flag(true))
}

/// Returns the time in the field `name`, which is stored in microseconds.
pub(super) fn moment(event: &Event, name: &str) -> Option<Duration> {
    duration(event.field(name)?)
}

pub(super) fn duration(micros: &Value) -> Option<Duration> {
    match micros {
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

/// Returns the words of a note's topic. A `log` message has two: its level and its target.
pub(crate) fn topics_of(event: &Event) -> impl Iterator<Item = &str> {
    event.text_of("topic").filter(|_| event.kind == "note").into_iter().flat_map(str::split_whitespace)
}
