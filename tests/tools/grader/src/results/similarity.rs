//! Exports sources for similarity checkers, as a folder for compare50 and as a single concatenated file for Dolos.
//!
//! Several shards may export the skeleton concurrently, so files are replaced atomically, and a file is deleted only if
//! it is not part of the new export.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

use plumbing::output_file::DRAFT_PREFIX;
use starter::Files;
use walkdir::{DirEntry, WalkDir};

use super::text;
use crate::files;

/// Writes `sources` both as `folder` and as the single file `joined`. Both paths are relative to `out/similarity`.
pub(super) fn export(out: &Path, folder: &str, joined: &str, sources: &Files) -> Result<(), String> {
    sources.keys().map(PathBuf::as_path).try_for_each(check_relative)?;
    let root = &out.join("similarity");
    let is_rust = |path: &Path| path.extension().is_some_and(|extension| extension == "rs");
    // A module's file can have any name, so only binary files are omitted. The checkers need valid UTF-8.
    let texts = sources.iter().filter(|(path, bytes)| is_rust(path) || !bytes.contains(&0));
    let mut texts =
        Vec::from_iter(texts.map(|(path, bytes)| (path, String::from_utf8_lossy(bytes).replace("\r\n", "\n"))));
    // Put non-Rust files last, so that they cannot disrupt the parsing of the Rust code.
    texts.sort_by_key(|(path, _)| !is_rust(path));

    let (folder, joined) = (root.join(folder), root.join(joined));
    let all = String::from_iter(texts.iter().map(|(path, source)| {
        format!("// ---- {}\n{}\n\n", text::line(&path.to_string_lossy()).replace('\\', "/"), source.trim_end())
    }));
    let mut wanted = BTreeMap::from_iter(texts.into_iter().map(|(path, source)| (folder.join(path), source)));
    if !wanted.is_empty() {
        wanted.insert(joined.clone(), all);
    }
    for path in [folder, joined] {
        remove_others(&path, &wanted).map_err(|error| format!("cannot replace {}: {error}", path.display()))?;
    }
    wanted.iter().try_for_each(|(path, source)| files::replace(path, source.as_bytes()))
}

/// Fails unless `path` is a relative path that stays inside the folder that it is joined to.
pub(super) fn check_relative(path: &Path) -> Result<(), String> {
    if path.file_name().is_some() && path.components().all(|component| matches!(component, Component::Normal(_))) {
        return Ok(());
    }
    Err(format!("{path:?} is not a path inside the export"))
}

/// Removes everything at or below `path` except the `wanted` files, their parent folders and the drafts of other shards.
/// Links are removed, and not followed.
fn remove_others(path: &Path, wanted: &BTreeMap<PathBuf, String>) -> io::Result<()> {
    let remove = |entry: DirEntry| {
        let path = entry.path();
        let is_draft = entry.file_name().to_string_lossy().starts_with(DRAFT_PREFIX);
        match entry.file_type() {
            kind if kind.is_dir() && wanted.keys().any(|file| file != path && file.starts_with(path)) => Ok(()),
            kind if kind.is_dir() => fs::remove_dir_all(path),
            kind if kind.is_file() && (is_draft || wanted.contains_key(path)) => Ok(()),
            _ => fs::remove_file(path),
        }
    };
    let entries = WalkDir::new(path).follow_root_links(false).contents_first(true).into_iter();
    let mut errors = entries.filter_map(|entry| entry.map_err(io::Error::from).and_then(remove).err());
    // Another shard may have removed an entry already.
    errors.find(|error| error.kind() != ErrorKind::NotFound).map_or(Ok(()), Err)
}
