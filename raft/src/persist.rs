//! Saves and loads the state that must survive a crash: Figure 2's persistent state and the snapshot (§7).
//!
//! The state is stored in four files. The term and the vote take only a few bytes, so their file is rewritten on every
//! change. The log file is updated incrementally, by truncating conflicting entries and appending new ones, so the cost
//! of a save depends only on what changed. Saving a snapshot replaces the snapshot file, the base file and the log
//! file. A `sync` makes all pending writes durable atomically, so a crash cannot leave a new snapshot with an old log.
//!
//! Real clusters keep their data in these files. If the format changes, the old format must remain readable.
//!
//! `save.rs` decides when to save.

use bytes::Bytes;
use labsim::disk::Disk;
use serde::{Deserialize, Serialize};

use crate::log::Log;
use crate::membership::SnapshotConfiguration;
use crate::message::{Entry, EntryId, Index, ServerId, Term};
use crate::state::State;

/// The file that holds the term and the vote.
const HARD_STATE_FILE: &str = "promises";
/// The file that holds the log entries in order, each prefixed with its length.
const LOG_FILE: &str = "log";
/// The file that holds the id of the snapshot's last entry, and the configuration as of that entry.
const BASE_FILE: &str = "base";
/// The file that holds the snapshot. The 2D tests exempt the file with this name from their size limit.
const SNAPSHOT_FILE: &str = "snapshot";

/// The panic message for a stored file that cannot be decoded, which should never happen.
const WHOLE: &str = "a synced file should be intact, since only this program writes to it";

/// The type of the length prefix of each entry in the log file.
type EntryLen = u32;

/// A server's current term and vote, as stored on disk. On first boot the term is 0, and there is no vote.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HardState {
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
}

/// Everything that a server reads from its disk when it starts.
#[derive(Debug, Default)]
pub(crate) struct PersistentState {
    pub(crate) hard_state: HardState,
    pub(crate) log: Log,
    pub(crate) snapshot: Bytes,
    pub(crate) configuration: SnapshotConfiguration,
    pub(crate) log_file: LogFile,
}

/// The parts of the persistent state that have changed since they were written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unsaved {
    /// True if the term or the vote has changed since it was last written.
    pub(crate) hard_state: bool,
    /// The first log index that has changed since the log was last written, if any.
    pub(crate) log_from: Option<Index>,
    /// True if the snapshot, and with it the start of the log, has changed since it was last written.
    pub(crate) snapshot: bool,
}

impl Unsaved {
    /// Marks the log entries at index `first` and later as unsaved.
    pub(crate) fn note_log(&mut self, first: Index) {
        self.log_from = Some(self.log_from.map_or(first, |known| known.min(first)));
    }
}

/// The byte offsets at which the entries end in the log file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct LogFile {
    /// The index of the last entry in the snapshot. The log file begins with the entry after it.
    base: Index,
    /// For each entry, the length of the file up to the end of that entry.
    ends: Vec<usize>,
}

impl LogFile {
    /// Forgets the log file's entries from index `first` on, and returns the length in bytes to which the caller must
    /// truncate the file.
    fn cut(&mut self, first: Index) -> usize {
        let kept = usize::try_from(first - self.base - 1).expect("a log fits in memory");
        self.ends.truncate(kept);
        self.len()
    }

    /// Encodes `entries` for appending to the log file, and records their offsets.
    fn add(&mut self, entries: &[Entry]) -> Vec<u8> {
        let before = self.len();
        let mut bytes = Vec::new();
        for entry in entries {
            // Reserve space for the length prefix, and fill it in once the entry has been encoded.
            let start = bytes.len();
            bytes.extend_from_slice(&[0; size_of::<EntryLen>()]);
            labrpc::encode_into(entry, &mut bytes);
            let (len, encoded) = bytes[start..].split_first_chunk_mut().expect("room was left for the length");
            *len = EntryLen::try_from(encoded.len()).expect("an entry has less than 4 GiB").to_le_bytes();
            self.ends.push(before + bytes.len());
        }
        bytes
    }

    /// Returns the number of bytes that the entries up to and including `index` occupy in the log file.
    pub(crate) fn len_up_to(&self, index: Index) -> usize {
        let count = usize::try_from(index.saturating_sub(self.base)).unwrap_or(usize::MAX).min(self.ends.len());
        self.ends[..count].last().copied().unwrap_or(0)
    }

    /// Returns the length of the log file in bytes.
    fn len(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }
}

