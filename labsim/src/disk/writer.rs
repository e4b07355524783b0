//! The journal of a directory as a real file: appended to, replaced, and waited for while the disk is full.
//!
//! Boundary: system calls. The bytes are those of `journal.rs`.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::Path;
use std::time::Duration;

use super::Activity;
use super::journal::{self, End};
use crate::{note, watch};

pub(super) const JOURNAL: &str = "journal";
/// A journal that is not complete yet.
pub(super) const NEXT_JOURNAL: &str = "journal.next";
/// The file grows by this many zeros at a time: a sync is quicker if the file's length stays the same.
const GROWTH_BYTES: usize = 256 << 10;
/// How often a full disk is tried.
const RETRY: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(super) struct Writer {
    file: File,
    end: End,
    /// The file has zeros from `end` to here.
    len: usize,
}

impl Writer {
    /// Goes on after `end`, and cuts off what follows. A process that was killed may not have synced the rest.
    pub(super) fn resume(folder: &Path, journal: &[u8], end: End) -> io::Result<Self> {
        let mut file = File::options().write(true).open(folder.join(JOURNAL))?;
        file.set_len(end.at as u64)?;
        // After a failed sync the last record may be only in the cache, which takes it for written.
        with_room(folder, || {
            file.seek(SeekFrom::Start(end.last_at as u64)).and_then(|_| file.write_all(&journal[end.last_at..end.at]))
        });
        file.sync_all()?;
        sync_folder(folder)?;
        Ok(Self { file, end, len: end.at })
    }

    /// Puts a journal with only these changes in the place of the present one, if there is one.
    pub(super) fn create(folder: &Path, salt: u32, changes: &[u8]) -> io::Result<Self> {
        let (head, mut end) = journal::head(salt);
        let mut file = File::create(folder.join(NEXT_JOURNAL))?;
        file.write_all(&head)?;
        file.write_all(&end.record(changes))?;
        file.sync_all()?;
        fs::rename(folder.join(NEXT_JOURNAL), folder.join(JOURNAL))?;
        sync_folder(folder)?;
        Ok(Self { file, end, len: end.at })
    }

    pub(super) fn salt(&self) -> u32 {
        self.end.salt
    }

    /// The length of its records.
    pub(super) fn bytes(&self) -> usize {
        self.end.at
    }

    /// Adds a record, and syncs it. After an error, the next call writes all of it again: the system may have dropped
    /// the pages that it could not write.
    pub(super) fn append(&mut self, changes: &[u8]) -> io::Result<()> {
        let mut end = self.end;
        let mut bytes = end.record(changes);
        if end.at > self.len {
            bytes.resize(bytes.len() + GROWTH_BYTES, 0);
        }
        self.file.seek(SeekFrom::Start(self.end.at as u64))?;
        self.file.write_all(&bytes)?;
        self.file.sync_data()?;
        (self.len, self.end) = (self.len.max(self.end.at + bytes.len()), end);
        Ok(())
    }
}

/// Makes the names in a folder durable. Only Unix has a way to ask for that.
pub(super) fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) }
}

/// Repeats `write` until the disk has room for it.
///
/// # Panics
///
/// On any other error: what is on the disk is not known then.
pub(super) fn with_room<T>(folder: &Path, mut write: impl FnMut() -> io::Result<T>) -> T {
    const FULL: [ErrorKind; 3] = [ErrorKind::StorageFull, ErrorKind::QuotaExceeded, ErrorKind::FileTooLarge];
    let (folder, mut was_full) = (folder.display(), false);
    loop {
        match write() {
            Ok(written) if was_full => {
                note!("disk", "{folder} has room again");
                watch::publish(|| Activity::HasRoom);
                return written;
            }
            Ok(written) => return written,
            Err(error) if !FULL.contains(&error.kind()) => panic!("{folder} cannot be written: {error}"),
            Err(_) if was_full => std::thread::sleep(RETRY),
            Err(error) => {
                note!("disk", "{folder} is full: {error}; this write waits until you free some space");
                watch::publish(|| Activity::Full);
                was_full = true;
            }
        }
    }
}
