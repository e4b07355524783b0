//! The requests and replies between clerks and servers, and the commands in the log.
//!
//! What a command does is in `store.rs`.

use std::fmt;

use raft::Index;
use serde::{Deserialize, Serialize};

/// The name of a clerk's session: the log index of the command that has opened the session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SessionId(pub Index);

/// A change to the value of a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Write {
    /// Replaces the key's value by this text.
    Put(String),
    /// Adds this text to the end of the key's value.
    Append(String),
}

/// A clerk's request to write. The session and the number identify the request if it arrives twice (§8).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The session of the clerk that sends the request.
    pub session: SessionId,
    /// The number of the call in its session, from 1 on. All tries of a call have the same number.
    pub number: u64,
    /// The key to write.
    pub key: String,
    /// The change to the key's value.
    pub write: Write,
}

/// A command for the store, as it is kept in an entry of the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Opens a session for a new clerk.
    OpenSession,
    /// Reads a key. A read has no number, since executing it twice does no harm.
    Get {
        /// The key to read.
        key: String,
    },
    /// Writes a key, unless the same request was executed before.
    Write(Request),
}

/// The result of a write that was committed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WriteOutcome {
    /// The write was executed, by this try or by an earlier try.
    Done,
    /// The store has evicted the session. This try was not executed, and the store no longer knows whether an earlier
    /// try was.
    SessionExpired,
}

/// The reason why a server has no result for a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The server does not lead. This try was not executed, and will not be.
    NotLeader,
    /// The server has dropped the command: another leader's entry has replaced it, or it exceeds the server's
    /// [limits](raft_config::Limits). This try was not executed, and will not be.
    Lost,
    /// The server has not learned the result in time. This try may have been executed, or may yet be.
    TimedOut,
}

impl Refusal {
    /// True if the refused try certainly has no effect.
    pub fn is_certain(self) -> bool {
        self != Self::TimedOut
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "this server does not lead; ask another",
            Self::Lost => "the leader was deposed, or this exceeds its limits; it was not executed",
            Self::TimedOut => "not committed in time; it may have been executed, or may yet be",
        })
    }
}

impl std::error::Error for Refusal {}
