//! The requests and replies of Raft's RPCs, as in Figures 2 and 13 of the paper.
//!
//! The structs list their fields in the same order as the figures. Where a figure has separate fields for an entry's
//! index and term, the struct combines them in an [`EntryId`].

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A term number, which is Raft's logical clock (§5.1). It is 0 before the first election.
pub type Term = u64;

/// The index of a log entry. The first entry has index 1, and 0 means "no entry".
pub type Index = u64;

/// The id of a server in the cluster, starting at 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ServerId(pub u32);

impl fmt::Display for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "S{}", self.0)
    }
}

impl fmt::Debug for ServerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The term and the index of a log entry, which together identify it.
///
/// The field order is deliberate. The derived `Ord` compares terms first and breaks ties by index, which is exactly the
/// comparison in §5.4.1: the log whose last entry has the greater id is more up-to-date.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct EntryId {
    /// The term in which a leader received the entry.
    pub term: Term,
    /// The entry's index in the log.
    pub index: Index,
}

/// A log entry (§5.3): a command, and the term in which a leader received it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader received the entry.
    pub term: Term,
    /// The command for the state machine. Raft inspects it only to recognize a membership change (§6, lab part 2E).
    pub command: Bytes,
}

/// The RequestVote request, which a candidate sends to gather votes (§5.2).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteArgs {
    /// The candidate's term.
    pub term: Term,
    /// The candidate requesting the vote.
    pub candidate: ServerId,
    /// The last entry of the candidate's log (§5.4).
    pub last: EntryId,
}

/// The reply to a [`RequestVoteArgs`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The receiver's term, for the candidate to update itself.
    pub term: Term,
    /// True means that the candidate received the vote.
    pub granted: bool,
}

/// The AppendEntries request, which the leader sends to replicate entries (§5.3) and as a heartbeat (§5.2).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppendEntriesArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader's id, so that followers can redirect clients.
    pub leader: ServerId,
    /// The entry that immediately precedes `entries` (the paper's prevLogIndex and prevLogTerm).
    pub prev: EntryId,
    /// Entries to store; empty for a heartbeat.
    pub entries: Vec<Entry>,
    /// The leader's commit index.
    pub leader_commit: Index,
}

/// The reply to an [`AppendEntriesArgs`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The receiver's term, for the leader to update itself.
    pub term: Term,
    /// True if the follower's log contained the request's `prev` entry and the follower accepted the new entries.
    pub success: bool,
    /// The index from which the leader should retry after a rejection. This field is not in Figure 2. It saves the
    /// leader from backing up by only one entry per round trip (end of §5.3).
    pub retry_at: Index,
}

/// The InstallSnapshot request, which the leader sends when a follower needs entries that are already compacted (§7).
/// Unlike in Figure 13, one request may carry the whole snapshot, since the labs do not require chunks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    /// The leader's term.
    pub term: Term,
    /// The leader's id, so that followers can redirect clients.
    pub leader: ServerId,
    /// The last entry that the snapshot includes. The snapshot replaces this entry and all before it.
    pub last_included: EntryId,
    /// The contents of the snapshot: the state machine's state, as encoded by the service.
    pub data: Bytes,
}

/// The reply to an [`InstallSnapshotArgs`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The receiver's term, for the leader to update itself.
    pub term: Term,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ordering of `EntryId` is the paper's "more up-to-date" rule. The later term wins, then the longer log
    /// (§5.4.1).
    #[test]
    fn up_to_date_is_the_order_of_entry_ids_2a() {
        let at = |term, index| EntryId { term, index };
        let rows = [
            (at(2, 1), at(1, 9), true),
            (at(1, 9), at(2, 1), false),
            (at(2, 5), at(2, 4), true),
            (at(2, 4), at(2, 5), false),
            (at(2, 4), at(2, 4), true),
            (at(0, 0), at(0, 0), true),
        ];
        for (candidate, voter, up_to_date) in rows {
            assert_eq!(candidate >= voter, up_to_date, "{candidate:?} against {voter:?}");
        }
    }
}
