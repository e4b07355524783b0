//! The two RPCs that a worker sends to the coordinator. A worker may retry either one if it gets no reply.

use serde::{Deserialize, Serialize};

/// The RPC method for requesting a task. Its request is `()`, and its reply is an [`Assignment`].
pub(crate) const ASK: &str = "Ask";
/// The RPC method for reporting that a task has committed its files. Its request is a [`TaskId`].
pub(crate) const REPORT: &str = "Report";

/// What a worker has to do next.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Assignment {
    Map {
        number: usize,
        input: String,
        reduces: usize,
    },
    Reduce {
        number: usize,
        maps: usize,
    },
    /// No task is available right now, but one may become available if another worker fails or the map phase ends.
    Wait,
    /// The job is done.
    Exit,
}

/// Identifies a task. The ID includes the phase, because a late report for a map task may arrive during the
/// reduce phase.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum TaskId {
    Map(usize),
    Reduce(usize),
}
