//! Defines the types that a server uses to publish its state to the tests. This Raft does not use them, but the public
//! interface requires them.

use labsim::time::Instant;

use crate::message::{EntryId, Index, ServerId, Term};

/// The role of a server in its current term.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RoleName {
    /// The server follows the leader, if there is one.
    Follower,
    /// The server is asking for votes to become the leader.
    Candidate,
    /// The server is the leader of its term.
    Leader,
}

/// A leader's replication progress with one peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeerProgress {
    /// The peer that this progress is about.
    pub server: ServerId,
    /// The index of the next entry to send to the peer (`nextIndex`).
    pub next: Index,
    /// The highest index that the peer is known to have replicated (`matchIndex`).
    pub matched: Index,
}

/// A log entry as a `View` shows it: its term and a digest of its command.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Shown {
    /// The term of the entry.
    pub term: Term,
    /// A digest of the entry's command.
    pub digest: u64,
}

/// A copy of a server's state at one moment, in the form in which a Raft can show it to the tests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct View {
    /// The server whose state this is.
    pub server: ServerId,
    /// The server's current term.
    pub term: Term,
    /// The server's role in its current term.
    pub role: RoleName,
    /// The candidate that the server has voted for in its current term, if any.
    pub voted_for: Option<ServerId>,
    /// The term and index of the server's last log entry.
    pub last: EntryId,
    /// The last entry that the server's snapshot covers.
    pub base: EntryId,
    /// The highest index that the server knows to be committed.
    pub commit_index: Index,
    /// The highest index that the server has delivered to its service.
    pub last_applied: Index,
    /// The first log index that has changed since the server's previous view.
    pub changed_from: Index,
    /// The log entries from `changed_from` on.
    pub changed: Vec<Shown>,
    /// The leader's replication progress with each peer.
    pub progress: Vec<PeerProgress>,
    /// The time at which the server will start an election, if its timer is running.
    pub election_deadline: Option<Instant>,
}
