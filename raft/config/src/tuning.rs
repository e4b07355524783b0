//! Defines the timeouts and size limits that can be tuned to suit the hardware and the network.
//!
//! A program sets them with [`labsim::environment::set`] before it starts a server, and the server reads them once with
//! [`labsim::environment::get`]. A Raft implementation may ignore them and use its own values.

use std::ops::Range;
use std::time::Duration;

/// The election timeout and heartbeat interval of a cluster (§5.6). If none are set, Raft uses its own constants.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timeouts {
    /// The range of the election timeout. It should span several heartbeats, and exceed two disk syncs plus a round
    /// trip.
    pub election: Range<Duration>,
    /// The interval at which heartbeats are sent and unanswered requests are retried. It should be longer than a disk
    /// sync plus a round trip.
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
    /// The size that the log must reach before a service takes a snapshot, as a percentage of the last snapshot's size.
    /// If the service's state is large, the log may therefore grow beyond its usual size limit. This keeps the
    /// amortized snapshot cost per command constant, regardless of the size of the state (§5.1.2 of Ongaro's thesis).
    pub log_percent: usize,
    /// The maximum number of consecutive snapshots that a leader may skip. A leader skips a snapshot if it would
    /// discard log entries that a responsive follower still needs.
    pub snapshots_skipped: usize,
    /// The maximum size of a command's key and value together, in bytes. A service rejects larger commands.
    pub command_bytes: usize,
    /// The maximum total size, in bytes, of the commands that a service has submitted to Raft and that are not yet
    /// committed. At this limit the service rejects new commands. The key-value service counts small and large commands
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
