//! Describes the student's workspace: the assigned parts, the student's crates, and the files that came with the
//! starter.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use course_config::layout::FILE_LIST;
use course_config::{Course, Metadata, Part, workspace_around};
use toml_edit::DocumentMut;

/// The workspace that contains the current directory.
pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
    pub(crate) course: Course,
    /// The parts assigned to the student, in course order.
    pub(crate) parts: Vec<Part>,
    /// Maps each handed-out file to its recorded fields, such as a manifest's keys or a source file's digest. This is
    /// `None` in a clone of the repository, which has no list of handed-out files.
    handed_out: Option<BTreeMap<String, Vec<String>>>,
}

impl Workspace {
    pub(crate) fn around_here() -> Result<Self, String> {
        let root = workspace_around(&std::env::current_dir().unwrap_or_default());
        let root = root.ok_or("this command must be run inside a Raftlab workspace")?;
        let course = Course::read(&root)?;
        let parts = match Metadata::read(&root)?.parts {
            Some(names) => course.select(&names)?.into_iter().cloned().collect(),
            None => course.parts.clone(),
        };
        let entry = |line: &str| {
            let mut words = line.split('\t').map(str::to_owned);
            (words.next().unwrap_or_default(), words.collect())
        };
        let handed_out =
            fs::read_to_string(root.join(FILE_LIST)).ok().map(|list| list.lines().skip(1).map(entry).collect());
        Ok(Self { root, course, parts, handed_out })
    }

    pub(crate) fn select(&self, names: &[String]) -> Result<Vec<&Part>, String> {
        self.course.reject_dropped(names)?;
        let is_named = |part: &Part, name: &String| part.name.eq_ignore_ascii_case(name);
        if let Some(name) = names.iter().find(|name| !self.parts.iter().any(|part| is_named(part, name))) {
            let own = Vec::from_iter(self.parts.iter().map(|part| &*part.name)).join(", ");
            return Err(format!("this workspace has no part `{name}`; choose from {own}, or omit the argument"));
        }
        Ok(self.parts.iter().filter(|part| names.iter().any(|name| is_named(part, name))).collect())
    }

    /// Returns the number of seeds that grading uses for the named test.
    pub(crate) fn graded_seeds(&self, test: &str) -> u64 {
        self.course.seeds.of(test)
    }

    /// Returns the folders of the crates that the student writes.
    pub(crate) fn crates(&self) -> Vec<&str> {
        let mut folders = Vec::from_iter(self.parts.iter().map(|part| &*part.package));
        folders.sort_unstable();
        folders.dedup();
        folders
    }

    pub(crate) fn scratch(&self) -> PathBuf {
        self.root.join("target/submit")
    }

    /// Parses the TOML file at `path`, which is relative to the workspace root.
    pub(crate) fn toml(&self, path: &str) -> Result<DocumentMut, String> {
        let text = fs::read_to_string(self.root.join(path)).map_err(|error| format!("{path}: {error}"))?;
        text.parse().map_err(|error| format!("{path}: {error}"))
    }

    /// Returns true if the manifest at `path` contained `key`, such as `dependencies.serde`, when it was handed out.
    pub(crate) fn was_given_key(&self, path: &str, key: &str) -> bool {
        self.handed_out
            .as_ref()
            .is_none_or(|files| files.get(path).is_some_and(|keys| keys.iter().any(|own| own == key)))
    }

    /// Returns true if `path` is a Markdown file handed out in a part's crate. The grader also has these files.
    pub(crate) fn is_given_page(&self, path: &str) -> bool {
        let is_in_crate = self.course.parts.iter().any(|part| Path::new(path).starts_with(&part.package));
        is_in_crate && path.ends_with(".md") && self.handed_out.as_ref().is_none_or(|files| files.contains_key(path))
    }

    /// Returns the source files outside of the student's crates that differ from those that were handed out.
    pub(crate) fn edited_files(&self) -> Vec<&str> {
        let own = Vec::from_iter(self.crates().iter().map(|folder| format!("{folder}/src/")));
        let is_given = |path: &str| {
            path.ends_with(".rs") && path.contains("/src/") && !own.iter().any(|own| path.starts_with(own))
        };
        let files = self.handed_out.iter().flatten().filter(|(path, digests)| is_given(path) && !digests.is_empty());
        files
            .filter(|(path, digests)| !digests.contains(&digest(&self.root.join(path))))
            .map(|(path, _)| &**path)
            .collect()
    }
}

/// Computes a file's digest as the list of handed-out files records it, with Unix line endings.
fn digest(file: &Path) -> String {
    let text = fs::read_to_string(file).unwrap_or_default().replace("\r\n", "\n");
    plumbing::file_digest::digest(text.as_bytes())
}
