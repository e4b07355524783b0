//! Defines [`Status`], which says how the grading of a hand-in has ended.

use serde::{Deserialize, Serialize};

/// How the grading of a hand-in has ended. A hand-in may have points under any status from `Stopped` on, for the
/// parts that the problem did not affect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
    /// The hand-in has none of the folders that are graded.
    Empty,
    /// The archive or a file cannot be read.
    Damaged,
    TooLarge,
    /// The hand-in has something that is not allowed, such as a link or a path with `..`.
    Refused,
    /// Runs have failed after the sandbox refused them a call, so the points may be too low.
    Stopped,
    /// A folder is missing that some of the parts need.
    Incomplete,
    DoesNotCompile,
    /// Runs had to be stopped, or the hand-in has reached its time limit.
    Hangs,
    /// The machine has given some runs no result. The next `lab grade` tries the hand-in again.
    MachineFault,
    Graded,
}

impl Status {
    /// Returns true if the grader has found no sources that it could grade.
    pub(crate) fn is_unread(self) -> bool {
        matches!(self, Self::Empty | Self::Damaged | Self::TooLarge | Self::Refused)
    }

    /// Returns true if the points say nothing sure about the student's work. No platform gets such points.
    pub(crate) fn is_open(self) -> bool {
        self.is_unread() || matches!(self, Self::Stopped | Self::MachineFault)
    }

    /// Returns the status in words, for a table.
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
