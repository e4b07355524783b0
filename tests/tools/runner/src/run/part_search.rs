//! Defines the result of a lab part's harm search, which determines the penalty for the part's safety violations.

use grading::check::Harm;
use serde::{Deserialize, Serialize};

/// The result of searching a part's tests for harm, from one run that has broken a safety rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PartSearch {
    /// The name of the part, such as `2b`.
    pub part: String,
    /// The arguments of the run at which the search has begun, such as `backup_2b --seed 3`.
    pub from: String,
    /// The number of runs that the search has executed.
    pub runs: u64,
    /// The cost of these runs, in simulator operations.
    pub steps: u64,
    /// The harm that the search has found.
    pub harm: Option<Harm>,
    /// The arguments of the run that shows the harm.
    pub harmful: Option<String>,
    /// True if the search has found harm or has used its whole budget, and false if it was cut short.
    pub is_complete: bool,
    /// Why a run of the search was cut short, and the next step.
    #[serde(skip)]
    pub(crate) cut_short: Option<String>,
}
