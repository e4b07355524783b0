//! Collects a submission's files and packs them into a zip archive.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{MAIN_SEPARATOR, Path};

use course_config::SubmissionRules;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use rawzip::time::UtcDateTime;
use rawzip::{CompressionMethod, ZipArchiveWriter};
use walkdir::WalkDir;

use crate::workspace::Workspace;

/// The path of the submission archive within a workspace. Git ignores its folder.
pub(crate) const ZIP_FILE: &str = "target/hand-in.zip";
/// The modification time of every file in the archive: 2000-01-01, as a Unix timestamp.
const FILE_TIME: i64 = 946_684_800;

/// The files in the `src` folders of the student's crates, keyed by paths such as `raft/src/lib.rs`.
pub(crate) struct Submission(BTreeMap<String, Vec<u8>>);

impl Submission {
    /// Reads the submission. Files that are not allowed are skipped and reported in `errors`.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, or the submission is so large that the grader would reject it.
    pub(crate) fn read(workspace: &Workspace, errors: &mut Vec<String>) -> Result<Self, String> {
        let mut sizes = BTreeMap::new();
        for folder in workspace.crates() {
            list(&workspace.root, &format!("{folder}/src"), &mut sizes, errors)?;
        }
        check_limits(&sizes)?;
        let read = |path: String| match fs::read(workspace.root.join(&path)) {
            Ok(bytes) => Ok((path, bytes)),
            Err(error) => Err(format!("{path}: {error}")),
        };
        sizes.into_keys().map(read).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.0.contains_key(path)
    }

    pub(crate) fn text(&self, path: &str) -> Option<String> {
        self.0.get(path).map(|bytes| String::from_utf8_lossy(bytes).into_owned())
    }

    /// Writes the archive into the workspace at `root`, atomically replacing any existing archive.
    pub(crate) fn write(&self, root: &Path) -> Result<(), String> {
        plumbing::output_file::replace(&root.join(ZIP_FILE), |to| to.write_all(&self.zip().map_err(io::Error::other)?))
            .map_err(|error| format!("cannot write {ZIP_FILE}: {error}"))
    }

    /// Builds the archive. The output is reproducible: it depends on neither the time nor the operating system.
    fn zip(&self) -> Result<Vec<u8>, rawzip::Error> {
        let mut zip = ZipArchiveWriter::new(Vec::new());
        for (path, bytes) in &self.0 {
            let file = zip
                .new_file(path.as_str())
                .unix_permissions(0o100_644)
                .last_modified(UtcDateTime::from_unix(FILE_TIME));
            // Use deflate, because some zip readers accept a size that follows the contents only in deflate entries.
            // Disable compression to keep the output reproducible.
            let (mut entry, settings) = file.compression_method(CompressionMethod::DEFLATE).start()?;
            let mut writer = settings.wrap(DeflateEncoder::new(&mut entry, Compression::none()));
            writer.write_all(bytes)?;
            let (encoder, descriptor) = writer.finish()?;
            encoder.finish()?;
            entry.finish(descriptor)?;
        }
        zip.finish()
    }

    /// Returns a listing of the submission's files, grouped by folder.
    pub(crate) fn contents(&self) -> String {
        let mut folders = BTreeMap::<&str, String>::new();
        for (folder, name) in self.0.keys().filter_map(|path| path.rsplit_once('/')) {
            *folders.entry(folder).or_default() += &format!(" {name}");
        }
        let kib = self.0.values().map(Vec::len).sum::<usize>().div_ceil(1024);
        let lines: String = folders.iter().map(|(folder, names)| format!("  {folder}:{names}\n")).collect();
        format!("{ZIP_FILE} contains {} files ({kib} KiB):\n{lines}", self.0.len())
    }
}

/// Adds the size of each file below `folder` to `sizes`, skipping hidden files and editor backups.
fn list(root: &Path, folder: &str, sizes: &mut BTreeMap<String, u64>, errors: &mut Vec<String>) -> Result<(), String> {
    let shown = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_string_lossy().replace(MAIN_SEPARATOR, "/");
    let failed = |error: walkdir::Error| {
        let path = error.path().map_or(folder.to_owned(), shown);
        format!("{path}: {}", error.io_error().map_or(error.to_string(), io::Error::to_string))
    };
    let mut entries = WalkDir::new(root.join(folder)).follow_root_links(false).into_iter();
    while let Some(entry) = entries.next().transpose().map_err(failed)? {
        let path = shown(entry.path());
        let kind = entry.file_type();
        match entry.file_name().to_str().filter(|name| !name.contains(|char: char| char.is_control() || char == '\\')) {
            None => errors.push(format!(
                "the file name {:?} in {} cannot be stored in a zip archive; rename the file",
                entry.file_name(),
                entry.path().parent().map_or(String::new(), shown)
            )),
            Some(name) if name.starts_with(['.', '#']) || name.ends_with('~') => {}
            Some(_) if kind.is_dir() => continue,
            Some(_) if kind.is_file() => _ = sizes.insert(path, entry.metadata().map_err(failed)?.len()),
            Some(_) => {
                let kind = if kind.is_symlink() { "a link" } else { "not a regular file" };
                errors.push(format!(
                    "{path} is {kind} and cannot be submitted; replace it with a regular copy of the file"
                ));
            }
        }
        if kind.is_dir() {
            entries.skip_current_dir();
        }
    }
    Ok(())
}

fn check_limits(sizes: &BTreeMap<String, u64>) -> Result<(), String> {
    if sizes.values().sum::<u64>() > SubmissionRules::BYTES_MAX
        && let Some((largest, size)) = sizes.iter().max_by_key(|(_, size)| **size)
    {
        return Err(format!(
            "your submission exceeds the {} KiB limit, and its largest file is {largest} ({} KiB); move unneeded \
             files out of `src`",
            SubmissionRules::BYTES_MAX >> 10,
            size >> 10
        ));
    }
    let mut counts = BTreeMap::<&str, usize>::new();
    sizes
        .keys()
        .filter_map(|path| path.rsplit_once('/'))
        .for_each(|(folder, _)| *counts.entry(folder).or_default() += 1);
    match counts.into_iter().max_by_key(|(_, count)| *count) {
        Some((folder, count)) if sizes.len() > SubmissionRules::FILES_MAX => Err(format!(
            "a submission is limited to {} files, but yours contains {}, of which {count} are in {folder}; move \
             unneeded files out of `src`",
            SubmissionRules::FILES_MAX,
            sizes.len()
        )),
        _ => Ok(()),
    }
}
