//! Stores a `Disk` in a real folder, as a journal of changes, separate files for large contents, and a lock file.
//!
//! A sync appends a single record that contains every change, so it is atomic across files. When most of the journal is
//! obsolete, the sync writes a new journal instead. All files except the large ones ("blobs") are also kept in memory.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

use super::journal_format::{self, Edit, End, Unreadable};
use super::journal_writer::{JOURNAL, NEXT_JOURNAL, Writer, save_truncated_bytes};
use super::large_files::Blob;
use super::retry::DiskOperation;
use super::syncing::{sync_folder, with_advice};
use super::{Activity, OpenError, permissions};
use crate::{note, watch};

const LOCK: &str = "lock";
/// The journal is compacted when its length exceeds `2 * size + SLACK_BYTES`, where `size` is the total size of the
/// files stored in it.
const SLACK_BYTES: usize = 16 << 20;
/// The minimum size at which `Disk::stage` writes contents to a separate file (a "blob"). Smaller contents stay in
/// memory and are written to the journal at the next sync.
const BLOB_BYTES_MIN: usize = 256 << 10;

/// The contents of one file of the disk: bytes in memory, or a reference to a large file ("blob") in the disk's folder.
#[derive(Clone, Debug)]
pub(super) enum Content {
    Bytes(Vec<u8>),
    Blob(Arc<Blob>),
}

pub(super) struct Directory {
    folder: PathBuf,
    /// The disk's id, which also serves as the salt for journal checksums.
    pub(super) id: u32,
    /// The contents of the files. This lock is never held during I/O.
    files: Mutex<Files>,
    /// The journal's writer, and the blobs that the journal refers to. This lock is held during a sync, and is taken
    /// before `files`.
    journal: Mutex<(Writer, Vec<Arc<Blob>>)>,
    /// True while a sync is writing. If that sync panics, the flag stays true and makes all later syncs fail, because
    /// the failed sync has lost other threads' writes too.
    is_unfinished: AtomicBool,
    /// The lock file. The operating system releases the lock no matter how this process exits.
    _lock: FolderLock,
}

/// A locked file that is explicitly unlocked on drop. Closing the file is not enough: if another thread is spawning a
/// child process, the child's copy of the descriptor would keep the lock held.
struct FolderLock(File);

impl Drop for FolderLock {
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

#[derive(Default)]
struct Files {
    contents: BTreeMap<String, Content>,
    /// For each file that was written since the last sync, the length of its unchanged prefix. The next sync has to
    /// write only the bytes after it.
    kept: BTreeMap<String, usize>,
    written: u64,
}

impl Content {
    fn len(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::Blob(blob) => blob.id.len,
        }
    }

    pub(super) fn into_bytes(self) -> Vec<u8> {
        match self {
            Self::Bytes(bytes) => bytes,
            Self::Blob(blob) => blob.read(),
        }
    }
}

impl Directory {
    pub(super) fn open(folder: &Path) -> Result<Self, OpenError> {
        create_folder(folder).map_err(io_error_at(folder))?;
        let lock = lock(&folder.join(LOCK))?;

        // Recover an existing disk, or create a new one. Blobs without a journal mean that the journal was lost.
        let listed = fs::read_dir(folder).and_then(|list| list.map(|entry| Ok(entry?.path())).collect());
        let listed: Vec<PathBuf> = listed.map_err(io_error_at(folder))?;
        let file = folder.join(JOURNAL);
        let (files, writer) = if listed.contains(&file) {
            recover(folder)?
        } else if listed.iter().any(|path| Blob::is_blob_path(path)) {
            return Err(OpenError::Damaged { file, at: 0 });
        } else {
            (Files::default(), Writer::create(folder, rand::random(), &[]).map_err(io_error_at(&file))?)
        };

        // A crash may have left behind unreferenced blobs or an unfinished new journal.
        let blobs = files.blobs();
        let is_orphan = |path: &Path| Blob::is_blob_path(path) && blobs.iter().all(|blob| blob.path != path);
        for leftover in listed.iter().filter(|path| is_orphan(path) || path.ends_with(NEXT_JOURNAL)) {
            let _ = fs::remove_file(leftover); // Ignore errors, because a leftover file only wastes space.
        }
        let id = writer.salt();
        let journal = Mutex::new((writer, blobs));
        Ok(Self {
            folder: folder.to_owned(),
            id,
            files: Mutex::new(files),
            journal,
            is_unfinished: AtomicBool::new(false),
            _lock: lock,
        })
    }

    pub(super) fn read_all<const N: usize>(&self, names: [&str; N]) -> [Vec<u8>; N] {
        let files = self.files.lock();
        let contents = names.map(|name| files.contents.get(name).cloned());
        drop(files); // Reading a blob is slow.
        contents.map(|content| content.map(Content::into_bytes).unwrap_or_default())
    }

    pub(super) fn lengths(&self) -> Vec<(String, usize)> {
        self.files.lock().contents.iter().map(|(name, content)| (name.clone(), content.len())).collect()
    }

