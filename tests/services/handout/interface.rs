//! The interface besides [`Clerk`](crate::Clerk) and [`KvServer`](crate::KvServer): settings and
//! errors.
//!
//! Boundary: types. Their names and fields are fixed, since tests use them.

use std::fmt;

/// What may be chosen when a server is started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// A snapshot is made when the log has about this many bytes. None: never.
    pub max_raft_state: Option<usize>,
    /// How a Get is answered.
    pub reads: Reads,
    /// So many clerks are remembered; at least 1. The same on all servers.
    pub sessions_max: usize,
    /// Raft's own.
    pub raft: raft::Settings,
}

impl Default for Settings {
    fn default() -> Self {
        Self { max_raft_state: None, reads: Reads::Log, sessions_max: 1000, raft: raft::Settings::default() }
    }
}

/// How a Get is answered. Both are linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Reads {
    /// By an entry in the log, like everything else.
    #[default]
    Log,
    /// By asking whether this server leads still (§8), where that is possible.
    Index,
}

/// Why a call was given up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Why {
    /// The clerk's patience was over.
    OutOfPatience,
    /// The service has forgotten this clerk: too many others were there since its last
    /// call. The next call opens another session.
    SessionExpired,
}

/// A call without an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClerkError {
    /// It has not been executed, and never will be. To call again is safe, on a network
    /// that does not double requests.
    NotExecuted(Why),
    /// It has been executed, or will be, or never: once at most. To call again may do it
    /// twice.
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
