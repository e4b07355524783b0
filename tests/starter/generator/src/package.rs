//! Packages the `lab` command as a folder that can be installed with `cargo install --locked --path`.
//!
//! The contents of `tests/starter` are placed at the package root. The crates that `tests/starter` depends on keep the
//! paths that they have in the repository, so their manifests need no changes. `course.tar.gz` contains the [`Sources`]
//! to embed in the executable.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use course_config::layout::is_lab_manifest;

use crate::sources::{COURSE_PARTS, GRADER, PROGRAM, TEMPLATES, is_program};
use crate::{Files, SolutionPiece, Sources, Starter, archive, manifest_trimming, markdown_docs};

/// The crates that are part of both the installed `lab` and a starter.
const SHARED: [&str; 2] = ["tests/tools/course-config", "tests/tools/plumbing"];
const GENERATOR: &str = "tests/starter/generator";

/// The files from which `cargo install` builds the `lab` command.
#[derive(Clone, Debug)]
pub struct Package {
    files: Files,
    solved_crates: Vec<String>,
    /// The solution pieces included in the package.
    pub(crate) pieces: Vec<SolutionPiece>,
}

impl Package {
    /// The name of the folder that a package's archive unpacks to.
    pub const NAME: &str = concat!("raftlab-", env!("CARGO_PKG_VERSION"));
    /// The name of the file in a package that contains the [packed](Sources::pack) sources.
    pub const SOURCES_FILE: &str = "course.tar.gz";

    /// Assembles the instructor's package. Its `lab` can grade, create packages, and create starters for any parts, so
    /// it includes the solutions to the `given_solved` crates and the solution pieces that parts build on.
    ///
    /// # Errors
    ///
    /// Fails if the course configuration is invalid, or if the sources come from a course package.
    pub fn for_instructor(sources: &Sources) -> Result<Self, String> {
        let mut carried = sources.clone();
        carried.remove_secret_solutions(&sources.course()?);
        Self::new(sources, &carried, true)
    }

    /// Assembles the package for the students of a course with these `parts`. Its `lab` creates and updates their
    /// starters. It includes a solution only if the course's starter does.
    ///
    /// # Errors
    ///
    /// Fails if no starter can be created for `parts`, or if the sources come from a course package.
    pub fn for_course(sources: &Sources, parts: &[impl AsRef<str>]) -> Result<Self, String> {
        Self::new(sources, &of_course(sources, parts)?, false)
    }

    /// Assembles a package like [`Self::for_course`] whose `lab` also grades, for a machine that runs students' code.
    ///
    /// # Errors
    ///
    /// As for [`Self::for_course`].
    pub fn for_grading(sources: &Sources, parts: &[impl AsRef<str>]) -> Result<Self, String> {
        Self::new(sources, &of_course(sources, parts)?, true)
    }

    /// Returns the package's files, keyed by their paths relative to the package root.
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// Returns the folders of the crates whose solutions are included in the package.
    pub fn solved_crates(&self) -> &[String] {
        &self.solved_crates
    }

    /// Returns the package as a gzipped tar archive, which unpacks to the folder [`Self::NAME`].
    pub fn archive(&self) -> Vec<u8> {
        // Use the current time. With a fixed one, cargo would not rebuild a package that is unpacked over an older one.
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        archive::pack(&self.files, Self::NAME, now.as_secs())
    }

    /// Assembles the code of the `lab` command from `sources`, and embeds `carried` as the sources for its starters.
    fn new(sources: &Sources, carried: &Sources, has_grader: bool) -> Result<Self, String> {
        if !sources.files.contains_key(&Path::new(PROGRAM).join("Cargo.toml")) {
            return Err("this `lab` is for students and cannot create packages; use the instructor's `lab`".into());
        }
        let place = |path: &Path| -> Option<PathBuf> {
            let is_in = |folder: &str| path.starts_with(folder);
            if is_in(GENERATOR) || SHARED.into_iter().any(is_in) || has_grader && is_in(GRADER) || is_in("LICENSE") {
                return Some(path.to_owned());
            }
            path.strip_prefix(PROGRAM).ok().filter(|_| !is_in(TEMPLATES)).map(Path::to_owned)
        };
        let mut files: Files =
            sources.files.iter().filter_map(|(path, bytes)| Some((place(path)?, bytes.clone()))).collect();
        manifest_trimming::for_package(&mut files, PROGRAM)?;
        files.insert(Self::SOURCES_FILE.into(), carried.pack());
        let crates = carried.student_crates(&carried.course()?).into_iter();
        let solved_crates = crates.filter(|package| carried.has_solution(package)).collect();
        Ok(Self { files, solved_crates, pieces: SolutionPiece::all_in(&carried.files)? })
    }
}

/// Returns only the sources that are needed to create the starter for `parts`.
///
/// A file is kept only if it is in that starter, or is a skeleton or a template. Any file that is withheld from the
/// starter is therefore withheld from the students' package too, with no second exclusion list to maintain.
fn of_course(sources: &Sources, parts: &[impl AsRef<str>]) -> Result<Sources, String> {
    let (starter, course) = (Starter::new(sources, parts)?, sources.course()?);
    let crates = sources.student_crates(&course);
    let is_present = |package: &&String| starter.files().contains_key(&Path::new(package).join("Cargo.toml"));
    let of_skeleton = |package| ["src", "Cargo.toml"].map(|name| format!("{package}/skeleton/{name}"));
    let skeletons = BTreeSet::from_iter(crates.iter().filter(is_present).flat_map(of_skeleton));
    let mut kept = sources.clone();
    // The starter moves the manifests of omitted labs to `tests/suites`, so add them under their new paths.
    kept.files.extend(
        starter
            .files()
            .iter()
            .filter(|(path, _)| is_lab_manifest(path))
            .map(|(path, bytes)| (path.clone(), bytes.clone())),
    );
    kept.keep_solutions(&course, &starter.solved_crates);
    kept.files.retain(|path, _| {
        let is_given = !is_program(path) && starter.files().contains_key(path);
        is_given || path.starts_with(TEMPLATES) || skeletons.iter().any(|skeleton| path.starts_with(skeleton))
    });
    markdown_docs::remove_links(&mut kept.files, &Vec::from_iter(&starter.absent_folders));
    let names = Vec::from_iter(starter.parts().iter().map(|part| part.name.as_str()));
    kept.files.insert(COURSE_PARTS.into(), names.join("\n").into_bytes());
    Ok(kept)
}
