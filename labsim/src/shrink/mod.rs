//! The smallest run that still fails.
//!
//! [`shrink`] calms [decisions](crate::decision) of a failed run for as long as it fails in the same way. A [`RunFile`]
//! is the result as text. [`check`](fn@crate::check) does all this by itself; this module is for those who make runs in
//! their own way, as a [`Runner`].
//!
//! Boundary: chooses runs. Neither makes one, nor knows what makes two failures the same.

mod file;
mod search;

use std::time::Duration;

pub use self::file::RunFile;
pub use self::search::shrink;
use crate::base::decision::{Kept, Name, Taken};

/// A run that is to be tried.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct Trial {
    /// Its decisions.
    pub kept: Kept,
    /// It may be stopped after this virtual time.
    pub time_limit: Duration,
    /// It may be stopped after this number of steps.
    pub step_limit: u64,
}

impl Trial {
    /// One that runs to its end.
    pub fn whole(kept: Kept) -> Self {
        Self { kept, time_limit: Duration::MAX, step_limit: u64::MAX }
    }
}

/// How a trial has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It fails as the first run did.
    Same,
    /// It passes.
    Passed,
    /// It fails in another way, or was stopped.
    Other,
    /// It had to be ended by force, which takes seconds. That costs half of the budget.
    Lost,
}

/// The result of a trial.
#[derive(Clone, Debug)]
pub struct Tried {
    /// How it has ended.
    pub verdict: Verdict,
    /// Its decisions. They are read only if it fails in the same way.
    pub taken: Taken,
    /// Its virtual time.
    pub elapsed: Duration,
    /// Its steps.
    pub steps: u64,
    /// What it has cost besides them, counted as steps. It must be the same on every machine.
    pub overhead: u64,
}

/// Makes trials of one program under one seed.
pub trait Runner {
    /// The results of these trials, in their order. `None` ends the search, with the best run so far.
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<Tried>>;

    /// How many trials it makes at a time. The result of a search does not depend on this.
    fn width(&self) -> usize {
        1
    }

    /// Is called after each trial, with the steps that are spent and the best run so far.
    fn progress(&mut self, _spent: u64, _best: &Tried) {}
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The decisions of the smallest run that was found.
    pub kept: Kept,
    /// One of them without which the run passes.
    pub neighbour: Option<Name>,
    /// How many runs were tried.
    pub trials: u64,
    /// Each single decision is needed. False if the search ended before that was known.
    pub is_minimal: bool,
}
