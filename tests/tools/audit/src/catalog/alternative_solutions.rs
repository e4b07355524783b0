//! Supports bugs that are planted in an alternative solution, by substituting that solution for the lab's reference
//! solution.

use std::collections::BTreeSet;
use std::path::Path;

use starter::Files;

use super::edit::Edit;

pub(super) fn edited_folders(edits: &[Edit]) -> BTreeSet<&str> {
    edits.iter().filter_map(|edit| Some(edit.file.rsplit_once('/')?.0)).collect()
}

/// If `folder` holds an alternative solution, returns the source folder of the reference solution that it replaces.
pub(crate) fn replaced_by(folder: &str) -> Option<&'static str> {
    let parent = Path::new(folder).parent().filter(|parent| parent.ends_with("solutions"))?;
    let mut listed = grading::suites::course().labs.iter().flat_map(|lab| &lab.solutions);
    listed.find(|solution| Path::new(&solution.folder).starts_with(parent)).map(|solution| &*solution.replaces)
}

/// Returns the folders of the alternative solutions that `edits` change.
pub(super) fn alternatives_in(edits: &[Edit]) -> BTreeSet<&str> {
    edited_folders(edits).into_iter().filter(|folder| replaced_by(folder).is_some()).collect()
}

/// For each of `folders` that holds an alternative solution, copies that solution over its lab's reference solution.
pub(super) fn substitute_alternatives<'a>(files: &mut Files, folders: impl IntoIterator<Item = &'a str>) {
    for folder in BTreeSet::from_iter(folders) {
        if let Some(replaced) = replaced_by(folder) {
            substitute(files, folder, replaced);
        }
    }
}

/// Replaces the contents of the folder `replaced` with a copy of the files in `folder`.
pub(crate) fn substitute(files: &mut Files, folder: &str, replaced: &str) {
    let copies =
        Files::from_iter(files.iter().filter_map(|(path, bytes)| {
            Some((Path::new(replaced).join(path.strip_prefix(folder).ok()?), bytes.clone()))
        }));
    files.retain(|path, _| !path.starts_with(replaced));
    files.extend(copies);
}
