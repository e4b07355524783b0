//! The in-memory Raft log (§5.3), whose prefix may have been replaced by a snapshot (§7).
//!
//! Indexes are 1-based, as in the paper. Index 0, with term 0, represents the empty prefix that all logs share. Once a
//! snapshot covers a prefix of the log, those entries are discarded. The last discarded entry becomes the log's *base*.
//! The log remembers the base's index and term, but nothing about earlier entries.

use crate::message::{Entry, EntryId, Index, Term};

/// A server's log, which holds the entries that follow its snapshot.
///
/// Invariant: terms never decrease from one entry to the next, starting from `base`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Log {
    /// The last entry that the snapshot includes. Its index and term are 0 if there is no snapshot.
    base: EntryId,
    entries: Vec<Entry>,
}

impl Log {
    /// Creates a log of `entries` that follow the entry `base`, as read from the disk.
    pub(crate) fn new(base: EntryId, entries: Vec<Entry>) -> Self {
        Self { base, entries }
    }

    /// Returns the id of the last entry that the snapshot includes.
    pub(crate) fn base(&self) -> EntryId {
        self.base
    }

    /// Returns the id of the log's last entry. If no entries follow the snapshot, that is the snapshot's last entry.
    pub(crate) fn last(&self) -> EntryId {
        let index = self.base.index + self.entries.len() as Index;
        EntryId { term: self.entries.last().map_or(self.base.term, |entry| entry.term), index }
    }

