//! Defines [`Contents`], the result of reading a submission.

use starter::Files;

#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The files in the `src` folder of each crate that was found, keyed by paths such as `raft/src/lib.rs`.
    pub(crate) files: Files,
    /// Notes for the student and the instructor about how the submission was read.
    pub(crate) notes: Vec<String>,
    /// Notes for the instructor only.
    pub(crate) advice: Vec<String>,
    /// True if the sources came from a bare `src` folder, so the crate that they belong to is only a guess.
    pub(crate) is_guessed: bool,
}
