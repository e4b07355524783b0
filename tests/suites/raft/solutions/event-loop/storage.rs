//! Keeps a server's persistent state in memory and on disk.
//!
//! Each part of the state has its own file, so a change writes only that part. The log file is a sequence of
//! length-prefixed records, which is rewritten only when a snapshot removes its beginning.

use bytes::Bytes;
use labsim::disk::Disk;
use serde::de::DeserializeOwned;

use crate::log::Log;
use crate::message::{Entry, EntryId, Index, ServerId, Term};

/// Holds the current term, and the vote cast in it.
const TERM_FILE: &str = "term";
/// Holds the id of the last entry that the snapshot includes.
const BASE_FILE: &str = "base";
const LOG_FILE: &str = "log";
const SNAPSHOT_FILE: &str = "snapshot";

/// The persistent state of Figure 2, and the snapshot. Changes become durable together at the next [`Self::sync`].
#[derive(Debug)]
pub(crate) struct Storage {
    disk: Disk,
    term: Term,
    voted_for: Option<ServerId>,
    log: Log,
    snapshot: Bytes,
    has_unsynced_writes: bool,
}

impl Storage {
    /// Restores the state from `disk`. An empty disk yields the state of a new server.
    pub(crate) fn open(disk: Disk) -> Self {
        let (term, voted_for) = read_term_and_vote(&disk);
        let base = read_or_default(&disk, BASE_FILE);
        let log = Log::new(base, decode_records(&disk.read(LOG_FILE)));
        let snapshot = disk.read(SNAPSHOT_FILE).into();
        Self { disk, term, voted_for, log, snapshot, has_unsynced_writes: false }
    }

    pub(crate) fn term(&self) -> Term {
        self.term
    }

    pub(crate) fn voted_for(&self) -> Option<ServerId> {
        self.voted_for
    }

    pub(crate) fn log(&self) -> &Log {
        &self.log
    }

    pub(crate) fn snapshot(&self) -> &Bytes {
        &self.snapshot
    }

    pub(crate) fn set_term_and_vote(&mut self, term: Term, voted_for: Option<ServerId>) {
        self.term = term;
        self.voted_for = voted_for;
        self.disk.replace(TERM_FILE, labrpc::encode(&(term, voted_for)));
        self.has_unsynced_writes = true;
    }

    pub(crate) fn append(&mut self, entries: &[Entry]) {
        self.log.append(entries);
        self.disk.append(LOG_FILE, &encode_records(entries));
        self.has_unsynced_writes = true;
    }

    /// Removes the entries after `index`, if there are any.
    pub(crate) fn truncate_after(&mut self, index: Index) {
        let removed = self.log.entries_after(index);
        if removed.is_empty() {
            return;
        }
        // Conflicts are rare, so measuring the removed records is simpler than tracking the offset of every entry.
        let kept_bytes = self.disk.len(LOG_FILE) - encode_records(removed).len();
        self.log.truncate_after(index);
        self.disk.truncate(LOG_FILE, kept_bytes);
        self.has_unsynced_writes = true;
    }

    /// Replaces the log through `last_included` with a snapshot.
    pub(crate) fn set_snapshot(&mut self, last_included: EntryId, data: Bytes) {
        self.log.compact(last_included);
        self.snapshot = data;
        self.disk.replace(SNAPSHOT_FILE, self.snapshot.to_vec());
        self.disk.replace(BASE_FILE, labrpc::encode(&last_included));
        self.disk.replace(LOG_FILE, encode_records(self.log.entries()));
        self.has_unsynced_writes = true;
    }

    /// Atomically makes all changes durable. It costs nothing if there are none.
    pub(crate) fn sync(&mut self) {
        if self.has_unsynced_writes {
            self.disk.sync();
            self.has_unsynced_writes = false;
        }
    }
}

/// Returns the term that was last written to `disk`.
pub(crate) fn saved_term(disk: &Disk) -> Term {
    let (term, _) = read_term_and_vote(disk);
    term
}

/// Returns the size of all files except the snapshot.
pub(crate) fn state_bytes(disk: &Disk) -> usize {
    disk.files().iter().filter(|(name, _)| name != SNAPSHOT_FILE).map(|(_, bytes)| bytes).sum()
}

fn read_term_and_vote(disk: &Disk) -> (Term, Option<ServerId>) {
    read_or_default(disk, TERM_FILE)
}

fn read_or_default<T: DeserializeOwned + Default>(disk: &Disk, file: &str) -> T {
    let bytes = disk.read(file);
    if bytes.is_empty() {
        return T::default();
    }
    labrpc::decode(&bytes).unwrap_or_else(|error| panic!("the file `{file}` is corrupt: {error}"))
}

fn encode_records(entries: &[Entry]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for entry in entries {
        let record = labrpc::encode(entry);
        let len = u32::try_from(record.len()).expect("an entry is smaller than 4 GiB");
        bytes.extend_from_slice(&len.to_le_bytes());
        bytes.extend_from_slice(&record);
    }
    bytes
}

fn decode_records(mut bytes: &[u8]) -> Vec<Entry> {
    let mut entries = Vec::new();
    while let Some((len, rest)) = bytes.split_first_chunk() {
        let (record, rest) = rest.split_at(u32::from_le_bytes(*len) as usize);
        entries.push(labrpc::decode(record).expect("the log file holds whole entries"));
        bytes = rest;
    }
    entries
}
