//! Appends the results of a running sweep to its record file.
//!
//! The file is locked meanwhile, so that no other command continues the sweep. An added line is on disk at once, unless
//! the power fails.

use std::fs::{File, TryLockError};
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The open and locked record file of a running sweep.
#[derive(Debug)]
pub(in crate::cli) struct RecordWriter {
    path: PathBuf,
    file: File,
}

impl RecordWriter {
    /// Begins a record in a new file.
    pub(super) fn begin(path: PathBuf, file: File, first_line: &str) -> std::io::Result<Self> {
        // Some file systems have no locks. Then a command that resumes a running sweep makes its runs twice.
        let _ = file.try_lock();
        let mut writer = Self { path, file };
        writer.add(first_line)?;
        Ok(writer)
    }

    /// Opens the record of a sweep that was stopped, unless another command is writing it.
    pub(in crate::cli) fn open(path: &Path) -> Result<Self, String> {
        let file = File::options().read(true).write(true).open(path);
        let file = file.map_err(|error| format!("{}: {error}", path.display()))?;
        if let Err(TryLockError::WouldBlock) = file.try_lock() {
            return Err(format!("{} is of a sweep that still runs; wait until it is over, or stop it", path.display()));
        }
        Ok(Self { path: path.to_owned(), file })
    }

    /// Truncates the file at offset `end`, which drops an incomplete last line, and prepares to append there.
    pub(in crate::cli) fn resume_after(&mut self, end: u64) -> std::io::Result<()> {
        self.file.set_len(end)?;
        let mut last = [0];
        self.file.seek(SeekFrom::Start(end.saturating_sub(1)))?;
        self.file.read_exact(&mut last)?;
        if last != *b"\n" {
            writeln!(self.file)?; // Somebody has edited it.
        }
        Ok(())
    }

    /// Adds a line.
    pub(in crate::cli) fn add(&mut self, line: &str) -> std::io::Result<()> {
        self.file.write_all(format!("{line}\n").as_bytes())
    }

    /// Returns the path of the record.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the record's name on the command line, which [`SweepStore::find`](super::SweepStore::find) accepts.
    pub(in crate::cli) fn name(&self) -> String {
        self.path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}
