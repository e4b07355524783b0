//! Writes the copy of the student's crates that has the probes, and remembers the probes that do not compile.
//!
//! Cargo watches the copy, so a file is written only if its text changes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};

use plumbing::build_output::normalized;
use plumbing::listing_request::Request;
use walkdir::WalkDir;

use crate::probe::{Index, Kind, Probe};
use crate::source::{Source, Sources};
use crate::unwritable;

/// A cache of the probes that do not compile, by a hash of the code that they depend on. It may be deleted.
const DROPPED_FILE: &str = "dropped.json";

/// Returns the folder that mirrors the root of the workspace.
pub(crate) fn folder(request: &Request) -> PathBuf {
    request.folder.join("copy")
}

/// Returns the folders of the crates that have probes, from the root of the workspace.
pub(crate) fn crates(sources: &Sources) -> BTreeSet<&str> {
    sources.0.iter().filter_map(Source::crate_folder).collect()
}

/// Brings the copy up to date, and returns true if it has written any file. Besides `src`, the copy has the other files
/// that a crate may include.
pub(crate) fn write(request: &Request, sources: &Sources) -> Result<bool, String> {
    let copy = folder(request);
    let probed = BTreeMap::from_iter(sources.0.iter().map(|source| (Path::new(&source.path), source)));
    let mut has_written = false;
    let mirror = |folder: &str| {
        let wanted = files_of(&request.root, folder);
        for stale in files_of(&copy, folder).difference(&wanted) {
            fs::remove_file(copy.join(stale))?;
        }
        for path in with_named_files(&request.root, wanted) {
            let text = probed.get(&*path).map(|source| source.probed().text.into_bytes());
            // A file that cannot be read is not part of the ordinary build either.
            let Some(bytes) = text.or_else(|| fs::read(request.root.join(&path)).ok()) else { continue };
            has_written |= write_if_changed(&copy.join(path), &bytes)?;
        }
        Ok(())
    };
    crates(sources).into_iter().try_for_each(mirror).map_err(|error| unwritable(&copy, &error))?;
    Ok(has_written)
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

/// Adds the files of the workspace whose relative paths are string literals in one of the Rust `files`, as in
/// `include_str!` and `#[path]`. A module that is named so comes with the files in which its submodules may be.
fn with_named_files(root: &Path, mut files: BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
    let is_rust = |path: &Path| path.extension().is_some_and(|extension| extension == "rs");
    let mut due = Vec::from_iter(files.iter().cloned());
    while let Some(file) = due.pop() {
        let text = fs::read_to_string(root.join(&file)).ok().filter(|_| is_rust(&file)).unwrap_or_default();
        let modules = text.split("mod ").skip(1).filter_map(|rest| rest.lines().next()?.split_once(';').map(|it| it.0));
        let modules = modules.flat_map(|name| {
            let own_folder = file.file_stem().unwrap_or_default().to_string_lossy();
            [format!("{name}.rs"), format!("{name}/mod.rs")].map(|path| [format!("{own_folder}/{path}"), path])
        });
        let literals = text.split('"').filter(|text| text.contains('.') && !text.contains('\n')).map(str::to_owned);
        for name in literals.chain(modules.flatten()) {
            let path = normalized(&file.with_file_name(name));
            let is_inside = path.is_relative() && !path.starts_with("..");
            if is_inside && root.join(&path).is_file() && files.insert(path.clone()) {
                due.push(path);
            }
        }
    }
    files
}

fn write_if_changed(path: &Path, bytes: &[u8]) -> io::Result<bool> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(false);
    }
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, bytes).map(|()| true)
}

/// The probes that failed to compile in earlier builds.
pub(crate) struct Dropped {
    path: PathBuf,
    /// Each file's hash and its dropped probes, by its path.
    files: BTreeMap<String, (u64, BTreeSet<Index>)>,
}

impl Dropped {
    /// Drops the probes that have failed before, unless their file has changed since, or a declaration in any file.
    pub(crate) fn restore(request: &Request, sources: &mut Sources) -> Self {
        let path = request.folder.join(DROPPED_FILE);
        let stored = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let mut dropped = Self { path, files: stored.unwrap_or_default() };
        let mut declarations = DefaultHasher::new();
        sources.0.iter().for_each(|source| declarations_of(source).hash(&mut declarations));
        for source in &mut sources.0 {
            let mut hasher = declarations.clone();
            source.probed().text.hash(&mut hasher);
            let known = dropped.files.entry(source.path.clone()).or_default();
            if known.0 != hasher.finish() {
                *known = (hasher.finish(), BTreeSet::new());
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

/// Returns the parts of a file's text that are outside the bodies of its functions.
fn declarations_of(source: &Source) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for Probe { kind, code, .. } in &source.probes {
        if matches!(kind, Kind::Function { .. }) && code.start >= start {
            let body = source.text[code.clone()].find('{').map_or(code.end, |brace| code.start + brace);
            parts.push(&source.text[start..body]);
            start = code.end;
        }
    }
    parts.push(&source.text[start..]);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources(files: &[(&str, &str)]) -> Sources {
        Sources((0..).zip(files).map(|(position, (path, text))| Source::new(position, path, text).unwrap()).collect())
    }

    #[test]
    fn a_dropped_probe_returns_when_a_declaration_changes_in_another_file() {
        let folder = tempfile::tempdir().unwrap();
        let request = Request { folder: folder.path().to_owned(), ..Request::default() };
        let is_dropped_with = |other: &str| {
            let mut sources = sources(&[("a/src/a.rs", "fn f() { g(id); }"), ("a/src/b.rs", other)]);
            let dropped = Dropped::restore(&request, &mut sources);
            let was_dropped = !sources.0[0].dropped.insert(2);
            dropped.store(&sources);
            was_dropped
        };
        assert!(!is_dropped_with("struct Id; fn g() { 1 }"));
        assert!(is_dropped_with("struct Id; fn g() { 2 }"));
        assert!(!is_dropped_with("#[derive(Copy)] struct Id; fn g() { 2 }"));
    }

    #[test]
    fn a_module_from_another_folder_is_copied_with_its_submodules() {
        let root = tempfile::tempdir().unwrap();
        let lib = "#[path = \"../../shared/util.rs\"]\nmod util;";
        let files = [
            ("a/src/lib.rs", lib),
            ("shared/util.rs", "pub mod inner;"),
            ("shared/inner.rs", ""),
            ("shared/other.rs", ""),
        ];
        for (path, text) in files {
            write_if_changed(&root.path().join(path), text.as_bytes()).unwrap();
        }
        let request = Request { root: root.path().to_owned(), folder: root.path().join("lines"), ..Request::default() };
        write(&request, &sources(&files[..1])).unwrap();
        assert_eq!(files.map(|(path, _)| folder(&request).join(path).exists()), [true, true, true, false]);
    }
}
