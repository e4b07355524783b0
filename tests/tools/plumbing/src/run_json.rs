//! Defines the types for deserializing the output of `lab run --json`. See `tests/docs/formats.md` for all the keys.

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

/// The code of a run that was left out because earlier runs hung, or because the time limit was reached.
pub const NOT_TRIED: &str = "not-tried";

/// The keys of a run that the tools read.
#[derive(Debug, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// The name of the test.
    pub test: String,
    /// The name of the test's part.
    pub part: String,
    /// The seed, as decimal digits.
    pub seed: String,
    /// `pass`, `fail` or `unknown`.
    pub verdict: String,
    /// The kind of the failure, such as `stuck`.
    pub kind: Option<String>,
    /// The finding that has failed the run. It is empty if the run has passed.
    #[serde(flatten)]
    pub finding: Finding,
    /// The findings that have not failed the run.
    pub warnings: Vec<Finding>,
    /// Present if the run has broken a safety rule that limits the part only with harm.
    pub continuation: Option<IgnoredAny>,
    /// How long the run has taken, in microseconds.
    pub wall_us: Option<u64>,
}

/// The keys of a failure or a warning that the tools read.
#[derive(Debug, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// The name of its code, such as `two-leaders`.
    pub code: Option<String>,
    /// How bad it is.
    pub class: Option<Class>,
    /// The id of the rule that it breaks.
    pub rule: Option<String>,
    /// The finding in one line.
    pub headline: Option<String>,
    /// The whole message.
    pub message: Option<String>,
    /// The name of the quantity that has passed its limit.
    pub figure: Option<String>,
}

/// How bad a finding is, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// A safety violation, which may limit the points of its whole part.
    Safety,
    /// Any other finding that fails its run.
    Failure,
    /// A finding that fails only a strict run.
    Warning,
}
