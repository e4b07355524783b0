//! Recognizes failures that occur only because the student has not implemented a part yet.
//!
//! The stubs in the skeleton code panic when they are called. There is nothing to debug in that case, so a single
//! sentence is shown instead of a full report.

use std::fmt;

use course_config::layout::is_of_checks;
use course_config::part_of_stub;

/// A stub that a test reached. It is displayed as one sentence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stub {
    /// The part that the stub belongs to, such as `2A`. It may differ from the test's part.
    pub part: String,
    /// The file, line and column, if they are in the student's code.
    place: Option<String>,
}

impl Stub {
    /// Returns the stub that caused a failure with this message and source location, if any.
    pub fn find(message: &str, place: Option<&str>) -> Option<Self> {
        let place = place.filter(|place| !is_of_checks(place)).map(str::to_owned);
        Some(Self { part: part_of_stub(message)?.to_owned(), place })
    }

    /// Returns a sentence that tells the student how to continue.
    pub fn next_step(&self) -> String {
        format!("Run `cargo lab watch {}` to see your next task.", self.part.to_lowercase())
    }

    /// Like [`Self::find`], but reads a formatted report.
    pub(crate) fn in_report(report: &str) -> Option<Self> {
        let place = report.lines().find_map(|line| line.trim_start().strip_prefix("--> "));
        Self::find(&Vec::from_iter(report.split_whitespace()).join(" "), place)
    }
}

impl fmt::Display for Stub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = self.place.as_ref().map_or(String::new(), |place| format!(" (stub at {place})"));
        write!(f, "Part {} is not implemented yet{place}.", self.part)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_panics_are_not_stubs() {
        for message in ["panicked: index out of bounds", "panicked: not implemented yet", ": not implemented yet"] {
            assert_eq!(Stub::find(message, None), None, "{message}");
        }
    }
}
