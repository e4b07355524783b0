//! Remembers the most recent failure, which `lab debug` opens if it gets no arguments.
//!
//! The process that reports a failure records it, because a worker that hangs or crashes cannot.

use std::path::{Path, PathBuf};
use std::{fs, io, process};

use parking_lot::Mutex;

use crate::run::paths::latest_failure_file;
use crate::run::sources::root;
use crate::run::{Report, hand_in};

/// Records the run of `report` as the most recent failure. Does nothing if the run passed.
pub(crate) fn record(report: &Report) {
    if report.run.failure().is_none() {
        return;
    }
    let Some(file) = prepared_file() else { return };
    // The report itself shows the full command, so a failed write is not worth a message.
    let _ = replace(&file, &report.command_arguments());
}

/// Replaces the contents of `file` in one step, because parallel tests and processes may fail at the same time.
fn replace(file: &Path, text: &str) -> io::Result<()> {
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock();
    let new = file.with_extension(process::id().to_string());
    fs::write(&new, text)?;
    fs::rename(new, file)
}

/// Creates the folder of the file that contains the failure's command-line arguments, and returns the file's path.
/// Returns `None` outside a workspace and during grading.
pub(crate) fn prepared_file() -> Option<PathBuf> {
    let file = root().filter(|_| !hand_in::is_graded())?.join(latest_failure_file());
    fs::create_dir_all(file.parent()?).ok()?;
    Some(file)
}

/// Returns the command-line arguments that select the most recent failure, quoted as in a shell.
pub(crate) fn arguments() -> Option<String> {
    fs::read_to_string(root()?.join(latest_failure_file())).ok()
}
