//! Appends the result of each finished run to the results file of `lab run`.
//!
//! The file stays locked while it is open, so that another command cannot resume the same sweep. Each line is written
//! immediately but is not synced, so it survives a process crash but may be lost in a power failure.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The results file of a running `lab run`, open for writing and locked.
#[derive(Debug)]
pub(in crate::cli) struct RecordWriter {
    path: PathBuf,
    file: File,
}

impl RecordWriter {
    /// Creates a new results file, locks it against other commands, and writes `first_line`, which lists the planned
    /// runs.
    pub(super) fn begin(path: PathBuf, first_line: &str) -> std::io::Result<Self> {
        let file = open_locked(&path, File::options().create_new(true))?;
        let mut writer = Self { path, file };
        writer.add(first_line)?;
        Ok(writer)
    }

    /// Opens the results file of an interrupted `lab run`. Fails if another command is still writing it.
    pub(in crate::cli) fn open(path: &Path) -> Result<Self, String> {
        let file = open_locked(path, &mut File::options()).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => {
                format!(
                    "{} belongs to a sweep that is still running; wait for it to finish, or stop it",
                    path.display()
                )
            }
            _ => format!("{}: {error}", path.display()),
        })?;
        Ok(Self { path: path.to_owned(), file })
    }

    /// Truncates the file at offset `end`, which drops an incomplete last line, and prepares to append there.
    pub(in crate::cli) fn resume_after(&mut self, end: u64) -> std::io::Result<()> {
        self.file.set_len(end)?;
        let mut last = [0];
        self.file.seek(SeekFrom::Start(end.saturating_sub(1)))?;
        self.file.read_exact(&mut last)?;
        if last != *b"\n" {
            writeln!(self.file)?; // The final newline is missing, for example after a manual edit.
        }
        Ok(())
    }

    pub(in crate::cli) fn add(&mut self, line: &str) -> std::io::Result<()> {
        self.file.write_all(format!("{line}\n").as_bytes())
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the results file's name for the command line, such as `12`;
    /// [`SweepStore::find`](super::SweepStore::find) accepts it.
    pub(in crate::cli) fn name(&self) -> String {
        self.path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Opens a file as its only writer. Fails with `WouldBlock` if it has another writer.
#[cfg(not(windows))]
fn open_locked(path: &Path, options: &mut OpenOptions) -> std::io::Result<File> {
    let file = options.read(true).write(true).open(path)?;
    // Some file systems do not support locking. There, resuming a sweep that is still running executes its runs twice.
    match file.try_lock() {
        Err(std::fs::TryLockError::WouldBlock) => Err(ErrorKind::WouldBlock.into()),
        _ => Ok(file),
    }
}

/// Opens a file as its only writer. Fails with `WouldBlock` if it has another writer. On Windows, a file lock would
/// also block readers, even in this process, so the file is instead opened without write sharing.
#[cfg(windows)]
fn open_locked(path: &Path, options: &mut OpenOptions) -> std::io::Result<File> {
    use std::os::windows::fs::OpenOptionsExt;

    const FILE_SHARE_READ: u32 = 1;
    const FILE_SHARE_DELETE: u32 = 4;
    const ERROR_SHARING_VIOLATION: i32 = 32;
    let file = options.read(true).write(true).share_mode(FILE_SHARE_READ | FILE_SHARE_DELETE).open(path);
    file.map_err(|error| match error.raw_os_error() {
        Some(ERROR_SHARING_VIOLATION) => ErrorKind::WouldBlock.into(),
        _ => error,
    })
}
