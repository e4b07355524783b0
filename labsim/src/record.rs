//! The record of a run: what happened, in order, and the causes of each event.
//!
//! labsim records what it does itself, labrpc records the messages, and observers of the run add
//! what they find: [`emit`] adds an event, and [`amend`] adds fields to one.
//! [`Config::record`](crate::Config::record) turns it on, in simulations only: in a real world the
//! causes cannot be known. Recording takes no step, draws nothing and changes no hash.
//!
//! **Causes.** Each thread has a last event. It is the cause of the next event that the thread
//! emits, which then replaces it. A new thread inherits the last event of the thread that spawns
//! it. A woken thread takes over that of the thread that wakes it, by a notification, a message, an
//! unpark or its end. If the notifying thread holds a lock, its last event at the moment of the
//! unlock counts, since the woken thread sees nothing new before. A thread that waited for a lock
//! keeps its own. Causes are numbers of earlier events. One that is missing was dropped.
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `thread`, `thread_end` | `name` | a thread takes its first step; it has returned |
//! | `timer` | `waited_us`, `place` | a thread of a node goes on because its time was up |
//! | `lock_wait` | `lock`, `place`; `holder`, `holder_node`, `holder_place`; `until_us`, if it was woken | a thread begins to wait for a lock |
//! | `preempt` | `place` | a thread lost the processor where it could have gone on |
//! | `write` | `file`, `before`, `after` | a file was written, lengths in bytes |
//! | `sync` | `version`, `files` | the written files are durable; see [`disk::version_of`](crate::disk::version_of) |
//! | `crash`, `restart`, `pause`, `resume` | `target`, if it is not the thread's own node | |
//! | `cut`, `heal` | `from`, `to` | a link was cut or healed, and not changed otherwise |
//! | `link` | `from`, `to`, and all of [`Link`](crate::links::Link); delays in `_us`, as `[from, to]` | any other change |
//! | `note` | `topic`, `text` | see [`note!`](crate::note!) |
//! | `fail` | `failure`, `message`, `place`, `node_name`; `threads`; `cycle` | the run has failed |
//!
//! **Locks and threads.** A lock has one number throughout a run. `threads` lists the thread that fails, those that hold
//! a lock, and those that wait without a time-out, 100 at most. Each has `name`, `node`, `at_us`, and `holds`: a `lock` and
//! a `place` for each lock, in the order of taking. A thread that waits does so since `at_us`, at `place`; its `waits_for`
//! is `lock` (with the field `lock`), `condvar`, `receive`, `send`, `thread` or `time`. The list is missing if a thread had
//! to be stopped from outside. `cycle` lists, in the same way, threads that took locks in orders that can deadlock.
//!
//! `thread`, `thread_end`, `lock_wait` and `preempt` have a cause, but are never one.
//!
//! Boundary: keeps events. Kinds that other crates emit are defined there.

use std::borrow::Cow;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use serde::{Serialize, Serializer};

use crate::context::{self, Finally};
use crate::node::NodeId;
use crate::sim::{self, Causes};

mod store;

pub use crate::context::is_dying;

pub(crate) use self::store::{Recorder, fields_of};

/// Something that happened in a run.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Event {
    /// From 1 on, without gaps in the whole run. Dropped events keep their numbers.
    pub number: u64,
    /// When, in virtual time. Serialized as `at_us`, microseconds.
    #[serde(rename = "at_us", serialize_with = "as_micros")]
    pub at: Duration,
    /// The node of the thread.
    pub node: Option<NodeId>,
    /// The thread, as an index into [`Record::threads`].
    pub thread: u32,
    /// The kind of event, such as `write`.
    pub kind: &'static str,
    /// Numbers of earlier events, in ascending order.
    pub causes: Vec<u64>,
    /// Its other properties, by name. Serialized as a map.
    #[serde(serialize_with = "as_map")]
    pub fields: Vec<Field>,
}

