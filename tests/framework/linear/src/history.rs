//! Defines the types that make up a history: client calls, their times and their results.
//!
//! Calls are ordered only by real time. If one call returned before another began, it came first; if two overlap,
//! either may have come first.

use std::fmt;
use std::sync::Arc;

/// The kind of object that the clients were using, which decides the possible calls.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Model {
    /// A register, or one per key, that starts as nil. It has [`Call::Read`], [`Call::Write`] and
    /// [`Call::CompareAndSet`].
    Register,
    /// A map of strings that each start as "". It has [`Call::Get`], [`Call::Put`] and [`Call::Append`].
    KeyValue,
    /// A lock, or one per key, that starts free. It has [`Call::Acquire`] and [`Call::Release`].
    Mutex,
}

impl Model {
    /// Returns true if `call` is one of this model's operations.
    pub fn has(self, call: &Call) -> bool {
        self == call.model()
    }
}

/// An operation that a client asks for, with its arguments: on a key/value store, a register or a mutex.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names of the fields say it")]
pub enum Call {
    /// Reads the text of a key.
    Get { key: Arc<str> },
    /// Replaces the text of a key.
    Put { key: Arc<str>, value: Arc<str> },
    /// Adds text to the end of a key's text.
    Append { key: Arc<str>, value: Arc<str> },
    /// Reads the value of the register.
    Read,
    /// Sets the register to this value. Values are compared as strings, and a register starts as `nil`. A value from a
    /// file is in EDN notation, with strings in quotes.
    Write(Arc<str>),
    /// Replaces the value of the register, if it has the expected value.
    CompareAndSet { expected: Arc<str>, new: Arc<str> },
    /// Locks the mutex, which must be free.
    Acquire,
    /// Releases the mutex, which must be held, by any client.
    Release,
    /// Directs `call` to the register or mutex that is named `key`.
    At { key: Arc<str>, call: Box<Call> },
}

impl Call {
    /// Returns the key that the call accesses, or `None` if there is only one object.
    pub fn key(&self) -> Option<&Arc<str>> {
        match self {
            Self::Get { key } | Self::Put { key, .. } | Self::Append { key, .. } | Self::At { key, .. } => Some(key),
            Self::Read | Self::Write(_) | Self::CompareAndSet { .. } | Self::Acquire | Self::Release => None,
        }
    }

    /// Returns the bare operation, such as `Read`, without the `Call::At` wrapper that says which register or mutex it
    /// is for.
    pub fn plain(&self) -> &Self {
        match self {
            Self::At { call, .. } => call.plain(),
            _ => self,
        }
    }

    /// True if the call changes nothing.
    pub fn is_read(&self) -> bool {
        matches!(self.plain(), Self::Get { .. } | Self::Read)
    }

    /// Returns the full text of a put or append, if it is so long that [`Display`](fmt::Display) abbreviates it.
    pub fn long_text(&self) -> Option<&str> {
        match self {
            Self::Put { value, .. } | Self::Append { value, .. } => ends(value).map(|_| &**value),
            _ => None,
        }
    }

    /// Returns the kind of object on which this call operates: a register, a key/value store or a mutex.
    pub fn model(&self) -> Model {
        match self.plain() {
            Self::Get { .. } | Self::Put { .. } | Self::Append { .. } => Model::KeyValue,
            Self::Acquire | Self::Release => Model::Mutex,
            _ => Model::Register,
        }
    }
}

/// Formats the call as a student would write it, with long texts cut in the middle.
impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Get { key } => write!(f, "Get({key:?})"),
            Self::Put { key, value } => write!(f, "Put({key:?}, {})", quoted(value)),
            Self::Append { key, value } => write!(f, "Append({key:?}, {})", quoted(value)),
            Self::Read | Self::Acquire | Self::Release => write!(f, "{self:?}()"),
            Self::Write(value) => write!(f, "Write({})", abbreviated(value)),
            Self::CompareAndSet { expected, new } => {
                write!(f, "CompareAndSet({}, {})", abbreviated(expected), abbreviated(new))
            }
            Self::At { key, call } => write!(f, "{call} of key {}", abbreviated(key)),
        }
    }
}

