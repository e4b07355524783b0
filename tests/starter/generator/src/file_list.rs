//! Reads and writes the list of files that were handed out in a student's workspace. An update deletes a file only if
//! it is on this list and is not part of the new release.
//!
//! The first line contains the format version. Every other line starts with a file path, which may be followed by
//! tab-separated fields:
//!
//! - For a manifest such as `labsim/Cargo.toml`, the fields are its keys, such as `dependencies.serde`. The root
//!   manifest also has a field with the features of `tracing`.
//! - For a file that [students may edit](is_editable), the only field is its digest.
//! - Rust files also have a digest, which `lab submit` uses to detect edits that the grader would not see. In the
//!   student's crates, the names of their tests follow, so that `cargo test` can tell which tests were added.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use course_config::own_tests::test_names;
use course_config::{Part, tracing_features};
use plumbing::file_digest::digest;

use crate::sources::{CHANGELOG, with_slashes};
use crate::{Files, manifest_merge, manifest_trimming};

/// The path of the list of handed-out files in a student's workspace.
pub(crate) const FILE_LIST: &str = "tests/handed-out.txt";
const HEADER: &str = "# The files that `lab starter` has written, for `--update`. Version 1";

/// Returns true for the GitHub workflow, the dev container files and the changelog. An update leaves these files alone
/// once the student has changed or removed them.
pub(crate) fn is_editable(path: &Path) -> bool {
    path.starts_with(".github") || path.starts_with(".devcontainer") || path == Path::new(CHANGELOG)
}

/// The files that were handed out to a student, each with the fields described in the module documentation.
pub(crate) struct FileList(pub(crate) BTreeMap<PathBuf, BTreeSet<String>>);

impl FileList {
    /// Formats the list of the `files` that are given to a student, with the TOML keys of each `Cargo.toml`.
    pub(crate) fn text_of(files: &Files, parts: &[&Part]) -> Result<String, String> {
        let mut text = format!("{HEADER}\n");
        for (path, bytes) in files {
            let keys = if path.ends_with("Cargo.toml") {
                let manifest = manifest_trimming::read(files, path)?;
                manifest_merge::keys(&manifest).into_iter().chain(tracing_features(manifest.as_item())).collect()
            } else if is_editable(path) || path.extension().is_some_and(|extension| extension == "rs") {
                let is_students = parts.iter().any(|part| path.starts_with(&part.package));
                let tests = str::from_utf8(bytes).ok().filter(|_| is_students).into_iter().flat_map(test_names);
                [digest(bytes)].into_iter().chain(tests.map(str::to_owned)).collect()
            } else {
                vec![]
            };
            text += &format!("{}\n", [vec![with_slashes(path)], keys].concat().join("\t"));
        }
        Ok(text)
    }

    /// Reads the list of handed-out files from the workspace in `folder`.
    pub(crate) fn read(folder: &Path) -> Result<Self, String> {
        let path = folder.join(FILE_LIST);
        let list = fs::read_to_string(&path).map_err(|error| error.to_string()).and_then(|text| Self::parse(&text));
        list.map_err(|error| format!("{}: {error}; restore the file with git, or use a newer `lab`", path.display()))
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut lines = text.trim_start_matches('\u{feff}').lines();
        if lines.next() != Some(HEADER) {
            return Err("the first line is not a version 1 header".to_owned());
        }
        let entry = |line: &str| {
            let mut words = line.split('\t');
            let path = PathBuf::from(words.next().unwrap_or_default());
            if !path.components().all(|component| matches!(component, Component::Normal(_))) {
                return Err(format!("{} is not a path inside the workspace", path.display()));
            }
            Ok((path, words.map(str::to_owned).collect()))
        };
        lines.map(entry).collect::<Result<_, _>>().map(Self)
    }
}
