//! Finds the root of a workspace, and reads the course settings in its `Cargo.toml`.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::toml_file::TomlFile;

/// Returns the root of the nearest Raftlab workspace that contains `folder`.
pub fn workspace_around(folder: &Path) -> Option<PathBuf> {
    let is_root = |root: &&Path| root.join("raft/Cargo.toml").is_file() && root.join("tests/Cargo.toml").is_file();
    folder.ancestors().find(is_root).map(Path::to_owned)
}

/// The table `[workspace.metadata.raftlab]` of a workspace's `Cargo.toml`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Metadata {
    /// The version of the handout that the student received. Only an update reads it, to tell whether scores may fall.
    pub handout: Option<i64>,
    /// The lab parts assigned to the student, such as `2a`. `None` means all parts of the course.
    pub parts: Option<Vec<String>>,
}

impl Metadata {
    /// Reads `[workspace.metadata.raftlab]` from the `Cargo.toml` in `root`. A missing table counts as empty.
    ///
    /// # Errors
    ///
    /// If the manifest cannot be read or the table is invalid.
    pub fn read(root: &Path) -> Result<Self, String> {
        crate::read(&root.join("Cargo.toml"), |bytes| Self::parse(bytes.unwrap_or_default()))
    }

    fn parse(manifest: &[u8]) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Manifest {
            workspace: Option<Workspace>,
        }
        #[derive(Deserialize)]
        struct Workspace {
            metadata: Option<Tools>,
        }
        #[derive(Deserialize)]
        struct Tools {
            raftlab: Option<Metadata>,
        }
        let manifest: Manifest = TomlFile::parse(manifest)?.get()?;
        Ok(manifest.workspace.and_then(|workspace| workspace.metadata?.raftlab).unwrap_or_default())
    }
}

/// Returns the parts that a crate helps to solve, from the `solution-of` and `also-solves` keys in its `manifest`.
pub fn solved_parts(manifest: &str) -> Vec<String> {
    let Ok(manifest) = manifest.parse::<toml_edit::DocumentMut>() else { return Vec::new() };
    let setting = |key| manifest.get("package")?.get("metadata")?.get("raftlab")?.get(key)?.as_value();
    let others = setting("also-solves").and_then(toml_edit::Value::as_array).into_iter().flatten();
    setting("solution-of").into_iter().chain(others).filter_map(|part| Some(part.as_str()?.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_handout_and_the_parts_are_read_from_the_manifest() {
        let parse = |text: &str| Metadata::parse(text.as_bytes());
        let both = parse("[workspace.metadata]\nraftlab = { handout = 2, parts = [\"2a\"] }\nother = 1");
        assert_eq!(both, Ok(Metadata { handout: Some(2), parts: Some(vec!["2a".to_owned()]) }));
        assert_eq!(parse("[workspace]\nmembers = []"), Ok(Metadata::default()));
        for wrong in ["handout = \"3\"", "parts = \"2a\"", "part = [\"2a\"]"] {
            let error = parse(&format!("[workspace.metadata.raftlab]\n{wrong}")).unwrap_err();
            assert!(error.contains("line 2") && error.contains("expected"), "{error}");
        }
    }
}
