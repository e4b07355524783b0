//! Defines Raft's public types: the RPC messages, the messages to the service, the errors and the settings.

#![allow(missing_docs, reason = "the handout says what each field is")]

use std::error::Error;
use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The number of a Raft term. Term 0 is before the first election.
pub type Term = u64;

/// The position of an entry in the log, from 1 on. Index 0 is the empty beginning of every log.
pub type Index = u64;

/// The number that identifies a server in its cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ServerId(pub u32);

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "S{}", self.0)
    }
}

/// The term and index that identify a log entry. Ids compare by term, then by index, which is the "up-to-date" order of
/// §5.4.1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct EntryId {
    pub term: Term,
    pub index: Index,
}

/// One entry of a log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    pub term: Term,
    pub command: Bytes,
}

/// The RequestVote request, with which a candidate asks for a vote.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteArgs {
    pub term: Term,
    pub candidate: ServerId,
    pub last: EntryId,
}

/// The reply to a RequestVote request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {
    pub term: Term,
    pub granted: bool,
}

/// The AppendEntries request, with which a leader sends log entries or a heartbeat.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppendEntriesArgs {
    pub term: Term,
    pub leader: ServerId,
    pub prev: EntryId,
    pub entries: Vec<Entry>,
    pub leader_commit: Index,
}

/// The reply to an AppendEntries request.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    pub term: Term,
    pub success: bool,
    pub retry_at: Index,
    /// After a refusal, the term of the follower's entry at `prev.index`, or 0 if it has none.
    pub conflict: Term,
}

/// The InstallSnapshot request, with which a leader sends its snapshot in one piece.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    pub term: Term,
    pub leader: ServerId,
    pub last_included: EntryId,
    pub data: Bytes,
}

/// The reply to an InstallSnapshot request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    pub term: Term,
}

/// A committed command or a snapshot, which Raft delivers to the service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyMsg {
    Command { index: Index, term: Term, command: Bytes },
    Snapshot { index: Index, term: Term, data: Bytes },
}

impl ApplyMsg {
    /// Returns the log index that the service has reached once it has applied this message.
    pub fn index(&self) -> Index {
        match self {
            Self::Command { index, .. } | Self::Snapshot { index, .. } => *index,
        }
    }
}

/// The reason why `Raft::start` refused a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StartError {
    NotLeader,
    Killed,
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "this server does not lead",
            Self::Killed => "this server was killed",
        })
    }
}

impl Error for StartError {}

/// The reason why `Raft::read_index` failed, so that a read has to go through the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// This server does not lead.
    NotLeader,
    /// The server cannot be sure that its commit index is current, so it cannot serve a read without the log. This
    /// Raft's `read_index` always returns this error.
    NothingCommitted,
    /// The server could not confirm with a majority, before the deadline, that it is still the leader.
    TimedOut,
    /// This server was killed.
    Killed,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}: read through the log, or ask another server")
    }
}

impl Error for ReadError {}

/// The tunable settings of a Raft server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    pub batch_entries: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self { batch_entries: 100 }
    }
}
