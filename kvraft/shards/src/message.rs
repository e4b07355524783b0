//! A group's RPC method names and the clerk's requests. The controller's requests are defined in `interface.rs`.

use replica::SessionId;
use serde::{Deserialize, Serialize};

use crate::interface::{Refusal, Write};

/// The method that takes a `ShardId`, and opens a session in that shard.
pub(crate) const OPEN_SESSION: &str = "OpenSession";
pub(crate) const GET: &str = "Get";
pub(crate) const WRITE: &str = "Write";
pub(crate) const FREEZE: &str = "Freeze";
pub(crate) const INSTALL: &str = "Install";
pub(crate) const DELETE: &str = "Delete";

/// A clerk's request to read a key. A read needs no session, since executing it twice does no harm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GetArgs {
    /// The key to read.
    pub key: String,
}

/// The value of the key, which is empty if the key was never written.
pub type GetReply = Result<String, Refusal>;

/// A clerk's request to write a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WriteArgs {
    /// The key to write.
    pub key: String,
    /// The change to the key's value.
    pub write: Write,
    /// The clerk's session for the key's shard.
    pub(crate) session: SessionId,
    /// The write's sequence number within its session, starting at 1. Retries use the same number, even if they go to a
    /// different group.
    pub(crate) sequence: u64,
}

/// `Ok` means that the write was executed, either by this request or by an earlier attempt.
pub type WriteReply = Result<(), Refusal>;
