//! Holds the log in memory, and hides the index arithmetic of a log that starts after a snapshot.

use crate::message::{Entry, EntryId, Index};

/// The entries that follow a server's snapshot.
#[derive(Debug)]
pub(crate) struct Log {
    /// The last entry that the snapshot includes, or the default id if there is no snapshot.
    base: EntryId,
    entries: Vec<Entry>,
}

impl Log {
    pub(crate) fn new(base: EntryId, entries: Vec<Entry>) -> Self {
        Self { base, entries }
    }

    pub(crate) fn base(&self) -> EntryId {
        self.base
    }

    pub(crate) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns the id of the last entry, which is the base if the log is empty.
    pub(crate) fn last(&self) -> EntryId {
        let term = self.entries.last().map_or(self.base.term, |entry| entry.term);
        EntryId { term, index: self.base.index + self.entries.len() as Index }
    }

    /// Returns the entry at `index`, which must be after the base and within the log.
    pub(crate) fn entry(&self, index: Index) -> &Entry {
        &self.entries[self.len_through(index) - 1]
    }

    /// Returns the id of the entry at `index`, or `None` if it is before the base or after the last entry.
    pub(crate) fn id_at(&self, index: Index) -> Option<EntryId> {
        if index == self.base.index {
            return Some(self.base);
        }
        let is_held = self.base.index < index && index <= self.last().index;
        is_held.then(|| EntryId { term: self.entry(index).term, index })
    }

    /// Returns true if `id` is the base or one of the entries.
    pub(crate) fn contains(&self, id: EntryId) -> bool {
        self.id_at(id.index) == Some(id)
    }

    /// Returns true if this log matches the current leader's up to `id`, one of the leader's entries. Compacted entries
    /// always match, because they are committed.
    pub(crate) fn agrees_with(&self, id: EntryId) -> bool {
        id.index <= self.base.index || self.contains(id)
    }

    /// Returns the index from which a leader should retry if its entry at `index` does not match. The whole conflicting
    /// term is skipped, which saves a round trip for each of its entries (end of §5.3).
    pub(crate) fn retry_index(&self, index: Index) -> Index {
        let Some(conflict) = self.id_at(index) else { return self.last().index + 1 };
        let earlier = self.entries.partition_point(|entry| entry.term < conflict.term);
        self.base.index + earlier as Index + 1
    }

    /// Returns the entries that follow `index`, which must be the base or within the log.
    pub(crate) fn entries_after(&self, index: Index) -> &[Entry] {
        &self.entries[self.len_through(index)..]
    }

    pub(crate) fn append(&mut self, entries: &[Entry]) {
        self.entries.extend_from_slice(entries);
    }

    pub(crate) fn truncate_after(&mut self, index: Index) {
        self.entries.truncate(self.len_through(index));
    }

    /// Moves the base forward. Later entries are kept only if they follow that very entry (rules 6 and 7 in Figure 13).
    pub(crate) fn compact(&mut self, base: EntryId) {
        if self.contains(base) {
            self.entries.drain(..self.len_through(base.index));
        } else {
            self.entries.clear();
        }
        self.base = base;
    }

    /// Returns the number of entries after the base, up to and including `index`.
    fn len_through(&self, index: Index) -> usize {
        usize::try_from(index - self.base.index).expect("a log fits in memory")
    }
}
