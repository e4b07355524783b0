//! The messages that clerks and servers exchange, and the commands stored in the log.
//!
//! `store.rs` defines what each command does.

use std::fmt;

use replica::SessionId;
use serde::{Deserialize, Serialize};

/// A change to the value of a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Write {
    /// Replaces the key's value with this string.
    Put(String),
    /// Appends this string to the key's value.
    Append(String),
}

/// A clerk's write request. Its session and sequence number let the store detect a duplicate (§8).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The session of the clerk that sends the request.
    pub session: SessionId,
    /// The sequence number of the write in its session, starting at 1. A retry has the same number.
    pub number: u64,
    /// The key to write.
    pub key: String,
    /// The change to the key's value.
    pub write: Write,
}

/// A state machine command, as stored in a log entry.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Opens a session for a new clerk.
    OpenSession,
    /// Reads a key. A read has no sequence number, since executing it twice does no harm.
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
    /// The write was executed, either by this request or by an earlier attempt.
    Done,
    /// The session was evicted, so this attempt was not executed. The store can no longer tell whether an earlier
    /// attempt was.
    SessionExpired,
}

/// The reason why a server could not return a result for a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// The server is not the leader. This attempt was not executed and never will be.
    NotLeader,
    /// The command was not executed on this attempt, and will not be. Another leader's entry has replaced it in the
    /// log, or it exceeds the server's [limits](raft_config::Limits).
    Lost,
    /// The server did not learn the result in time. This attempt may have been executed, or may still be executed.
    TimedOut,
}

impl Refusal {
    /// Returns true if the rejected request definitely was not executed and never will be.
    pub fn is_certain(self) -> bool {
        self != Self::TimedOut
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "the server is not the leader; try another one",
            Self::Lost => "the command was not executed because the leader changed or a limit was exceeded",
            Self::TimedOut => "the command was not committed in time, but it may have run or may still run",
        })
    }
}

impl std::error::Error for Refusal {}
