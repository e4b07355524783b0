//! The interface besides [`Clerk`](crate::Clerk) and [`KvServer`](crate::KvServer): settings and
//! errors.

use std::fmt;

/// The settings with which a server is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The server makes a snapshot when the log has about this many bytes, and never if this is `None`.
    pub max_raft_state: Option<usize>,
    /// How a Get is answered.
    pub reads: Reads,
    /// The most clerks that the service remembers. It is at least 1, and the same on all servers.
    pub sessions_max: usize,
    /// The settings of the server's Raft peer.
    pub raft: raft::Settings,
}

impl Default for Settings {
    fn default() -> Self {
        Self { max_raft_state: None, reads: Reads::Log, sessions_max: 1000, raft: raft::Settings::default() }
    }
}

/// How a Get is answered. Both ways are linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Reads {
    /// The Get goes through the log, like a write.
    #[default]
    Log,
    /// The server confirms that it still leads, and answers from its store (§8), whenever that is possible.
    Index,
}

/// The reason why a clerk has given a call up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Why {
    /// The clerk has stopped trying before any server gave it the result.
    OutOfPatience,
    /// The service has forgotten this clerk: too many other clerks have come since its
    /// last call. The clerk's next call opens a new session.
    SessionExpired,
}

/// The error of a call that has no result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClerkError {
    /// The call has not been executed, and never will be. It is safe to call again, on a
    /// network that does not duplicate requests.
    NotExecuted(Why),
    /// The call has been executed once, will be executed once, or will never be executed.
    /// If you call again, the command may take effect twice.
    MaybeExecuted(Why),
}

impl fmt::Display for ClerkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::NotExecuted(why) | Self::MaybeExecuted(why)) = self;
        f.write_str(match why {
            Why::OutOfPatience => "no server has answered in time; ",
            Why::SessionExpired => "the service has forgotten this session; ",
        })?;
        f.write_str(match self {
            Self::NotExecuted(_) => "it was not executed, so call again",
            Self::MaybeExecuted(_) => "it may have been executed, so read before you call again",
        })
    }
}

impl std::error::Error for ClerkError {}
