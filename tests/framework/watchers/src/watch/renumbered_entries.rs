//! Recognizes a snapshot that moves a log's base but discards too few entries, so that the others get new indexes
//! (EntryIdentity, §7).
//!
//! A view shows this as added or replaced entries. Equal commands can make a legal change look the same, so this module
//! only explains a change that `log_rules.rs` has already found to be wrong.

use std::time::Duration;

use raft_interface::{Index, View};

use super::{Log, ViewDiff};
use testbed::check::{Code, Finding};

/// If `view` moves the base of `log`, and all its changed entries are entries of `log` at higher indexes, returns by
/// how much their indexes have risen.
#[inline]
pub(super) fn shift(log: &Log, view: &View) -> Option<Index> {
    if view.base.index <= log.base.index || view.changed.is_empty() {
        return None;
    }
    let shift = view.last.index.checked_sub(log.last().index).filter(|shift| *shift > 0)?;
    let mut changed = (view.changed_from..).zip(&view.changed);
    changed.all(|(index, entry)| log.at(index.saturating_sub(shift)) == Some(*entry)).then_some(shift)
}

/// Returns the finding for a view whose entries have been renumbered, or `None` for any other view.
pub(super) fn finding(diff: &ViewDiff, view: &View, moment: Duration) -> Option<Finding> {
    let former_last = view.last.index - diff.shift?;
    let finding = Finding::of(Code::EntriesRenumbered, view.server, moment).term(view.term).index(view.base.index);
    Some(finding.expected(former_last).actual(view.last.index).evidence([moment]))
}

#[cfg(test)]
mod tests {
    use raft_interface::Term;

    use super::*;
    use crate::watch::RaftMessage;
    use crate::watch::log_rules::LogRules;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, view, with_changes_only};
    use crate::watch::watcher::Watcher;

    /// Returns the code of the finding, if any, when S1's log of terms 1, 2, 3 becomes `log` with a snapshot up to
    /// entry 1. S1 is handling an AppendEntries that carries entries of the terms `sent`.
    fn judged(sent: &[Term], log: &[Term]) -> Option<Code> {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S1, 3, &[1, 2, 3]));
        cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(3, 3), sent)));
        let after = view(S1, 3, log).with_snapshot(id(1, 1));
        let changes = with_changes_only(cluster.model.server(S1), &after);
        let diff = cluster.publish(&after);
        LogRules.observe(&cluster.model, &diff, &changes, cluster.moment).err().map(|finding| finding.code)
    }

    #[test]
    fn old_entries_at_new_indexes_are_reported_as_renumbered_2d() {
        assert_eq!(judged(&[], &[1, 1, 2, 3]), Some(Code::EntriesRenumbered));
        assert_eq!(judged(&[], &[1, 2, 3, 1]), Some(Code::EntryNotSent), "the new entry is not an old one");
    }

    #[test]
    fn a_snapshot_may_coincide_with_a_new_entry_that_equals_the_last_2d() {
        assert_eq!(judged(&[3], &[1, 2, 3, 3]), None);
    }
}
