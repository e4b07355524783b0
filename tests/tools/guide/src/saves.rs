//! Polls the student's source files to detect when one has been saved.
//!
//! File system notifications do not work on NFS or for Windows folders under WSL, and modification times may be coarse
//! or come from another machine's clock. This module therefore compares file contents, which is cheap because a
//! student's crates contain only a few dozen files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use course_config::{COURSE_FILE, Course, layout};
use plumbing::cargo::Program;
use plumbing::compiler_inputs;
use walkdir::{DirEntry, WalkDir};

use crate::round::built_folder;

/// The minimum time between two scans of the files.
const INTERVAL: Duration = Duration::from_millis(100);
/// On a slow file system, the time between scans is this multiple of the time that a scan takes.
const INTERVAL_IN_READINGS: u32 = 10;

type Contents = BTreeMap<PathBuf, Vec<u8>>;

pub(crate) struct Saves {
    watched: Vec<PathBuf>,
    /// The contents at the last save that was reported.
    reported: Contents,
    /// The contents at the most recent scan.
    latest: Contents,
    due: Instant,
    root: PathBuf,
    /// The executable of the tests, whose other inputs are watched too.
    program: PathBuf,
    /// When cargo last listed those inputs.
    listed: Option<SystemTime>,
}

impl Saves {
    pub(crate) fn new(root: &Path) -> Self {
        Self::of(root, Program::LAB.executable_in(&built_folder()))
    }

    fn of(root: &Path, program: PathBuf) -> Self {
        // Errors in the course configuration are ignored here, because the round reports them.
        let parts = Course::read(root).unwrap_or_default().parts;
        let of_parts =
            parts.iter().flat_map(|part| ["src", "Cargo.toml"].map(|name| root.join(&part.package).join(name)));
        let mut watched = Vec::from_iter(of_parts.chain(["Cargo.toml", COURSE_FILE].map(|name| root.join(name))));
        watched.sort();
        watched.dedup();
        let latest = read(&watched);
        Self {
            watched,
            reported: latest.clone(),
            latest,
            due: Instant::now(),
            root: root.to_owned(),
            program,
            listed: None,
        }
    }

    /// Returns true once for each save. Does not read the files until the next scan is due.
    pub(crate) fn poll(&mut self) -> bool {
        let begun = Instant::now();
        if begun < self.due {
            return false;
        }
        let is_saved = self.look();
        let is_settling = self.latest != self.reported;
        self.due = if is_settling { begun } else { begun + INTERVAL.max(begun.elapsed() * INTERVAL_IN_READINGS) };
        is_saved
    }

    /// Scans the files. A change counts only once two scans agree, as editors may truncate or move a file to save it.
    fn look(&mut self) -> bool {
        self.add_compiler_inputs();
        let before = std::mem::replace(&mut self.latest, read(&self.watched));
        let is_saved = before == self.latest && before != self.reported;
        if is_saved {
            self.reported = before;
        }
        is_saved
    }

    /// After a build, begins to watch the student's other files that the compiler has read, such as a helper crate.
    fn add_compiler_inputs(&mut self) {
        let listed = compiler_inputs::dep_info_of(&self.program).metadata().and_then(|file| file.modified()).ok();
        if std::mem::replace(&mut self.listed, listed) == listed {
            return;
        }
        let inputs = compiler_inputs::of(&self.program, &self.root).into_iter();
        let is_provided = |path: &PathBuf| layout::is_given(&path.to_string_lossy());
        let mut new = Vec::from_iter(inputs.filter(|path| !is_provided(path)).map(|path| self.root.join(path)));
        new.retain(|path| !self.latest.contains_key(path) && !self.watched.contains(path));
        let contents = read(&new);
        self.reported.extend(contents.clone());
        self.latest.extend(contents);
        self.watched.extend(new);
    }
}

/// Reads the files in `paths`, and the Rust and TOML files below its folders. Skips hidden files such as editors' lock files.
fn read(paths: &[PathBuf]) -> Contents {
    let is_visible = |entry: &DirEntry| !entry.file_name().as_encoded_bytes().starts_with(b".");
    let entries =
        paths.iter().flat_map(|path| WalkDir::new(path).follow_links(true).into_iter().filter_entry(is_visible));
    let is_source = |path: &Path| path.extension().is_some_and(|extension| extension == "rs" || extension == "toml");
    let sources =
        entries.flatten().filter(|entry| entry.depth() == 0 || is_source(entry.path())).map(DirEntry::into_path);
    sources.filter_map(|path| fs::read(&path).ok().map(|bytes| (path, bytes))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn workspace() -> (tempfile::TempDir, PathBuf, Saves) {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join("raft/src/election/mod.rs");
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, "old").unwrap();
        let saves = Saves::of(root.path(), root.path().join("lab"));
        (root, file, saves)
    }

    fn count(saves: &mut Saves) -> usize {
        (0..4).filter(|_| saves.look()).count()
    }

    #[test]
    fn a_save_is_noticed_once_even_if_size_and_time_stay_the_same() {
        let (root, file, mut saves) = workspace();
        let time = fs::metadata(&file).unwrap().modified().unwrap();
        fs::write(&file, "new").unwrap();
        fs::File::options().write(true).open(&file).unwrap().set_modified(time).unwrap();
        assert_eq!(count(&mut saves), 1);
        fs::write(root.path().join("raft/Cargo.toml"), "").unwrap();
        assert_eq!(count(&mut saves), 1);
        fs::remove_file(&file).unwrap();
        assert_eq!(count(&mut saves), 1);
    }

    #[test]
    fn a_file_outside_src_is_watched_once_the_compiler_has_read_it() {
        let (root, _, mut saves) = workspace();
        let included = root.path().join("raft/flags.in");
        fs::write(&included, "old").unwrap();
        fs::write(root.path().join("lab.d"), "lab: raft/src/../flags.in\n").unwrap();
        assert_eq!(count(&mut saves), 0, "a build is no save");
        fs::write(&included, "new").unwrap();
        assert_eq!(count(&mut saves), 1);
    }

    #[test]
    fn a_save_by_renaming_counts_when_it_is_complete() {
        let (_root, file, mut saves) = workspace();
        fs::rename(&file, file.with_extension("rs~")).unwrap();
        assert!(!saves.look());
        fs::write(&file, "new").unwrap();
        assert_eq!(count(&mut saves), 1);
    }

    #[test]
    fn the_files_of_editors_and_a_save_without_a_change_are_ignored() {
        let (_root, file, mut saves) = workspace();
        for name in [".mod.rs.swp", ".#mod.rs", "#mod.rs#", "mod.rs~", "4913", "mod.rs"] {
            fs::write(file.with_file_name(name), "old").unwrap();
        }
        assert_eq!(count(&mut saves), 0);
    }
}
