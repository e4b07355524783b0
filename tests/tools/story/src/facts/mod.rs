//! Models a run, and answers questions about it using only what its record proves.
//!
//! The [`Model`] is built once for each record, and a [`Run`] adds a finding to it. Each answer carries the events that
//! prove it. If the record lacks an event or a link, the answer is `None` or [`Verdict::Unknown`], and never a guess.
//!
//! | File | Questions |
//! |---|---|
//! | `model.rs` | Which group is a server in, and who leads it? |
//! | `logs.rs` | What does a server hold at this moment? When did it take in a request, and what did it drop or forget? |
//! | `services.rs` | Where does a service handle an entry or a snapshot, and which request led to an entry? |
//! | `calls.rs` | Which requests, entries and replies belong to a client's call? |
//! | `majorities.rs` | What is a majority? Did one elect this leader, or store this entry? |
//! | `run.rs` | Where did the run fail, and in what state were its servers? |
//! | `awaited.rs` | Which servers does the test wait for? |
//! | `sections.rs` | Which critical section handled or produced a message? |
//! | `entries.rs` | Where did an entry come from? |
//! | `durability.rs` | Was a change saved, and did a crash undo it? |
//! | `snapshots.rs` | Where did a snapshot come from? |
//! | `no_ops.rs` | Did a leader append an entry that nobody submitted? |
//!
//! Boundary: This module neither decides which code is at fault nor writes the text of a story. No other module infers
//! the answer to one of these questions.

mod awaited;
mod calls;
mod durability;
mod entries;
mod logs;
mod majorities;
mod model;
mod no_ops;
mod run;
mod sections;
mod services;
mod snapshots;

pub(crate) use self::awaited::Awaited;
pub(crate) use self::calls::{ClientCall, Request};
pub(crate) use self::logs::Intake;
pub(crate) use self::model::Model;
pub(crate) use self::no_ops::is_empty_command;
pub(crate) use self::run::Run;
pub(crate) use self::snapshots::{Lineage, incoming_snapshot};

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
