//! A mirror of a server's log, which follows the server's views or the events of a record.

use raft_interface::{EntryId, Index, Shown, Term, View};

/// A server's log, from the entry after its snapshot on.
#[derive(Clone, Default, Debug)]
pub struct Log {
    /// The last entry in the snapshot.
    pub base: EntryId,
    /// The term and the digest of each entry.
    pub entries: Vec<(Term, u64)>,
}

impl Log {
    /// The last entry.
    pub fn last(&self) -> EntryId {
        EntryId {
            term: self.entries.last().map_or(self.base.term, |(term, _)| *term),
            index: self.base.index + self.entries.len() as Index,
        }
    }

    /// The entry at an index that is after the snapshot.
    pub fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.entries, self.base.index, index).map(shown)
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
        (self.base.index + 1..).zip(self.entries.iter().map(shown))
    }

    /// Applies a view. Returns the entries that were removed, other than into a snapshot, and the first one's index.
    pub fn fold(&mut self, view: &View) -> Option<(Index, Vec<Shown>)> {
        let from = view.changed_from.max(view.base.index + 1).max(self.base.index + 1);
        let removed = self.truncate(from);
        self.compact(view.base);
        self.extend(&view.changed);
        (!removed.is_empty()).then_some((from, removed))
    }

    /// Removes the entries from an index on, and returns them.
    pub fn truncate(&mut self, from: Index) -> Vec<Shown> {
        self.entries.drain(self.count_before(from)..).map(|entry| shown(&entry)).collect()
    }

    /// Makes `base` the last entry of the snapshot, and forgets the entries up to there.
    pub fn compact(&mut self, base: EntryId) {
        self.entries.drain(..self.count_before(base.index + 1));
        self.base = base;
    }

    /// Adds entries at the end.
    pub fn extend(&mut self, entries: &[Shown]) {
        self.entries.extend(entries.iter().map(|entry| (entry.term, entry.digest)));
    }

    /// How many of the entries after the snapshot come before an index.
    fn count_before(&self, index: Index) -> usize {
        usize::try_from(index.saturating_sub(self.base.index + 1)).unwrap_or(usize::MAX).min(self.entries.len())
    }
}

fn shown(&(term, digest): &(Term, u64)) -> Shown {
    Shown { term, digest }
}

/// The item of an index in a list that begins after the index `base`.
pub fn item_after<T>(items: &[T], base: Index, index: Index) -> Option<&T> {
    items.get(usize::try_from(index.checked_sub(base + 1)?).ok()?)
}
