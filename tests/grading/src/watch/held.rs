//! The data of a server: its log, as its views show it, and the most that its disk may have.
//!
//! Boundary: entries, by index. Their servers are in `known.rs`.

use raft::{EntryId, Index, ServerId, Shown, Term, View};

/// A server's log, from the entry after its snapshot on.
#[derive(Clone, Default, Debug)]
pub struct Log {
    /// The last entry in the snapshot.
    pub base: EntryId,
    entries: Vec<Shown>,
}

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

impl Log {
    /// The last entry.
    pub fn last(&self) -> EntryId {
        EntryId {
            term: self.entries.last().map_or(self.base.term, |entry| entry.term),
            index: self.base.index + self.entries.len() as Index,
        }
    }

    /// The entry at an index that is after the snapshot.
    pub fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.entries, self.base.index, index).copied()
    }

    /// The term at an index, if it is known.
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index { Some(self.base.term) } else { self.at(index).map(|entry| entry.term) }
    }

    /// True if the log has exactly that entry, perhaps in its snapshot.
    pub fn contains(&self, id: EntryId) -> bool {
        id.index < self.base.index || self.term_at(id.index) == Some(id.term)
    }

    /// All entries after the snapshot, with their indexes.
    pub fn entries(&self) -> impl Iterator<Item = (Index, Shown)> + '_ {
        (self.base.index + 1..).zip(self.entries.iter().copied())
    }

    /// Applies a view. Returns the entries that were removed, other than into a snapshot.
    pub(super) fn fold(&mut self, view: &View) -> Option<(Index, Vec<Shown>)> {
        let first = view.base.index + 1;
        let kept = view.changed_from.max(first);
        let gone_from = slot_after(self.base.index, kept).min(self.entries.len());
        let removed: Vec<Shown> = self.entries[gone_from..].to_vec();
        let removed = (!removed.is_empty()).then_some((kept.max(self.base.index + 1), removed));
        self.entries.truncate(gone_from);
        let trimmed = slot_after(self.base.index, first).min(self.entries.len());
        self.entries.drain(..trimmed);
        self.base = view.base;
        self.entries.extend_from_slice(&view.changed);
        removed
    }
}

fn slot_after(base: Index, index: Index) -> usize {
    usize::try_from(index.saturating_sub(base + 1)).expect("a log fits in memory")
}

/// The item of an index in a list that begins after the index `base`.
pub(super) fn item_after<T>(items: &[T], base: Index, index: Index) -> Option<&T> {
    items.get(usize::try_from(index.checked_sub(base + 1)?).ok()?)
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
