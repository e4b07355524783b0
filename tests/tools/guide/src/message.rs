//! Defines the messages that the `lab` child process sends to the guide while it runs a round of tests. Each message is
//! one line of JSON on the child's standard output.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// A message from the `lab` child process.
#[derive(Debug, Serialize, Deserialize)]
pub enum Message {
    /// A description of what the round is currently doing.
    Activity(String),
    /// The round's result. A later message in the same round may replace it.
    Standing(Box<Standing>),
    /// These source files have changed since `lab` was built.
    Stale(Vec<PathBuf>),
}

/// A student's progress through the course.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Standing {
    /// The name and the state of each part of the workspace, in the course's order.
    pub parts: Vec<(String, PartState)>,
    /// Notes for the student, such as how to skip the current part.
    pub notes: Vec<String>,
    /// The first test that fails, or `None` if no test does.
    pub obstacle: Option<Obstacle>,
    /// True if no run has failed so far, but the current part is still being graded.
    pub is_grading: bool,
    /// Warnings about the student's sources and dependencies that do not come from a run, formatted as a report.
    pub warnings: String,
}

impl Standing {
    /// True if a part is finished only because the student has skipped a violation.
    pub(crate) fn has_skipped_violations(&self) -> bool {
        self.has(PartState::PassedOver)
    }

    pub(crate) fn has(&self, state: PartState) -> bool {
        self.parts.iter().any(|(_, own)| *own == state)
    }
}

/// A student's progress on one part.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PartState {
    /// The part has passed a graded run with its present sources.
    Done,
    /// The part has passed a graded run, and has changed since. Only a sample of its runs is checked.
    Rechecked,
    /// The part has passed a graded run, except for the violations that the student has skipped.
    PassedOver,
    /// The student is working on this part.
    Current,
    /// The student has moved on to a later part, and this part has not passed a graded run.
    Skipped,
    /// The part is a bonus that the student has not begun.
    Bonus,
    /// The part comes after the current part.
    Ahead,
}

/// A failing step or graded test, with its task, hints and failure report.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Obstacle {
    /// The name of the step or the test.
    pub test: String,
    /// A one-line heading that gives the part, the step number and what the test checks.
    pub headline: String,
    /// What the step does to the servers. It is empty for a graded test.
    pub situation: String,
    /// The number of the part's steps that pass.
    pub steps_passed: usize,
    /// The total number of steps in the part.
    pub steps: usize,
    /// The task's location in the handout, such as `raft/docs/2a.md:21`.
    pub place: String,
    /// The text of the task, in Markdown.
    pub task: String,
    /// The hints, in the order in which they are given.
    pub hints: Vec<String>,
    /// The report of the failed run, without colors.
    pub report: String,
    /// True if the run has reached a stub of the skeleton.
    pub is_unwritten: bool,
    /// The page that shows the run, relative to the root of the workspace.
    pub page: Option<String>,
    /// The exit code that `cargo lab run` would return for this failure.
    pub exit_code: u8,
    /// The failed run, if the student may ask to skip it because it violated a safety rule without showing any harm.
    pub passable: Option<RunName>,
}

/// Identifies a run by its test and seed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RunName {
    /// The name of the step or the test.
    pub test: String,
    /// The seed of the run.
    pub seed: u64,
}
