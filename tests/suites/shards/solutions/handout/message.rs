//! The RPC method names and the clerk's request types. The controller's request types are in `interface.rs`.

use serde::{Deserialize, Serialize};

use crate::interface::{Refusal, Write};

/// The method that takes [`GetArgs`].
pub(crate) const GET: &str = "Get";
/// The method that takes [`WriteArgs`].
pub(crate) const WRITE: &str = "Write";
/// The method that takes [`FreezeArgs`](crate::FreezeArgs).
pub(crate) const FREEZE: &str = "Freeze";
/// The method that takes [`InstallArgs`](crate::InstallArgs).
pub(crate) const INSTALL: &str = "Install";
/// The method that takes [`DeleteArgs`](crate::DeleteArgs).
pub(crate) const DELETE: &str = "Delete";

/// The random id by which the shards tell clerks apart.
pub(crate) type ClerkId = u64;

/// A clerk's request to read a key.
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
    /// The clerk that writes.
    pub clerk: ClerkId,
    /// The number of this write among the writes of its clerk, counted from 1.
    pub sequence: u64,
}

/// `Ok` means that the write was executed, for this request or for an earlier try.
pub type WriteReply = Result<(), Refusal>;
