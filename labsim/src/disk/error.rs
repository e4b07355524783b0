//! Defines `OpenError`, which says why a folder cannot be opened as a disk.

use std::path::PathBuf;
use std::{fmt, io};

/// Why [`Disk::open`](super::Disk::open) has failed. No data in the folder was changed.
#[derive(Debug)]
#[non_exhaustive]
pub enum OpenError {
    /// The operating system has reported an error.
    Io {
        /// The file or folder that the failed operation used.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// Another process has the folder open, or another `Disk` of this process has.
    InUse {
        /// The path of the lock file, which the disk's current user holds.
        file: PathBuf,
        /// The id of the process that holds the lock, if the lock file has it.
        process: Option<u32>,
    },
    /// Data that was synced is missing, or has changed.
    Damaged {
        /// The damaged file.
        file: PathBuf,
        /// The offset up to which the file is known to be intact.
        at: u64,
    },
    /// The folder was written by a later release, in a format that this release cannot read.
    Newer {
        /// The path of the journal file.
        file: PathBuf,
        /// The version of the journal's format.
        version: u32,
    },
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io { path, error } => write!(f, "{}: {error}", path.display()),
            Self::InUse { file, process } => {
                let by = process.map_or("another process".to_owned(), |process| format!("process {process}"));
                write!(f, "{} is locked by {by}; stop that process or use another folder", file.display())
            }
            Self::Damaged { file, at } => {
                let what = if file.exists() { format!("damaged at byte {at} or later") } else { "missing".to_owned() };
                write!(f, "{} is {what}, so synced data has been lost; nothing was changed", file.display())
            }
            Self::Newer { file, version } => write!(
                f,
                "{} has format {version}, but this release only reads formats up to {}; use the release that wrote it",
                file.display(),
                super::journal_format::VERSION
            ),
        }
    }
}

impl std::error::Error for OpenError {}