    pub(super) fn written(&self) -> u64 {
        self.files.lock().written
    }

    /// Applies `change` to a file. The change must leave the file's first `kept` bytes as they are.
    pub(super) fn write(&self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) {
        self.files.lock().write(file, kept, change);
    }

    pub(super) fn stage(&self, parts: &[&[u8]]) -> Content {
        let bytes = parts.iter().map(|part| part.len()).sum();
        if bytes < BLOB_BYTES_MIN {
            return Content::Bytes(parts.concat());
        }
        let blob = DiskOperation::Stage(bytes).retry(&self.folder, || Blob::write(&self.folder, parts));
        DiskOperation::Stage(0).retry(&self.folder, || sync_folder(&self.folder));
        Content::Blob(Arc::new(blob))
    }

    pub(super) fn replace(&self, file: &str, content: Content) {
        if let Content::Blob(blob) = &content {
            assert!(blob.path.parent() == Some(&self.folder), "{file} was staged on another disk");
        }
        self.files.lock().set(file, 0, content);
    }

    /// Replaces several files atomically, so that a concurrent sync stores either all of them or none.
    pub(super) fn replace_all<const N: usize>(&self, contents: [(&str, Vec<u8>); N]) {
        let mut files = self.files.lock();
        for (name, bytes) in contents {
            files.set(name, 0, Content::Bytes(bytes));
        }
    }

    pub(super) fn sync(&self) {
        let (writer, referenced) = &mut *self.journal.lock();
        assert!(!self.is_unfinished.load(Ordering::Relaxed), "an earlier sync of {self:?} failed");

        // Collect the changes and release `files`, so that other threads can read and write during the I/O.
        let started = Instant::now();
        let mut files = self.files.lock();
        if files.kept.is_empty() {
            return; // Nothing was written, or a concurrent sync has already made the writes durable.
        }
        let needs_compaction = writer.bytes() > 2 * files.bytes_in_memory() + SLACK_BYTES;
        let changes = files.take_changes(needs_compaction);
        let blobs = files.blobs();
        drop(files);

        self.is_unfinished.store(true, Ordering::Relaxed);
        // Protect the blobs from deletion before the journal starts to refer to them.
        blobs.iter().for_each(|blob| blob.set_referenced(true));
        if needs_compaction {
            let create = || Writer::create(&self.folder, self.id, &changes);
            let previous =
                std::mem::replace(writer, DiskOperation::Compaction(changes.len()).retry(&self.folder, create));
            // Closing the old journal frees its blocks, which is slow, so do it in the background.
            let _ = std::thread::Builder::new().spawn(move || drop(previous));
        } else {
            DiskOperation::Sync.retry(&self.folder, || writer.append(&changes));
        }
        self.is_unfinished.store(false, Ordering::Relaxed);

        // Now that the record is durable, blobs that the journal no longer refers to can be deleted.
        for previous in std::mem::replace(referenced, blobs) {
            previous.set_referenced(referenced.iter().any(|blob| blob.id == previous.id));
        }
        watch::publish(|| Activity::Synced { bytes: changes.len(), took: started.elapsed() });
    }
}

// This type is unwind safe because once a sync has panicked, all later syncs panic too.
impl std::panic::RefUnwindSafe for Directory {}

impl std::fmt::Debug for Directory {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.folder.fmt(f)
    }
}

impl Files {
    fn write(&mut self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) {
        let previous = self.contents.remove(file).filter(|_| kept > 0);
        if matches!(previous, Some(Content::Blob(_))) {
            self.kept.insert(file.to_owned(), 0); // The journal contains none of a blob's bytes.
        }
        let mut bytes = previous.map(Content::into_bytes).unwrap_or_default();
        let kept = kept.min(bytes.len());
        change(&mut bytes);
        self.set(file, kept, Content::Bytes(bytes));
    }

    fn set(&mut self, file: &str, kept: usize, content: Content) {
        self.written += content.len().saturating_sub(kept) as u64;
        self.contents.insert(file.to_owned(), content);
        let known = self.kept.entry(file.to_owned()).or_insert(kept);
        *known = kept.min(*known);
    }

    fn blobs(&self) -> Vec<Arc<Blob>> {
        let blob = |content: &Content| if let Content::Blob(blob) = content { Some(Arc::clone(blob)) } else { None };
        self.contents.values().filter_map(blob).collect()
    }

    fn bytes_in_memory(&self) -> usize {
        self.contents.values().filter(|content| matches!(content, Content::Bytes(_))).map(Content::len).sum()
    }

    /// Encodes the changes since the last sync as the body of a journal record, and clears the list of changed files.
    /// If `is_compaction` is true, encodes all files in full instead, to start a new journal.
    fn take_changes(&mut self, is_compaction: bool) -> Vec<u8> {
        let kept = std::mem::take(&mut self.kept);
        let mut changes = Vec::new();
        for (name, content) in &self.contents {
            let Some(kept) = (if is_compaction { Some(0) } else { kept.get(name).copied() }) else { continue };
            let edit = match content {
                Content::Bytes(bytes) => Edit::Write { kept, bytes: &bytes[kept..] },
                Content::Blob(blob) => Edit::Blob(blob.id),
            };
            journal_format::push(&mut changes, name, edit);
        }
        changes
    }
}

