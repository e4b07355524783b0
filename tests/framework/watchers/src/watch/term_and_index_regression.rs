//! Checks that a server's term, commit index, applied index and snapshot index never decrease between restarts
//! (Monotone; Figure 2, State). `persist_before_send.rs` checks them after a restart, and `message_terms.rs` checks the
//! terms in messages.
//!
//! One possible cause of a decrease is installing a snapshot that ends before the server's last committed entry. This
//! violates InstallSnapshot.5 (Figure 13), which says to discard the snapshot with the "smaller index".

use std::time::Duration;

use raft_interface::{Index, View};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, PendingRequest, RequestSummary, Server, ViewDiff};
use testbed::check::{Class, Code, Finding, Rule};

/// Reports a server whose term or indexes decrease, or whose applied index exceeds its commit index.
#[derive(Debug, Default)]
pub(super) struct Monotone;

impl Watcher for Monotone {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let Some(before) = diff.before else { return Ok(()) };
        let View { server: me, commit_index, last_applied, base, .. } = *view;
        let server = model.server(me);
        // Safety violations are listed before the warning, because only the first decrease is reported.
        let pairs = [
            (Code::TermFalls, "current term", before.term, view.term),
            (Code::AppliedIndexFalls, "last applied index", before.last_applied, last_applied),
            (Code::SnapshotIndexFalls, "snapshot's last index", diff.base_before.index, base.index),
            (Code::CommitIndexFalls, "commit index", before.commit_index, commit_index),
        ];
        // Entries in the snapshot count as committed, even if the commit index restarts at a lower value.
        let committed = server.highest_commit.max(commit_index);
        let is_past_commit = last_applied > committed.max(base.index);
        if !is_past_commit && pairs.iter().all(|(_, _, was, is)| is >= was) {
            return Ok(());
        }
        let fall = pairs.into_iter().find(|(_, _, was, is)| is < was).map(|(code, what, was, is)| {
            let known_already = before.commit_index.max(before.last_applied);
            let old = old_snapshot(server, diff, view, code, is).filter(|index| *index <= known_already);
            let finding = |code| Finding::of(code, me, moment).term(view.term).figure(what).expected(was).actual(is);
            let Some(index) = old.filter(|_| code != Code::TermFalls) else {
                return finding(code).evidence([before.at, moment]);
            };
            // An old snapshot at or after the applied index rolls back only the commit index, not the service's state.
            let is_harmless = code == Code::CommitIndexFalls && index >= before.last_applied;
            let finding =
                finding(if is_harmless { code } else { Code::OldSnapshotInstalled }).rule(Rule::InstallSnapshot5);
            let why = format!(
                ": it was handling a snapshot up to index {index}, and had already committed index {known_already}"
            );
            finding.index(index).detail(why).evidence([before.at, moment])
        });
        if is_past_commit && fall.as_ref().is_none_or(|fall| fall.class() == Class::Warning) {
            let finding = Finding::of(Code::AppliedPastCommit, me, moment).term(view.term).index(last_applied);
            return Err(Box::new(finding.actual(last_applied).expected(committed).evidence([moment])));
        }
        fall.map(Box::new).map_or(Ok(()), Err)
    }
}

/// Returns the last index of the received snapshot that has lowered one of the server's indexes to `new`, if it is certain that
/// a snapshot did so. `code` tells which index has decreased.
fn old_snapshot(server: &Server, diff: &ViewDiff, view: &View, code: Code, new: Index) -> Option<Index> {
    let snapshot_of = |open: &PendingRequest| match open.asked {
        RequestSummary::Install { last, .. } => Some(last.index),
        _ => None,
    };
    // Even a snapshot's handler may lower an index for another reason, so the new state must show the snapshot.
    let mut pending = server.suspects().filter_map(snapshot_of);
    if view.base != diff.base_before {
        return pending.find(|index| *index == view.base.index);
    }
    let is_append = |open: &PendingRequest| matches!(open.asked, RequestSummary::Append { .. });
    let has_milder_cause = code == Code::CommitIndexFalls && server.suspects().any(is_append);
    pending.find(|index| *index == new && !has_milder_cause)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::message_event::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, install, rule_id, view};

    fn judged(asked: Option<u64>, before: &View, after: &View) -> Option<&'static str> {
        let mut cluster = Cluster::new(2);
        cluster.publish(before);
        if let Some(index) = asked {
            cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(5, S0, id(1, index))));
        }
        let diff = cluster.publish(after);
        Monotone.observe(&cluster.model, &diff, after, cluster.moment).err().and_then(rule_id)
    }

    #[test]
    fn nothing_goes_back_between_restarts_2b() {
        let now = view(S1, 5, &[1, 1, 1]).commits(3).applied(2);
        assert_eq!(judged(None, &now, &now), None);
        for (after, rule) in [
            (now.clone().in_term(4), "Monotone"),
            (now.clone().commits(2), "Monotone"),
            (now.clone().applied(1), "Monotone"),
            (now.clone().applied(4), "AllServers.1"),
        ] {
            assert_eq!(judged(None, &now, &after), Some(rule));
        }
    }

    #[test]
    fn an_old_snapshot_takes_no_server_back_2d() {
        let now = view(S1, 5, &[1, 1, 1, 1]).commits(4).applied(4);
        let back = now.clone().applied(2);
        assert_eq!(judged(Some(2), &now, &back), Some("InstallSnapshot.5"));
        assert_eq!(judged(Some(9), &now, &back), Some("Monotone"), "it is a newer one");
        assert_eq!(judged(Some(1), &now, &now.clone().commits(3)), Some("Monotone"), "it was ignored");
    }

    #[test]
    fn a_snapshot_that_only_waits_for_the_lock_is_not_blamed_2d() {
        let now = view(S1, 5, &[1, 1, 1, 1]).commits(4).applied(4);
        let back = now.clone().commits(2);
        // The changing thread is the handler of the first request, of the second, or an event loop.
        for (handler, expected) in [(Some(0), "Monotone"), (Some(1), "InstallSnapshot.5"), (None, "Monotone")] {
            let mut cluster = Cluster::new(2);
            cluster.publish(&now);
            let calls = [
                cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(5, S0, id(1, 2), &[]))),
                cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(5, S0, id(1, 2)))),
            ];
            cluster.model.keep_handler_of(S1, handler.map(|position: usize| calls[position]));
            let diff = cluster.publish(&back);
            let judged = Monotone.observe(&cluster.model, &diff, &back, cluster.moment);
            let finding = judged.unwrap_err();
            assert_eq!(finding.rule_id().unwrap().as_str(), expected, "{handler:?}");
            assert_eq!(finding.class() == Class::Safety, handler == Some(1));
        }
    }
}