    /// Returns the term of the entry at `index`, or `None` if `index` is past the end of the log or before the
    /// snapshot's last entry.
    pub(crate) fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.entries.get(self.slot(index)?).map(|entry| entry.term)
    }

    /// Returns the id of the entry at `index`, or `None` if `index` is past the end of the log or before the snapshot's
    /// last entry.
    pub(crate) fn id_at(&self, index: Index) -> Option<EntryId> {
        self.term_at(index).map(|term| EntryId { term, index })
    }

    /// Returns true if the log has an entry with this index and term. If so, it matches every other log with that entry
    /// up to that index (Log Matching Property, Figure 3).
    ///
    /// An index before `base` always counts as a match. The entries in the snapshot are committed, so every later
    /// leader has the same entries at those indexes (Leader Completeness).
    pub(crate) fn contains(&self, id: EntryId) -> bool {
        id.index < self.base.index || self.term_at(id.index) == Some(id.term)
    }

    /// Appends an entry to the log, and returns its id.
    pub(crate) fn append(&mut self, entry: Entry) -> EntryId {
        self.entries.push(entry);
        self.last()
    }

    /// Stores a leader's entries after index `prev`, replacing conflicting ones. Returns the first changed index, if
    /// any.
    pub(crate) fn merge(&mut self, prev: Index, entries: &[Entry]) -> Option<Index> {
        let end = self.last().index;
        assert!(prev <= end, "cannot append after index {prev}: the log ends at {end}");
        // Skip the entries that are already in the snapshot or the log.
        let is_here =
            |(index, entry): &(Index, &Entry)| *index <= self.base.index || self.term_at(*index) == Some(entry.term);
        let known = (prev + 1..).zip(entries).take_while(is_here).count();
        let new = &entries[known..];
        if new.is_empty() {
            return None;
        }
        let first = prev + 1 + known as Index;
        // AppendEntries.3: delete the conflicting entry and all that follow it. If there is no conflict, the log ends
        // before `first`, so nothing is deleted.
        self.entries.truncate(self.slot(first)?);
        // AppendEntries.4: append the entries that are not already in the log.
        self.entries.extend_from_slice(new);
        Some(first)
    }

    /// Returns all entries that follow the snapshot.
    pub(crate) fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns up to `max` entries starting at index `first`, or none if `first` is in the snapshot.
    pub(crate) fn entries_from(&self, first: Index, max: usize) -> &[Entry] {
        let from = self.slot(first).unwrap_or(self.entries.len()).min(self.entries.len());
        &self.entries[from..self.entries.len().min(from.saturating_add(max))]
    }

    /// Returns up to `max` entries starting at index `first`, whose commands total at most `bytes_max`. A command that
    /// is larger than that is returned alone.
    pub(crate) fn batch_from(&self, first: Index, max: usize, bytes_max: usize) -> &[Entry] {
        let entries = self.entries_from(first, max);
        let mut bytes = 0;
        let too_much = entries.iter().position(|entry| {
            bytes += entry.command.len();
            bytes > bytes_max
        });
        &entries[..too_much.map_or(entries.len(), |slot| slot.max(1))]
    }

    /// Returns the index of the first entry after the snapshot that has the same term as the entry at `index`.
    pub(crate) fn first_of_term_at(&self, index: Index) -> Index {
        let Some(term) = self.term_at(index) else { return index };
        let before = self.entries.partition_point(|entry| entry.term < term);
        self.base.index + 1 + before as Index
    }

    /// Removes and returns the entries up to `last_included`, which a snapshot replaces. If the log has a different
    /// entry at that index, or is too short, all entries are removed (InstallSnapshot.6, InstallSnapshot.7).
    pub(crate) fn compact(&mut self, last_included: EntryId) -> Vec<Entry> {
        let kept = match self.slot(last_included.index) {
            Some(slot) if self.term_at(last_included.index) == Some(last_included.term) => {
                // Move the remaining entries to a new allocation, so that the old one can be freed.
                self.entries.split_off(slot + 1)
            }
            None if last_included == self.base => return Vec::new(),
            _ => Vec::new(),
        };
        self.base = last_included;
        std::mem::replace(&mut self.entries, kept)
    }

    /// Converts a log index to a position in the vector `entries`. Returns `None` for an index that the snapshot
    /// covers.
    fn slot(&self, index: Index) -> Option<usize> {
        let slot = index.checked_sub(self.base.index + 1)?;
        Some(usize::try_from(slot).expect("a log fits in memory"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::entries_of;
    use labsim::{Check, rand};

    fn log(terms: &[Term]) -> Log {
        Log::new(EntryId::default(), entries_of(terms))
    }

    fn id(term: Term, index: Index) -> EntryId {
        EntryId { term, index }
    }

    #[test]
    fn every_log_contains_index_zero_2a() {
        for terms in [&[][..], &[1], &[1, 1, 4]] {
            assert!(log(terms).contains(EntryId::default()));
        }
        assert_eq!(log(&[]).last(), id(0, 0));
        assert_eq!(log(&[1, 1, 4]).last(), id(4, 3));
    }

    #[test]
    fn an_entry_is_identified_by_index_and_term_2b() {
        let log = log(&[1, 1, 4]);
        assert!(log.contains(id(4, 3)));
        assert!(!log.contains(id(1, 3)), "another term wrote index 3");
        assert!(!log.contains(id(4, 4)), "the log ends at 3");
        assert!(!log.contains(id(1, 0)), "the beginning is of term 0");
    }

    /// Compacting the log keeps the entries after the snapshot, but only if the log has the snapshot's last entry.
    #[test]
    fn compaction_keeps_the_entries_after_the_snapshot_2d() {
        let whole = [1, 1, 4, 4, 5];
        for (last, left) in [
            (id(1, 1), &[1, 4, 4, 5][..]),
            (id(4, 3), &[4, 5]),
            (id(5, 5), &[]),
            (id(5, 4), &[]), // The entry at that index has a different term, so nothing is kept.
            (id(5, 9), &[]), // The log ends before that index.
        ] {
            let mut log = log(&whole);
            log.compact(last);
            assert_eq!(log, Log::new(last, entries_of(left)), "{last:?}");
            assert_eq!(log.last().index, last.index + left.len() as Index);
            assert_eq!((log.term_at(last.index), log.id_at(last.index)), (Some(last.term), Some(last)));
            assert_eq!(log.term_at(last.index - 1), None, "it is forgotten");
            assert!(log.contains(last) && log.contains(id(1, last.index - 1)));
            assert!(log.entries.capacity() <= left.len(), "what is dropped is freed");
        }
    }

    #[test]
    fn finds_the_first_entry_of_a_term_2c() {
        let mut log = log(&[1, 1, 4, 4, 5]);
        let first = |log: &Log| (1..=6).map(|index| log.first_of_term_at(index)).collect::<Vec<_>>();
        assert_eq!(first(&log), [1, 1, 3, 3, 5, 6]);
        log.compact(id(4, 3));
        assert_eq!(first(&log)[2..], [4, 4, 5, 6], "as far back as the log goes");
    }

    /// A random operation in the property test, which applies it to both a `Log` and a plain `Vec` of entries and
    /// compares the results.
    #[derive(Clone, Debug)]
    enum Step {
        /// Merges entries with these `terms` into the log, starting `back` entries before its end.
        Merge { back: usize, terms: Vec<Term> },
        /// Compacts the log as a snapshot would, so that only its last `back` entries remain.
        Compact { back: usize },
    }

    fn random_step() -> Step {
        let back = rand::below(6) as usize;
        let terms = (0..rand::below(5)).map(|_| rand::below(3)).collect();
        if rand::chance(0.5) { Step::Merge { back, terms } } else { Step::Compact { back } }
    }

    /// After any sequence of merges and compactions, a `Log` agrees with a plain list of all entries.
    #[test]
    fn the_log_agrees_with_a_vec_model_2d() {
        Check::new().seeds(0..256).run(|| {
            let mut log = Log::default();
            let mut model: Vec<Entry> = Vec::new(); // `model[0]` is the entry at log index 1.
            let mut forgotten = 0;
            for _ in 0..40 {
                match random_step() {
                    Step::Merge { back, terms } => {
                        let prev = model.len().saturating_sub(back).max(forgotten);
                        // Generate nondecreasing terms. The new entries may conflict with the model's tail.
                        let mut term = prev.checked_sub(1).map_or(1, |slot| model[slot].term);
                        let terms: Vec<Term> = terms
                            .iter()
                            .map(|more| {
                                term += more;
                                term
                            })
                            .collect();
                        let new = entries_of(&terms);
                        let same = model[prev..].iter().zip(&new).take_while(|(a, b)| a == b).count();
                        let changed = same < new.len();
                        if changed {
                            model.truncate(prev + same);
                            model.extend_from_slice(&new[same..]);
                        }
                        let first = log.merge(prev as Index, &new);
                        assert_eq!(first, changed.then_some((prev + same + 1) as Index));
                    }
                    Step::Compact { back } => {
                        let last = model.len().saturating_sub(back).max(forgotten);
                        if last > forgotten {
                            forgotten = last;
                            log.compact(id(model[last - 1].term, last as Index));
                        }
                    }
                }
                // After every step, the log must agree with the model at each index, and just past the end.
                let at = |index: usize| index.checked_sub(1).map_or(0, |slot| model[slot].term);
                assert_eq!(log.last(), id(at(model.len()), model.len() as Index));
                for index in 0..model.len() + 2 {
                    let known = (forgotten..=model.len()).contains(&index).then(|| at(index));
                    assert_eq!(log.term_at(index as Index), known);
                    let from = log.entries_from(index as Index, 2);
                    let there = if index > forgotten { model.get(index - 1..).unwrap_or_default() } else { &[] };
                    assert_eq!(from, &there[..there.len().min(2)]);
                }
            }
        });
    }
}
