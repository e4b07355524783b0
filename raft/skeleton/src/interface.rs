//! The interface besides `Raft` itself: its settings, its errors, and what a
//! service receives.

use std::fmt;

use bytes::Bytes;

use crate::message::{Index, Term};

/// What may be chosen when a peer is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The most entries in one AppendEntries; at least 1. A lower limit keeps
    /// messages short, a higher one their number low.
    pub batch_entries: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self { batch_entries: 1000 }
    }
}

/// Why a command was not taken. No variant is a bug; bugs panic.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StartError {
    /// This server does not lead, as far as it knows. Try another.
    NotLeader,
    /// `Raft::kill` was called. This server will never take anything again.
    Killed,
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader => write!(f, "this server does not lead; try another"),
            Self::Killed => write!(f, "this server was killed"),
        }
    }
}

impl std::error::Error for StartError {}

/// Why a read cannot be answered from what this server has. Nothing was executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// This server does not lead, or was deposed meanwhile. Try another.
    NotLeader,
    /// This server leads, and has committed nothing in its term yet: it cannot tell
    /// which entries are committed. Send the read through the log.
    NothingCommitted,
    /// No majority has answered in time. Another server may lead.
    TimedOut,
    /// `Raft::kill` was called.
    Killed,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "this server does not lead; try another",
            Self::NothingCommitted => "nothing is committed in this term yet; read through the log",
            Self::TimedOut => "no majority has answered in time; try another server",
            Self::Killed => "this server was killed",
        })
    }
}

impl std::error::Error for ReadError {}

/// What a service receives, in the order of the log.
///
/// A service starts empty, in each life anew. If this server has a snapshot, then
/// that comes first. Each command's index is one more than that of the message
/// before, and a snapshot's is greater.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyMsg {
    /// An entry was committed: do what it says.
    Command {
        /// Its place in the log.
        index: Index,
        /// The term that wrote it.
        term: Term,
        /// What to do.
        command: Bytes,
    },
    /// Forget everything, and take this state over.
    Snapshot {
        /// The last entry whose effect is in it.
        index: Index,
        /// The term of that entry.
        term: Term,
        /// What a service once gave to `Raft::snapshot`.
        data: Bytes,
    },
}

impl ApplyMsg {
    /// The last entry of which this tells.
    pub fn index(&self) -> Index {
        match self {
            Self::Command { index, .. } | Self::Snapshot { index, .. } => *index,
        }
    }
}
