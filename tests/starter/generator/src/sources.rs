//! Collects the repository files that are used to generate student workspaces.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use course_config::layout::{self, LABS};
use course_config::{COURSE_FILE, Course, Lab};
use walkdir::WalkDir;

use crate::git::tracked;
use crate::{Starter, archive, manifest_names, optional_crates};

/// The contents of files, keyed by their paths from the root of a workspace.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The folder whose files are copied to the root of a student's workspace.
pub(crate) const TEMPLATES: &str = "tests/starter/templates";
/// The folder of the installed `lab` command, which also contains this crate.
pub(crate) const PROGRAM: &str = "tests/starter";
/// The folder of the crate that implements `lab grade`.
pub(crate) const GRADER: &str = "tests/tools/grader";
/// The folders of the grader that only its tests need. They may quote the solution.
const GRADER_TESTS: [&str; 2] = ["tests/tools/grader/browser", "tests/tools/grader/tests"];
/// The file that lists the parts of a course package, one per line. It exists only in a course package's sources.
pub(crate) const COURSE_PARTS: &str = "tests/starter/course-parts.txt";

/// The page that says what each release changes. Every starter includes it, whichever files the course lists.
pub const CHANGELOG: &str = "CHANGELOG.md";

/// The files from which student workspaces and packages of the `lab` command are generated.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The contents of all source files by path, including the solution and the sources of the installed `lab`.
    pub files: Files,
    /// The files that were skipped because git does not track them, or `None` if there is no git repository, in which
    /// case no files are skipped.
    pub untracked: Option<Vec<PathBuf>>,
}

impl Sources {
    /// Reads the files for students' workspaces from the repository at `root`.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read, the course configuration is invalid, or git cannot list the tracked files.
    pub fn read(root: &Path) -> Result<Self, String> {
        let course = Course::read(root)?;
        if !course.parts.iter().any(|part| root.join(&part.package).join("skeleton").is_dir()) {
            return Err("no skeleton folders were found; this workspace may be a starter itself".to_owned());
        }
        manifest_names::check(root, &course)?;
        let (copied, left_out) = (&course.starter.copied, &course.starter.left_out);
        // Reject a misspelled `left_out` entry, which would let the intended folder be handed out to students.
        if let Some(name) =
            left_out.iter().find(|name| !root.join(name).exists() && !layout::is_kept_back(Path::new(name)))
            && course.starter != Course::default().starter
        {
            return Err(format!(
                "{COURSE_FILE}: `left_out` names {name}, which does not exist; correct or remove the name"
            ));
        }
        let of_labs = course.labs.iter().flat_map(|lab| lab.left_out.iter().map(move |name| (lab, name)));
        if let Some((lab, name)) = of_labs.clone().find(|(_, name)| !root.join(name).exists()) {
            let manifest = format!("{}/{}", lab.folder, layout::LAB_FILE);
            return Err(format!(
                "{manifest}: `left_out` names {name}, which does not exist; correct or remove the name"
            ));
        }
        let left_out = Vec::from_iter(left_out.iter().chain(of_labs.map(|(_, name)| name)));
        let copied = copied.iter().map(String::as_str).filter(|name| *name != LABS || root.join(LABS).is_dir());
        let mut files = collect(root, copied.chain(root.join(CHANGELOG).exists().then_some(CHANGELOG)))?;
        files.retain(|path, _| !layout::is_kept_back(path) && !left_out.iter().any(|name| path.starts_with(name)));
        files.extend(collect(root, [PROGRAM, GRADER].into_iter().filter(|folder| root.join(folder).is_dir()))?);
        files.retain(|path, _| !GRADER_TESTS.iter().any(|folder| path.starts_with(folder)));
        // Drop untracked files, such as an editor's backup copy of a solution.
        let untracked = tracked(root)?.map(|tracked| {
            let untracked = files.keys().filter(|path| !tracked.contains(*path)).cloned().collect();
            files.retain(|path, _| tracked.contains(path));
            untracked
        });
        if let Some(Lab { folder, .. }) =
            course.labs.iter().find(|lab| !files.contains_key(&Path::new(&lab.folder).join(layout::LAB_FILE)))
        {
            return Err(format!(
                "{folder}/{} would be missing from starters; run `git add {folder}` and check `copied` and \
                 `left_out` in {COURSE_FILE}",
                layout::LAB_FILE
            ));
        }
        Ok(Self { files, untracked })
    }

    /// Packs the files into the archive that the installed `lab` embeds. The output is reproducible.
    pub fn pack(&self) -> Vec<u8> {
        archive::pack(&self.files, "", 0)
    }

    /// Reads the sources from an archive created by [`Self::pack`].
    ///
    /// # Errors
    ///
    /// Fails if the archive is damaged.
    pub fn unpack(bytes: &[u8]) -> std::io::Result<Self> {
        Ok(Self { files: archive::unpack(bytes)?, untracked: None })
    }

    /// Returns the names of the parts that a starter can include. A course package offers only its own parts.
    ///
    /// # Errors
    ///
    /// Fails if the course configuration is invalid.
    pub fn part_names(&self) -> Result<Vec<String>, String> {
        Ok(match self.files.get(Path::new(COURSE_PARTS)) {
            Some(names) => String::from_utf8_lossy(names).lines().map(str::to_owned).collect(),
            None => self.course()?.parts.into_iter().map(|part| part.name).collect(),
        })
    }

