//! Writes a student's workspace into a new folder, and turns it into a git repository.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::Files;
use crate::git::git;

/// The hidden files in which Finder and Windows Explorer store a folder's settings. A folder with only these is empty.
const FOLDER_SETTINGS: [&str; 4] = [".DS_Store", ".localized", "Thumbs.db", "desktop.ini"];

/// Writes the files into a new or empty folder, and commits them to a new git repository. If only git fails, returns
/// `Ok` with git's error.
///
/// # Errors
///
/// Fails if the folder is not empty or cannot be written. In that case, no new files are left behind.
pub(crate) fn write(files: &Files, folder: &Path) -> Result<Option<String>, String> {
    write_new(files, folder, "or add --update to update an existing workspace")?;
    Ok(make_repository(folder).err())
}

/// Writes the files into a new or empty folder, and removes them again on failure. If the folder is not empty, `advice`
/// is appended to the error message.
pub(crate) fn write_new(files: &Files, folder: &Path, advice: &str) -> Result<(), String> {
    let failed = |path: &Path, error: std::io::Error| format!("{}: {error}", path.display());
    let is_free = match fs::read_dir(folder) {
        Ok(mut entries) => {
            entries.all(|entry| entry.is_ok_and(|entry| FOLDER_SETTINGS.iter().any(|name| entry.file_name() == *name)))
        }
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => true,
        Err(error) => return Err(failed(folder, error)),
    };
    if !is_free {
        return Err(format!("{} is not empty; choose a new folder, {advice}", folder.display()));
    }
    let was_there = folder.exists();
    if let Err(error) = write_over(files, folder) {
        let tops: BTreeSet<_> = files.keys().filter_map(|path| path.components().next()).collect();
        for top in tops.into_iter().map(|top| folder.join(top)) {
            let _ = if top.is_dir() { fs::remove_dir_all(&top) } else { fs::remove_file(&top) };
        }
        if !was_there {
            let _ = fs::remove_dir(folder);
        }
        return Err(error);
    }
    Ok(())
}

/// Writes the files below `folder`, overwriting any existing ones.
pub fn write_over(files: &Files, folder: &Path) -> Result<(), String> {
    files.iter().try_for_each(|(path, bytes)| {
        let target = folder.join(path);
        let written = target.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&target, bytes));
        written.map_err(|error| format!("{}: {error}", target.display()))
    })
}

/// Creates a git repository with one commit, so that `git diff` shows what the student has written.
fn make_repository(folder: &Path) -> Result<(), String> {
    let commit = ["-c", "user.name=Raftlab", "-c", "user.email=raftlab@localhost", "commit", "--quiet"];
    let steps: [&[&str]; 4] = [
        &["init", "--quiet"],
        &["add", "--all", "--force"], // Include files that the user's global git settings ignore.
        &[&["rm", "--cached", "--quiet", "--ignore-unmatch"][..], &FOLDER_SETTINGS].concat(),
        &[&commit[..], &["--no-verify", "--no-gpg-sign", "--message", "the starter"]].concat(),
    ];
    for step in steps {
        let done = git(folder, step).map_err(|error| format!("could not start git: {error}"))?;
        done.map_err(|trouble| format!("git {}: {trouble}", step[0]))?;
    }
    Ok(())
}