/// The outcome of a call, as far as its client knows.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    /// The result of a get or a read. `None` is nil, which for a key is the same as "".
    Value(Option<Arc<str>>),
    /// The call succeeded and has taken effect. This is the outcome of calls that return no value, such as a write.
    Done,
    /// The call failed, and certainly had no effect. This says nothing about the stored value, because even a
    /// compare-and-set may fail just because no server was reachable.
    Failed,
    /// The client got no reply. The call may take effect at any time after it began, or never.
    Unknown,
}

/// One call of a client, from its invocation to its return.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    /// The id of the client. A client makes one call at a time, and the history lists its calls in that order.
    pub client: u64,
    /// The request that the client made.
    pub call: Call,
    /// When the client made the call, in nanoseconds since the start of the run.
    pub called_at: u64,
    /// The outcome, as far as the client knows it.
    pub outcome: Outcome,
    /// When the call returned, in nanoseconds since the start of the run. It is ignored if the outcome is
    /// [`Outcome::Unknown`].
    pub returned_at: u64,
}

impl Operation {
    /// Returns true if this operation surely came before `other`, because it returned before `other` was called.
    ///
    /// If the two times are equal, only calls of the same client are ordered, and this method does not check for that.
    pub fn precedes(&self, other: &Self) -> bool {
        self.end() < other.called_at
    }

    /// Returns the latest time at which the operation can have taken effect. That is its return, or `u64::MAX` if its
    /// outcome is unknown.
    pub(super) fn end(&self) -> u64 {
        if self.is_over() { self.returned_at } else { u64::MAX }
    }

    /// Returns true if the client learned the operation's outcome. Such an operation cannot take effect after its
    /// return.
    pub(super) fn is_over(&self) -> bool {
        self.outcome != Outcome::Unknown
    }

    /// Returns true if the checker can ignore this operation, because it neither changed nor revealed a value. That
    /// holds for a failed call, and for a read without a reply.
    pub(super) fn is_uninformative(&self) -> bool {
        match self.outcome {
            Outcome::Unknown => self.call.is_read(),
            Outcome::Failed => true,
            Outcome::Value(_) | Outcome::Done => false,
        }
    }

    /// Describes the operation and its times, as in `client 3's Get("0") at 1.204s..1.209s`.
    pub(super) fn describe(&self, clock: Clock) -> String {
        let (unit, moment): (_, fn(u64) -> String) = match clock {
            Clock::Seconds => ("", |nanos| format!("{}.{:03}s", nanos / 1_000_000_000, nanos / 1_000_000 % 1000)),
            Clock::Lines => ("lines ", |line| line.to_string()),
            Clock::Events => ("events ", |event| event.to_string()),
        };
        let end = if self.is_over() { moment(self.returned_at) } else { "?".to_owned() };
        format!("client {}'s {} at {unit}{}..{end}", self.client, self.call, moment(self.called_at))
    }
}

/// The unit of the call and return times in a history.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Clock {
    /// Call and return times are in nanoseconds, and messages show them as seconds with three decimals.
    #[default]
    Seconds,
    /// Times are line numbers, in a file that has no timestamps.
    Lines,
    /// Times are event numbers from 1, in a file that has no timestamps and several events on a line.
    Events,
}

/// The most characters of a string that an error message shows in full. A longer string is cut in the middle.
const SHOWN: usize = 60;

/// Formats a text in quotes. A long text is shortened to its beginning, its end, and its length.
pub fn quoted(text: &str) -> String {
    match ends(text) {
        None => format!("{text:?}"),
        Some((head, tail, count)) => {
            format!("\"{}..{}\" ({count} characters)", head.escape_debug(), tail.escape_debug())
        }
    }
}

/// Formats a value without quotes. A long value is cut in the middle, and control characters are escaped.
pub fn abbreviated(value: &str) -> String {
    let text = match ends(value) {
        None => value.to_owned(),
        Some((head, tail, count)) => format!("{head}..{tail} ({count} characters)"),
    };
    let visible = |char: char| if char.is_control() { char.escape_debug().to_string() } else { char.to_string() };
    text.chars().map(visible).collect()
}

/// Returns the beginning, the end and the character count of a string that is too long to show whole in a message.
/// Returns `None` for a short one.
fn ends(text: &str) -> Option<(&str, &str, usize)> {
    let count = text.chars().count();
    let place = |number| text.char_indices().nth(number).map_or(text.len(), |(at, _)| at);
    (count > SHOWN).then(|| (&text[..place(SHOWN / 3)], &text[place(count - SHOWN / 2)..], count))
}
