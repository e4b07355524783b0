//! Defines the timeouts and size limits that are tuned to the machines and their network.
//!
//! A program sets them with [`labsim::environment::set`] before it starts a server, and the server reads them once with
//! [`labsim::environment::get`]. A Raft that does not read them works with its own.

use std::ops::Range;
use std::time::Duration;

/// The election timeout and heartbeat interval of a cluster (§5.6). If none are set, a Raft uses its own constants.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timeouts {
    /// The range of the election timeout. It should span several heartbeats, and exceed two disk syncs plus a round
    /// trip.
    pub election: Range<Duration>,
    /// The interval of heartbeats, and of resending unanswered requests. It should exceed a disk sync plus a round
    /// trip.
    pub heartbeat: Duration,
}

/// Limits on a server's messages, log and commands. The defaults are the values for the labs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Limits {
    /// The maximum number of AppendEntries requests with new entries that a leader may have in flight to one follower.
    /// A value of 1 turns pipelining off.
    pub window: usize,
    /// The maximum number of command bytes in one AppendEntries. A larger command is sent alone.
    pub batch_bytes: usize,
    /// The maximum number of snapshot bytes in one InstallSnapshot request.
    pub piece_bytes: usize,
    /// The size that the log must reach before a service takes a snapshot, in per cent of the last snapshot's size. A
    /// large state thus lets the log grow beyond its usual size limit. This keeps the cost of snapshots per command
    /// constant, however large the state is (§5.1.2 of Ongaro's thesis).
    pub log_percent: usize,
    /// How many times in a row a leader may skip taking a snapshot. It skips one when a follower that still replies
    /// needs log entries that the snapshot would discard.
    pub snapshots_skipped: usize,
    /// The maximum size of a command's key and value together, in bytes. A service refuses larger commands.
    pub command_bytes: usize,
    /// The maximum total size, in bytes, of the commands that a service has given to Raft and that are not yet
    /// committed. At this limit the service refuses new commands. The key-value service counts small and large commands
    /// separately, so that neither kind starves.
    pub uncommitted_bytes: usize,
}

impl Limits {
    /// Returns the limits for a cluster on real machines, which may have a large store and many clients.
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
