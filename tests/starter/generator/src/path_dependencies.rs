//! Fixes the paths in a student's manifests when an update moves or removes provided crates.

use std::fs;
use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item, TableLike, Value};

use crate::Files;
use crate::git::tracked;
use crate::manifest_trimming::within;
use crate::sources::{with_lf, with_slashes};

/// The changes that an update makes to the crates of a workspace.
pub(crate) struct CrateChanges<'a> {
    pub(crate) removed: &'a [PathBuf],
    /// The files of the new release.
    pub(crate) current: &'a Files,
}

impl CrateChanges<'_> {
    /// Returns the `manifest` of the folder `package` with its path dependencies adjusted. A dependency on a crate that
    /// has moved gets the new path, and a dependency on a crate that the update removes is dropped.
    ///
    /// Returns `None` if nothing changes, or if the manifest is not valid TOML.
    pub(crate) fn apply(&self, package: &Path, manifest: &[u8]) -> Option<Vec<u8>> {
        let mut manifest: DocumentMut = str::from_utf8(manifest).ok()?.parse().ok()?;
        let before = manifest.to_string();
        self.apply_below(package, manifest.as_table_mut());
        let after = manifest.to_string();
        (after != before).then(|| after.into_bytes())
    }

    /// Returns new contents for the manifests of the student's additional crates in the workspace `root`, if they name
    /// a crate's old folder.
    pub(crate) fn repair_own_files(&self, root: &Path) -> Files {
        let read = |path: &Path| fs::read(root.join(path)).ok().map(with_lf);
        let mut repaired = Files::new();
        for path in tracked(root).ok().flatten().into_iter().flatten() {
            if path.ends_with("Cargo.toml")
                && !self.current.contains_key(&path)
                && !self.removed.contains(&path)
                && let Some(old) = read(&path)
                && let Some(new) = self.apply(path.parent().unwrap_or(Path::new("")), &old)
            {
                repaired.insert(path, new);
            }
        }
        repaired
    }

    /// Adjusts all dependency tables under `parent`, including nested ones such as `[target.'cfg(unix)'.dependencies]`.
    fn apply_below(&self, package: &Path, parent: &mut dyn TableLike) {
        for (name, item) in parent.iter_mut() {
            match item.as_table_like_mut() {
                Some(table) if name.ends_with("dependencies") => self.apply_to_dependencies(package, table),
                Some(table) => self.apply_below(package, table),
                None => {}
            }
        }
    }

    fn apply_to_dependencies(&self, package: &Path, dependencies: &mut dyn TableLike) {
        let mut dropped = Vec::new();
        for (name, dependency) in dependencies.iter_mut() {
            let Some(path) = path_of(dependency) else { continue };
            let folder = within(package, Path::new(path.as_str().unwrap_or_default()));
            if !self.removed.contains(&folder.join("Cargo.toml")) {
                continue;
            }
            let new_folder = course_config::present_path(&with_slashes(&folder));
            if self.current.contains_key(&Path::new(&new_folder).join("Cargo.toml")) {
                let spacing_and_comment = path.decor().clone();
                *path = Value::from("../".repeat(package.components().count()) + &new_folder);
                *path.decor_mut() = spacing_and_comment;
            } else {
                dropped.push(name.to_owned());
            }
        }
        for name in dropped {
            dependencies.remove(&name);
        }
    }
}

fn path_of(dependency: &mut Item) -> Option<&mut Value> {
    dependency.as_table_like_mut()?.get_mut("path")?.as_value_mut()
}
