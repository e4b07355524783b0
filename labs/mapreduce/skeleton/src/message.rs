//! The messages between a worker and the coordinator. Change them as you like: the tests never inspect them.

use serde::{Deserialize, Serialize};

/// A worker's request for a task. Every message needs these three derives.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AskArgs {}

/// The coordinator's answer. Add a variant for each kind of task.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum AskReply {
    /// There is nothing to do right now.
    Wait,
}
