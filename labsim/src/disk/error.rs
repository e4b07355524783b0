//! Defines `OpenError`, which describes why a folder could not be opened as a disk.

use std::path::PathBuf;
use std::{fmt, io};

/// An error returned by [`Disk::open`](super::Disk::open). The data in the folder is unchanged.
#[derive(Debug)]
#[non_exhaustive]
pub enum OpenError {
    /// The operating system reported an error.
    Io {
        /// The file or folder that the failed operation used.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// The folder is already in use by another process, or by another `Disk` in this process.
    InUse {
        /// The path of the lock file, which the disk's current user holds.
        file: PathBuf,
        /// The id of the process that holds the lock, if it is recorded in the lock file.
        process: Option<u32>,
    },
    /// Synced data is missing or corrupt.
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
