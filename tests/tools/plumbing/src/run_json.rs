//! Defines the types for deserializing the output of `lab run --json`. See `tests/docs/formats.md` for all the keys.

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

/// The finding code of a run that was skipped because earlier runs hung or the time limit was reached.
pub const NOT_TRIED: &str = "not-tried";

/// The result of one run. Only the keys that the tools need are included.
#[derive(Debug, Deserialize)]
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
    /// The finding that caused the run to fail. Its fields are `None` if the run passed.
    #[serde(flatten)]
    pub finding: Finding,
    /// The findings that did not fail the run.
    pub warnings: Vec<Finding>,
    /// Present if the run violated a safety rule that caps the part's score only when the violation leads to harm.
    pub continuation: Option<IgnoredAny>,
    /// The run's wall-clock duration, in microseconds.
    pub wall_us: Option<u64>,
}

/// A failure or a warning. Only the keys that the tools need are included.
#[derive(Debug, Deserialize)]
pub struct Finding {
    /// The finding code, such as `two-leaders`.
    pub code: Option<String>,
    /// The severity.
    pub class: Option<Class>,
    /// The ID of the rule that was violated.
    pub rule: Option<String>,
    /// A one-line summary.
    pub headline: Option<String>,
    /// The whole message.
    pub message: Option<String>,
    /// The name of the measurement that exceeded its limit.
    pub figure: Option<String>,
}

/// The severity of a finding, ordered from most to least severe.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// A safety violation, which may cap the score of the whole part.
    Safety,
    /// Any other finding that fails its run.
    Failure,
    /// A finding that fails its run only in strict mode.
    Warning,
}
