//! Stores the large files ("blobs") of a folder-backed disk. Blobs are stored next to the journal and are not kept in
//! memory.
//!
//! A blob is written once, before any journal record refers to it, so writing it does not block other syncs.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use super::permissions;
use super::retry::DiskOperation;
use super::syncing::sync_contents;

/// A large file ("blob") is written and synced in chunks of this size. That keeps the disk's other syncs quick, because
/// a file system may make a sync wait for all unwritten data.
const CHUNK_BYTES: usize = 4 << 20;
const PREFIX: &str = "blob-";

/// The journal's reference to a blob: the number in its file name, its length and its checksum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct BlobId {
    pub(super) number: u64,
    pub(super) len: usize,
    pub(super) crc: u32,
}

/// A large file that is stored beside the journal. Dropping the `Blob` deletes the file, unless the journal refers to
/// it.
#[derive(Debug)]
pub(super) struct Blob {
    pub(super) id: BlobId,
    pub(super) path: PathBuf,
    is_referenced: AtomicBool,
}

impl Blob {
    /// Returns a handle to the large file ("blob") with this id in `folder`. The file counts as in use by the disk's
    /// journal, so dropping the handle does not delete it.
    pub(super) fn referenced(folder: &Path, id: BlobId) -> Self {
        Self { id, path: folder.join(format!("{PREFIX}{:016x}", id.number)), is_referenced: AtomicBool::new(true) }
    }

    /// Returns true if the path's file name has the form of a blob's name.
    pub(super) fn is_blob_path(path: &Path) -> bool {
        let number = path.file_name().and_then(|name| name.to_str()?.strip_prefix(PREFIX));
        number.is_some_and(|number| number.len() == 16 && u64::from_str_radix(number, 16).is_ok())
    }

    /// Writes a new blob, and syncs its contents.
    pub(super) fn write(folder: &Path, parts: &[&[u8]]) -> io::Result<Self> {
        let mut blob = Self::referenced(folder, BlobId { number: rand::random(), len: 0, crc: 0 });
        let mut file = permissions::writing().create_new(true).open(&blob.path)?;
        blob.set_referenced(false);
        let mut hasher = crc32fast::Hasher::new();
        for chunk in parts.iter().flat_map(|part| part.chunks(CHUNK_BYTES)) {
            file.write_all(chunk)?;
            sync_contents(&file)?;
            hasher.update(chunk);
            blob.id.len += chunk.len();
        }
        blob.id.crc = hasher.finalize();
        Ok(blob)
    }

    pub(super) fn set_referenced(&self, is_referenced: bool) {
        self.is_referenced.store(is_referenced, Ordering::Relaxed);
    }

    /// Returns true if the blob's file exists, and has the length and the checksum that it was written with.
    pub(super) fn is_intact(&self) -> io::Result<bool> {
        if !self.path.try_exists()? {
            return Ok(false);
        }
        let mut file = BufReader::with_capacity(CHUNK_BYTES, File::open(&self.path)?);
        let mut hasher = crc32fast::Hasher::new();
        let mut len = 0;
        while let chunk @ [_, ..] = file.fill_buf()? {
            hasher.update(chunk);
            len += chunk.len();
            file.consume(CHUNK_BYTES);
        }
        Ok((len, hasher.finalize()) == (self.id.len, self.id.crc))
    }

    /// Reads the blob's contents. Returns `None` if they have changed since they were written.
    pub(super) fn read_verified(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(Some(fs::read(&self.path)?).filter(|bytes| crc32fast::hash(bytes) == self.id.crc))
    }

    pub(super) fn read(&self) -> Vec<u8> {
        let bytes = DiskOperation::Read.retry(&self.path, || self.read_verified());
        bytes.unwrap_or_else(|| panic!("{} has changed since it was written", self.path.display()))
    }
}

impl Drop for Blob {
    fn drop(&mut self) {
        if !*self.is_referenced.get_mut() {
            let path = std::mem::take(&mut self.path);
            // Deleting a large file is slow, so do it in the background. If that fails, the next `open` removes the
            // file.
            let _ = std::thread::Builder::new().spawn(move || fs::remove_file(path));
        }
    }
}
