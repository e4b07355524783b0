//! Implements the library's `Storage`: the log in memory, which `save` writes to the lab's disk.

use bytes::Bytes;
use labsim::disk::Disk;
use raft_rs::eraftpb::{self, ConfState, HardState, Snapshot};
use raft_rs::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};

use crate::interface::ApplyMsg;
use crate::message::{Entry, EntryId, Index, Term};

/// The term, the vote, the commit index, the snapshot's last entry, and the entries after it.
type Saved = (Term, u64, Index, EntryId, Vec<Entry>);

pub(crate) struct Store {
    disk: Disk,
    servers: usize,
    batch_entries: usize,
    pub(crate) hard_state: HardState,
    /// The last entry in the snapshot.
    pub(crate) base: EntryId,
    pub(crate) log: Vec<Entry>,
    snapshot: Bytes,
}

impl Store {
    pub(crate) fn load(disk: Disk, servers: usize, batch_entries: usize) -> Self {
        let (state, snapshot) = disk.load();
        let saved: Saved =
            if state.is_empty() { Saved::default() } else { labrpc::decode(&state).expect("`save` wrote it") };
        let (term, vote, commit, base, log) = saved;
        let hard_state = HardState { term, vote, commit };
        Self { disk, servers, batch_entries, hard_state, base, log, snapshot: snapshot.into() }
    }

    pub(crate) fn save(&self) {
        let HardState { term, vote, commit } = self.hard_state;
        self.disk.save(labrpc::encode(&(term, vote, commit, self.base, &self.log)), self.snapshot.to_vec());
    }

    /// Appends `entries`, after removing any that they replace.
    pub(crate) fn append(&mut self, entries: &[eraftpb::Entry]) {
        let Some(first) = entries.first() else { return };
        self.log.truncate(self.slot(first.index));
        self.log.extend(entries.iter().map(|entry| Entry { term: entry.term, command: entry.data.clone().into() }));
    }

    /// Replaces the whole log with a leader's snapshot.
    pub(crate) fn install(&mut self, snapshot: &Snapshot) {
        let metadata = snapshot.get_metadata();
        self.base = EntryId { term: metadata.term, index: metadata.index };
        self.log.clear();
        self.snapshot = snapshot.data.clone().into();
    }

    /// Replaces the log up to `index` with the service's snapshot, and saves both.
    pub(crate) fn compact(&mut self, index: Index, snapshot: Bytes) {
        let slot = self.slot(index);
        self.base = EntryId { term: self.log[slot].term, index };
        self.log.drain(..=slot);
        self.snapshot = snapshot;
        self.save();
    }

    pub(crate) fn snapshot_message(&self) -> ApplyMsg {
        ApplyMsg::Snapshot { index: self.base.index, term: self.base.term, data: self.snapshot.clone() }
    }

    fn slot(&self, index: Index) -> usize {
        (index - self.base.index - 1) as usize
    }
}

impl Storage for Store {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(RaftState::new(self.hard_state.clone(), members(self.servers)))
    }

    fn entries(
        &self,
        low: Index,
        high: Index,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<eraftpb::Entry>> {
        if low <= self.base.index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let entries = &self.log[self.slot(low)..self.slot(high)];
        // The library limits bytes, but the lab limits entries. If the library gets all that it has asked for, it may add
        // an entry that is not stored yet, so leave room for that one.
        let limit = if max_size.into().is_some() { self.batch_entries } else { usize::MAX };
        let limit = if entries.len() == limit && limit > 1 { limit - 1 } else { limit };
        Ok(library_entries(low, &entries[..entries.len().min(limit)]))
    }

    fn term(&self, index: Index) -> Result<Term> {
        if index <= self.base.index {
            return if index == self.base.index {
                Ok(self.base.term)
            } else {
                Err(Error::Store(StorageError::Compacted))
            };
        }
        self.log.get(self.slot(index)).map(|entry| entry.term).ok_or(Error::Store(StorageError::Unavailable))
    }

    fn first_index(&self) -> Result<Index> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> Result<Index> {
        Ok(self.base.index + self.log.len() as Index)
    }

    fn snapshot(&self, _: Index, _: u64) -> Result<Snapshot> {
        Ok(library_snapshot(self.base, &self.snapshot, self.servers))
    }
}

/// Converts `entries`, which begin at index `first`.
pub(crate) fn library_entries(first: Index, entries: &[Entry]) -> Vec<eraftpb::Entry> {
    let convert = |(index, entry): (Index, &Entry)| eraftpb::Entry {
        index,
        term: entry.term,
        data: entry.command.to_vec(),
        ..eraftpb::Entry::default()
    };
    (first..).zip(entries).map(convert).collect()
}

pub(crate) fn library_snapshot(last: EntryId, data: &[u8], servers: usize) -> Snapshot {
    let mut snapshot = Snapshot { data: data.to_vec(), ..Snapshot::default() };
    let metadata = snapshot.mut_metadata();
    metadata.term = last.term;
    metadata.index = last.index;
    metadata.set_conf_state(members(servers));
    snapshot
}

fn members(servers: usize) -> ConfState {
    ConfState { voters: (1..=servers as u64).collect(), ..ConfState::default() }
}
