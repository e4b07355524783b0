//! Minimizes ("shrinks") a failed run: searches for the fewest faults and preemptions with which it still fails.
//!
//! [`shrink`] keeps removing [decisions](crate::decision) from a failed run as long as the run still fails in the same
//! way. A [`RunFile`] stores the result as text. [`check`](fn@crate::check) does all of this automatically. Use this
//! module directly, by implementing [`Runner`], if your program executes runs in its own way.
//!
//! Boundary: this module chooses which replays to try. The caller executes them and decides whether two failures are
//! the same.

mod run_file;
mod search;
mod variations;

use std::time::Duration;

pub use self::run_file::RunFile;
pub use self::search::shrink;
use crate::base::decision::{Kept, Name, Taken};

/// A replay requested by the shrinker. It specifies which faults and preemptions to keep, and how long the replay may
/// run.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Trial {
    /// The faults, preemptions and other events that this replay keeps.
    pub kept: Kept,
    /// The virtual time after which the trial may be stopped.
    pub time_limit: Duration,
    /// The number of operations after which the trial may be stopped.
    pub step_limit: u64,
}

impl Trial {
    /// Creates a trial that keeps the faults and preemptions in `kept`, with no time or operation limit.
    pub fn whole(kept: Kept) -> Self {
        Self { kept, time_limit: Duration::MAX, step_limit: u64::MAX }
    }
}

/// How a trial's outcome compares with the original failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The trial fails in the same way as the original run.
    Same,
    /// The trial passes.
    Passed,
    /// The trial fails differently from the original run, or was stopped at its time or operation limit.
    Other,
    /// The trial did not finish and had to be terminated forcibly. That takes seconds, so the search charges half of
    /// its total budget for it.
    Lost,
}

/// The result of running a [`Trial`].
#[derive(Clone, Debug)]
pub struct TrialResult {
    /// How the trial ended.
    pub verdict: Verdict,
    /// The faults, preemptions and other events that happened in the replay. The search reads them only if the replay
    /// has reproduced the failure (`Verdict::Same`).
    pub taken: Taken,
    /// The virtual time that the trial took.
    pub elapsed: Duration,
    /// The number of operations that the trial performed.
    pub steps: u64,
    /// Any additional cost of this trial, expressed in simulator operations. The search charges it to the budget along
    /// with `steps`. The value must be the same on every machine.
    pub overhead: u64,
}

/// Executes the replays ("trials") that the shrinker requests. All trials use the same program and seed.
pub trait Runner {
    /// Runs `trials` and returns their results in the same order. Returning `None` stops the search, which then yields
    /// the smallest failing run found so far.
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>>;

    /// Returns how many trials the runner can run in parallel. The result of the search does not depend on this number.
    fn width(&self) -> usize {
        1
    }

    /// Called after each trial, so that the runner can display progress. The arguments are the budget spent so far, in
    /// simulator operations, and the result of the smallest failing run so far.
    fn progress(&mut self, _spent: u64, _best: &TrialResult) {}
}

/// The result of shrinking a failed run.
#[derive(Clone, Debug)]
pub struct ShrinkResult {
    /// The faults, preemptions and other events of the smallest failing run that was found.
    pub kept: Kept,
    /// A decision, such as a fault or preemption, whose removal alone makes the run pass. `None` if no such decision
    /// was found.
    pub neighbour: Option<Name>,
    /// How many runs were tried.
    pub trials: u64,
    /// True if no single remaining fault or preemption can be removed without losing the failure. False if the search
    /// ended before that was known.
    pub is_minimal: bool,
}
