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

/// One replay that the search for the smallest failing run asks for. It says which faults and preemptions to keep, and
/// how long the replay may run.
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
    /// Creates a replay that keeps the faults and preemptions in `kept`, and has no limit on its time or steps.
    pub fn whole(kept: Kept) -> Self {
        Self { kept, time_limit: Duration::MAX, step_limit: u64::MAX }
    }
}

/// The verdict on one replay that was tried to shrink a failed run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The trial fails in the same way as the original run.
    Same,
    /// The trial passes.
    Passed,
    /// The replay fails in another way than the original run, or was stopped at its limit of time or steps.
    Other,
    /// The replay could not finish, and had to be ended by force. That takes seconds, so the search counts it as half
    /// of all the simulation steps that it may spend.
    Lost,
}

/// The result of one replay that was tried to shrink a failed run.
#[derive(Clone, Debug)]
pub struct TrialResult {
    /// How the trial has ended.
    pub verdict: Verdict,
    /// The faults, preemptions and other events that happened in the replay. The search reads them only if the replay
    /// has reproduced the failure (`Verdict::Same`).
    pub taken: Taken,
    /// The virtual time that the trial took.
    pub elapsed: Duration,
    /// The number of steps that the trial took.
    pub steps: u64,
    /// The extra work that this replay has cost, converted to a number of simulation steps. The search adds it to
    /// `steps` when it counts how much effort it has spent. The value must be the same on every machine.
    pub overhead: u64,
}

/// Runs the replays ("trials") that the search for the smallest failing run asks for, all of one program and one seed.
pub trait Runner {
    /// Runs the replays `trials`, and returns their results in the same order. Returning `None` stops the search, which
    /// then yields the smallest failing run that it has found so far.
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>>;

    /// Returns how many trials the runner can run in parallel. The result of the search does not depend on this number.
    fn width(&self) -> usize {
        1
    }

    /// Is called after each replay, so that the runner can show progress. It gets the simulation steps that the search
    /// has spent, and the result of the smallest failing run so far.
    fn progress(&mut self, _spent: u64, _best: &TrialResult) {}
}

/// The result of shrinking a failed run.
#[derive(Clone, Debug)]
pub struct ShrinkResult {
    /// The faults, preemptions and other events of the smallest failing run that was found.
    pub kept: Kept,
    /// The id of one fault or preemption (or other kept event) that the failure needs: if it alone is removed, the run
    /// passes. None if no such event was found.
    pub neighbour: Option<Name>,
    /// How many runs were tried.
    pub trials: u64,
    /// True if no single remaining fault or preemption can be removed without losing the failure. False if the search
    /// ended before that was known.
    pub is_minimal: bool,
}
