//! Identifies the crates that are included in a starter only if another crate needs them.
//!
//! There are two kinds: optional dependencies of the `tests` crate, and *solution pieces*, which are crates extracted
//! from the solution to a part. A solution piece declares that part in its manifest:
//!
//! ```toml
//! [package.metadata.raftlab]
//! solution-of = "2c"
//! also-solves = ["2d"]
//! ```
//!
//! This marker is not stored in `tests/course.toml`, because an instructor's copy of that file may predate the crate.
//! The crate would then have no marker, and would be handed out to students. `also-solves` is a separate key because
//! older versions of `lab` may read this clone, and they recognize `solution-of` only if it is a string.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item, Value};

use crate::Files;
use crate::manifest_trimming::{read, unlink, within, write};
use crate::markdown_docs::with_and;

/// The manifest of the crate that links the tests with the student's crates.
pub(crate) const TESTS_MANIFEST: &str = "tests/Cargo.toml";

/// A crate that was extracted from the solution to some parts, so that another part can build on it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SolutionPiece {
    /// The name of the crate.
    pub name: String,
    /// The crate's folder, relative to the workspace root.
    pub folder: PathBuf,
    /// The name of the part whose solution the crate was extracted from.
    pub part: String,
    /// The names of all parts whose solutions the crate reveals.
    pub parts: Vec<String>,
    /// The crate's description in its manifest.
    pub description: String,
}

impl SolutionPiece {
    /// Returns the solution pieces among the crates in `files`.
    ///
    /// # Errors
    ///
    /// Fails if a manifest is missing or is not valid TOML.
    pub(crate) fn all_in(files: &Files) -> Result<Vec<Self>, String> {
        let mut pieces = Vec::new();
        for (name, folder) in folders(files)?.into_iter().filter(|(_, folder)| has_crate(files, folder)) {
            let manifest = read(files, &folder.join("Cargo.toml"))?;
            if let Some(part) = setting(&manifest, "solution-of") {
                let parts = course_config::solved_parts(&manifest.to_string());
                let description = manifest.get("package").and_then(|package| package.get("description")?.as_str());
                pieces.push(Self {
                    name,
                    folder,
                    part,
                    parts,
                    description: description.unwrap_or_default().to_owned(),
                });
            }
        }
        Ok(pieces)
    }
}

/// Describes what `pieces` reveal, as in `parts of the solutions to 2A and 2B (in raft/a and raft/b)`.
pub(crate) fn shown_by(pieces: &[SolutionPiece]) -> String {
    let parts = BTreeSet::from_iter(pieces.iter().flat_map(|piece| &piece.parts));
    let parts = Vec::from_iter(parts.into_iter().map(|part| part.to_uppercase()));
    let folders = Vec::from_iter(pieces.iter().map(|piece| piece.folder.display().to_string()));
    let solutions = if parts.len() == 1 { "solution" } else { "solutions" };
    format!("parts of the {solutions} to {} (in {})", with_and(&parts), with_and(&folders))
}

/// Describes what the `solved` crates and the `pieces` reveal together. Returns `None` if there are none.
pub(crate) fn readable_solutions(solved: &[String], pieces: &[SolutionPiece]) -> Option<String> {
    let whole = (!solved.is_empty()).then(|| format!("the solution to {}", solved.join(" and ")));
    let partial = (!pieces.is_empty()).then(|| shown_by(pieces));
    whole.into_iter().chain(partial).reduce(|whole, partial| format!("{whole}, and {partial}"))
}

/// Returns the value of `key` in `[package.metadata.raftlab]`, if it is a string.
pub(crate) fn setting(manifest: &DocumentMut, key: &str) -> Option<String> {
    metadata(manifest, key)?.as_str().map(str::to_owned)
}

fn metadata<'a>(manifest: &'a DocumentMut, key: &str) -> Option<&'a Item> {
    ["package", "metadata", "raftlab", key].iter().try_fold(manifest.as_item(), |item, key| item.get(key))
}

/// Returns the name and folder of each path dependency in `[workspace.dependencies]`.
fn folders(files: &Files) -> Result<BTreeMap<String, PathBuf>, String> {
    let manifest = read(files, Path::new("Cargo.toml"))?;
    let all = manifest.get("workspace").and_then(|workspace| workspace.get("dependencies")?.as_table_like());
    let all = all.into_iter().flat_map(|all| all.iter());
    Ok(all.filter_map(|(name, needed)| Some((name.to_owned(), needed.get("path")?.as_str()?.into()))).collect())
}

fn has_crate(files: &Files, folder: &Path) -> bool {
    files.contains_key(&folder.join("Cargo.toml"))
}

