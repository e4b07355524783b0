//! Defines `Mark`, the event and the source line at which a student should start to look for a bug.
//!
//! `choice.rs` chooses the mark once. The report, the listing, the run page and the debugger only read it, and they
//! decide by its kind, never by its label.

use serde::{Deserialize, Serialize};

/// The place to start. If it differs from the finding's own location, that location becomes secondary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Mark {
    /// What the place stands for.
    pub kind: MarkKind,
    /// The number of the event that belongs to the place, if the record has one.
    pub event: Option<u64>,
    /// The location as `file:line` or `file:line:column`, or `None` if it is unknown.
    pub place: Option<String>,
    /// What happened at this location. If the location is unknown, the label says so, and may say why.
    pub label: String,
    /// The line at which the event is located, if it handles inputs of every kind. `place` is then a line that it calls,
    /// if the record has one.
    pub dispatcher: Option<Dispatcher>,
}

/// A line that takes a lock or a message for inputs of every kind, as in an event loop.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dispatcher {
    /// The line's location.
    pub place: String,
    /// The type of the message that the marked work handles, and the position of its variant. It is `None` if the mark is
    /// already in the message's handler. Otherwise, the source may show which code handles that variant.
    pub message: Option<(String, u64)>,
    /// True if a run that captures the stacks around the mark's event would find a more specific place.
    pub lacks_stacks: bool,
}

/// What a marked place stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum MarkKind {
    /// The record does not reveal a place.
    Unknown,
    /// The finding's own location. This mark has no label.
    Reported,
    /// A location that the check itself has blamed.
    Blamed,
    /// The start of a critical section, about which nothing more is known.
    Section,
    /// An action that the label describes, such as a critical section, a send, a wait, a save or a panic.
    Action,
    /// The statement that changes a field of a view.
    Statement,
    /// The code after which a server has sent no further request.
    LastRequest,
    /// The last wait for input in a thread that has exited.
    Exit,
}

impl Mark {
    /// The label of a line that takes a lock.
    pub const SECTION: &str = "in the critical section that begins here";

    /// Marks the action of `event` at `place`.
    pub(crate) fn at(place: &str, label: impl Into<String>, event: u64) -> Self {
        Self {
            kind: MarkKind::Action,
            event: Some(event),
            place: Some(place.to_owned()),
            label: label.into(),
            dispatcher: None,
        }
    }

    /// Marks a location that a finding names. Its event is not known yet.
    pub(crate) fn named(kind: MarkKind, place: &str, label: &str) -> Self {
        Self { kind, event: None, place: Some(place.to_owned()), label: label.to_owned(), dispatcher: None }
    }

    /// Creates a mark without a location. `why` explains why the record does not reveal one.
    pub(crate) fn unknown(why: Option<&str>) -> Self {
        let label = why.map_or("unknown".to_owned(), |why| format!("unknown; {why}"));
        Self { kind: MarkKind::Unknown, event: None, place: None, label, dispatcher: None }
    }

    pub(crate) fn of_kind(self, kind: MarkKind) -> Self {
        Self { kind, ..self }
    }
}
