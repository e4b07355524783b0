//! Assembles a starter, which is the initial workspace that a student receives.
//!
//! Each student crate is initialized from its `skeleton` folder. The skeletons are also built as crates in the
//! repository, which ensures that the provided code compiles. Most other files are copied unchanged.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use course_config::{COURSE_FILE, Course, Lab, Part};

use crate::file_list::{FILE_LIST, FileList};
use crate::markdown_docs::Subject;
use crate::prerequisites::solved_crates;
use crate::sources::{Files, Sources, TEMPLATES, is_program};
use crate::test_list_codegen::rust_files;
use crate::{
    SolutionPiece, absent_labs, manifest_trimming, markdown_docs, optional_crates, page_index, student_manifests,
};

/// The files of a student's workspace, held in memory before they are written to disk.
#[derive(Clone, Debug)]
pub struct Starter {
    files: Files,
    parts: Vec<Part>,
    /// The repository's crates that are omitted from this workspace, as a map from name to folder.
    pub(crate) absent_crates: BTreeMap<String, PathBuf>,
    /// The folders of the crates and labs that are omitted from this workspace.
    pub(crate) absent_folders: Vec<PathBuf>,
    /// The solution pieces included in this workspace.
    pub(crate) pieces: Vec<SolutionPiece>,
    /// The folders of the crates that are provided already solved.
    pub(crate) solved_crates: Vec<String>,
}

impl Starter {
    /// Assembles a workspace in which the student writes the lab parts in `names`, such as `2a`. A crate that these
    /// parts only depend on is included with its solution. An unneeded crate is omitted if the tests can be built
    /// without it. A solution piece is included only if a skeleton or a solved crate uses it.
    ///
    /// # Errors
    ///
    /// Fails if a part is unknown, if a prerequisite part is missing from `names`, or if `sources` lacks a required
    /// part or solution.
    pub fn new(sources: &Sources, names: &[impl AsRef<str>]) -> Result<Self, String> {
        let mut files = sources.files.clone();
        files.retain(|path, _| !is_program(path));
        reject_obsolete_markers(&files)?;
        let course = sources.course()?;
        let parts = course.select(names)?;
        reject_other_parts(sources, &parts)?;
        let solved = solved_crates(sources, &course, &parts)?;
        let mut starter = Self {
            files,
            parts: parts.iter().copied().cloned().collect(),
            absent_crates: BTreeMap::new(),
            absent_folders: Vec::new(),
            pieces: Vec::new(),
            solved_crates: solved.iter().copied().map(str::to_owned).collect(),
        };
        let (labs, absent): (Vec<&Lab>, Vec<&Lab>) =
            course.labs.iter().partition(|lab| parts.iter().any(|part| lab.part(&part.name).is_some()));
        for lab in absent {
            let is_needed = solved.iter().any(|package| Path::new(package).starts_with(&lab.folder));
            starter.absent_folders.extend(absent_labs::remove(&mut starter.files, lab, is_needed)?);
        }
        let optional = optional_crates::of_tests(&starter.files)?;
        let linked = optional_crates::dependencies(&starter.files, Path::new("tests"))?;
        let mut subjects = Vec::new();
        let crates = sources.student_crates(&course);
        for package in &crates {
            let (name, is_solved) = (package.rsplit('/').next().unwrap_or_default(), solved.contains(package.as_str()));
            let is_optional = optional.contains(name) || !linked.contains(name);
            if is_optional && !is_solved && !parts.iter().any(|part| part.package == *package) {
                drop(starter.take(package));
                starter.absent_folders.push(package.into());
                optional_crates::unlink_from_tests(&mut starter.files, name)?;
                continue;
            }
            subjects.push(Subject::read(&starter.files, package, is_solved)?);
            starter.place_skeleton(package, is_solved)?;
            starter.fit_pages(&course, package, is_solved)?;
        }
        let users = crates.iter().map(PathBuf::from).chain(["tests".into()]);
        optional_crates::remove_unused(&mut starter.files, &optional, users)?;
        starter.absent_crates = optional_crates::absent(&starter.files)?;
        starter.absent_crates.extend(manifest_trimming::unlink_absent(&mut starter.files)?);
        starter.absent_folders.extend(starter.absent_crates.values().cloned());
        starter.pieces = SolutionPiece::all_in(&starter.files)?;
        course.starter.untested.iter().try_for_each(|package| starter.turn_off_tests(package))?;
        let templates = starter.take(TEMPLATES);
        starter.files.extend(templates.into_iter().chain(rust_files(&course, &parts, &labs)));
        let pieces = starter.pieces.clone();
        starter.edit("README.md", |text| markdown_docs::fill(text, &parts, &labs, &subjects, &pieces))?;
        page_index::fit_index(&mut starter.files);
        let left_out = Vec::from_iter(course.starter.left_out.iter().map(PathBuf::from));
        markdown_docs::remove_links(
            &mut starter.files,
            &Vec::from_iter(starter.absent_folders.iter().chain(&left_out)),
        );
        manifest_trimming::for_students(&mut starter.files, &parts)?;
        student_manifests::adapt(&mut starter.files, &course, &parts)?;
        manifest_trimming::add_docs_alias(&mut starter.files, &parts)?;
        let list = FileList::text_of(&starter.files, &parts)?;
        starter.files.insert(FILE_LIST.into(), list.into_bytes());
        Ok(starter)
    }

    /// The files of the workspace.
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// Returns the lab parts that the student writes, in course order.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Returns the source folders in this workspace that contain a solution or a solution piece.
    pub fn solution_folders(&self) -> Vec<PathBuf> {
        let crates = self.solved_crates.iter().map(Path::new).chain(self.pieces.iter().map(|piece| &*piece.folder));
        crates.map(|folder| folder.join("src")).collect()
    }

