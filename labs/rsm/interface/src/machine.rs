//! The interface between a service and the layer that replicates it. This file is provided; the tests rely on it.

use std::fmt::{self, Debug};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The state of a service, with the commands that change it.
///
/// A machine must be deterministic: the same commands in the same order produce the same state and the same outputs on
/// every server.
pub trait Machine: Send + Sync + 'static {
    /// A command that the machine executes. Two separate calls may submit equal commands.
    type Command: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static;
    /// The result of a command.
    type Output: Clone + Debug + Send + Sync + 'static;

    /// Executes a committed command.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Encodes the machine's entire state.
    fn snapshot(&self) -> Vec<u8>;

    /// Replaces the machine's entire state with a [`snapshot`](Self::snapshot) from this server or another one.
    fn restore(&mut self, snapshot: &[u8]);
}

/// The error that `submit` returns when this server cannot provide a command's result.
///
/// The command may have been applied, may still be applied later, or may never be applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NoResult;

impl fmt::Display for NoResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("this server has no result for the command, which may still take effect; try another server")
    }
}

impl std::error::Error for NoResult {}
