//! The messages between a worker and the coordinator. They are yours to change: the tests never look into them.

use serde::{Deserialize, Serialize};

/// The request with which a worker asks for a task. Every message needs these three derives.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AskArgs {}

/// The coordinator's answer. Add a variant for each kind of task.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum AskReply {
    /// There is nothing to do at present.
    Wait,
}
