//! Checks a leader's match index for each peer. The index must not exceed what the peer has acknowledged in this term
//! (Leaders.3, StaleReply, §5.3), and must not decrease during the term (Monotone; Figure 2, matchIndex).
//!
//! A leader may have some other way of learning what a follower has stored. If the entries are on the follower's disk,
//! the match index is accepted regardless of what the follower has acknowledged.
//!
//! This check catches a match index that is too high before it causes an incorrect commit. Such an index may be left
//! over from an earlier term, taken from the reply to a different request, or guessed.
//!
//! If the incorrect match index covers only committed entries, the finding is just a warning. Such an index does not
//! increase the replica count of any uncommitted entry, so it cannot cause a commit.

use std::time::Duration;

use raft_interface::{PeerProgress, RoleName, View};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, ViewDiff};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct MatchIndex;

impl Watcher for MatchIndex {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term, .. } = *view;
        if role != RoleName::Leader || !model.has_heard() {
            return Ok(());
        }
        let server = model.server(me);
        let leads_on = diff.before.is_some_and(|before| before.leads(term));
        // Postpone warnings until all peers are checked, so that a violation for any peer takes precedence.
        let mut warning = None;
        for PeerProgress { server: peer, matched, .. } in view.progress.iter().copied() {
            if peer == me || (peer.0 as usize) >= model.count() {
                continue;
            }
            let before = diff.progress_before.iter().find(|before| before.server == peer && leads_on);
            let finding = |code| Finding::of(code, me, moment).peer(peer).term(term).actual(matched).evidence([moment]);
            if let Some(before) = before.filter(|before| matched < before.matched) {
                warning = Some(finding(Code::MatchIndexFalls).expected(before.matched));
            }
            if model.is_stored(me, peer, matched) {
                continue;
            }
            let confirmed = server.confirmed(term, peer);
            if matched <= confirmed {
                continue;
            }
            if server.unstored.get(&(term, peer)).is_some_and(|unstored| matched <= *unstored) {
                if before.is_none_or(|before| before.matched < matched) {
                    warning = Some(finding(Code::UnstoredSnapshotCounted).expected(confirmed));
                }
                continue;
            }
            let has = if confirmed == 0 { "nothing".to_owned() } else { format!("only up to index {confirmed}") };
            let elsewhere = server.confirmed_otherwise(term, peer).filter(|(_, index)| *index >= matched);
            let last_answer = server.answers.get(&peer).copied();
            let at_election = server.elected_with.iter().find(|elected| elected.server == peer);
            let (code, why) = match elsewhere {
                _ if leads_on && at_election.is_some_and(|elected| elected.matched == matched) => (
                    Code::MatchIndexTooHigh,
                    "it has had this value since it was elected, but a new leader must reset every match index to 0"
                        .to_owned(),
                ),
                _ if !leads_on => {
                    (Code::MatchIndexTooHigh, "it had just been elected, so every match index should be 0".to_owned())
                }
                Some((term, index)) if last_answer.is_some_and(|(asked, _)| asked == term) => (
                    Code::StaleMatchIndex,
                    format!(
                        "{peer} had acknowledged {has} in this term; the acknowledgment of index {index} was from \
                         term {term}"
                    ),
                ),
                _ => {
                    let rejected =
                        if last_answer == Some((term, false)) { "; its last reply was a rejection" } else { "" };
                    (Code::MatchIndexTooHigh, format!("{peer} had acknowledged {has} in this term{rejected}"))
                }
            };
            let finding = |code| finding(code).expected(confirmed).detail(format!("; {why}"));
            if matched > model.highest_commit() {
                return Err(Box::new(finding(code)));
            }
            if before.is_none_or(|before| before.matched < matched) {
                warning.insert(finding(Code::CommittedEntriesCounted)).rule = code.rule();
            }
        }
        warning.map(Box::new).map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::message_event::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, no, rule_id, view};
    use testbed::check::Rule;

    /// Returns the rule that is broken, if any, when the leader S0 publishes the match indexes `matched` in term 3. S1
    /// has confirmed index 2 in term 1, and S2 index 3 in term 3. If `had_led` is true, S0 has already published a
    /// state as the leader of term 3.
    fn judged(matched: &[(raft_interface::ServerId, u64)], had_led: bool) -> Option<&'static str> {
        let mut cluster = Cluster::new(3);
        cluster.publish(&view(S0, 1, &[1, 1]).leads());
        cluster.confirm(S0, S1, 1, id(1, 2));
        if had_led {
            cluster.publish(&view(S0, 3, &[1, 1, 3]).leads());
        }
        cluster.confirm(S0, S2, 3, id(3, 3));
        let after = view(S0, 3, &[1, 1, 3]).leads().believes(matched);
        let diff = cluster.publish(&after);
        MatchIndex.observe(&cluster.model, &diff, &after, cluster.moment).err().and_then(rule_id)
    }

    #[test]
    fn a_match_index_does_not_go_back_2b() {
        let mut cluster = Cluster::new(3);
        let leads = |term, matched| view(S0, term, &[1, 1]).leads().believes(&[(S1, matched)]);
        cluster.confirm(S0, S1, 1, id(1, 2));
        for (view, rule) in
            [(leads(1, 2), None), (leads(1, 2), None), (leads(1, 1), Some("Monotone")), (leads(3, 0), None)]
        {
            let diff = cluster.publish(&view);
            let broken = MatchIndex.observe(&cluster.model, &diff, &view, cluster.moment).err();
            assert_eq!(broken.and_then(rule_id), rule, "{view:?}");
            cluster.confirm(S0, S1, 1, id(1, 2));
        }
    }

    #[test]
    fn a_match_index_set_by_a_rejection_is_no_stale_reply_2b() {
        let mut cluster = Cluster::new(3);
        cluster.publish(&view(S0, 1, &[1, 1]).leads());
        cluster.confirm(S0, S1, 1, id(1, 2));
        cluster.publish(&view(S0, 3, &[1, 1, 3]).leads());
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(1, 2), &[])));
        cluster.answer(call, S1, S0, RaftMessage::Appended(&no(3)));
        let after = view(S0, 3, &[1, 1, 3]).leads().believes(&[(S1, 2)]);
        let diff = cluster.publish(&after);
        let broken = MatchIndex.observe(&cluster.model, &diff, &after, cluster.moment).unwrap_err();
        assert_eq!(broken.rule, Some(Rule::Leaders3));
        assert!(broken.message().ends_with("in this term; its last reply was a rejection"), "{}", broken.message());
    }

    #[test]
    fn a_match_index_was_confirmed_in_the_leaders_term_2b() {
        assert_eq!(judged(&[(S1, 0), (S2, 3)], true), None);
        assert_eq!(judged(&[(S1, 0), (S2, 2)], true), None, "less is fine");
        assert_eq!(judged(&[(S1, 0), (S2, 4)], true), Some("Leaders.3"));
        assert_eq!(judged(&[(S1, 2), (S2, 0)], true), Some("StaleReply"));
        assert_eq!(judged(&[(S1, 2), (S2, 0)], false), Some("Leaders.3"), "match indexes begin at 0");
    }
}
