//! Defines [`Defect`], the error returned when a submission cannot be read.

use crate::status::Status;

/// The reason why a submission cannot be graded.
#[derive(Clone, Debug)]
pub(crate) struct Defect {
    /// `Empty`, `Damaged`, `TooLarge` or `Refused`. It is `MachineFault` if a temporary file cannot be written.
    pub(crate) status: Status,
    /// One sentence, which the student reads too.
    pub(crate) reason: String,
    /// The instructor's next step.
    pub(crate) advice: String,
}

impl Defect {
    /// The advice to give when the student should repack the submission.
    pub(super) const ASK_FOR_ARCHIVE: &str = "Ask for an archive created with `cargo lab submit`.";

    pub(crate) fn new(status: Status, reason: String, advice: &str) -> Self {
        Self { status, reason, advice: advice.to_owned() }
    }
}
