//! Loads the grading workspace, which is the starter that supplies the tests, point values and manifests used to grade
//! every submission.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use course_config::{COURSE_FILE, Course, Metadata, Part, workspace_around};
use starter::{Files, Sources, Starter};

use crate::files::at;
use crate::submission::Reader;

/// The files that a workspace can use to select its Rust toolchain.
pub(crate) const TOOLCHAIN_FILES: [&str; 2] = ["rust-toolchain.toml", "rust-toolchain"];

/// A starter, held in memory.
pub(crate) struct Workspace {
    pub(crate) files: Files,
    pub(crate) course: Course,
    /// The parts that are assigned to students in this workspace.
    written: Vec<Part>,
    /// The folder that the workspace was read or generated from, or `None` if it came from this program's own sources.
    pub(crate) folder: Option<PathBuf>,
}

impl Workspace {
    /// Reads the workspace in the folder `named`. If that is a clone of the repository, generates a starter from it,
    /// which contains the default parts and the `graded` parts.
    pub(crate) fn read(named: &Path, graded: &[String]) -> Result<Self, String> {
        let root = std::path::absolute(named).map_err(at(named))?;
        if workspace_around(&root).as_ref() != Some(&root) {
            return Err(format!(
                "{} is not a workspace; specify the starter that you gave to students",
                named.display()
            ));
        }
        let course = Course::read(&root)?;
        if course.parts.iter().any(|part| root.join(&part.package).join("skeleton").is_dir()) {
            return Self::of_sources(&Sources::read(&root)?, graded, Some(root));
        }
        let names = course.starter.copied.iter().map(String::as_str).chain(TOOLCHAIN_FILES);
        let files = starter::collect(&root, names.filter(|name| root.join(name).exists()))?;
        let written =
            Metadata::read(&root)?.parts.map_or(Ok(course.parts.iter().collect()), |names| course.select(&names))?;
        Ok(Self { files, written: written.into_iter().cloned().collect(), course, folder: Some(root) })
    }

    /// Generates a starter with the default parts and the `graded` parts.
    pub(crate) fn of_sources(sources: &Sources, graded: &[String], folder: Option<PathBuf>) -> Result<Self, String> {
        let course = sources.course()?;
        let mut names = sources.default_part_names()?;
        names.extend(graded.iter().map(|name| name.to_lowercase()));
        // A part needs only earlier parts, so one backward pass finds all on-request prerequisites.
        for part in course.parts.iter().rev() {
            if part.on_request && names.contains(&part.name) {
                names.extend(
                    part.needs.iter().filter(|name| course.part(name).is_some_and(|part| part.on_request)).cloned(),
                );
            }
        }
        let starter = Starter::new(sources, &names)?;
        let mut files = starter.files().clone();
        if let Some(root) = &folder {
            files.extend(starter::collect(root, TOOLCHAIN_FILES.into_iter().filter(|name| root.join(name).exists()))?);
        }
        Ok(Self { files, written: starter.parts().to_vec(), course, folder })
    }

    /// Returns the named parts in course order. If `names` is empty, returns the assigned parts that are neither
    /// optional nor a bonus, or all assigned parts if there are none.
    pub(crate) fn select(&self, names: &[String]) -> Result<Vec<Part>, String> {
        if names.is_empty() {
            let required = Vec::from_iter(self.written.iter().filter(|part| !part.optional && !part.bonus).cloned());
            return Ok(if required.is_empty() { self.written.clone() } else { required });
        }
        let parts = self.course.select(names)?;
        if let Some(part) = parts.iter().find(|part| !self.written.contains(part)) {
            let written = Vec::from_iter(self.written.iter().map(|part| part.name.as_str())).join(", ");
            return Err(format!(
                "the workspace has no part {}; choose from {written}, or use a different --workspace",
                part.name
            ));
        }
        Ok(parts.into_iter().cloned().collect())
    }

    /// Returns the folders of the crates that students write, such as `raft`.
    pub(crate) fn student_crates(&self) -> Vec<String> {
        BTreeSet::from_iter(self.written.iter().map(|part| part.package.clone())).into_iter().collect()
    }

    /// Returns the crates that a student must submit to earn points for `part`: its own crate and those of its
    /// prerequisites, except for any that were provided already solved.
    pub(crate) fn crates_of(&self, part: &Part) -> BTreeSet<String> {
        let needed = self.written.iter().filter(|other| part.needs.contains(&other.name));
        needed.flat_map(|other| self.crates_of(other)).chain([part.package.clone()]).collect()
    }

    /// Returns the student crates that these parts need.
    pub(crate) fn crates_of_all(&self, parts: &[Part]) -> BTreeSet<String> {
        parts.iter().flat_map(|part| self.crates_of(part)).collect()
    }

    /// Returns a reader for submissions that are graded on these parts.
    pub(crate) fn reader(&self, parts: &[Part]) -> Reader {
        let graded = self.crates_of_all(parts);
        Reader { crates: self.student_crates(), lone_crate: graded.first().filter(|_| graded.len() == 1).cloned() }
    }

    /// Returns the skeleton sources of these crates.
    pub(crate) fn skeleton(&self, crates: &BTreeSet<String>) -> Files {
        self.files_where(|path| is_source_of(crates, path))
    }

    /// Returns the files that are placed alongside a submission's sources: the workspace markers, the part and point
    /// settings, and any pages that the sources may include. The tests are omitted, because some of them may be
    /// private.
    pub(crate) fn surroundings(&self) -> Files {
        let crates = BTreeSet::from_iter(self.course.parts.iter().map(|part| &part.package));
        let mut files = self.files_where(|path| {
            let is_in_crate = crates.iter().any(|folder| path.starts_with(folder));
            ["Cargo.toml", "tests/Cargo.toml", COURSE_FILE].iter().any(|name| path == Path::new(name))
                || course_config::layout::is_lab_manifest(path)
                || is_in_crate
                    && (path.ends_with("Cargo.toml") || path.extension().is_some_and(|ending| ending == "md"))
        });
        // Add an empty `src/lib.rs` to each crate, because `lab` looks for this file to recognize its workspace.
        let roots = crates.iter().map(|folder| Path::new(folder).join("src/lib.rs"));
        files.extend(roots.filter(|root| self.files.contains_key(root)).map(|root| (root, Vec::new())));
        files
    }

    fn files_where(&self, is_wanted: impl Fn(&Path) -> bool) -> Files {
        self.files
            .iter()
            .filter(|(path, _)| is_wanted(path))
            .map(|(path, bytes)| (path.clone(), bytes.clone()))
            .collect()
    }
}

/// Returns true if `path` is in the `src` folder of one of these crates.
pub(crate) fn is_source_of(crates: &BTreeSet<String>, path: &Path) -> bool {
    crates.iter().any(|folder| path.starts_with(Path::new(folder).join("src")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_starter_has_a_part_on_request_only_if_it_is_graded() {
        let sources = Sources::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")).unwrap();
        let grading = |name: &str| Workspace::of_sources(&sources, &[name.to_owned()], None).unwrap();
        let usual = grading("3a");
        assert!(!usual.files.keys().any(|path| path.starts_with("kvraft/replica")));
        assert_eq!(usual.student_crates(), ["kvraft", "kvraft/single", "raft"]);

        let sharded = grading("4B");
        let parts = sharded.select(&["4B".to_owned()]).unwrap();
        assert_eq!(Vec::from_iter(sharded.crates_of(&parts[0])), ["kvraft/shards", "raft"]);
    }
}
