//! Checks that a server commits entries only as permitted by Leaders.4, AppendEntries.5 and Figure3.StateMachineSafety
//! (§5.3, §5.4.2, Figure 8).
//!
//! The first server to mark an index as committed must be a leader. It must have an entry from its own term, at or
//! after that index, that a majority has acknowledged in that term. When any other server commits the index, its entry
//! there must match the one that the leader committed. An incorrect commit is thus reported when it happens, rather
//! than later when servers apply different commands.
//!
//! `commit_durability.rs` checks whether a committed entry could still be lost.

use std::time::Duration;

use labsim::shared_sort;
use raft_interface::{EntryId, Index, PeerProgress, RoleName, ServerId, Shown, Term, View};

use super::configuration_tracker::ActiveConfiguration;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, Commit, LastView, MessageEvent, RequestSummary, ViewDiff, of_term};
use crate::model::item_after;
use testbed::check::{Code, Finding, Rule};

/// Reports a forbidden commit, or a commit that conflicts with the entry already committed at its index.
#[derive(Debug, Default)]
pub(crate) struct Committed;

impl Watcher for Committed {
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, base, commit_index, last, .. } = *view;
        if commit_index > last.index {
            let finding = Finding::of(Code::CommitPastLog, me, moment).term(view.term).index(commit_index);
            let finding = finding.actual(commit_index).expected(last.index).evidence([moment]);
            return Err(match role {
                RoleName::Leader => Box::new(finding.rule(Rule::Leaders4)),
                _ => {
                    let has_risen = diff.before.is_some_and(|before| before.commit_index < commit_index);
                    let is_append = |asked| matches!(asked, RequestSummary::Append { .. });
                    Box::new(finding.guess_if(
                        has_risen && model.server(me).suspects().any(|open| is_append(open.asked)),
                        "the follower adopts `leader_commit` without limiting it to the last new entry",
                    ))
                }
            });
        }
        // A server's first view after a start includes its snapshot, whose entries were committed earlier.
        let from = diff.before.map_or(base.index, |before| before.commit_index);
        let log = &model.server(me).log;
        for index in from + 1..=commit_index.min(model.highest_commit()) {
            let (Some(own), Some(first)) = (log.at(index), item_after(&model.commits, 0, index)) else { continue };
            if let Some(committed) = first.entry.filter(|committed| *committed != own) {
                return Err(Box::new(differs(moment, model, view, index, [own, committed], first)));
            }
        }
        if model.commits_first(diff, view) { judge_right(moment, model, me, commit_index) } else { Ok(()) }
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let Some(commit_index) = model.announces(event) else { return Ok(()) };
        judge_right(event.at, model, event.from, commit_index)
            .map_err(|finding| {
                finding.detail(format!(
                    "; it sent this commit index to {} before reporting the index in its view",
                    event.to
                ))
            })
            .map_err(Box::new)
    }
}

fn differs(
    moment: Duration,
    model: &ClusterModel,
    view: &View,
    index: Index,
    [own, committed]: [Shown; 2],
    first: &Commit,
) -> Finding {
    let (code, why) = if own.term == committed.term {
        (Code::CommandCommittedDiffers, String::new())
    } else if view.role == RoleName::Leader {
        (Code::LeaderCommitsOtherEntry, String::new())
    } else {
        why_a_follower(model, view)
    };
    let finding = Finding::of(code, view.server, moment).peer(first.by).term(view.term).index(index).since(first.at);
    finding.actual(own.term).expected(committed.term).detail(why).evidence([first.at, moment])
}

/// Explains why a follower committed a wrong entry, based on the AppendEntries requests that may have caused that. Returns a
/// specific code only if it fits all of them.
fn why_a_follower(model: &ClusterModel, view: &View) -> (Code, String) {
    let server = model.server(view.server);
    let mut faults = server.suspects().rev().filter(|open| open.asked.term() == view.term).filter_map(|open| {
        let RequestSummary::Append { prev, last, .. } = open.asked else { return None };
        let conflict = || (Code::CommitOfConflict, "contains", open.lacks(&server.log).unwrap_or(last));
        Some(if open.could_accept {
            open.had_last.is_none().then(conflict)
        } else {
            Some((Code::CommitAfterGap, "follows", prev))
        })
    });
    match faults.next().flatten() {
        Some((code, what, lacks)) if faults.all(|other| other.is_some_and(|(other, ..)| other == code)) => {
            let lacks = of_term(lacks);
            (code, format!("; an AppendEntries that it was handling {what} entry {lacks}, which is not in its log"))
        }
        _ => (Code::CommitOfOtherEntry, String::new()),
    }
}

