//! Estimates what a server has saved on its disk, from the state that it published before its last sync. The estimate
//! is an upper bound.

use raft_interface::{EntryId, Index, ServerId, Shown, Term, View};

use crate::model::{Log, item_after};

/// An estimate of the term, vote, snapshot and log on a server's disk: the last state that the server published before
/// a sync. The disk may hold less than this, but not more.
#[derive(Clone, Default, Debug)]
pub(crate) struct OnDisk {
    /// The server's term as of its last disk sync, which is the highest term that it can have saved.
    pub(crate) term: Term,
    /// The server's vote in `term` as of its last disk sync, which it may therefore have saved.
    pub(crate) voted_for: Option<ServerId>,
    /// The index and term of the last entry in the server's snapshot, as of its last disk sync.
    pub(crate) base: EntryId,
    /// The sequence number of the published view from which this estimate of the disk was taken. The server can have
    /// saved nothing newer.
    pub(crate) view: u64,
    /// The log index up to which the estimated log on disk equals the server's in-memory log. Any later entries on disk
    /// are in `tail`.
    pub(super) agrees_to: Index,
    /// The entries that may still be on disk although the in-memory log has removed or replaced them since the last
    /// sync. The first has the index `agrees_to + 1`.
    pub(super) tail: Vec<Shown>,
}

impl OnDisk {
    /// Infers the contents of a server's disk from the first state that the server publishes after a start.
    pub(super) fn read_in(view: &View) -> Self {
        let View { term, voted_for, base, .. } = *view;
        Self { term, voted_for, base, view: 0, agrees_to: base.index, tail: view.changed.clone() }
    }

    /// Returns the entry at `index` that may be on disk but is not in the server's in-memory log. Returns `None` up to
    /// `agrees_to`, where the two logs are equal.
    pub(super) fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.tail, self.agrees_to, index).copied()
    }

    /// Returns true if the disk may have an entry with this index and term. `log` is the server's in-memory log.
    pub(crate) fn contains(&self, log: &Log, id: EntryId) -> bool {
        if id.index <= self.base.index {
            return true; // The snapshot covers the entry.
        }
        if id.index <= self.agrees_to {
            return log.contains(id);
        }
        self.at(id.index).is_some_and(|entry| entry.term == id.term)
    }

    /// The last entry that the disk may have.
    pub(crate) fn last(&self, log: &Log) -> EntryId {
        match self.tail.last() {
            Some(entry) => EntryId { term: entry.term, index: self.agrees_to + self.tail.len() as Index },
            // The saved log's last entry has been compacted into an unsynced snapshot, so use the snapshot's end.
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
