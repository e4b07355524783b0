//! The two calls that a worker makes. A worker may repeat either call if it gets no reply.

use serde::{Deserialize, Serialize};

/// The method with which a worker asks for work. Its request is `()`, and its reply is an [`Assignment`].
pub(crate) const ASK: &str = "Ask";
/// The method with which a worker says that the files of a task are in place. Its request is a [`TaskId`].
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
    /// No task is free at present, but the worker of a running task may still fail.
    Wait,
    /// The job is done.
    Exit,
}

/// The name of a task. It includes the phase, since the report of a map task may arrive while the reduce tasks run.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum TaskId {
    Map(usize),
    Reduce(usize),
}