impl PersistentState {
    /// Loads the term, the vote, the log and the snapshot from `disk`. An empty disk yields the state of a first boot.
    pub(crate) fn load(disk: &Disk) -> Self {
        let (base, configuration): (EntryId, _) = read(disk, BASE_FILE);
        let snapshot = disk.read(SNAPSHOT_FILE).into();
        // Record where each entry ends while decoding, so that later saves can truncate the file at any entry.
        let mut log_file = LogFile { base: base.index, ends: Vec::new() };
        let mut entries = Vec::new();
        let file = disk.read(LOG_FILE);
        while let Some((len, rest)) = file[log_file.len()..].split_first_chunk() {
            let len = EntryLen::from_le_bytes(*len) as usize;
            entries.push(rest.get(..len).and_then(|entry| labrpc::decode(entry).ok()).expect(WHOLE));
            log_file.ends.push(log_file.len() + size_of::<EntryLen>() + len);
        }
        Self {
            hard_state: read(disk, HARD_STATE_FILE),
            log: Log::new(base, entries),
            snapshot,
            configuration,
            log_file,
        }
    }
}

/// Reads and decodes `file`. Returns the default value if the file is empty or missing.
fn read<T: Default + serde::de::DeserializeOwned>(disk: &Disk, file: &str) -> T {
    let bytes = disk.read(file);
    if bytes.is_empty() { T::default() } else { labrpc::decode(&bytes).expect(WHOLE) }
}

impl State {
    /// Writes the changed parts of the persistent state to `disk`. The writes become durable with the next sync.
    pub(crate) fn write_unsaved(&mut self, disk: &Disk) {
        let unsaved = std::mem::take(&mut self.unsaved);
        if unsaved.hard_state {
            let hard_state = HardState { current_term: self.current_term, voted_for: self.voted_for };
            disk.replace(HARD_STATE_FILE, labrpc::encode(&hard_state));
        }
        // A new snapshot changes where the log starts, so the whole log file has to be rewritten with it.
        let base = self.log.base();
        if unsaved.snapshot {
            match self.snapshot.staged.take() {
                Some(staged) => disk.replace_staged(SNAPSHOT_FILE, staged),
                None => disk.replace(SNAPSHOT_FILE, self.snapshot.data.to_vec()),
            }
            disk.replace(BASE_FILE, labrpc::encode(&(base, self.configuration_at(base.index))));
            self.log_file = LogFile { base: base.index, ends: Vec::new() };
            disk.replace(LOG_FILE, self.log_file.add(self.log.entries_from(base.index + 1, usize::MAX)));
        } else if let Some(first) = unsaved.log_from {
            disk.truncate(LOG_FILE, self.log_file.cut(first));
            disk.append(LOG_FILE, &self.log_file.add(self.log.entries_from(first, usize::MAX)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::entries_of;
    use labsim::node::Node;
    use labsim::{Config, simulate};

    /// After each kind of change to the persistent state, loading it from the disk gives back what was saved.
    #[test]
    fn what_is_saved_is_read_back_2c() {
        let outcome = simulate(Config::seed(1), || {
            let disk = Node::new("S0").disk();
            let mut state = crate::testing::server_of(3);
            let saves_and_loads = |state: &mut State| {
                let before = disk.len(LOG_FILE);
                state.write_unsaved(&disk);
                let stored = PersistentState::load(&disk);
                let hard_state = HardState { current_term: state.current_term, voted_for: state.voted_for };
                assert_eq!((&stored.hard_state, &stored.log), (&hard_state, &state.log));
                assert_eq!((&stored.snapshot, &stored.log_file), (&state.snapshot.data, &state.log_file));
                (before, disk.len(LOG_FILE))
            };
            assert_eq!(saves_and_loads(&mut state), (0, 0));
            state.observe_term(7);
            saves_and_loads(&mut state);

            // Append entries, overwrite some from the middle of the log, and then compact its prefix.
            for (prev, terms) in [(0, &[1, 1, 2, 2][..]), (4, &[3]), (2, &[4, 4]), (4, &[7])] {
                if let Some(first) = state.log.merge(prev, &entries_of(terms)) {
                    state.unsaved.note_log(first);
                }
                saves_and_loads(&mut state);
            }
            let last = state.log.id_at(3).expect("it is there");
            state.log.compact(last);
            state.snapshot.data = Bytes::from(vec![1, 2, 3]);
            state.unsaved.snapshot = true;
            let (before, after) = saves_and_loads(&mut state);
            assert!(after < before, "what is in the snapshot is dropped from the log's file");
            state.unsaved.note_log(state.log.append(entries_of(&[7])[0].clone()).index);
            saves_and_loads(&mut state);
            for _ in 0..2 {
                state.unsaved.note_log(state.log.append(entries_of(&[7])[0].clone()).index);
            }
            saves_and_loads(&mut state); // A single save covers both new entries.
        });
        outcome.result.unwrap();
    }

    #[test]
    fn appending_an_entry_writes_only_that_entry_2c() {
        let mut log_file = LogFile { base: 10, ends: Vec::new() };
        let all = log_file.add(&entries_of(&[1; 100]));
        let one = log_file.add(&entries_of(&[1]));
        assert_eq!(all.len(), 100 * one.len());
        assert_eq!(log_file.cut(11 + 50), 50 * one.len());
    }
}
