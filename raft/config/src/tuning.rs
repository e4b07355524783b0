//! Numbers that depend on the machines and their network.
//!
//! A program sets them with [`labsim::environment::set`] before it starts a server, and the server reads them once with
//! [`labsim::environment::get`]. A Raft that does not read them works with its own.

use std::ops::Range;
use std::time::Duration;

/// How long servers wait for each other (§5.6). If none are set, a Raft uses its constants.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timeouts {
    /// How long a server waits for a leader: several heartbeats, and longer than two syncs and a round trip.
    pub election: Range<Duration>,
    /// How often an idle leader sends, and when it sends again what has no answer: longer than a sync and a round trip.
    pub heartbeat: Duration,
}

/// How much a server does at a time. The defaults are those of the labs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The most AppendEntries with new entries that are on their way to one follower; 1 for no pipelining.
    pub window: usize,
    /// The most bytes of commands in an AppendEntries. A larger command goes by itself.
    pub batch_bytes: usize,
    /// The most bytes of a snapshot in one message.
    pub piece_bytes: usize,
    /// A service lets its log grow to this share of its last snapshot, also beyond its usual limit. Then snapshots
    /// cost the same for each command, however large the state is (§5.1.2 of Ongaro's thesis).
    pub log_percent: usize,
    /// A leader ignores up to so many snapshots in a row, if a follower that answers still needs their entries.
    pub snapshots_skipped: usize,
    /// A service refuses a command whose key and value together have more bytes.
    pub command_bytes: usize,
    /// A service refuses new commands while the commands that it has started, and that are not committed yet, have so
    /// many bytes. The key-value service counts small and large commands separately, so that neither kind starves.
    pub uncommitted_bytes: usize,
}

impl Limits {
    /// The limits of a cluster on real machines, whose store may be large and whose clients may be many.
    pub fn real_cluster() -> Self {
        Self {
            log_percent: 25,
            snapshots_skipped: 3,
            command_bytes: 4 << 20,
            uncommitted_bytes: 8 << 20,
            ..Self::default()
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            window: 8,
            batch_bytes: 256 << 10,
            piece_bytes: 256 << 10,
            log_percent: 0,
            snapshots_skipped: 0,
            command_bytes: usize::MAX,
            uncommitted_bytes: usize::MAX,
        }
    }
}
