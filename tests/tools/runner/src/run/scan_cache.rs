//! Stores the results of scanning source files, so that a scan runs once per change instead of once per process.
//!
//! A scan reads the workspace only through [`Inputs`], which records a digest of everything that it returns. A stored
//! result is used only if every input still has the same contents; modification times are not trusted. A checksum
//! covers the entry and the version of the scan, so a damaged or outdated entry is a cache miss. The same is true of
//! an entry that another process is still writing.

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};

use grading::student::digest_of;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{paths, submission};

/// The cache's folder in the target folder. The number is the version of the format.
const FOLDER: &str = "lab-cache-1";

/// Reads files for a scan, and records what the scan depends on. Paths are relative to the workspace root.
pub(crate) struct Inputs<'a> {
    root: &'a Path,
    seen: RefCell<Vec<(Input, Option<u64>)>>,
}

#[derive(Serialize, Deserialize)]
enum Input {
    File(PathBuf),
    Folder(PathBuf),
}

#[derive(Serialize, Deserialize)]
struct Entry<T> {
    /// Each input with its digest, or with `None` if it could not be read.
    inputs: Vec<(Input, Option<u64>)>,
    result: T,
}

/// Returns the result of `scan` for the workspace at `root`, from the entry `name` if that is still valid.
///
/// `version` must identify the scan's code and arguments.
pub(crate) fn cached<T: Serialize + DeserializeOwned>(
    root: &Path,
    name: &str,
    version: &str,
    scan: impl FnOnce(&Inputs) -> T,
) -> T {
    // The grader's sandbox would blame the submission for an attempt to write a file.
    if submission::is_graded() {
        return scan(&Inputs::new(root));
    }
    let folder = root.join(paths::lab_folder()).with_file_name(FOLDER);
    cached_in(&folder.join(name.replace(std::path::is_separator, "-")), root, version, scan)
}

fn cached_in<T: Serialize + DeserializeOwned>(
    file: &Path,
    root: &Path,
    version: &str,
    scan: impl FnOnce(&Inputs) -> T,
) -> T {
    if let Some(entry) = Entry::load(file, version).filter(|entry| entry.is_current(root)) {
        return entry.result;
    }
    let inputs = Inputs::new(root);
    let result = scan(&inputs);
    let entry = Entry { inputs: inputs.seen.into_inner(), result };
    let _ = entry.store(file, version); // In a read-only workspace, every process scans.
    entry.result
}

impl<'a> Inputs<'a> {
    fn new(root: &'a Path) -> Self {
        Self { root, seen: RefCell::default() }
    }

    pub(crate) fn read(&self, file: impl Into<PathBuf>) -> Option<String> {
        self.record(Input::File(file.into()))
    }

    /// Returns the sorted paths of a folder's entries, or `None` if it is not a readable folder.
    pub(crate) fn list(&self, folder: &Path) -> Option<Vec<PathBuf>> {
        let names = self.record(Input::Folder(folder.to_owned()))?;
        Some(names.split_terminator('/').map(|name| folder.join(name)).collect())
    }

    fn record(&self, input: Input) -> Option<String> {
        let contents = input.contents(self.root);
        self.seen.borrow_mut().push((input, contents.as_deref().map(digest)));
        contents
    }
}

impl Input {
    /// Returns the text of a file, or the names in a folder, separated by slashes.
    fn contents(&self, root: &Path) -> Option<String> {
        match self {
            Self::File(file) => fs::read_to_string(root.join(file)).ok(),
            Self::Folder(folder) => {
                let entries = fs::read_dir(root.join(folder)).ok()?.flatten();
                let mut names = Vec::from_iter(entries.filter_map(|entry| entry.file_name().into_string().ok()));
                names.sort();
                Some(names.join("/"))
            }
        }
    }
}

impl<T: Serialize + DeserializeOwned> Entry<T> {
    fn load(file: &Path, version: &str) -> Option<Self> {
        let text = fs::read_to_string(file).ok()?;
        let (_, json) = text.split_once('\n').filter(|(stored, json)| *stored == checksum(version, json))?;
        serde_json::from_slice(json.as_bytes()).ok()
    }

    fn store(&self, file: &Path, version: &str) -> std::io::Result<()> {
        let json = serde_json::to_string(self)?;
        file.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(file, format!("{}\n{json}", checksum(version, &json)))
    }

    fn is_current(&self, root: &Path) -> bool {
        self.inputs.iter().all(|(input, stored)| input.contents(root).as_deref().map(digest) == *stored)
    }
}

fn checksum(version: &str, json: &str) -> String {
    format!("{:016x}", digest(&format!("{version}\n{json}")))
}

fn digest(text: &str) -> u64 {
    digest_of(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Concatenates the files in `src` and the file `extra`. Also returns whether the scan had to run.
    fn scan(root: &Path, version: &str) -> (String, bool) {
        let mut has_run = false;
        let text = cached_in(&root.join("cache/entry"), root, version, |inputs| {
            has_run = true;
            let files = inputs.list(Path::new("src")).unwrap().into_iter().chain(["extra".into()]);
            files.filter_map(|file| inputs.read(file)).collect()
        });
        (text, has_run)
    }

    fn workspace() -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("src")).unwrap();
        fs::write(root.path().join("src/a"), "a").unwrap();
        root
    }

    #[track_caller]
    fn assert_scanned_once(root: &Path, version: &str, expected: &str) {
        assert_eq!(scan(root, version), (expected.to_owned(), true));
        assert_eq!(scan(root, version), (expected.to_owned(), false));
    }

    #[test]
    fn each_change_causes_exactly_one_scan() {
        let workspace = workspace();
        let root = workspace.path();
        assert_scanned_once(root, "1", "a");

        // This edit changes neither the size nor the modification time.
        let file = root.join("src/a");
        let modified = file.metadata().unwrap().modified().unwrap();
        fs::write(&file, "A").unwrap();
        fs::File::options().write(true).open(&file).unwrap().set_modified(modified).unwrap();
        assert_scanned_once(root, "1", "A");

        fs::write(root.join("src/b"), "b").unwrap();
        assert_scanned_once(root, "1", "Ab");
        fs::write(root.join("extra"), "x").unwrap();
        assert_scanned_once(root, "1", "Abx");
        fs::remove_file(file).unwrap();
        assert_scanned_once(root, "1", "bx");
        assert_scanned_once(root, "2", "bx");
    }

    #[test]
    fn an_entry_that_is_damaged_at_any_byte_is_replaced() {
        let workspace = workspace();
        let file = workspace.path().join("cache/entry");
        scan(workspace.path(), "1");
        let intact = fs::read(&file).unwrap();
        for position in 0..intact.len() {
            let mut flipped = intact.clone();
            flipped[position] ^= 1;
            for damaged in [&flipped, &intact[..position]] {
                fs::write(&file, damaged).unwrap();
                assert_scanned_once(workspace.path(), "1", "a");
            }
        }
    }

    #[test]
    fn a_cache_that_cannot_be_written_only_costs_time() {
        let workspace = workspace();
        fs::write(workspace.path().join("cache"), "not a folder").unwrap();
        assert_eq!(scan(workspace.path(), "1"), ("a".to_owned(), true));
    }
}
