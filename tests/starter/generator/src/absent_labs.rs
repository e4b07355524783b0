//! Removes unassigned labs from a starter, so that students do not have to build those labs' tests.
//!
//! The manifest of a removed lab is kept under `tests/suites`. This allows `course.toml` to keep referring to the lab's
//! parts, and lets `lab` explain how to add them. Crates that the starter provides already solved are also kept.

use std::path::{Path, PathBuf};

use course_config::Lab;
use course_config::layout::{CHECKS, LAB_FILE, SUITES};

use crate::{Files, optional_crates};

/// Removes the files of `lab` and returns the removed folders. If `is_needed`, the lab's folder contains a crate that
/// the starter provides solved, so the folder is kept and only the lab's checks are removed.
pub(crate) fn remove(files: &mut Files, lab: &Lab, is_needed: bool) -> Result<Vec<PathBuf>, String> {
    let folder = Path::new(&lab.folder);
    let manifest = files.remove(&folder.join(LAB_FILE));
    let mut gone = vec![folder.join(CHECKS)];
    gone.extend(optional_crates::dependency_folder(files, Path::new("tests"), &lab.linked)?);
    if folder.starts_with(SUITES) {
        gone.push(folder.join("docs")); // The lab's folder stays, because it holds the manifest.
    } else if !is_needed {
        gone.push(folder.to_owned());
    }
    files.retain(|path, _| !gone.iter().any(|folder| path.starts_with(folder)));
    files.extend(manifest.map(|bytes| (Path::new(SUITES).join(lab.name()).join(LAB_FILE), bytes)));
    Ok(gone)
}
