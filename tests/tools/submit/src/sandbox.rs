//! Warns of the calls that work on the student's machine and fail in the grader's sandbox.
//!
//! They are no errors, since a program may never reach such a call, or may go on without its result.

use std::collections::BTreeMap;

use std_uses::{ALLOW, Access};

use crate::hand_in::HandIn;
use crate::workspace::Workspace;

/// The most places that one warning names.
const PLACES_MAX: usize = 5;

/// Returns a warning for each kind of such calls in the hand-in, and then the next step. It is empty if there are none.
pub(crate) fn warnings(workspace: &Workspace, hand_in: &HandIn) -> String {
    let mut places = BTreeMap::<Access, Vec<String>>::new();
    for folder in workspace.crates() {
        for (access, file, line) in std_uses::find_accesses(&format!("{folder}/src/lib.rs"), &|path| hand_in.text(path))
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
        text += &format!("warning: the grader's sandbox {}: {}{more}\n", refusal(access), places.join(", "));
    }
    text + &format!(
        "These calls work here and fail in the grader, where a run that needs their result loses its points. Remove them, \
         or let your code go on after the error; the comment `// {ALLOW}` then exempts the line.\n"
    )
}

fn refusal(access: Access) -> &'static str {
    match access {
        Access::WriteFile => "lets your code write no file",
        Access::ReadFile => "lets your code read no file outside of your hand-in",
        Access::Socket => "lets your code open no socket",
        Access::Process => "lets your code start no process",
        Access::Variable => "gives your code no variable of the environment",
        _ => "refuses a call of your code",
    }
}
