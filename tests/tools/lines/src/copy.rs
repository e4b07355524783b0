//! Writes the copy of the student's crates that has the probes, and remembers the probes that do not compile.
//!
//! Cargo watches the copy, so a file is written only if its text changes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Component, Path, PathBuf};

use walkdir::WalkDir;

use crate::probe::Index;
use crate::request::Request;
use crate::source::{Source, Sources};
use crate::unwritable;

/// A cache of the probes that do not compile, by the hash of a file's text with all of its probes. It may be deleted.
const DROPPED_FILE: &str = "dropped.json";

/// Returns the folder that mirrors the root of the workspace.
pub(crate) fn folder(request: &Request) -> PathBuf {
    request.folder.join("copy")
}

/// Returns the folders of the crates that have probes, from the root of the workspace.
pub(crate) fn crates(sources: &Sources) -> BTreeSet<&str> {
    sources.0.iter().filter_map(Source::crate_folder).collect()
}

/// Brings the copy up to date. Besides `src`, it has the other files that a crate may include.
pub(crate) fn write(request: &Request, sources: &Sources) -> Result<(), String> {
    let copy = folder(request);
    let probed = BTreeMap::from_iter(sources.0.iter().map(|source| (Path::new(&source.path), source)));
    let mirror = |folder: &str| {
        let wanted = files_of(&request.root, folder);
        for stale in files_of(&copy, folder).difference(&wanted) {
            fs::remove_file(copy.join(stale))?;
        }
        let named = sources.0.iter().filter(|source| source.crate_folder() == Some(folder));
        let named = Vec::from_iter(named.flat_map(|source| files_named_in(&request.root, source)));
        wanted.iter().chain(&named).try_for_each(|path| match probed.get(&**path) {
            Some(source) => write_if_changed(&copy.join(path), source.probed().text.as_bytes()),
            // A file that cannot be read is not part of the ordinary build either.
            None => {
                fs::read(request.root.join(path)).map_or(Ok(()), |bytes| write_if_changed(&copy.join(path), &bytes))
            }
        })
    };
    crates(sources).into_iter().try_for_each(mirror).map_err(|error| unwritable(&copy, &error))
}

/// Lists the files at the top of a crate and in its `src`, as paths from `root`. Hidden files are skipped.
fn files_of(root: &Path, folder: &str) -> BTreeSet<PathBuf> {
    let entries = WalkDir::new(root.join(folder)).follow_links(true).min_depth(1).into_iter().filter_entry(|entry| {
        let is_other_folder = entry.depth() == 1 && entry.file_type().is_dir() && entry.file_name() != "src";
        !is_other_folder && !entry.file_name().as_encoded_bytes().starts_with(b".")
    });
    let files = entries.flatten().filter(|entry| entry.file_type().is_file());
    files.filter_map(|file| Some(file.path().strip_prefix(root).ok()?.to_owned())).collect()
}

/// Lists the files of the workspace whose relative paths are string literals in `source`, as in `include_str!`.
fn files_named_in(root: &Path, source: &Source) -> Vec<PathBuf> {
    let resolve = |literal: &str| {
        let mut path = Path::new(&source.path).parent()?.to_owned();
        for part in Path::new(literal).components() {
            match part {
                Component::Normal(name) => path.push(name),
                Component::ParentDir if path.pop() => {}
                Component::CurDir => {}
                _ => return None,
            }
        }
        root.join(&path).is_file().then_some(path)
    };
    source.text.split('"').filter(|text| text.starts_with('.') && !text.contains('\n')).filter_map(resolve).collect()
}

fn write_if_changed(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, bytes)
}

/// The probes that failed to compile in earlier builds.
pub(crate) struct Dropped {
    path: PathBuf,
    /// Each file's hash and its dropped probes, by its path.
    files: BTreeMap<String, (u64, BTreeSet<Index>)>,
}

impl Dropped {
    /// Drops the probes that have failed before, in those of `sources` that have not changed since.
    pub(crate) fn restore(request: &Request, sources: &mut Sources) -> Self {
        let path = request.folder.join(DROPPED_FILE);
        let stored = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let mut dropped = Self { path, files: stored.unwrap_or_default() };
        for source in &mut sources.0 {
            let hash = hash_of(source);
            let known = dropped.files.entry(source.path.clone()).or_default();
            if known.0 != hash {
                *known = (hash, BTreeSet::new());
            }
            source.dropped = known.1.iter().copied().filter(|index| *index < source.probes.len()).collect();
        }
        dropped
    }

    /// Stores the probes that are dropped from `sources`. If that fails, the next build only takes longer.
    pub(crate) fn store(mut self, sources: &Sources) {
        for source in &sources.0 {
            self.files.entry(source.path.clone()).or_default().1.clone_from(&source.dropped);
        }
        let _ = serde_json::to_vec(&self.files).map(|bytes| fs::write(&self.path, bytes));
    }
}

fn hash_of(source: &Source) -> u64 {
    let mut hasher = DefaultHasher::new();
    source.probed().text.hash(&mut hasher);
    hasher.finish()
}
