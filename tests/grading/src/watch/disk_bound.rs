//! The most that a server's disk may have.

use raft_interface::{EntryId, Index, ServerId, Shown, Term, View};

use crate::model::{Log, item_after};

/// The most that a disk may have: everything that the server has published, up to the last view
/// that was followed by a sync.
#[derive(Clone, Default, Debug)]
pub struct OnDisk {
    /// The term.
    pub term: Term,
    /// The vote in that term.
    pub voted_for: Option<ServerId>,
    /// The last entry in its snapshot.
    pub base: EntryId,
    /// The last view that it may be equal to.
    pub view: u64,
    /// Up to this index it has the same entries as the server's log now.
    pub(super) agrees_to: Index,
    /// The entries that it may have after that, where the log now has others or none.
    pub(super) tail: Vec<Shown>,
}

impl OnDisk {
    /// The data on the disk of a server that has just started, and publishes this view.
    pub(super) fn read_in(view: &View) -> Self {
        let View { term, voted_for, base, .. } = *view;
        Self { term, voted_for, base, view: 0, agrees_to: base.index, tail: view.changed.clone() }
    }

    /// The entry at an index from which on the log now has others or none.
    pub(super) fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.tail, self.agrees_to, index).copied()
    }

    /// True if the disk may have exactly that entry. `log` is the server's own log.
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

    /// The log has lost entries from `first` on, before anything was synced.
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
