//! The requests that a clerk sends to the servers. The servers also store them in the Raft log as commands.

use rsm_interface::Version;
use serde::{Deserialize, Serialize};

/// The arguments of the Get RPC.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}

/// The arguments of the Put RPC.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PutArgs {
    pub(crate) key: String,
    pub(crate) value: String,
    /// The version that the key must have for the put to succeed, or 0 to create the key.
    pub(crate) version: Version,
}
