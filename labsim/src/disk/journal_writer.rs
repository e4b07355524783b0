//! Appends to, replaces and truncates the journal file of a folder-backed disk.
//!
//! The file format is defined in `journal_format.rs`.

use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use super::journal_format::{self, End};
use super::permissions;
use super::retry::DiskOperation;
use super::syncing::{sync_contents, sync_file, sync_folder};

pub(super) const JOURNAL: &str = "journal";
/// The file name of a new journal while it is being written.
pub(super) const NEXT_JOURNAL: &str = "journal.next";
/// The name prefix of the numbered files that preserve bytes truncated from the journal.
const CUT_JOURNAL: &str = "journal.cut-";
/// The journal file is extended with this many zero bytes at a time, because a sync is faster if the file's length does
/// not change.
const GROWTH_BYTES: usize = 256 << 10;

#[derive(Debug)]
pub(super) struct Writer {
    file: File,
    end: End,
    /// The length of the file. All bytes from `end` onward are zero.
    len: usize,
}

impl Writer {
    /// Opens the journal for appending and truncates it at `end`. Also syncs the existing records, in case the previous
    /// process was killed before it could do so.
    pub(super) fn resume(folder: &Path, journal: &[u8], end: End) -> io::Result<Self> {
        let mut file = File::options().write(true).open(folder.join(JOURNAL))?;
        file.set_len(end.at as u64)?;
        // Rewrite the last record. After a failed sync, it may exist only in the page cache, yet be marked as clean.
        DiskOperation::Sync.retry(folder, || {
            file.seek(SeekFrom::Start(end.last_at as u64)).and_then(|_| file.write_all(&journal[end.last_at..end.at]))
        });
        sync_file(&file)?;
        sync_folder(folder)?;
        Ok(Self { file, end, len: end.at })
    }

    /// Creates a journal that contains only `changes`, replacing any existing journal.
    pub(super) fn create(folder: &Path, salt: u32, changes: &[u8]) -> io::Result<Self> {
        let (header, mut end) = journal_format::header(salt);
        let mut file = permissions::writing().create(true).truncate(true).open(folder.join(NEXT_JOURNAL))?;
        let written = file.write_all(&header).and_then(|()| file.write_all(&end.record(changes)));
        // On failure, empty the file, so that a partial journal does not use up the remaining disk space.
        written.and_then(|()| sync_file(&file)).inspect_err(|_| _ = file.set_len(0))?;
        fs::rename(folder.join(NEXT_JOURNAL), folder.join(JOURNAL))?;
        sync_folder(folder)?;
        Ok(Self { file, end, len: end.at })
    }

    pub(super) fn salt(&self) -> u32 {
        self.end.salt
    }

    /// Returns how many bytes of the journal file are in use, without the zeros that are preallocated at its end.
    pub(super) fn bytes(&self) -> usize {
        self.end.at
    }

    /// Appends a record with `changes` to the journal, and syncs it. After an error, the next call writes the whole
    /// record again, because the OS may have dropped the pages that it could not write.
    pub(super) fn append(&mut self, changes: &[u8]) -> io::Result<()> {
        let mut end = self.end;
        let mut bytes = end.record(changes);
        if end.at > self.len {
            bytes.resize(bytes.len() + GROWTH_BYTES, 0);
        }
        self.file.seek(SeekFrom::Start(self.end.at as u64))?;
        self.file.write_all(&bytes)?;
        sync_contents(&self.file)?;
        self.len = self.len.max(self.end.at + bytes.len());
        self.end = end;
        Ok(())
    }
}

/// Durably saves bytes that are about to be truncated from the journal to a new file, and returns its path.
pub(super) fn save_truncated_bytes(folder: &Path, bytes: &[u8]) -> PathBuf {
    let mut path = folder.join(format!("{CUT_JOURNAL}1"));
    for number in 2.. {
        if path.symlink_metadata().is_err() {
            break;
        }
        path.set_file_name(format!("{CUT_JOURNAL}{number}"));
    }
    DiskOperation::Sync.retry(folder, || {
        let mut file = permissions::writing().create_new(true).open(&path)?;
        let written = file.write_all(bytes).and_then(|()| sync_file(&file)).and_then(|()| sync_folder(folder));
        written.inspect_err(|_| _ = fs::remove_file(&path))
    });
    path
}