/// The name of a field, and its value.
pub type Field = (&'static str, Value);

impl Event {
    /// The value of the field `name`.
    pub fn field(&self, name: &str) -> Option<&Value> {
        self.fields.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    /// The value of the field `name`, if it is a number.
    pub fn number_of(&self, name: &str) -> Option<u64> {
        match self.field(name)? {
            Value::Number(number) => Some(*number),
            _ => None,
        }
    }

    /// The value of the field `name`, if it is a text.
    pub fn text_of(&self, name: &str) -> Option<&str> {
        match self.field(name)? {
            Value::Text(text) => Some(text),
            Value::Shared(text) => Some(text),
            _ => None,
        }
    }
}

/// The value of a field. Serialized without a tag.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(untagged)]
pub enum Value {
    /// Nothing, as of a `None`.
    Nothing,
    /// True or false.
    Flag(bool),
    /// A count, an index, a size.
    Number(u64),
    /// A probability, or another fraction.
    Fraction(f64),
    /// A text.
    Text(Cow<'static, str>),
    /// A text that many events have: see [`place`].
    #[serde(serialize_with = "as_text")]
    Shared(Arc<str>),
    /// Several numbers.
    Numbers(Vec<u64>),
    /// Several of anything.
    List(Vec<Value>),
    /// Fields of its own.
    #[serde(serialize_with = "as_map")]
    Fields(Vec<Field>),
}

/// How long an event is kept when there are too many.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Class {
    /// The first ones to be dropped, the oldest first.
    Detail,
    /// Dropped, the oldest first, when no detail is left.
    Normal,
    /// Never dropped.
    Milestone,
}

/// All that was recorded of a run, with its outcome.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct Record {
    /// In the order of their numbers.
    pub events: Vec<Event>,
    /// The threads that the events name.
    pub threads: Vec<ThreadName>,
    /// The name of each node, by its number.
    pub nodes: Vec<String>,
    /// How many events were dropped, because there were too many.
    pub dropped: u64,
}

/// A thread of a record.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ThreadName {
    /// The name that it was spawned with.
    pub name: Cow<'static, str>,
    /// The node that it belongs to.
    pub node: Option<NodeId>,
}

impl Record {
    /// The event with that number, unless it was dropped.
    pub fn event(&self, number: u64) -> Option<&Event> {
        self.events.binary_search_by_key(&number, |event| event.number).ok().map(|at| &self.events[at])
    }
}

/// True if this run is recorded. Never in a real world.
#[inline]
pub fn is_on() -> bool {
    context::in_simulation(|core| core.config.record) == Some(true)
}

/// Adds an event, caused by the calling thread's last one. Returns its number; 0 if
/// nothing is recorded, and from the destructors of a dying thread.
///
/// `fields` is not called if nothing is recorded. It must not emit.
///
/// ```
/// use labsim::{Config, record, simulate, thread};
/// let outcome = simulate(Config::seed(1).record(true), || {
///     let asked = record::emit("asked", || vec![("term", 3_u64.into())]);
///     thread::spawn("voter", || record::emit("voted", Vec::new)).join().unwrap();
///     record::amend(asked, || vec![("granted", true.into())]);
/// });
/// let record = outcome.record;
/// let find = |kind| record.events.iter().find(|event| event.kind == kind).unwrap();
/// assert_eq!(find("voted").causes, [find("asked").number]);
/// assert_eq!(find("asked").number_of("term"), Some(3));
/// assert_eq!(find("asked").field("granted"), Some(&true.into()));
/// ```
pub fn emit(kind: &'static str, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    emit_as(Class::Normal, kind, fields)
}

/// As [`emit`], with a class.
pub fn emit_as(class: Class, kind: &'static str, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(class, kind, Causes::Last, fields)
}

/// As [`emit`], but caused by these events, and not by the calling thread's last one.
/// Zeros are left out.
pub fn emit_caused_by(kind: &'static str, causes: &[u64], fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(Class::Normal, kind, Causes::These(causes), fields)
}