fn io_error_at(path: &Path) -> impl FnOnce(io::Error) -> OpenError {
    move |error| OpenError::Io { path: path.to_owned(), error }
}

/// Creates a folder and its missing parents, and syncs them so that they survive a power failure.
fn create_folder(folder: &Path) -> io::Result<()> {
    let folder = std::path::absolute(folder)?;
    let missing = folder.ancestors().take_while(|above| !above.exists()).count();
    permissions::create_folder(&folder)?;
    folder.ancestors().skip(1).take(missing).try_for_each(sync_folder)
}

fn lock(path: &Path) -> Result<FolderLock, OpenError> {
    let mut file = permissions::writing().create(true).truncate(false).open(path).map_err(io_error_at(path))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::Error(error)) => return Err(io_error_at(path)(with_advice(error))),
        Err(TryLockError::WouldBlock) => {
            let process = fs::read_to_string(path).ok().and_then(|text| text.trim().parse().ok());
            return Err(OpenError::InUse { file: path.to_owned(), process });
        }
    }
    // The process id is only used in the `InUse` error, and writing it fails on a full disk, so ignore errors.
    let _ = file.set_len(0).and_then(|()| writeln!(file, "{}", std::process::id()));
    Ok(FolderLock(file))
}

/// Reads the journal. Returns the files that it holds, its raw bytes, and the end of its last complete record.
fn read_journal(folder: &Path) -> Result<(Files, Vec<u8>, End), OpenError> {
    let file = folder.join(JOURNAL);
    let bytes = fs::read(&file).map_err(io_error_at(&file))?;
    let mut files = Files::default();
    let read = journal_format::read(&bytes, |name, edit| match edit {
        Edit::Blob(id) => files.set(name, 0, Content::Blob(Arc::new(Blob::referenced(folder, id)))),
        Edit::Write { kept, bytes } => files.write(name, kept, |content| {
            content.truncate(kept);
            content.extend_from_slice(bytes);
        }),
    });
    match read {
        Ok(end) => Ok((files, bytes, end)),
        Err(Unreadable::Damaged(at)) => Err(OpenError::Damaged { file, at: at as u64 }),
        Err(Unreadable::Newer(version)) => Err(OpenError::Newer { file, version }),
    }
}

pub(super) fn read_id(folder: &Path) -> Result<u32, OpenError> {
    Ok(read_journal(folder)?.2.salt)
}

/// Reads all files of the disk in `folder`, without locking it or writing to it.
pub(super) fn read_files(folder: &Path) -> Result<BTreeMap<String, Vec<u8>>, OpenError> {
    let read = |content| match content {
        Content::Bytes(bytes) => Ok(bytes),
        Content::Blob(blob) => {
            let bytes = match blob.read_verified() {
                Err(error) if error.kind() == io::ErrorKind::NotFound => None,
                read => read.map_err(io_error_at(&blob.path))?,
            };
            bytes.ok_or_else(|| OpenError::Damaged { file: blob.path.clone(), at: 0 })
        }
    };
    let mut files = BTreeMap::new();
    for (name, content) in read_journal(folder)?.0.contents {
        files.insert(name, read(content)?);
    }
    Ok(files)
}

/// Rebuilds the disk's files from its journal and verifies the blobs. If a crash left the last record incomplete and
/// everything else is intact, copies that record to a separate file and truncates the journal.
fn recover(folder: &Path) -> Result<(Files, Writer), OpenError> {
    let file = folder.join(JOURNAL);
    let (files, bytes, end) = read_journal(folder)?;
    for blob in files.blobs() {
        if !blob.is_intact().map_err(io_error_at(&blob.path))? {
            return Err(OpenError::Damaged { file: blob.path.clone(), at: 0 });
        }
    }
    if let Some(last) = bytes[end.at..].iter().rposition(|byte| *byte != 0) {
        let kept = save_truncated_bytes(folder, &bytes[end.at..][..=last]);
        note!(
            "disk",
            "{} ends with {} bytes of incomplete or damaged data. This is expected if a crash or full disk \
             interrupted a sync; otherwise, acknowledged writes may be lost. The file was truncated at byte {}, \
             and the removed bytes are kept in {}",
            file.display(),
            last + 1,
            end.at,
            kept.display()
        );
    }
    let writer = Writer::resume(folder, &bytes, end).map_err(io_error_at(&file))?;
    Ok((Files { contents: files.contents, ..Files::default() }, writer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_the_descriptor_does_not_keep_a_folder_locked() {
        let path = std::env::temp_dir().join(format!("labsim-lock-{}", std::process::id()));
        let first = lock(&path).expect("it is free");
        let copy = first.0.try_clone().expect("a descriptor is left");
        drop(first);
        let is_free = lock(&path).is_ok();
        drop(copy);
        fs::remove_file(&path).expect("it was created");
        assert!(is_free);
    }
}
