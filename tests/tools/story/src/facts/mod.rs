//! Answers questions about a failed run, using only what its record proves.
//!
//! Each answer carries the events that prove it. If the record lacks an event or a link, the answer is `None` or
//! [`Verdict::Unknown`], and never a guess.
//!
//! | File | Questions |
//! |---|---|
//! | `run.rs` | Where did the run fail, and in what state were its servers? |
//! | `sections.rs` | Which critical section handled or produced a message? |
//! | `majorities.rs` | Did a majority elect this leader, or store this entry? |
//! | `entries.rs` | Where did an entry come from? |
//! | `durability.rs` | Was a change saved, and did a crash undo it? |
//! | `snapshots.rs` | Where did a snapshot come from? |
//! | `calls.rs` | Which requests, entries and replies belong to a client's call? |
//! | `no_ops.rs` | Did a leader append an entry that nobody submitted? |
//!
//! Boundary: This module neither decides which code is at fault nor writes the text of a story.

mod calls;
mod durability;
mod entries;
mod majorities;
mod no_ops;
mod run;
mod sections;
mod snapshots;

pub(crate) use self::calls::{ClientCall, Request};
pub(crate) use self::no_ops::is_empty_command;
pub(crate) use self::run::Run;
pub(crate) use self::snapshots::incoming_snapshot;

/// The result of checking a server's action against a rule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict<T = ()> {
    Right,
    Wrong(T),
    /// The record does not contain enough information to decide.
    Unknown,
}

impl From<Option<bool>> for Verdict {
    fn from(is_right: Option<bool>) -> Self {
        match is_right {
            Some(true) => Self::Right,
            Some(false) => Self::Wrong(()),
            None => Self::Unknown,
        }
    }
}
