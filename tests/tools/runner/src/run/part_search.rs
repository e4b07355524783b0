//! Defines the result of a lab part's harm search, which determines the penalty for the part's safety violations.

use grading::check::Harm;
use serde::{Deserialize, Serialize};

/// The result of searching a part's tests for harm, starting from a run that violated a safety rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PartSearch {
    /// The name of the part, such as `2b`.
    pub part: String,
    /// The command-line arguments of the run from which the search started, such as `backup_2b --seed 3`.
    pub from: String,
    /// The number of runs that the search executed.
    pub runs: u64,
    /// The cost of these runs, in simulator operations.
    pub steps: u64,
    /// The harm that the search found, if any.
    pub harm: Option<Harm>,
    /// The command-line arguments that select the harmful run.
    pub harmful: Option<String>,
    /// True if the search found harm or used its whole budget, and false if it was cut short.
    pub is_complete: bool,
    /// Why a run in the search was cut short, and what the user can do about it.
    #[serde(skip)]
    pub(crate) cut_short: Option<String>,
}