/// Checks that server `me`, the first to commit the entries up to `index`, has the right to do so: it is the leader,
/// and a majority has stored an entry of its current term at or after `index`.
fn judge_right(moment: Duration, model: &ClusterModel, me: ServerId, index: Index) -> CheckResult {
    let (before, now) = (model.in_force_before(me), model.in_force(me));
    // In one critical section, a leader may commit a configuration, append the next one, and commit more entries under
    // the new one. So try the previous configuration first, and then the current one.
    judge_by(before, moment, model, me, index).or_else(|broken| {
        let may_count_again =
            before.index <= model.highest_commit() || judge_by(before, moment, model, me, before.index).is_ok();
        if before != now && may_count_again { judge_by(now, moment, model, me, index) } else { Err(broken) }
    })
}

/// Checks that server `me` may commit `index` when majorities are counted in the configuration `members`. It must be
/// the leader, and a majority must have stored an entry of its current term at or after `index`.
fn judge_by(
    members: &ActiveConfiguration,
    moment: Duration,
    model: &ClusterModel,
    me: ServerId,
    index: Index,
) -> CheckResult {
    let server = model.server(me);
    let Some(LastView { role, term, .. }) = server.last_view else { return Ok(()) };
    if !model.has_heard() && model.count() > 1 {
        return Ok(()); // The program uses its own message types, so its acknowledgements cannot be read.
    }
    // A leader that commits its own removal may already appear as a follower in the same view.
    let has_left = server.was(RoleName::Leader, term) && !members.is_voter(me);
    let finding = |code| Finding::of(code, me, moment).term(term).index(index).evidence([moment]);
    if role != RoleName::Leader && !has_left {
        return Err(Box::new(finding(Code::FollowerCommitsFirst)));
    }
    let stored = |peer| server.confirmed(term, peer).max(known_otherwise(model, me, peer, index));
    // The highest index that a majority has stored, assuming for now that the leader has stored its whole log.
    let majority = members.by_majority(|member| if member == me { Index::MAX } else { stored(member) });
    if majority < index {
        if let Some((rule, how)) = model.miscount(me, members, |member| member == me || stored(member) >= index) {
            return Err(Box::new(
                finding(Code::WrongMajority).rule(rule).subject(format!("committed index {index} {how}")),
            ));
        }
        let mut confirmed: Vec<(Index, ServerId)> =
            model.peers(me).map(|peer| (server.confirmed(term, peer), peer)).collect();
        shared_sort::by_key(&mut confirmed, |pair| std::cmp::Reverse(*pair));
        let (code, guess) = why_no_majority(model, me, term, index);
        let list: Vec<String> = confirmed.iter().map(|(last, peer)| format!("{peer} up to {last}")).collect();
        let copies = 1 + model.peers(me).filter(|peer| stored(*peer) >= index).count();
        let voters = members.configuration.old_and_new().0.len();
        let needed = voters / 2 + 1;
        let is_half = copies * 2 == voters && !model.has_changes();
        let half = if is_half { "; exactly half of the servers is not a majority" } else { "" };
        let detail = format!("; acknowledged in this term: {}{half}", list.join(", "));
        let mut finding = finding(code).actual(copies as u64).expected(needed as u64).detail(detail);
        // If counting exactly half as a majority explains the commit, do not blame the next index, which may be ahead
        // in a correct leader too.
        let is_ambiguous = is_half && code == Code::CommitByNextIndex;
        finding.guess = guess.filter(|_| !is_ambiguous).map(str::to_owned);
        return Err(Box::new(finding));
    }
    let majority = majority.min(server.log.last().index);
    let term_there = server.log.term_at(majority).unwrap_or_default();
    if term_there != term {
        return Err(Box::new(finding(Code::CommitOfOldTerm).subject(majority).actual(term_there).expected(term)));
    }
    // The leader's own copy counts only if it is on its disk, and is not needed if the others are enough.
    let own = EntryId { term: server.log.term_at(index).unwrap_or_default(), index };
    if !server.has_on_disk(own) && !members.by_majority(|member| member != me && stored(member) >= index) {
        let others = model.peers(me).filter(|peer| stored(*peer) >= index).count();
        return Err(Box::new(
            finding(Code::OwnUnsavedEntryCounted)
                .actual(others as u64)
                .detail(": no write was synced after the append"),
        ));
    }
    Ok(())
}