    /// Returns the names of the parts that a starter includes by default. Parts marked `on_request` are omitted, unless
    /// this course package was created with them and they reveal no solution to a part that its students write.
    ///
    /// # Errors
    ///
    /// Fails if the course configuration is invalid.
    pub fn default_part_names(&self) -> Result<Vec<String>, String> {
        let (course, all) = (self.course()?, self.part_names()?);
        let is_usual = |name: &&String| course.part(name).is_none_or(|part| !part.on_request);
        let usual = Vec::from_iter(all.iter().filter(is_usual).cloned());
        let is_named = self.is_course_package() && usual != all;
        let has_all = usual.is_empty() || is_named && Starter::new(self, &all)?.spoilers().is_empty();
        Ok(if has_all { all } else { usual })
    }

    pub(crate) fn is_course_package(&self) -> bool {
        self.files.contains_key(Path::new(COURSE_PARTS))
    }

    /// Parses the course's configuration, `tests/course.toml`, from the source files.
    ///
    /// # Errors
    ///
    /// Fails if the course configuration is invalid.
    pub fn course(&self) -> Result<Course, String> {
        let mut labs = Vec::new();
        for (path, bytes) in self.files.iter().filter(|(path, _)| layout::is_lab_manifest(path)) {
            let folder = with_slashes(path.parent().unwrap_or(path));
            labs.push(Lab::parse(&folder, bytes).map_err(|error| format!("{}: {error}", path.display()))?);
        }
        let bytes = self.files.get(Path::new(COURSE_FILE));
        Course::parse(bytes.map(Vec::as_slice), labs).map_err(|error| format!("{COURSE_FILE}: {error}"))
    }

    /// Removes the solution of every crate that is not listed under `given_solved` in `course.toml`, so that the
    /// remaining files can be published. A solution piece is kept if one of the course's parts builds on it.
    pub fn remove_secret_solutions(&mut self, course: &Course) {
        self.keep_solutions(course, &course.starter.given_solved);
        let skeletons = course.parts.iter().map(|part| Path::new(&part.package).join("skeleton"));
        let users = skeletons.chain(course.starter.given_solved.iter().map(PathBuf::from));
        // This fails only if a manifest is not valid TOML. Creating a starter reports that error later.
        let _ = optional_crates::remove_unused(&mut self.files, &BTreeSet::new(), users);
    }

    /// Removes the solutions of all student crates except those in `kept`.
    pub(crate) fn keep_solutions(&mut self, course: &Course, kept: &[String]) {
        for package in self.student_crates(course).iter().filter(|name| !kept.contains(name)) {
            let solution = Path::new(package).join("src");
            self.files.retain(|path, _| !path.starts_with(&solution));
        }
    }

    pub(crate) fn has_solution(&self, package: &str) -> bool {
        let solution = Path::new(package).join("src");
        self.files.keys().any(|path| path.starts_with(&solution))
    }

    /// Returns the folders of the crates that students write. In the repository, their `src` holds the solution.
    ///
    /// This includes every crate with a skeleton, even if the course has dropped all of the crate's parts.
    pub(crate) fn student_crates(&self, course: &Course) -> BTreeSet<String> {
        let skeletons = self.files.keys().filter_map(|path| path.ancestors().find(|up| up.ends_with("skeleton/src")));
        let packages = skeletons.filter_map(|skeleton| Some(skeleton.ancestors().nth(2)?.to_str()?.to_owned()));
        packages.chain(course.parts.iter().map(|part| part.package.clone())).collect()
    }
}

/// Returns true for a source file of the installed `lab` or its grader. These files are never included in a starter.
pub(crate) fn is_program(path: &Path) -> bool {
    (path.starts_with(PROGRAM) || path.starts_with(GRADER)) && !path.starts_with(TEMPLATES)
}

/// Reads the named files and, recursively, the named folders in `root`. Line endings in text files are converted to LF.
pub fn collect<'a>(root: &Path, names: impl IntoIterator<Item = &'a str>) -> Result<Files, String> {
    let mut files = Files::new();
    names.into_iter().try_for_each(|name| add(root, Path::new(name), &mut files))?;
    Ok(files)
}

/// Formats a path inside a workspace with slashes, on all systems.
pub(crate) fn with_slashes(path: &Path) -> String {
    path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

/// Converts CRLF line endings in a text file to LF. On Windows, git or an editor may have introduced them.
pub(crate) fn with_lf(bytes: Vec<u8>) -> Vec<u8> {
    match str::from_utf8(&bytes) {
        Ok(text) if text.contains('\r') && !text.contains('\0') => text.replace("\r\n", "\n").into_bytes(),
        _ => bytes,
    }
}

fn add(root: &Path, name: &Path, files: &mut Files) -> Result<(), String> {
    let top = root.join(name);
    let entries = WalkDir::new(&top).follow_links(true).into_iter();
    for entry in
        entries.filter_entry(|entry| entry.depth() == 0 || entry.file_name() != "target" && entry.file_name() != ".git")
    {
        let path = match entry {
            Ok(entry) if entry.file_type().is_dir() => continue,
            Ok(entry) => entry.into_path(),
            // Skip dangling symbolic links, which some editors use as lock files.
            Err(error) if error.depth() > 0 && error.path().is_some_and(|path| !path.exists()) => continue,
            Err(error) => {
                let cause = error.io_error().map_or(error.to_string(), ToString::to_string);
                return Err(format!("{}: {cause}", error.path().unwrap_or(&top).display()));
            }
        };
        let bytes = fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        // Without symbolic link support, as on Windows, git checks out a link as a file containing the target's path.
        let target = str::from_utf8(&bytes).ok().filter(|text| text.starts_with("../") && !text.contains('\n'));
        let linked = target.and_then(|target| fs::read(path.parent()?.join(target)).ok());
        let below = path.strip_prefix(&top).expect("the walk stays below its top");
        files.insert(
            with_slashes(&PathBuf::from_iter(name.iter().chain(below))).into(),
            with_lf(linked.unwrap_or(bytes)),
        );
    }
    Ok(())
}
