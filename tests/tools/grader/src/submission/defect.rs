//! Defines [`Defect`], the error returned when a submission cannot be read.

use crate::status::Status;

#[derive(Clone, Debug)]
pub(crate) struct Defect {
    /// `Empty`, `Damaged`, `TooLarge` or `Refused`, or `MachineFault` if the problem is not in the submission.
    pub(crate) status: Status,
    /// A one-sentence explanation for both the instructor and the student.
    pub(crate) reason: String,
    /// What the instructor should do next.
    pub(crate) advice: String,
}

impl Defect {
    /// The advice to give when the student should repack the submission.
    pub(super) const ASK_FOR_ARCHIVE: &str = "Ask for an archive created with `cargo lab submit`.";

    pub(crate) fn new(status: Status, reason: String, advice: &str) -> Self {
        Self { status, reason, advice: advice.to_owned() }
    }
}
