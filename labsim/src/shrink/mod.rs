//! Minimizes ("shrinks") a failed run: searches for the fewest faults and preemptions with which it still fails.
//!
//! [`shrink`] leaves out [decisions](crate::decision) of a failed run for as long as it fails in the same way. A
//! [`RunFile`] is the result as text. [`check`](fn@crate::check) does all this by itself; this module is for programs
//! that make runs in their own way, by implementing [`Runner`].
//!
//! Boundary: chooses runs. Neither makes a run, nor knows what makes two failures the same.

mod run_file;
mod search;

use std::time::Duration;

pub use self::run_file::RunFile;
pub use self::search::shrink;
use crate::base::decision::{Kept, Name, Taken};
#[doc(hidden)]
pub use crate::compat::*;

/// One replay that the search for the smallest failing run wants tried: the events to keep, and limits on its length.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Trial {
    /// The faults, preemptions and other events that this replay keeps.
    pub kept: Kept,
    /// The virtual time after which the trial may be stopped.
    pub time_limit: Duration,
    /// The number of steps after which the trial may be stopped.
    pub step_limit: u64,
}

impl Trial {
    /// Creates a trial without limits, which runs to its end.
    pub fn whole(kept: Kept) -> Self {
        Self { kept, time_limit: Duration::MAX, step_limit: u64::MAX }
    }
}

/// The verdict on one replay that was tried to minimize a failed run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The trial fails in the same way as the original run.
    Same,
    /// The trial passes.
    Passed,
    /// The trial fails in another way, or was stopped.
    Other,
    /// The replay had to be ended by force. That takes seconds, so it costs the search half of its budget of steps.
    Lost,
}

/// The result of one replay that was tried to minimize a failed run.
#[derive(Clone, Debug)]
pub struct TrialResult {
    /// How the trial has ended.
    pub verdict: Verdict,
    /// The faults, preemptions and other events that happened in the replay. They are read only if the verdict is
    /// `Same`.
    pub taken: Taken,
    /// The virtual time that the trial took.
    pub elapsed: Duration,
    /// The number of steps that the trial took.
    pub steps: u64,
    /// The replay's costs besides its simulation steps, expressed in steps, to be charged to the search's budget. The
    /// value must be the same on every machine.
    pub overhead: u64,
}

/// Runs the replays ("trials") that the search for the smallest failing run asks for, all of one program and one seed.
pub trait Runner {
    /// Runs these trials, and returns their results in order. `None` ends the search with the smallest failing run so
    /// far.
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>>;

    /// Returns how many trials the runner can run in parallel. The result of the search does not depend on this number.
    fn width(&self) -> usize {
        1
    }

    /// Receives the progress after each trial: the steps spent, and the result of the smallest failing run so far.
    fn progress(&mut self, _spent: u64, _best: &TrialResult) {}
}

/// The result of shrinking a failed run.
#[derive(Clone, Debug)]
pub struct ShrinkResult {
    /// The faults, preemptions and other events of the smallest failing run that was found.
    pub kept: Kept,
    /// One fault, preemption or other kept event without which the run passes.
    pub neighbour: Option<Name>,
    /// How many runs were tried.
    pub trials: u64,
    /// True if the failure needs every kept event. False if the search ended before that was known.
    pub is_minimal: bool,
}
