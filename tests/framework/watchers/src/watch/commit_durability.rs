//! Checks that once an entry is committed, no server that lacks it can be elected. This catches a violation of
//! Figure3.LeaderCompleteness before it happens (§5.4, Figure 8).
//!
//! Two conditions must hold. First, a majority must have the entry on disk. Second, no server that lacks the entry may
//! have a log that is up to date enough to win a majority of votes. Both are checked against what the disks may
//! contain, since nothing else would survive a crash of all servers. An unsafe commit is thus reported immediately,
//! without waiting for the crash and election that would expose it.

use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, View};

use super::AboutEntry;
use super::configuration_tracker::ActiveConfiguration;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, Server, ViewDiff};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct Electable;

impl Watcher for Electable {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        if model.commits_first(diff, view) { judge(model, view.server, view.commit_index, moment) } else { Ok(()) }
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        model.announces(event).map_or(Ok(()), |commit_index| judge(model, event.from, commit_index, event.at))
    }
}

/// Checks that the entries that server `by` newly commits would survive a crash of all servers and the next election.
fn judge(model: &ClusterModel, by: ServerId, commit_index: Index, moment: Duration) -> CheckResult {
    // Skip the check if any server has a stale view or has published nothing, because its log is then unknown.
    if model.servers().any(|(_, server)| server.is_stale || server.views == 0 && server.disk.view == 0) {
        return Ok(());
    }
    for index in model.highest_commit() + 1..=commit_index.min(model.server(by).log.last().index) {
        let Some(term) = model.server(by).log.term_at(index) else { continue };
        let (have, lack): (Vec<_>, Vec<_>) =
            model.servers().partition(|(_, server)| server.has_on_disk(EntryId { term, index }));
        let finding = |code| Finding::of(code, by, moment).due_entry(EntryId { term, index }).evidence([moment]);
        let is_durable = |own: &ActiveConfiguration| own.by_majority(|server| is_among(&have, server));
        if !is_durable(model.in_force_before(by)) && !is_durable(model.in_force(by)) {
            let colon = if have.is_empty() { "" } else { ": " };
            // After a membership change, `model.majority()` is misleading, because it counts non-members too.
            let majority =
                if model.has_changes() { String::new() } else { format!(" (a majority is {})", model.majority()) };
            let detail = format!("{colon}{}{majority}", names(&have));
            return Err(Box::new(
                finding(Code::CommitNotDurable).actual(have.len() as u64).subject(model.count()).detail(detail),
            ));
        }
        for (candidate, server) in lack {
            let last = server.last_on_disk();
            let voters: Vec<_> = model.servers().filter(|(_, voter)| voter.last_on_disk() <= last).collect();
            // After a membership change, the candidate's saved configuration is known only if its log is all saved.
            let is_known = !model.has_changes() || last == server.log.last();
            if is_known && model.in_force(candidate).by_majority(|voter| is_among(&voters, voter)) {
                let (EntryId { term, index }, voters) = (last, names(&voters));
                return Err(Box::new(finding(Code::ElectableWithoutEntry).peer(candidate).detail(format!(
                    ", yet {voters} could elect it, because its last entry ({index}, term {term}) is at least as \
                     up to date as theirs"
                ))));
            }
        }
    }
    Ok(())
}

fn is_among(servers: &[(ServerId, &Server)], server: ServerId) -> bool {
    servers.iter().any(|(id, _)| *id == server)
}

fn names(of: &[(ServerId, &Server)]) -> String {
    of.iter().map(|(name, _)| name.to_string()).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, rule_id, view};
    use raft_interface::Term;

    /// Returns the rule that is broken, if any, when S0 commits index 2 (of term 2) in term 4. `others` are the logs on
    /// the other disks.
    fn judged(others: [&[Term]; 2]) -> Option<&'static str> {
        let mut cluster = Cluster::new(3);
        cluster.save(&view(S1, 3, others[0]));
        cluster.save(&view(S2, 3, others[1]));
        let leads = view(S0, 4, &[1, 2]).leads().commits(2);
        cluster.save(&leads);
        judge(&cluster.model, S0, 2, cluster.moment).err().and_then(rule_id)
    }

    /// Shows that a commit is reported if the entry can still be replaced, as in Figure 8 (c), or is not on a majority
    /// of disks.
    #[test]
    fn a_committed_entry_can_no_longer_be_replaced_2c() {
        assert_eq!(judged([&[1, 2], &[1]]), None);
        assert_eq!(judged([&[1, 2], &[1, 3]]), Some("Figure3.LeaderCompleteness"));
        assert_eq!(judged([&[1], &[1]]), Some("PersistedBeforePromised"));
    }
}
