//! Checks that every leader has the entries committed in earlier terms (Figure3.LeaderCompleteness, §5.4).

use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, View};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, ViewDiff, at};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct LeaderCompleteness;

impl Watcher for LeaderCompleteness {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term, .. } = *view;
        if role != RoleName::Leader || diff.before.is_some_and(|before| before.leads(term)) {
            return Ok(());
        }
        // Find the last entry that was committed in an earlier term. This is nearly always the last commit of all.
        let Some(slot) = model.commits.iter().rposition(|commit| commit.in_term < term) else { return Ok(()) };
        let (index, commit, log) = (slot as Index + 1, model.commits[slot], &model.server(me).log);
        let Some(committed) = commit.entry.map(|entry| entry.term) else { return Ok(()) };
        if log.contains(EntryId { term: committed, index }) {
            return Ok(());
        }
        let has = match log.term_at(index) {
            Some(term) => format!("a conflicting entry from term {term}"),
            None => format!("a log that ended at index {}", log.last().index),
        };
        let finding = Finding::of(Code::LeaderLacksCommittedEntry, me, moment).peer(commit.by).term(term).subject(has);
        let detail = format!(" in term {} at {}", commit.in_term, at(commit.at));
        Err(Box::new(
            finding.index(index).expected(committed).since(commit.at).detail(detail).evidence([commit.at, moment]),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, id, rule_id, view};

    #[test]
    fn a_new_leader_has_the_entries_committed_in_earlier_terms_2b() {
        for (term, log, rule) in [
            (3, &[1, 2][..], None),
            (3, &[1, 2, 3], None),
            (3, &[1], Some("Figure3.LeaderCompleteness")),
            (3, &[1, 1, 1], Some("Figure3.LeaderCompleteness")),
            (2, &[1], None), // The property applies only to entries committed in earlier terms.
        ] {
            let mut cluster = Cluster::new(3);
            cluster.save(&view(S0, 2, &[1, 2]).leads());
            cluster.confirm(S0, S1, 2, id(2, 2));
            let commits = view(S0, 2, &[1, 2]).leads().commits(2);
            cluster.publish(&commits);
            cluster.model.commit(S0, 2, cluster.moment);

            let after = view(S1, term, log).leads();
            let judged = cluster.show(&mut LeaderCompleteness, &after);
            assert_eq!(judged.err().and_then(rule_id), rule, "term {term}, {log:?}");
        }
    }
}
