//! A copy of a server's log, rebuilt from the states that the server publishes or from the events of a recorded run.

use raft_interface::{EntryId, Index, Shown, Term, View};

/// A copy of a server's log after its snapshot, with the term and the digest of each entry.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Log {
    /// The index and term of the last entry that the snapshot covers. The log continues after it.
    pub base: EntryId,
    /// The term and the digest of each entry.
    pub entries: Vec<(Term, u64)>,
}

impl Log {
    /// Returns the term and index of the last entry, which is the snapshot's last if the log is empty.
    pub fn last(&self) -> EntryId {
        EntryId {
            term: self.entries.last().map_or(self.base.term, |(term, _)| *term),
            index: self.base.index + self.entries.len() as Index,
        }
    }

    /// Returns the entry at `index`, or `None` if it is in the snapshot or beyond the end of the log.
    pub fn at(&self, index: Index) -> Option<Shown> {
        item_after(&self.entries, self.base.index, index).map(shown)
    }

    /// Returns the term of the entry at `index`, or `None` if the index is before `base` or past the end of the log.
    pub(crate) fn term_at(&self, index: Index) -> Option<Term> {
        let of_snapshot = (index == self.base.index).then_some(self.base.term);
        of_snapshot.or_else(|| self.at(index).map(|entry| entry.term))
    }

    /// Returns true if the log has an entry with this index and term. Any index inside the snapshot counts as present.
    pub fn contains(&self, id: EntryId) -> bool {
        id.index < self.base.index || self.term_at(id.index) == Some(id.term)
    }

    /// All entries after the snapshot, with their indexes.
    pub fn entries(&self) -> impl Iterator<Item = (Index, Shown)> + '_ {
        (self.base.index + 1..).zip(self.entries.iter().map(shown))
    }

    /// Updates this copy of the log from a server's view. If entries were truncated, returns the index of the first one
    /// and the entries themselves. Entries that were compacted into a snapshot do not count as truncated.
    pub fn fold(&mut self, view: &View) -> Option<(Index, Vec<Shown>)> {
        let from = view.changed_from.max(view.base.index + 1).max(self.base.index + 1);
        if view.changed.is_empty() && view.base == self.base && from > self.last().index {
            return None; // Most views change something other than the log.
        }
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

    /// Returns the number of items in `entries` whose log index is below `index`.
    fn count_before(&self, index: Index) -> usize {
        usize::try_from(index.saturating_sub(self.base.index + 1)).unwrap_or(usize::MAX).min(self.entries.len())
    }
}

fn shown(&(term, digest): &(Term, u64)) -> Shown {
    Shown { term, digest }
}

/// Returns the item for a log index from a list whose first item has the index `base + 1`.
pub(crate) fn item_after<T>(items: &[T], base: Index, index: Index) -> Option<&T> {
    items.get(usize::try_from(index.checked_sub(base + 1)?).ok()?)
}
