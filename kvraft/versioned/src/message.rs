//! The RPCs between the clerk and the server. Messages do not identify their sender or indicate whether they are
//! retries.

use serde::{Deserialize, Serialize};

use crate::interface::{Version, Versioned};
use crate::store::Refusal;

/// The name of the method that takes [`GetArgs`] and returns a [`GetReply`].
pub(crate) const GET: &str = "Get";
/// The name of the method that takes [`PutArgs`] and returns a [`PutReply`].
pub(crate) const PUT: &str = "Put";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}

pub(crate) type GetReply = Option<Versioned>;

/// The arguments of the Put RPC. This type is public so that tests can observe what is stored.
#[derive(Debug, Serialize, Deserialize)]
pub struct PutArgs {
    /// The key to write.
    pub key: String,
    /// The new value.
    pub value: String,
    /// The version that the key must currently have.
    pub version: Version,
}

pub(crate) type PutReply = Result<(), Refusal>;