/// As [`emit_caused_by`], but also from the destructors of a thread that dies with its node: for
/// code that records the fate of something that the thread held. The thread's last event, which is
/// then the crash, is a cause too. Nothing is emitted once the run is over: all threads
/// are unwound then, though nothing has happened to them.
pub fn emit_dying(kind: &'static str, causes: &[u64], fields: impl FnOnce() -> Vec<Field>) -> u64 {
    if !is_on() || sim::with(sim::Core::has_failed) {
        return 0;
    }
    if !context::is_dying() {
        return emit_caused_by(kind, causes, fields);
    }
    let causes = [causes, &[last()]].concat();
    let fields = fields();
    sim::with(|core| core.emit(Class::Normal, kind, Causes::These(&causes), fields))
}

fn write(class: Class, kind: &'static str, causes: Causes<'_>, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    if !is_on() || context::is_dying() {
        return 0;
    }
    let fields = fields();
    sim::with(|core| core.emit(class, kind, causes, fields))
}

/// Adds fields to an event, for an observer that knows more about it than the layer that emitted
/// it. An existing field gets the new value. Does nothing if there is no such event, or it was
/// dropped.
pub fn amend(number: u64, fields: impl FnOnce() -> Vec<Field>) {
    if number != 0 && is_on() {
        let fields = fields();
        context::on_world(|world| world.record.lock().amend(number, fields));
    }
}

/// Sets how long an event is kept. Does nothing if there is no such event.
pub fn set_class(number: u64, class: Class) {
    if number != 0 && is_on() {
        context::on_world(|world| world.record.lock().set_class(number, class));
    }
}

/// The calling thread's last event, which would be the cause of its next one; 0 if
/// there is none.
pub fn last() -> u64 {
    if is_on() { sim::with(sim::Core::last_event) } else { 0 }
}

/// A place in the source as the value of a field, `file:line:column`, which many events share.
/// [`Value::Nothing`] if nothing is recorded.
pub fn place(place: &'static Location<'static>) -> Value {
    if is_on() { context::on_world(|world| world.record.lock().place(place)) } else { Value::Nothing }
}

/// Runs `waits` without events for the timers that end its waits, or for its waits for locks: for a
/// layer that waits on behalf of the calling thread.
pub fn quietly<R>(waits: impl FnOnce() -> R) -> R {
    if !is_on() {
        return waits();
    }
    let set_quiet = |quiet| sim::with(|core| core.set_quiet(quiet));
    let outer = set_quiet(true);
    let _restore = Finally(|| {
        set_quiet(outer);
    });
    waits()
}

/// Records a crash, restart, pause or resume of a node.
pub(crate) fn machine(kind: &'static str, node: NodeId) {
    let target = || {
        let is_own = context::life().is_some_and(|life| life.node == node);
        if is_own { Vec::new() } else { vec![("target", node.into())] }
    };
    emit_as(Class::Milestone, kind, target);
}

fn as_map<S: Serializer>(fields: &[Field], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, value)| (name, value)))
}

fn as_text<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text)
}

/// Exact to the nanosecond for the first eleven days.
fn as_micros<S: Serializer>(time: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(time.as_nanos() as f64 / 1000.0)
}

macro_rules! value_from {
    ($($type:ty, $value:ident => $made:expr;)+) => {
        $(impl From<$type> for Value {
            fn from($value: $type) -> Self {
                $made
            }
        })+
    };
}

value_from! {
    bool, flag => Self::Flag(flag);
    u64, number => Self::Number(number);
    u32, number => Self::Number(number.into());
    usize, number => Self::Number(number as u64);
    f64, fraction => Self::Fraction(fraction);
    &'static str, text => Self::Text(Cow::Borrowed(text));
    String, text => Self::Text(Cow::Owned(text));
    Cow<'static, str>, text => Self::Text(text);
    Vec<u64>, numbers => Self::Numbers(numbers);
    Vec<Value>, values => Self::List(values);
    Vec<Field>, fields => Self::Fields(fields);
    NodeId, node => Self::Number(node.0.into());
}

impl<V: Into<Value>> From<Option<V>> for Value {
    fn from(value: Option<V>) -> Self {
        value.map_or(Self::Nothing, Into::into)
    }
}
