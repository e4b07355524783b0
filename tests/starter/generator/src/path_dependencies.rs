//! Fixes the path dependencies in a student's manifest when an update moves or removes the crates that they refer to.

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item, TableLike, Value};

use crate::Files;
use crate::manifest_trimming::within;
use crate::sources::with_slashes;

/// The changes that an update makes to the crates of a workspace.
pub(crate) struct CrateChanges<'a> {
    /// The files that the update removes.
    pub(crate) removed: &'a [PathBuf],
    /// The files of the new release.
    pub(crate) current: &'a Files,
}

impl CrateChanges<'_> {
    /// Returns the `manifest` of the folder `package`, with its path dependencies adjusted. A dependency follows a crate
    /// that has moved, and is dropped if the update removes its crate.
    ///
    /// Returns `None` if the manifest is not valid TOML.
    pub(crate) fn apply(&self, package: &Path, manifest: &[u8]) -> Option<Vec<u8>> {
        let mut manifest: DocumentMut = str::from_utf8(manifest).ok()?.parse().ok()?;
        self.apply_below(package, manifest.as_table_mut());
        Some(manifest.to_string().into_bytes())
    }

    /// Dependency tables may be nested, as in `[workspace.dependencies]` and `[target.'cfg(unix)'.dependencies]`.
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
