//! Keeps the former names of renamed items, so that older programs still compile.

use crate::memory::{Memory, SkippedViolation};

#[doc(hidden)]
#[deprecated = "renamed to SkippedViolation"]
pub type PassedOver = SkippedViolation;

impl Memory {
    #[doc(hidden)]
    #[deprecated = "renamed to skipped_violations"]
    pub fn passed_over(&self, part: &str) -> Vec<SkippedViolation> {
        self.skipped_violations(part)
    }

    #[doc(hidden)]
    #[deprecated = "renamed to skip_violation"]
    pub fn pass_over(&mut self, part: &str, entry: SkippedViolation) {
        self.skip_violation(part, entry);
    }
}
