//! The clerk's requests. You can add fields, but keep the existing ones because the tests read them. You choose the
//! names of the RPC methods.

use serde::{Deserialize, Serialize};

use crate::interface::{Refusal, Write};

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
}

/// `Ok` means that the write was executed, either by this request or by an earlier attempt.
pub type WriteReply = Result<(), Refusal>;
