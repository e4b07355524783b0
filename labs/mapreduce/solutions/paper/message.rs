//! The messages of the method `Next`. The map tasks and the reduce tasks are numbered together.

use serde::{Deserialize, Serialize};

/// Asks for a task, and reports the files of the previous task. A repeated request has the same `turn`.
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
