//! Checks that the files that the grader trusts are separate from the submissions.

use std::path::{Path, PathBuf};

use crate::files::at;
use crate::workspace::Workspace;

/// Fails if `path`, which need not exist, is in one of the `submissions` or leads through a link in one. `what` names
/// the path in the error, and `setting` is the flag or variable that selects it.
pub(crate) fn check_outside(submissions: &[PathBuf], path: &Path, what: &str, setting: &str) -> Result<(), String> {
    let path = std::path::absolute(path).map_err(at(path))?;
    let existing = path.ancestors().find_map(|folder| folder.canonicalize().ok());
    let links = path.ancestors().filter(|folder| folder.is_symlink());
    let places = Vec::from_iter(links.filter_map(|link| link.parent()?.canonicalize().ok()).chain(existing));
    match submissions.iter().find(|submission| contains_any(submission, &places)) {
        Some(submission) => Err(format!(
            "{what} is inside the submissions folder {}, whose files cannot be trusted; choose a different {setting}",
            submission.display()
        )),
        None => Ok(()),
    }
}

/// Fails if one of the `submissions` supplies files to the workspace, as that workspace's own `raft` folder does.
pub(crate) fn check_not_part_of(submissions: &[PathBuf], workspace: &Workspace) -> Result<(), String> {
    let Some(root) = &workspace.folder else { return Ok(()) };
    let files = Vec::from_iter(workspace.files.keys().filter_map(|path| root.join(path).canonicalize().ok()));
    match submissions.iter().find(|submission| contains_any(submission, &files)) {
        Some(submission) => Err(format!(
            "the submission {} is part of the workspace that would grade it; specify an unmodified copy of the \
             starter with --workspace",
            submission.display()
        )),
        None => Ok(()),
    }
}

fn contains_any(folder: &Path, canonical_paths: &[PathBuf]) -> bool {
    folder.canonicalize().is_ok_and(|folder| canonical_paths.iter().any(|path| path.starts_with(&folder)))
}