/// Returns the index up to which the leader `me` may count `peer` towards a majority even without an acknowledgement.
/// That is the leader's match index for `peer` if the peer's disk really has those entries, and otherwise 0. A leader
/// that publishes no match indexes is assumed to know all that is on that disk.
fn known_otherwise(model: &ClusterModel, me: ServerId, peer: ServerId, commit_index: Index) -> Index {
    let server = model.server(me);
    let is_stored = |index: &Index| model.is_stored(me, peer, *index);
    if server.progress.is_empty() {
        return (commit_index..=server.log.last().index).rev().find(is_stored).unwrap_or(0);
    }
    let believed = server.progress.iter().find(|progress| progress.server == peer).map(|progress| progress.matched);
    believed.filter(is_stored).unwrap_or(0)
}

/// Guesses which counting bug made a leader commit without a majority, and returns its code and the guess.
fn why_no_majority(model: &ClusterModel, me: ServerId, term: Term, index: Index) -> (Code, Option<&'static str>) {
    let server = model.server(me);
    let would_do = |counts: &dyn Fn(&PeerProgress) -> bool| {
        let counts = |of: &&PeerProgress| of.server != me && (server.confirmed(term, of.server) >= index || counts(of));
        model
            .in_force(me)
            .by_majority(|member| member == me || server.progress.iter().filter(counts).any(|of| of.server == member))
    };
    let otherwise = |progress: &PeerProgress| {
        let other = server.confirmed_otherwise(term, progress.server);
        progress.matched >= index && other.is_some_and(|(_, other)| other >= index)
    };
    if would_do(&otherwise) {
        (Code::CommitByStaleReplies, Some("the leader counts replies from another term"))
    } else if would_do(&|progress| progress.next > index) {
        (Code::CommitByNextIndex, Some("the leader counts replicas by their next index instead of their match index"))
    } else {
        (Code::CommitWithoutMajority, None)
    }
}

#[cfg(test)]
mod tests {
    use raft_interface::AppendEntriesArgs;

