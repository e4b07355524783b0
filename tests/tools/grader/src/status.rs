//! Defines [`Status`], the outcome of grading a submission.

use serde::{Deserialize, Serialize};

/// The outcome of grading a submission. With `Stopped` or any later variant, the submission may still earn points for
/// the parts that the problem did not affect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
    /// The submission contains none of the graded folders.
    Empty,
    /// The archive or a file cannot be read.
    Damaged,
    TooLarge,
    /// The submission contains something that is not allowed, such as a link or a path with `..`.
    Refused,
    /// Some runs failed after the sandbox denied a call, so the score may be too low.
    Stopped,
    /// The submission lacks a crate that some of the parts need.
    Incomplete,
    DoesNotCompile,
    /// Some runs had to be stopped, or the submission reached its time limit.
    Hangs,
    /// A machine fault left some runs without a result. The next `lab grade` retries the submission.
    MachineFault,
    Graded,
}

impl Status {
    /// Returns true if the grader could not extract any sources to grade.
    pub(crate) fn is_unread(self) -> bool {
        matches!(self, Self::Empty | Self::Damaged | Self::TooLarge | Self::Refused)
    }

    /// Returns true if the score may not reflect the student's work. Such scores are omitted from import files.
    pub(crate) fn is_open(self) -> bool {
        self.is_unread() || matches!(self, Self::Stopped | Self::MachineFault)
    }

    pub(crate) fn words(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Damaged => "damaged",
            Self::TooLarge => "too large",
            Self::Refused => "refused",
            Self::Stopped => "stopped by the sandbox",
            Self::Incomplete => "incomplete",
            Self::DoesNotCompile => "does not compile",
            Self::Hangs => "hangs",
            Self::MachineFault => "machine fault",
            Self::Graded => "graded",
        }
    }
}
