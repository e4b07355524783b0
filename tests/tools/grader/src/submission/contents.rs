//! Defines [`Contents`], the result of reading a submission.

use starter::Files;

/// The sources of a submission.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The files below `src` of each crate that was found, by paths such as `raft/src/lib.rs`.
    pub(crate) files: Files,
    /// Notes for the student and the instructor about how the submission was read.
    pub(crate) notes: Vec<String>,
    /// What only the instructor should know.
    pub(crate) advice: Vec<String>,
    /// True if the sources were in a `src` whose folder is not named after their crate.
    pub(crate) is_guessed: bool,
}
