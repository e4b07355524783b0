//! Defines the types of a run's event log: the events, their fields and their causes.
//!
//! The `record` module documents the event kinds.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use serde::{Serialize, Serializer};

use super::ids::NodeId;

/// Something that happened in a run.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Event {
    /// The event's sequence number within the run, starting at 1. Dropping an event does not renumber the others.
    pub number: u64,
    /// The virtual time of the event. It is serialized as `at_us`, in microseconds.
    #[serde(rename = "at_us", serialize_with = "as_micros")]
    pub at: Duration,
    /// The node of the thread that emitted the event.
    pub node: Option<NodeId>,
    /// The thread that emitted the event, as an index into [`Record::threads`].
    pub thread: u32,
    /// The kind of event, such as `write`.
    pub kind: &'static str,
    /// The numbers of the earlier events that caused this event, in ascending order.
    pub causes: Vec<u64>,
    /// The event's other properties, by name. They are serialized as a map.
    #[serde(serialize_with = "as_map")]
    pub fields: Vec<Field>,
}

/// The name of a field, and its value.
pub type Field = (&'static str, Value);

impl Event {
    /// Returns the value of the field `name`.
    pub fn field(&self, name: &str) -> Option<&Value> {
        self.fields.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    /// Returns the value of the field `name`, if it is a number.
    pub fn number_of(&self, name: &str) -> Option<u64> {
        match self.field(name)? {
            Value::Number(number) => Some(*number),
            _ => None,
        }
    }

    /// Returns the value of the field `name`, if it is a string.
    pub fn text_of(&self, name: &str) -> Option<&str> {
        match self.field(name)? {
            Value::Text(text) => Some(text),
            Value::Shared(text) => Some(text),
            _ => None,
        }
    }
}

/// The value of one named field of a recorded event. It is serialized as the plain value, without the variant's name.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[serde(untagged)]
pub enum Value {
    /// The absence of a value. `None` converts to this variant.
    Nothing,
    /// A boolean.
    Flag(bool),
    /// An unsigned number, such as a count, an index or a size.
    Number(u64),
    /// A probability, or another fraction.
    Fraction(f64),
    /// A string.
    Text(Cow<'static, str>),
    /// A string shared by many events, such as a source location from [`place`](crate::record::place).
    #[serde(serialize_with = "as_text")]
    Shared(Arc<str>),
    /// A list of numbers.
    Numbers(Vec<u64>),
    /// A list of values.
    List(Vec<Value>),
    /// A nested set of named fields.
    #[serde(serialize_with = "as_map")]
    Fields(Vec<Field>),
}

/// The importance of an event, which decides what is dropped first when a run's event log is full.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Class {
    /// The least important events. When the run's event log is full, they are dropped first, beginning with the oldest.
    Detail,
    /// Events of normal importance. They are dropped, oldest first, when the event log is full and no `Detail` events
    /// remain.
    Normal,
    /// The most important events, which are kept even when the run's event log is full.
    Milestone,
}

/// The recorded events of a run, with the names of its threads and nodes.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct Record {
    /// The events, sorted by number.
    pub events: Vec<Event>,
    /// The threads that the events refer to.
    pub threads: Vec<ThreadName>,
    /// The node names, indexed by node number.
    pub nodes: Vec<String>,
    /// The number of events that were dropped because the log was full.
    pub dropped: u64,
}

/// The name and the node of a thread that appears in a run's event log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ThreadName {
    /// The name that the thread was spawned with.
    pub name: Cow<'static, str>,
    /// The node that the thread belongs to.
    pub node: Option<NodeId>,
}

impl Record {
    /// Returns the event with this number, or `None` if it was dropped because the event log was full.
    pub fn event(&self, number: u64) -> Option<&Event> {
        self.events.binary_search_by_key(&number, |event| event.number).ok().map(|at| &self.events[at])
    }
}

fn as_map<S: Serializer>(fields: &[Field], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(fields.iter().map(|(name, value)| (name, value)))
}

fn as_text<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text)
}

/// Serializes a time as microseconds. The result is exact to the nanosecond for the first eleven days.
fn as_micros<S: Serializer>(time: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_f64(time.as_nanos() as f64 / 1000.0)
}

macro_rules! value_from {
    ($($type:ty, $value:ident => $conversion:expr;)+) => {
        $(impl From<$type> for Value {
            fn from($value: $type) -> Self {
                $conversion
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
