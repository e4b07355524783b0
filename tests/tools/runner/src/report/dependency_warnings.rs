//! Warns about dependencies that compile in the student's workspace but that `lab submit` and the grader would reject.

use std::collections::BTreeSet;

use grading::suites::course;

use crate::run::{sources, submission};

/// Returns a warning for each dependency that the grader does not provide, or an empty string if there are none.
pub(crate) fn dependency_warnings() -> String {
    let Some(root) = sources::root().filter(|_| !submission::is_graded()) else { return String::new() };
    let crates = BTreeSet::from_iter(course().parts.iter().map(|part| &part.package));
    let unavailable = crates.iter().flat_map(|folder| course().submission.unavailable_dependencies(&root, folder));
    unavailable.map(|(_, message)| format!("\nwarning: {message}\n")).collect()
}
