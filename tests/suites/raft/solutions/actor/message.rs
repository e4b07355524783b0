//! Defines Raft's RPC messages and the basic types that they contain.
//!
//! `actor.rs` and `office.rs` decide when each message is sent.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The number of a term. 0 is before the first election.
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

/// The term and index of a log entry. Of two logs, the one with the greater last `EntryId` is more up to date (§5.4.1).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
pub struct EntryId {
    /// The term in which a leader created the entry.
    pub term: Term,
    /// The entry's position in the log.
    pub index: Index,
}

/// An entry of the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader created the entry.
    pub term: Term,
    /// The command for the service to execute.
    pub command: Bytes,
}

/// The RequestVote request, with which a candidate asks for a vote.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteArgs {
    /// The candidate's term.
    pub term: Term,
    /// The candidate that asks for the vote.
    pub candidate: ServerId,
    /// The term and index of the candidate's last log entry.
    pub last: EntryId,
}

/// The reply to a RequestVote request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The current term of the server that replies.
    pub term: Term,
    /// True if the candidate has received the vote.
    pub granted: bool,
}

/// The AppendEntries request, with which a leader sends log entries or a heartbeat.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppendEntriesArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader that sends the request.
    pub leader: ServerId,
    /// The term and index of the log entry just before `entries`.
    pub prev: EntryId,
    /// The log entries to store, or none for a heartbeat.
    pub entries: Vec<Entry>,
    /// The leader's commit index.
    pub leader_commit: Index,
}

/// The reply to an AppendEntries request.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The current term of the server that replies.
    pub term: Term,
    /// True if the follower's log now matches the leader's up to the last entry of the request.
    pub success: bool,
    /// After a refusal, the index from which the leader should send entries next.
    pub retry_at: Index,
}

/// The InstallSnapshot request, with which a leader sends its snapshot to a follower.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader that sends the snapshot.
    pub leader: ServerId,
    /// The last entry that the snapshot covers.
    pub last_included: EntryId,
    /// The whole snapshot, in one piece.
    pub data: Bytes,
}

/// The reply to an InstallSnapshot request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The current term of the server that replies.
    pub term: Term,
}
