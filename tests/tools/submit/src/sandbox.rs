//! Warns about calls that work on the student's machine but fail in the grader's sandbox.
//!
//! These calls are not treated as errors, because the program may never reach them, or may handle their failure.

use std::collections::BTreeMap;

use std_uses::{ALLOW, Access};

use crate::submission::Submission;
use crate::workspace::Workspace;

/// The maximum number of source locations listed in one warning.
const PLACES_MAX: usize = 5;

/// Returns a warning for each kind of blocked call in the submission, followed by advice. Returns an empty string if
/// there are no such calls.
pub(crate) fn warnings(workspace: &Workspace, submission: &Submission) -> String {
    let mut places = BTreeMap::<Access, Vec<String>>::new();
    for folder in workspace.crates() {
        for (access, file, line) in
            std_uses::find_accesses(&format!("{folder}/src/lib.rs"), &|path| submission.text(path))
        {
            places.entry(access).or_default().push(format!("{file}:{line}"));
        }
    }
    if places.is_empty() {
        return String::new();
    }
    let mut text = String::new();
    for (access, mut places) in places {
        let left_out = places.len().saturating_sub(PLACES_MAX);
        places.truncate(PLACES_MAX);
        let more = if left_out == 0 { String::new() } else { format!(" and {left_out} more") };
        text += &format!("warning: the grader's sandbox {}: {}{more}\n", denial(access), places.join(", "));
    }
    text + &format!(
        "These calls work on your machine but fail during grading, so any run that depends on them will lose points. \
         Either remove each call, or handle its error and add `// {ALLOW}` to the line to silence this warning.\n"
    )
}

fn denial(access: Access) -> &'static str {
    match access {
        Access::WriteFile => "does not allow writing files",
        Access::ReadFile => "does not allow reading files outside your submission",
        Access::Socket => "does not allow opening sockets",
        Access::Process => "does not allow starting processes",
        Access::Variable => "does not provide environment variables",
    }
}
