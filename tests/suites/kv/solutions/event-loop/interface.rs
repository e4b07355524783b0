//! The settings and the error types of [`Clerk`](crate::Clerk) and [`KvServer`](crate::KvServer).

use std::fmt;

/// The settings with which a server is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The approximate log size, in bytes, at which the server takes a snapshot. `None` turns snapshots off.
    pub max_raft_state: Option<usize>,
    /// Whether a Get goes through the log, or is served from the leader's store after a leadership check.
    pub reads: Reads,
    /// The maximum number of client sessions that the store keeps. It must be at least 1, and the same on all servers.
    pub sessions_max: usize,
    /// The settings of the server's Raft peer.
    pub raft: raft::Settings,
}

impl Default for Settings {
    fn default() -> Self {
        Self { max_raft_state: None, reads: Reads::Log, sessions_max: 1000, raft: raft::Settings::default() }
    }
}

/// How a server handles a Get: with or without a log entry. Both modes are linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Reads {
    /// The Get goes through the log, like a write.
    #[default]
    Log,
    /// The Get needs no log entry: the server confirms with a majority that it is still the leader, and reads its own
    /// store (§8). A new leader uses the log until it has committed an entry.
    Index,
}

/// The reason why a clerk gave up on a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Why {
    /// The clerk stopped retrying before any server returned a result.
    OutOfPatience,
    /// The store evicted this clerk's session because too many other clerks have been active since its last call. The
    /// clerk's next write opens a new session.
    SessionExpired,
}

/// The error returned by a clerk's call. It indicates whether the command may have been executed anyway.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClerkError {
    /// The command was not executed and never will be. It is safe to retry, provided that the network does not
    /// duplicate requests.
    NotExecuted(Why),
    /// The command may have been executed, or may still be executed, but at most once. If you call again, it may take
    /// effect twice.
    MaybeExecuted(Why),
}

impl fmt::Display for ClerkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::NotExecuted(why) | Self::MaybeExecuted(why)) = self;
        f.write_str(match why {
            Why::OutOfPatience => "no server responded in time; ",
            Why::SessionExpired => "the session has expired; ",
        })?;
        f.write_str(match self {
            Self::NotExecuted(_) => "the command was not executed, so it is safe to retry",
            Self::MaybeExecuted(_) => "the command may have been executed, so check the value before retrying",
        })
    }
}

impl std::error::Error for ClerkError {}