    use super::*;
    use crate::watch::message_event::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, rule_id, view};
    use raft_interface::Term;

    /// Builds a cluster of three in which S0 leads term 2 with entries of terms 1, 2, 2. The first `saved` entries are
    /// on S0's disk, and S1 has acknowledged the entries up to index `confirmed`.
    fn cluster(saved: usize, confirmed: Index) -> Cluster {
        let log = [1, 2, 2];
        let mut cluster = Cluster::new(3);
        cluster.save(&view(S0, 2, &log[..saved]).leads());
        cluster.publish(&view(S0, 2, &log).leads());
        cluster.confirm(S0, S1, 2, id(2, confirmed));
        cluster
    }

    fn judged(cluster: &mut Cluster, after: &View) -> Result<(), (&'static str, String)> {
        let judged = cluster.show(&mut Committed, after);
        judged
            .map(|()| cluster.model.commit(after.server, after.commit_index, cluster.moment))
            .map_err(|broken| (broken.rule.unwrap().id(), broken.message()))
    }

    fn rule(cluster: &mut Cluster, after: &View) -> Option<&'static str> {
        judged(cluster, after).err().map(|(rule, _)| rule)
    }

    #[test]
    fn a_leader_commits_entries_of_its_own_term_on_a_majority_2b() {
        let leads = view(S0, 2, &[1, 2, 2]).leads();
        assert_eq!(rule(&mut cluster(3, 3), &leads.clone().commits(3)), None);
        assert_eq!(rule(&mut cluster(3, 2), &leads.clone().commits(1)), None, "an old one, through a newer one");
        assert_eq!(rule(&mut cluster(3, 2), &leads.clone().commits(3)), Some("Leaders.4"), "no majority has it");
        assert_eq!(rule(&mut cluster(3, 1), &leads.clone().commits(1)), Some("Leaders.4"), "it is of an old term");
        assert_eq!(rule(&mut cluster(2, 3), &leads.clone().commits(3)), Some("PersistedBeforePromised"));
        let mut others_have_it = cluster(2, 3);
        others_have_it.confirm(S0, S2, 2, id(2, 3));
        assert_eq!(rule(&mut others_have_it, &leads.commits(3)), None, "its own copy is not needed");
    }

    /// Half of the servers still overlaps every majority, so the explanation must not claim that the entry is at risk.
    #[test]
    fn a_commit_by_exactly_half_is_explained_as_such_2b() {
        for (servers, is_half) in [(4, true), (5, false)] {
            let mut cluster = Cluster::new(servers);
            let leads = view(S0, 2, &[2]).leads();
            cluster.save(&leads);
            cluster.confirm(S0, S1, 2, id(2, 1));
            let (_, message) = judged(&mut cluster, &leads.commits(1)).unwrap_err();
            assert_eq!(message.contains("exactly half of the servers is not a majority"), is_half, "{message}");
        }
        assert!(Code::CommitWithoutMajority.reason().contains("With exactly half, the entry survives"));
    }

    #[test]
    fn a_wrong_count_is_reported_with_its_cause_2b() {
        let mut cluster = cluster(3, 0);
        cluster.confirm(S0, S2, 1, id(1, 3)); // In an earlier term.
        let leads = view(S0, 2, &[1, 2, 2]).leads().commits(3);
        assert_eq!(rule(&mut cluster, &leads.clone().believes(&[(S1, 0), (S2, 3)])), Some("StaleReply"));
        let mut guess = leads.clone().believes(&[(S1, 0), (S2, 0)]);
        guess.progress[0].next = 4;
        assert_eq!(rule(&mut self::cluster(3, 0), &guess), Some("Leaders.3"));
        assert_eq!(rule(&mut self::cluster(3, 0), &leads), Some("Leaders.4"));
    }

    #[test]
    fn a_follower_commits_entries_that_a_leader_has_committed_2b() {
        let mut cluster = cluster(3, 3);
        let leads = view(S0, 2, &[1, 2, 2]).leads();
        let follows = |log: &[Term], index| view(S1, 2, log).commits(index);
        let early = judged(&mut cluster, &follows(&[1, 2, 2], 1)).unwrap_err();
        assert_eq!(early.0, "AppendEntries.5", "{}", early.1);

        judged(&mut cluster, &leads.commits(3)).unwrap();
        assert_eq!(
            cluster.model.commits.iter().map(|commit| (commit.by, commit.in_term)).collect::<Vec<_>>(),
            [(S0, 2); 3]
        );
        cluster.model.begin_life(S1);
        cluster.publish(&view(S1, 2, &[1, 2, 2]));
        judged(&mut cluster, &follows(&[1, 2, 2], 3)).unwrap();
        cluster.model.begin_life(S1);
        let mut another = view(S1, 2, &[1, 2, 2]);
        another.changed[1].digest = 77;
        cluster.publish(&another);
        let other = judged(&mut cluster, &View { commit_index: 3, ..another }).unwrap_err();
        assert_eq!(other.0, "Figure3.LogMatching", "{}", other.1);
        cluster.model.begin_life(S1);
        cluster.publish(&view(S1, 2, &[1, 1, 1]));
        let other = judged(&mut cluster, &follows(&[1, 1, 1], 3)).unwrap_err();
        assert_eq!(other.0, "AppendEntries.5", "{}", other.1);
        assert!(other.1.starts_with("S1 committed entry 2 of term 1"), "{}", other.1);
    }

    #[test]
    fn an_entry_that_no_view_has_shown_conflicts_with_nothing_2d() {
        let mut cluster = cluster(3, 3);
        let compacted = view(S0, 2, &[1, 2, 2]).leads().with_snapshot(id(2, 2));
        judged(&mut cluster, &compacted.commits(3)).unwrap();
        cluster.publish(&view(S1, 2, &[1, 2, 2]));
        judged(&mut cluster, &view(S1, 2, &[1, 2, 2]).commits(3)).unwrap();
    }

    /// Shows that a commit index in a message is checked even before the leader publishes it, as a thread spawned under
    /// the lock may send it first.
    #[test]
    fn a_commit_index_in_a_message_is_judged_like_one_in_a_view_2b() {
        for (confirmed, expected) in [(3, None), (1, Some("Leaders.4"))] {
            let mut cluster = cluster(3, confirmed);
            let says = AppendEntriesArgs { leader_commit: 3, ..append(2, S0, id(2, 3), &[]) };
            let event =
                |cluster: &Cluster, leaves| cluster.message_event(9, S0, S1, leaves, RaftMessage::AppendEntries(&says));
            assert!(cluster.model.announces(&event(&cluster, false)).is_none(), "it has arrived before it left");
            let judged = Committed.hear(&cluster.model, &event(&cluster, true));
            assert_eq!(judged.clone().err().and_then(rule_id), expected);
            let says_why = |broken: &Finding| {
                broken.message().ends_with("; it sent this commit index to S1 before reporting the index in its view")
            };
            assert!(judged.as_ref().err().map(Box::as_ref).is_none_or(says_why), "{judged:?}");
            if judged.is_ok() {
                let shown = cluster.model.announces(&event(&cluster, true)).expect("it is news");
                cluster.model.commit(S0, shown, cluster.moment);
                let follows = view(S1, 2, &[1, 2, 2]).commits(3);
                self::judged(&mut cluster, &follows).unwrap();
                assert_eq!(cluster.model.commits[2].by, S0);
            }
        }
    }

    /// Shows that a follower that commits despite a gap or a conflict is reported under AppendEntries.2 or
    /// AppendEntries.3, not the general rule.
    #[test]
    fn a_follower_that_lacks_entries_breaks_the_narrower_rule_2b() {
        let mut cluster = cluster(3, 3);
        judged(&mut cluster, &view(S0, 2, &[1, 2, 2]).leads().commits(3)).unwrap();
        for (prev, terms, rule) in [(id(2, 3), &[][..], "AppendEntries.2"), (id(1, 1), &[2, 2], "AppendEntries.3")] {
            cluster.model.begin_life(S1);
            cluster.publish(&view(S1, 2, &[1, 1, 1]));
            cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(2, S0, prev, terms)));
            let broken = judged(&mut cluster, &view(S1, 2, &[1, 1, 1]).commits(3)).unwrap_err();
            assert_eq!(broken.0, rule, "{}", broken.1);
        }
    }

    #[test]
    fn no_server_commits_past_the_end_of_its_log_2b() {
        let mut cluster = cluster(3, 3);
        assert_eq!(rule(&mut cluster, &view(S1, 2, &[1, 2]).commits(3)), Some("AppendEntries.5"));
        assert_eq!(rule(&mut cluster, &view(S0, 2, &[1, 2, 2]).leads().commits(4)), Some("Leaders.4"));
    }

    /// Shows that a leader's commit is not reported if the entries really are on a follower's disk, even though no
    /// acknowledgement has reached the leader. The reply may have been lost.
    #[test]
    fn entries_on_a_followers_disk_count_without_its_answer_2b() {
        for (stored, believed, expected) in [(3, 3, None), (3, 0, Some("Leaders.4")), (2, 3, Some("Leaders.3"))] {
            let mut cluster = cluster(3, 0);
            cluster.save(&view(S1, 2, &[1, 2, 2][..stored]));
            let leads = view(S0, 2, &[1, 2, 2]).leads().commits(3);
            assert_eq!(
                rule(&mut cluster, &leads.believes(&[(S1, believed), (S2, 0)])),
                expected,
                "{stored} {believed}"
            );
        }
        let mut silent = cluster(3, 0);
        silent.save(&view(S1, 2, &[1, 2, 2]));
        assert_eq!(rule(&mut silent, &view(S0, 2, &[1, 2, 2]).leads().commits(3)), None, "it shows no match index");
    }

    #[test]
    fn the_next_index_is_not_suspected_if_exactly_half_explains_the_commit_2b() {
        let mut cluster = Cluster::new(4);
        let mut leads = view(S0, 2, &[2]).leads().believes(&[(S1, 1), (S2, 0)]);
        leads.progress[1].next = 2;
        cluster.save(&leads);
        cluster.confirm(S0, S1, 2, id(2, 1));
        let (_, message) = judged(&mut cluster, &leads.commits(1)).unwrap_err();
        assert!(message.ends_with("is not a majority"), "{message}");
    }

    #[test]
    fn a_copy_without_a_reply_is_not_called_acknowledged_2b() {
        let mut cluster = Cluster::new(5);
        let leads = view(S0, 2, &[2]).leads();
        cluster.save(&leads);
        cluster.save(&view(S1, 2, &[2]));
        cluster.confirm(S0, S1, 2, id(0, 0));
        let (_, message) = judged(&mut cluster, &leads.commits(1)).unwrap_err();
        assert!(message.contains("S1 up to 0"), "{message}");
    }

    #[test]
    fn a_kept_conflict_names_the_entry_that_is_missing_2b() {
        let mut cluster = cluster(3, 3);
        judged(&mut cluster, &view(S0, 2, &[1, 2, 2]).leads().commits(3)).unwrap();
        cluster.publish(&view(S1, 2, &[1, 1]));
        cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(2, S0, id(1, 1), &[2, 2])));
        let (_, message) = judged(&mut cluster, &view(S1, 2, &[1, 1, 2]).commits(3)).unwrap_err();
        assert!(message.ends_with("entry 2 of term 2, which is not in its log"), "{message}");
    }
}
