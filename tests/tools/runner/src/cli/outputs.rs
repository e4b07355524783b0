//! Defines the kinds of files that commands write to paths of the user's choice, and opens pages in a browser.

use std::path::{Path, PathBuf};

use labsim::text::decode_lossy;
use plumbing::output_file::{FileKind, OutputFile};

use super::{print, workspace};
use crate::run::paths::page_of;

pub(super) const EVENTS: FileKind = FileKind::new("an event file", |head| {
    let head = decode_lossy(head);
    head.trim_start().starts_with("{\"version\":") && head.contains("\"fingerprint\":") && head.contains("\"test\":")
});
pub(super) const SAVED_RUN: FileKind = FileKind::new("a saved run", |head| {
    let head = decode_lossy(head);
    head.lines().find(|line| !line.is_empty() && !line.starts_with('#')).is_some_and(|it| it.starts_with("labsim run,"))
});
/// An HTML run page, recognized by its title. Earlier releases used the second title.
const PAGE: FileKind = FileKind::new("a run page", |head| {
    let head = decode_lossy(head);
    ["<title>Raftlab run</title>", "<title>A run of the labs</title>"].iter().any(|title| head.contains(title))
});

/// Returns the file for the HTML page, or `None` if neither `--html` nor `--open` (`is_opened`) was given. The path is
/// `html`, or else a default made from `name`. `other_files` are the other inputs and outputs of the command.
pub(super) fn page(
    html: Option<PathBuf>,
    is_opened: bool,
    name: &str,
    other_files: &[&Path],
) -> Result<Option<OutputFile>, String> {
    let path = match html {
        Some(path) => path,
        None if !is_opened => return Ok(None),
        None => {
            let root = workspace().map_err(|_| "no workspace to save the page in; add --html FILE")?;
            let path = root.join(page_of(name));
            // If the folder cannot be created, `OutputFile::new` reports the error.
            let _ = path.parent().map(std::fs::create_dir_all);
            path
        }
    };
    let page = OutputFile::new(path, PAGE, other_files)?;
    if is_opened && page.is_standard_output() {
        return Err("--open cannot show a page that goes to standard output; use --html FILE".to_owned());
    }
    Ok(Some(page))
}

/// Returns true if one of the `files` is standard output, or if the command prints a log there. Its other text must then go
/// to standard error.
pub(super) fn is_stdout_taken(files: &[&Option<OutputFile>], prints_log: bool) -> Result<bool, String> {
    let files = files.iter().copied().flatten().filter(|file| file.is_standard_output());
    match files.count() + usize::from(prints_log) {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err("only one of --log, --ndjson and --html can write to standard output; name a file instead".to_owned()),
    }
}

/// Prints a command's verdict, on standard error if its output `file` takes standard output.
pub(super) fn print_beside(file: Option<&OutputFile>, verdict: &str) {
    if file.is_some_and(OutputFile::is_standard_output) { eprint!("{verdict}") } else { print(verdict) }
}

pub(super) fn show(page: &OutputFile) {
    // The library's error is only a debug dump of the launcher and its exit status, so it is not printed.
    if open::that_detached(page.path()).is_err() {
        eprintln!("note: could not start a browser; open {} manually", page.path().display());
    }
}
