//! Adds a new lab to the repository, and makes all the required changes outside the lab's own folder.

use std::fs;
use std::path::Path;

use course_config::layout::{CHECKS, LABS};
use toml_edit::{DocumentMut, InlineTable, Item, value};

use crate::git::{git, tracked};
use crate::optional_crates::TESTS_MANIFEST;
use crate::{Files, outdated_files, write_over};

/// Writes `files` to the folder of the new lab `name`, links its checks into the tests, regenerates the test lists, and
/// calls `update_lock`. In a git repository it also stages the folder, because starters contain only tracked files.
///
/// # Errors
///
/// Fails if the folder already exists or any step fails. The changes made up to that point are undone.
pub fn add_lab(
    root: &Path,
    name: &str,
    files: &Files,
    update_lock: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    let folder = format!("{LABS}/{name}");
    let is_repository = tracked(root)?.is_some();
    fs::create_dir_all(root.join(LABS))
        .and_then(|()| fs::create_dir(root.join(&folder)))
        .map_err(|error| format!("cannot create {folder}: {error}"))?;

    let mut originals = Files::new();
    let result = write_over(files, &root.join(&folder))
        .and_then(|()| register(root, name, &mut originals))
        .and_then(|()| update_lock())
        .and_then(|()| if is_repository { stage(root, &folder) } else { Ok(()) });
    result.map_err(|error| match undo(root, &folder, originals) {
        Ok(()) => format!("{error}\nthe lab was not created"),
        Err(second) => format!("{error}\ncannot undo the changes: {second}; `git status` lists them"),
    })
}

/// Edits the files outside the lab's folder, after saving their contents in `originals`.
fn register(root: &Path, name: &str, originals: &mut Files) -> Result<(), String> {
    for path in [TESTS_MANIFEST, "Cargo.lock"] {
        originals.insert(path.into(), fs::read(root.join(path)).map_err(|error| format!("{path}: {error}"))?);
    }
    let text = String::from_utf8_lossy(&originals[Path::new(TESTS_MANIFEST)]);
    let mut manifest: DocumentMut = text.parse().map_err(|error| format!("{TESTS_MANIFEST}: {error}"))?;
    let dependencies = manifest.get_mut("dependencies").and_then(Item::as_table_like_mut);
    let dependencies = dependencies.ok_or_else(|| format!("{TESTS_MANIFEST} has no `[dependencies]` table"))?;
    let source = InlineTable::from_iter([("path", format!("../{LABS}/{name}/{CHECKS}"))]);
    dependencies.insert(&format!("{name}-{CHECKS}"), value(source));
    write_over(&Files::from([(TESTS_MANIFEST.into(), manifest.to_string().into_bytes())]), root)?;

    let generated = outdated_files(root)?;
    originals.extend(generated.keys().filter_map(|path| Some((path.clone(), fs::read(root.join(path)).ok()?))));
    write_over(&generated, root)
}

fn stage(root: &Path, folder: &str) -> Result<(), String> {
    let result = git(root, &["add", "--force", "--", folder]).map_err(|error| format!("cannot run git: {error}"))?;
    result.map(drop).map_err(|error| format!("`git add {folder}` failed: {error}"))
}

fn undo(root: &Path, folder: &str, mut originals: Files) -> Result<(), String> {
    // Skip unchanged files. A read-only file may have caused the failure, and writing to it would fail again.
    originals.retain(|path, original| !fs::read(root.join(path)).is_ok_and(|current| current == *original));
    write_over(&originals, root)?;
    fs::remove_dir_all(root.join(folder)).map_err(|error| format!("{folder}: {error}"))
}
