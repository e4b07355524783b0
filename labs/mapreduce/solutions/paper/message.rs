//! The request and reply types of the `Next` RPC. Map and reduce tasks share a single sequence of task numbers.

use serde::{Deserialize, Serialize};

/// Requests a task and reports the files that the previous task wrote. A retry uses the same `turn`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Next {
    pub(crate) worker: usize,
    pub(crate) turn: u64,
    pub(crate) report: Option<(usize, Vec<String>)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    Map { task: usize, input: String, reduces: usize },
    Reduce { task: usize, parts: Vec<String> },
}
