//! Defines the action that stalls threads between two critical sections.

use std::time::Duration;

use crate::Target;

/// Stops threads of a server just after an unlock, while its other threads keep running.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ThreadStall {
    /// The threads that stall.
    pub threads: Threads,
    /// The server on which the threads run.
    pub server: Target,
    /// If set, a stalled thread resumes when this part of the server's state changes.
    pub until: Option<StateField>,
    /// The time limit of the stall, measured from the action. All stalled threads resume by then.
    pub duration: Duration,
}

impl ThreadStall {
    /// The default duration, used if the statement has no `for` clause.
    pub(crate) const USUAL_DURATION: Duration = Duration::from_secs(2);

    /// Creates a stall from its fields.
    pub fn new(threads: Threads, server: Target, until: Option<StateField>, duration: Duration) -> Self {
        Self { threads, server, until, duration }
    }
}

/// The threads that a [`ThreadStall`] stops.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Threads {
    /// The next thread that releases a lock.
    Next,
    /// The next thread that releases a lock and whose name starts with this word.
    Named(String),
    /// The seed chooses the threads, and the critical sections after which they stall.
    Drawn,
    /// The seed chooses critical sections, and threads stall briefly each time they leave one of them.
    AtDrawnSections,
}

/// A part of a server's state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StateField {
    /// The current term.
    Term,
    /// The role.
    Role,
    /// The first or the last entry of the log.
    Log,
    /// The index of the last applied entry.
    AppliedIndex,
}

impl StateField {
    pub(crate) const WORDS: [(&str, Self); 4] =
        [("term", Self::Term), ("role", Self::Role), ("log", Self::Log), ("applied index", Self::AppliedIndex)];
}
