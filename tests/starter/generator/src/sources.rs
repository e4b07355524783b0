//! Collects the repository files that are used to generate student workspaces.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use course_config::layout::{self, LABS};
use course_config::{COURSE_FILE, Course, Lab};

use crate::git::tracked;
use crate::{Starter, archive, manifest_names, optional_crates};

/// The contents of files, keyed by their paths from the root of a workspace.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The folder of the files that go to the root of a student's workspace.
pub(crate) const TEMPLATES: &str = "tests/starter/templates";
/// The folder of the installed `lab`, with this crate in it.
pub(crate) const PROGRAM: &str = "tests/starter";
/// The folder of the crate that is `lab grade`.
pub(crate) const GRADER: &str = "tests/tools/grader";
/// The folders of the grader that only its tests need. They may quote the solution.
const GRADER_TESTS: [&str; 2] = ["tests/tools/grader/browser", "tests/tools/grader/tests"];
/// The file that lists the parts of a course package, one on each line. Only the sources of such a package have it.
pub(crate) const COURSE_PARTS: &str = "tests/starter/course-parts.txt";

/// Everything that a student's workspace or a package of the installed `lab` may be made from.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The contents of all source files by path, including the solution and the sources of the installed `lab`.
    pub files: Files,
    /// The files that are left out because git does not track them. It is `None` if there is no repository, and then
    /// nothing is left out.
    pub untracked: Option<Vec<PathBuf>>,
}

impl Sources {
    /// Reads the files for students' workspaces from the repository at `root`.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, the course configuration is invalid, or git fails to list the tracked files.
    pub fn read(root: &Path) -> Result<Self, String> {
        let course = Course::read(root)?;
        if !course.parts.iter().any(|part| root.join(&part.package).join("skeleton").is_dir()) {
            return Err("no skeleton folders were found; this workspace may be a starter itself".to_owned());
        }
        manifest_names::check(root, &course)?;
        let (copied, left_out) = (&course.starter.copied, &course.starter.left_out);
        // A misspelled name would hand out the folder that it was meant for.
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
        let mut files = collect(root, copied)?;
        files.retain(|path, _| !layout::is_kept_back(path) && !left_out.iter().any(|name| path.starts_with(name)));
        files.extend(collect(root, [PROGRAM, GRADER].into_iter().filter(|folder| root.join(folder).is_dir()))?);
        files.retain(|path, _| !GRADER_TESTS.iter().any(|folder| path.starts_with(folder)));
        // An editor may have left a copy of the solution beside it.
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

    /// Returns the files as one archive, which the installed `lab` carries. The same files give the same bytes.
    pub fn pack(&self) -> Vec<u8> {
        archive::pack(&self.files, "", 0)
    }

    /// Reads the sources from an archive that [`Self::pack`] has made.
    ///
    /// # Errors
    ///
    /// If the archive is damaged.
    pub fn unpack(bytes: &[u8]) -> std::io::Result<Self> {
        Ok(Self { files: archive::unpack(bytes)?, untracked: None })
    }

    /// Returns the names of the parts that starters can be made of: those of a course package, or else all parts.
    ///
    /// # Errors
    ///
    /// If the course configuration is invalid.
    pub fn part_names(&self) -> Result<Vec<String>, String> {
        Ok(match self.files.get(Path::new(COURSE_PARTS)) {
            Some(names) => String::from_utf8_lossy(names).lines().map(str::to_owned).collect(),
            None => self.course()?.parts.into_iter().map(|part| part.name).collect(),
        })
    }

    /// Returns the names of the parts that a starter has if none are named. A part that is `on_request` is among them
    /// only if it was named for this course package, and shows no solution of a part that the course's students write.
    ///
    /// # Errors
    ///
    /// If the course configuration is invalid.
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
    /// If the course configuration is invalid.
    pub fn course(&self) -> Result<Course, String> {
        let mut labs = Vec::new();
        for (path, bytes) in self.files.iter().filter(|(path, _)| layout::is_lab_manifest(path)) {
            let folder = with_slashes(path.parent().unwrap_or(path));
            labs.push(Lab::parse(&folder, bytes).map_err(|error| format!("{}: {error}", path.display()))?);
        }
        let bytes = self.files.get(Path::new(COURSE_FILE));
        Course::parse(bytes.map(Vec::as_slice), labs).map_err(|error| format!("{COURSE_FILE}: {error}"))
    }

    /// Removes the solution of each crate that is never handed to students in solved form (those not in `given_solved`
    /// of `course.toml`), so that the remaining files can be published. A piece of a solution stays if a part of the
    /// course builds on it.
    pub fn remove_secret_solutions(&mut self, course: &Course) {
        self.keep_solutions(course, &course.starter.given_solved);
        let skeletons = course.parts.iter().map(|part| Path::new(&part.package).join("skeleton"));
        let users = skeletons.chain(course.starter.given_solved.iter().map(PathBuf::from));
        // It fails only for a manifest that is no TOML, and then no starter can be made, which reports the manifest.
        let _ = optional_crates::remove_unused(&mut self.files, &BTreeSet::new(), users);
    }

    /// Removes the solutions of all crates except `kept`, and the lines of them that the debugger guide quotes.
    pub(crate) fn keep_solutions(&mut self, course: &Course, kept: &[String]) {
        for package in self.student_crates(course).iter().filter(|name| !kept.contains(name)) {
            let solution = Path::new(package).join("src");
            self.files.retain(|path, _| !path.starts_with(&solution));
        }
    }

    /// True if the sources have the solution of the crate in the folder `package`.
    pub(crate) fn has_solution(&self, package: &str) -> bool {
        let solution = Path::new(package).join("src");
        self.files.keys().any(|path| path.starts_with(&solution))
    }

    /// Returns the folders of the crates that students write. In the repository, their `src` holds the solution.
    ///
    /// Every crate with a skeleton counts, also if the course has dropped all of its parts.
    pub(crate) fn student_crates(&self, course: &Course) -> BTreeSet<String> {
        let skeletons = self.files.keys().filter_map(|path| path.ancestors().find(|up| up.ends_with("skeleton/src")));
        let packages = skeletons.filter_map(|skeleton| Some(skeleton.ancestors().nth(2)?.to_str()?.to_owned()));
        packages.chain(course.parts.iter().map(|part| part.package.clone())).collect()
    }
}

/// True for a file of the installed `lab` or of its grader. No starter has these files, whatever the course says.
pub(crate) fn is_program(path: &Path) -> bool {
    (path.starts_with(PROGRAM) || path.starts_with(GRADER)) && !path.starts_with(TEMPLATES)
}

/// Reads the named files in `root`, and all files in the named folders. Text gets the line ends of Unix.
pub fn collect<'a>(root: &Path, names: impl IntoIterator<Item = &'a str>) -> Result<Files, String> {
    let mut files = Files::new();
    names.into_iter().try_for_each(|name| add(root, Path::new(name), &mut files))?;
    Ok(files)
}