/// Returns the name and folder of each path dependency in `[workspace.dependencies]` that is missing from `files`.
pub(crate) fn absent(files: &Files) -> Result<BTreeMap<String, PathBuf>, String> {
    Ok(folders(files)?.into_iter().filter(|(_, folder)| !has_crate(files, folder)).collect())
}

/// Returns the names in the `[dependencies]` table of the crate in `folder`. The set is empty if the crate is missing.
pub(crate) fn dependencies(files: &Files, folder: &Path) -> Result<BTreeSet<String>, String> {
    if !has_crate(files, folder) {
        return Ok(BTreeSet::new());
    }
    let manifest = read(files, &folder.join("Cargo.toml"))?;
    let all = manifest.get("dependencies").and_then(Item::as_table_like).into_iter().flat_map(|all| all.iter());
    Ok(all.map(|(name, _)| name.to_owned()).collect())
}

/// Returns the folder of `name`, if it is a path dependency of the crate in the folder `user`.
pub(crate) fn dependency_folder(files: &Files, user: &Path, name: &str) -> Result<Option<PathBuf>, String> {
    let manifest = read(files, &user.join("Cargo.toml"))?;
    let Some(needed) = manifest.get("dependencies").and_then(|all| all.get(name)) else { return Ok(None) };
    Ok(match needed.get("path").and_then(Item::as_str) {
        Some(path) => Some(within(user, Path::new(path))),
        None => folders(files)?.remove(name),
    })
}

/// Returns the names of the `tests` crate's optional dependencies.
pub(crate) fn of_tests(files: &Files) -> Result<BTreeSet<String>, String> {
    let manifest = read(files, Path::new(TESTS_MANIFEST))?;
    let all = manifest.get("dependencies").and_then(Item::as_table_like).into_iter().flat_map(|all| all.iter());
    let optional = all.filter(|(_, needed)| needed.get("optional").and_then(Item::as_bool) == Some(true));
    Ok(optional.map(|(name, _)| name.to_owned()).collect())
}

/// Removes the optional dependency `name` from the `tests` crate, along with the dependencies that only the feature
/// `name` enables. The feature is kept, but emptied and disabled, because the crate's code refers to it.
pub(crate) fn unlink_from_tests(files: &mut Files, name: &str) -> Result<(), String> {
    let path = Path::new(TESTS_MANIFEST);
    let mut manifest = read(files, path)?;
    let (mut own, mut others) = (BTreeSet::new(), BTreeSet::new());
    for (feature, list) in
        manifest.get_mut("features").and_then(Item::as_table_mut).into_iter().flat_map(|all| all.iter_mut())
    {
        let Some(list) = list.as_array_mut() else { continue };
        let turned_on = list.iter().filter_map(Value::as_str).filter_map(|word| word.strip_prefix("dep:"));
        if feature == name {
            own.extend(turned_on.map(str::to_owned));
            list.clear();
        } else {
            others.extend(turned_on.map(str::to_owned));
        }
    }
    write(files, path, &manifest);
    own.difference(&others).map(String::as_str).chain([name]).try_for_each(|name| unlink(files, path, name))
}

/// Removes from the crate in `package` each dependency on a solution piece that the crate's skeleton does not use.
pub(crate) fn unlink_pieces(files: &mut Files, package: &str) -> Result<(), String> {
    let package = Path::new(package);
    // Include the absent crates, because a course package omits the pieces that its course does not need.
    let pieces = SolutionPiece::all_in(files)?.into_iter().map(|piece| piece.name).chain(absent(files)?.into_keys());
    let (listed, needed) = (dependencies(files, package)?, dependencies(files, &package.join("skeleton"))?);
    let mut unused = pieces.filter(|name| listed.contains(name) && !needed.contains(name));
    unused.try_for_each(|name| unlink(files, &package.join("Cargo.toml"), &name))
}

/// Removes the files of all solution pieces and `optional` crates, except those that the crates in the `users` folders
/// depend on.
pub(crate) fn remove_unused(
    files: &mut Files,
    optional: &BTreeSet<String>,
    users: impl IntoIterator<Item = PathBuf>,
) -> Result<(), String> {
    let pieces = SolutionPiece::all_in(files)?;
    let mut unused = folders(files)?;
    unused.retain(|name, _| optional.contains(name) || pieces.iter().any(|piece| piece.name == *name));
    let mut due = Vec::from_iter(users);
    while let Some(user) = due.pop() {
        due.extend(dependencies(files, &user)?.iter().filter_map(|name| unused.remove(name)));
    }
    files.retain(|path, _| !unused.values().any(|folder| path.starts_with(folder)));
    Ok(())
}
