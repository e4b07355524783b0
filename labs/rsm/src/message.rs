//! The RPCs between a clerk and a server. No message identifies its sender or says whether it is a retry.

use rsm_interface::Version;
use serde::{Deserialize, Serialize};

/// The method that takes [`GetArgs`] and returns `Result<Option<Versioned>, NoResult>`.
pub(crate) const GET: &str = "Get";
/// The method that takes [`PutArgs`] and returns `Result<Result<(), PutError>, NoResult>`.
pub(crate) const PUT: &str = "Put";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PutArgs {
    pub(crate) key: String,
    pub(crate) value: String,
    pub(crate) version: Version,
}