/// Formats a path inside a workspace with slashes, on all systems.
pub(crate) fn with_slashes(path: &Path) -> String {
    path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/")
}

/// Gives a text file the line ends of Unix, which git or an editor may have changed on Windows.
pub(crate) fn with_lf(bytes: Vec<u8>) -> Vec<u8> {
    match str::from_utf8(&bytes) {
        Ok(text) if text.contains('\r') && !text.contains('\0') => text.replace("\r\n", "\n").into_bytes(),
        _ => bytes,
    }
}

fn add(root: &Path, path: &Path, files: &mut Files) -> Result<(), String> {
    let whole = root.join(path);
    let failed = |error: std::io::Error| format!("{}: {error}", whole.display());
    if !whole.is_dir() {
        let bytes = fs::read(&whole).map_err(failed)?;
        // Where git makes no symbolic links, as on Windows, it writes a file that has only the link's target.
        let target = str::from_utf8(&bytes).ok().filter(|text| text.starts_with("../") && !text.contains('\n'));
        let linked = target.and_then(|target| fs::read(whole.parent()?.join(target)).ok());
        files.insert(with_slashes(path).into(), with_lf(linked.unwrap_or(bytes)));
        return Ok(());
    }
    for entry in fs::read_dir(&whole).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        // An editor's lock may be a link that leads nowhere.
        if name != "target" && name != ".git" && whole.join(&name).exists() {
            add(root, &path.join(name), files)?;
        }
    }
    Ok(())
}
