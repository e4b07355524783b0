//! Tracks an upper bound on the state that a server can have saved on its disk.

use raft_interface::{EntryId, Index, ServerId, Shown, Term, View};

use crate::model::{Log, item_after};

/// An upper bound on the state saved on a server's disk. It is the last state that the server published before a sync.
#[derive(Clone, Default, Debug)]
pub struct OnDisk {
    /// The latest term that the disk may hold.
    pub term: Term,
    /// The vote that the disk may hold for `term`.
    pub voted_for: Option<ServerId>,
    /// The last entry in the snapshot that the disk may hold.
    pub base: EntryId,
    /// The sequence number of the server's last published view that the disk may reflect.
    pub view: u64,
    /// The index up to which the disk has the same entries as the server's current log.
    pub(super) agrees_to: Index,
    /// The entries that the disk may hold after `agrees_to`, which the current log has replaced or removed.
    pub(super) tail: Vec<Shown>,
}

impl OnDisk {
    /// Infers the contents of a server's disk from the first state that the server publishes after a start.
    pub(super) fn read_in(view: &View) -> Self {
        let View { term, voted_for, base, .. } = *view;
        Self { term, voted_for, base, view: 0, agrees_to: base.index, tail: view.changed.clone() }
    }

    /// Returns the disk's entry at `index`, if that is after `agrees_to`, where the disk differs from the current log.
    pub(super) fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.tail, self.agrees_to, index).copied()
    }

    /// Returns true if the disk may have an entry with this index and term. `log` is the server's in-memory log.
    pub fn contains(&self, log: &Log, id: EntryId) -> bool {
        if id.index <= self.base.index {
            return true; // In the snapshot: it was committed.
        }
        if id.index <= self.agrees_to {
            return log.contains(id);
        }
        self.at(id.index).is_some_and(|entry| entry.term == id.term)
    }

    /// The last entry that the disk may have.
    pub fn last(&self, log: &Log) -> EntryId {
        match self.tail.last() {
            Some(entry) => EntryId { term: entry.term, index: self.agrees_to + self.tail.len() as Index },
            // A snapshot that is not synced yet hides how the log ended.
            None if self.agrees_to < log.base.index => log.base,
            None => EntryId { term: log.term_at(self.agrees_to).unwrap_or_default(), index: self.agrees_to },
        }
    }

    /// Remembers entries that the log has just truncated, because the disk may hold them until the next sync. `first`
    /// is the index of the first one.
    pub(super) fn keep_removed(&mut self, first: Index, removed: &[Shown]) {
        if first <= self.agrees_to {
            let shared = usize::try_from(self.agrees_to + 1 - first).expect("a log fits in memory");
            let mut tail = removed[..shared.min(removed.len())].to_vec();
            tail.append(&mut self.tail);
            self.tail = tail;
            self.agrees_to = first - 1;
        }
    }
}