    /// Returns the included solution pieces that reveal a part that the student is meant to write.
    pub(crate) fn spoilers(&self) -> Vec<SolutionPiece> {
        let mut pieces = self.pieces.clone();
        for piece in &mut pieces {
            piece.parts.retain(|name| self.parts.iter().any(|part| part.name == *name));
        }
        pieces.retain(|piece| !piece.parts.is_empty());
        pieces
    }

    /// Replaces a crate's solution with its skeleton (the code that students begin with), unless `is_solved` is set.
    fn place_skeleton(&mut self, package: &str, is_solved: bool) -> Result<(), String> {
        if !is_solved {
            optional_crates::unlink_pieces(&mut self.files, package)?;
        }
        let skeleton = self.take(&format!("{package}/skeleton/src"));
        drop(self.take(&format!("{package}/skeleton")));
        if skeleton.is_empty() {
            return Err(format!("{package}/skeleton/src does not exist; add it or correct `crate` in {COURSE_FILE}"));
        }
        if !is_solved {
            let folder = format!("{package}/src");
            drop(self.take(&folder));
            self.files.extend(skeleton.into_iter().map(|(path, bytes)| (Path::new(&folder).join(path), bytes)));
        }
        Ok(())
    }

    /// Adapts a crate's documents to the lab parts that the student writes: removes the other handouts, and edits the
    /// README.
    fn fit_pages(&mut self, course: &Course, package: &str, is_solved: bool) -> Result<(), String> {
        let readme = format!("{package}/README.md");
        let of_crate = course.parts.iter().filter(|part| part.package == package);
        let (written, others): (Vec<&Part>, Vec<&Part>) = of_crate.partition(|part| self.parts.contains(part));
        if let Some(Part { name, page, .. }) =
            written.iter().find(|part| !self.files.contains_key(Path::new(&part.page)))
        {
            let file = course.file_with(name, |own| own.page == *page);
            return Err(format!("{page} does not exist; add it or correct `page` of part {name} in {file}"));
        }
        for part in &others {
            drop(self.take(&part.page));
            self.edit(&readme, |text| markdown_docs::without_row_of(text, &part.name))?;
        }
        if is_solved {
            self.edit(&readme, |text| markdown_docs::of_solved_crate(text, &others))?;
        } else if written.is_empty() {
            self.edit(&readme, |text| markdown_docs::of_unused_crate(text, &others))?;
            // The crate's examples and tests would fail on its skeleton.
            self.turn_off_tests(package)?;
        }
        Ok(())
    }

    /// Keeps `cargo test` from running a crate's own tests.
    fn turn_off_tests(&mut self, package: &str) -> Result<(), String> {
        drop(self.take(&format!("{package}/tests")));
        self.edit(&format!("{package}/Cargo.toml"), manifest_trimming::without_library_tests)
    }

    /// Removes all files in `folder` from the workspace and returns them, keyed by their paths relative to `folder`.
    fn take(&mut self, folder: &str) -> Files {
        // The map is sorted by path, so the files in a folder are adjacent.
        let following = self.files.range(PathBuf::from(folder)..);
        let taken: Files = following
            .map_while(|(path, bytes)| Some((path.strip_prefix(folder).ok()?.into(), bytes.clone())))
            .collect();
        for path in taken.keys() {
            self.files.remove(&Path::new(folder).join(path));
        }
        taken
    }

    fn edit(&mut self, path: &str, change: impl FnOnce(&str) -> String) -> Result<(), String> {
        let bytes = self.files.get_mut(Path::new(path)).ok_or_else(|| format!("{path} does not exist"))?;
        let text = std::str::from_utf8(bytes).map_err(|_| format!("{path} is not valid UTF-8"))?;
        *bytes = change(text).into_bytes();
        Ok(())
    }
}

/// Fails if a file has an obsolete marker such as `// BEGIN 2A`. The solution that it marks would reach students,
/// against its author's intent.
fn reject_obsolete_markers(files: &Files) -> Result<(), String> {
    let is_mark = |line: &str| {
        let comment = ["// BEGIN ", "# BEGIN ", "<!-- BEGIN "].iter().find_map(|mark| line.trim().strip_prefix(mark));
        let name = comment.map(|comment| comment.strip_suffix(" -->").unwrap_or(comment)).unwrap_or_default();
        !name.is_empty() && name.chars().all(|char| char.is_ascii_uppercase() || char.is_ascii_digit())
    };
    let marked = files.iter().find_map(|(path, bytes)| {
        let text = std::str::from_utf8(bytes).ok().filter(|text| text.contains("BEGIN "))?;
        Some((path, (1..).zip(text.lines()).find(|(_, line)| is_mark(line))?))
    });
    let Some((path, (number, line))) = marked else { return Ok(()) };
    Err(format!(
        "{}, line {number}: `{}`: solution markers are no longer supported; remove them and put the starting code in \
         the crate's `skeleton` folder, such as raft/skeleton",
        path.display(),
        line.trim()
    ))
}

/// Fails if `sources` come from a course package that does not include all of `parts`.
fn reject_other_parts(sources: &Sources, parts: &[&Part]) -> Result<(), String> {
    let offered = sources.part_names()?;
    let Some(part) = parts.iter().find(|part| !offered.contains(&part.name)) else { return Ok(()) };
    Err(format!(
        "this `lab` was packaged with parts {} and does not include part {}; choose from those parts, or ask your \
         instructor for a package that includes it",
        offered.join(", "),
        part.name
    ))
}
