//! The settings and errors of a Raft server, and the messages that it sends to its service.

use std::fmt;

use bytes::Bytes;

use crate::message::{Index, Term};

/// The settings with which a Raft server is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The maximum number of entries in one AppendEntries, at least 1. A higher limit means fewer but larger messages.
    pub batch_entries: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self { batch_entries: 1000 }
    }
}

/// The reason why `Raft::start` did not accept a command. Both reasons are normal conditions, not bugs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StartError {
    /// This server is not the leader, as far as it knows. Try another server.
    NotLeader,
    /// `Raft::kill` was called, so this server will never accept a command again.
    Killed,
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader => write!(f, "this server is not the leader; try another server"),
            Self::Killed => write!(f, "this server was killed"),
        }
    }
}

impl std::error::Error for StartError {}

/// The reason why `Raft::read_index` could not confirm a linearizable read on this server. Nothing was executed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// This server is not the leader, or was deposed during the read. Try another server.
    NotLeader,
    /// This leader has not committed an entry in its term yet, so it cannot tell which entries are committed. Send the
    /// read through the log instead.
    NothingCommitted,
    /// A majority did not confirm this server's leadership in time. Another server may be the leader.
    TimedOut,
    /// `Raft::kill` was called.
    Killed,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "this server is not the leader; try another server",
            Self::NothingCommitted => "no entry has been committed in this term yet; read through the log instead",
            Self::TimedOut => "a majority did not reply in time; try another server",
            Self::Killed => "this server was killed",
        })
    }
}

impl std::error::Error for ReadError {}

/// A committed command or a snapshot, which Raft delivers to the service in log order.
///
/// A service always starts with an empty state, even after a restart. If this server has a snapshot, the snapshot is
/// delivered first. Indexes always increase: a command's index is exactly one greater than the previous message's,
/// while a snapshot may skip ahead.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyMsg {
    /// A committed command, which the service must execute.
    Command {
        /// The log index of the command.
        index: Index,
        /// The term in which a leader received the command.
        term: Term,
        /// The command, as it was passed to `Raft::start`.
        command: Bytes,
    },
    /// A snapshot, which must replace the service's entire state.
    Snapshot {
        /// The index of the last entry that the snapshot includes.
        index: Index,
        /// The term of the last entry that the snapshot includes.
        term: Term,
        /// The service's encoded state, as it was passed to `Raft::snapshot` on this or another server.
        data: Bytes,
    },
}

impl ApplyMsg {
    /// Returns the log index of the command, or of the last entry that the snapshot includes.
    pub fn index(&self) -> Index {
        match self {
            Self::Command { index, .. } | Self::Snapshot { index, .. } => *index,
        }
    }
}
