//! Explains where to run a command that is not available in the current folder.

use std::path::Path;

use course_config::layout::FILE_LIST;
use plumbing::cargo::Program;
use plumbing::commands;

/// Returns `workspace` if the command `verb` can be forwarded to it. Otherwise, the error tells the user what to do.
pub(crate) fn workspace_for<'a>(verb: &str, workspace: Option<&'a Path>) -> Result<&'a Path, String> {
    if matches!(verb, "grade" | "package") {
        return Err(format!(
            "`lab {verb}` is for instructors, and this `lab` was installed without the grader\n\
             to install the grader, run this in a clone of the repository: \
             cargo install --locked --force --path tests/starter\n\
             to see your own score, run `lab run` in your workspace"
        ));
    }
    let program = commands::find(verb).map(|command| command.program);
    let is_starter = |root: &Path| root.join(FILE_LIST).is_file() && !Program::AUDIT.is_in(root);
    match (program, workspace) {
        (Some(Program::AUDIT), _) if workspace.is_none_or(is_starter) => {
            Err(format!("`lab {verb}` is for lab authors; run it in a clone of the Raftlab repository"))
        }
        // A workspace of a later release may have commands that this program does not know.
        (_, Some(workspace)) => Ok(workspace),
        (Some(_), None) => {
            Err(format!("`lab {verb}` must be run inside a workspace; to create one, run: lab starter my-raft"))
        }
        (None, None) => Err(unknown(verb)),
    }
}

/// Returns the error for a command that a `lab` with the grader does not forward.
pub(crate) fn not_forwarded(verb: &str) -> String {
    if commands::find(verb).is_some() { not_built(verb) } else { unknown(verb) }
}

/// Explains why a `lab` with the grader does not answer the question `command`.
pub(crate) fn not_built(command: &str) -> String {
    format!(
        "this `lab` includes the grader, so it does not build a workspace to answer a question: the workspace may be a \
         submission\nin your own workspace, run: cargo lab {command}"
    )
}

fn unknown(verb: &str) -> String {
    format!("unknown command `{verb}`; to list the commands, run: lab --help")
}
