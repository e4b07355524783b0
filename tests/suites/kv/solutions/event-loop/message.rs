//! The request and the reply of the RPC between a clerk and a server.

use serde::{Deserialize, Serialize};

/// The name of the RPC that takes a [`Command`] and returns a [`Reply`].
pub(crate) const EXECUTE: &str = "Execute";

pub(crate) type ClerkId = u64;

/// One call of a clerk. It is both the RPC's request and the content of a log entry.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Command {
    pub clerk: ClerkId,
    /// Counts the clerk's calls from 1. A retry keeps its number, so that the store can recognize it.
    pub sequence: u64,
    pub operation: Operation,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Operation {
    Get { key: String },
    Put { key: String, value: String },
    Append { key: String, value: String },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    /// The command was executed. The string is the value for a get, and empty for a write.
    Done(String),
    /// The server did not accept the command.
    NotLeader,
    /// The server accepted the command, but stopped waiting for it. It may or may not be executed.
    Unknown,
}
