//! Describes the student's workspace: the assigned parts, the student's crates, and the files that came with the
//! starter.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use course_config::layout::FILE_LIST;
use course_config::{Course, Metadata, Part, workspace_around};
use toml_edit::DocumentMut;

/// The workspace around the working folder.
pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
    pub(crate) course: Course,
    /// The parts that the student writes, in their order.
    pub(crate) parts: Vec<Part>,
    /// The path of each file that was handed out, with the keys of a manifest or the digest of a source file. It is
    /// `None` in the repository with the solution, whose files are the course's own.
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

    /// Returns the workspace's parts that have these names.
    pub(crate) fn select(&self, names: &[String]) -> Result<Vec<&Part>, String> {
        let is_named = |part: &Part, name: &String| part.name.eq_ignore_ascii_case(name);
        if let Some(name) = names.iter().find(|name| !self.parts.iter().any(|part| is_named(part, name))) {
            let own = Vec::from_iter(self.parts.iter().map(|part| &*part.name)).join(", ");
            return Err(format!("this workspace has no part `{name}`; choose from {own}, or omit the argument"));
        }
        Ok(self.parts.iter().filter(|part| names.iter().any(|name| is_named(part, name))).collect())
    }

    /// Returns the number of seeds that a graded run gives the test with this name.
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

    /// Returns the folder for the files that this command needs while it works.
    pub(crate) fn scratch(&self) -> PathBuf {
        self.root.join("target/submit")
    }

    /// Parses the TOML file at `path`, which begins at the root of the workspace.
    pub(crate) fn toml(&self, path: &str) -> Result<DocumentMut, String> {
        let text = fs::read_to_string(self.root.join(path)).map_err(|error| format!("{path}: {error}"))?;
        text.parse().map_err(|error| format!("{path}: {error}"))
    }

    /// True if the starter's manifest at `path` has a key such as `dependencies.serde`.
    pub(crate) fn was_given_key(&self, path: &str, key: &str) -> bool {
        self.handed_out
            .as_ref()
            .is_none_or(|files| files.get(path).is_some_and(|keys| keys.iter().any(|own| own == key)))
    }

    /// True if the file at `path` is a page that the starter has in the crate of a part. The grader has these pages too.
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

/// Returns the digest that the list of handed-out files has for a file: FNV-1a of its text, with the line ends of Unix.
fn digest(file: &Path) -> String {
    let text = fs::read_to_string(file).unwrap_or_default().replace("\r\n", "\n");
    let add = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    format!("{:016x}", text.bytes().fold(0xcbf2_9ce4_8422_2325, add))
}
