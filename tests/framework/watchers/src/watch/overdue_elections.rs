//! Reports a follower or candidate whose election is overdue: Followers.2 and Candidates.4 (§5.2). An election is
//! overdue if the server fails to start one even though it has neither heard from a leader nor granted a vote.
//!
//! In the classic version of this bug, a leader turns off its election timer and does not restart it when stepping
//! down. The bug goes unnoticed as long as there is another leader. Once that leader is gone, the server waits forever
//! instead of becoming a candidate.
//!
//! The check assumes that each timer reset happened as late as possible, and allows for thread and disk delays, so it
//! does not report a server that is merely slow. `election_timeout.rs` checks the precise timing of elections.

use std::ops::Range;
use std::time::Duration;

use labsim::time::Instant;
use raft_interface::{RoleName, ServerId, View};

use super::server_map::ServerMap;
use super::state_change_locations::Sections;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, RaftMessage, ViewDiff, at, millis, threads};
use crate::student::student;
use testbed::check::{Code, Finding};

/// How late an election timer may fire, because its thread waits to be scheduled, or for a lock.
const LATE: Duration = Duration::from_millis(100);

/// The watcher that reports an overdue election. It tracks when and why each server last had to reset its timer.
#[derive(Debug, Default)]
pub(super) struct Timers {
    waits: ServerMap<(Duration, &'static str)>,
    /// The earliest time at which any server's election can be overdue. Until then the check is skipped, to save time.
    due: Duration,
}

impl Timers {
    #[cold]
    fn judge_overdue(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        let limit = limit(model);
        self.due = moment + limit;
        for (me, _) in model.servers() {
            let Some(&(since, why)) = self.waits.get(me) else { continue };
            let server = model.server(me);
            let waits = |last_view: &LastView| {
                last_view.role != RoleName::Leader && !server.is_down && model.in_force(me).is_voter(me)
            };
            let Some(last_view) = server.last_view.filter(waits) else { continue };
            // A pending request from a leader or a candidate may be about to reset the timer.
            let is_asked = server.open.iter().any(|open| open.since > since && open.asked.term() >= last_view.term);
            if !is_asked && moment >= since + limit {
                let finding = overdue(model, me, last_view, since, why, moment);
                self.waits.remove(me);
                self.due = moment;
                return Err(Box::new(finding));
            }
            self.due = self.due.min((since + limit).max(moment + LATE));
        }
        Ok(())
    }

    fn waits(&mut self, model: &ClusterModel, server: ServerId, since: Duration, why: &'static str) {
        self.waits.insert(server, (since, why));
        self.due = self.due.min(since + limit(model));
    }
}

fn limit(model: &ClusterModel) -> Duration {
    student().election_timeout().end + LATE + 3 * model.slack()
}

fn overdue(
    model: &ClusterModel,
    me: ServerId,
    last_view: LastView,
    since: Duration,
    why: &str,
    now: Duration,
) -> Finding {
    let server = model.server(me);
    let finding = |code| Finding::of(code, me, now).term(last_view.term).since(since).evidence([since]).by_omission();
    if model.has_changes() && server.timer != Some(None) {
        let (rule, own) = model.other_configuration(me);
        let finding =
            finding(Code::MemberNeglected).rule(rule).subject("is a voting member but has not started an election");
        return finding.detail(format!(" since {why} at {}; {own}", at(since)));
    }
    let code = if last_view.role == RoleName::Candidate { Code::NoNewElection } else { Code::NoElection };
    let Range { start, end } = student().election_timeout();
    let range = format!(" (raft::ELECTION_TIMEOUT is {} to {} ms)", start.as_millis(), end.as_millis());
    let finding =
        finding(code).subject(why).actual(millis(now.saturating_sub(since))).expected(millis(end)).detail(range);
    let Sections { role, timer, timer_set_at, .. } = server.sections;
    let with_threads = |finding: Finding| finding.notes(threads::notes(model.group.node(me)));
    match server.timer.map(|due| due.and_then(Instant::since_start)) {
        None => with_threads(finding.place(role)),
        Some(None) => finding.place(role).detail("; its election timer was off"),
        Some(Some(_)) if timer_set_at > since + LATE / 10 + model.slack() => {
            let again = format!("; it reset its timer at {} without a valid reason", at(timer_set_at));
            finding.place(timer).detail(again).evidence([since, timer_set_at])
        }
        Some(Some(due)) if due > now => {
            finding.place(timer).detail(format!("; its timer was set to expire at {}", at(due)))
        }
        Some(Some(due)) => {
            let passed = format!("; its timer had expired at {}", at(due));
            with_threads(finding.place(timer).detail(passed))
        }
    }
}

impl Watcher for Timers {
    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) {
        self.waits(model, server, moment, "it started");
    }

    /// Counts any RPC that is not in the paper as a timer reset, since it may be a pre-vote that delays the election.
    fn other_call(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) {
        self.waits(model, server, moment, "it took part in a custom RPC");
    }

    #[inline]
    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        if moment < self.due { Ok(()) } else { self.judge_overdue(model, moment) }
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term, .. } = *view;
        let before = diff.before.map(|before| (before.role, before.term));
        let why = match role {
            RoleName::Candidate if before != Some((role, term)) => Some("it became a candidate"),
            // A server may vote for itself first, and publish the candidate role only once that vote is saved.
            RoleName::Follower if view.voted_for == Some(me) && before.is_some_and(|(_, before)| before < term) => {
                Some("it voted for itself")
            }
            RoleName::Follower if before.is_some_and(|(role, _)| role == RoleName::Leader) => Some("it stepped down"),
            RoleName::Leader => Some("it was the leader"),
            _ => None,
        };
        if let Some(why) = why {
            self.waits(model, me, moment, why);
        }
        self.check_due(model, moment)
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let is_of_its_term = || model.asked(event.call).is_some_and(|asked| asked.term() >= event.term());
        let why = match event.payload {
            RaftMessage::RequestVote(_) => Some("it requested votes"),
            RaftMessage::Vote(reply) if reply.granted => Some("it granted a vote"),
            RaftMessage::Appended(_) | RaftMessage::Installed(_) if is_of_its_term() => {
                Some("it replied to its leader")
            }
            _ => None,
        };
        if let Some(why) = why.filter(|_| event.leaves) {
            self.waits(model, event.from, event.at, why);
        }
        self.check_due(model, event.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, no, request_vote, rule_id, view, vote};
    use raft_interface::RequestVoteReply;
    use testbed::check::Rule;

    fn campaigns(term: raft_interface::Term) -> View {
        View { role: RoleName::Candidate, ..view(S1, term, &[]) }.votes_for(S1)
    }

    /// Returns the violation, if any, that is reported after S1 has been silent for `millis` ms. Before that, S1
    /// publishes the states `shown` (from 300 ms on, 1 ms apart) and handles `last`, a request and its reply.
    fn judged(shown: &[View], last: Option<(RaftMessage<'_>, RaftMessage<'_>)>, millis: u64) -> Option<Box<Finding>> {
        let (mut cluster, mut watcher) = (Cluster::new(2), Timers::default());
        watcher.begin_life(&cluster.model, S1, cluster.moment);
        cluster.moment += Duration::from_millis(300);
        for view in shown {
            cluster.show(&mut watcher, view).unwrap();
        }
        if let Some((asked, answered)) = last {
            cluster.moment += Duration::from_millis(200);
            let call = cluster.ask(S0, S1, asked);
            let answer = cluster.message_event(call, S1, S0, true, answered);
            watcher.hear(&cluster.model, &answer).unwrap();
            cluster.model.close(&answer);
        }
        cluster.moment += Duration::from_millis(millis);
        watcher.repeats(&cluster.model, &view(S0, 1, &[]), cluster.moment).err()
    }

    #[test]
    fn a_server_that_hears_nobody_becomes_a_candidate_2a() {
        let end = u64::try_from((student().election_timeout().end + LATE).as_millis()).unwrap();
        let rule = |shown: &[View], millis| judged(shown, None, millis).and_then(rule_id);
        let (leads, follows) = (view(S1, 2, &[]).leads(), view(S1, 3, &[]));
        assert_eq!(rule(&[view(S1, 1, &[])], end - 302), None);
        assert_eq!(rule(&[view(S1, 1, &[])], end), Some("Followers.2"), "it has only started");
        assert_eq!(rule(std::slice::from_ref(&leads), 9000), None, "it leads");
        assert_eq!(rule(&[leads.clone(), follows.clone()], end - 1), None);
        let broken = judged(&[leads, follows], None, end + 1).expect("its timer is off");
        assert_eq!(broken.rule, Some(Rule::Followers2));
        assert!(broken.message().contains("since it stepped down at "), "{}", broken.message());
        assert!(
            broken.message().ends_with(" ms)"),
            "nothing is known of a timer that was never shown: {}",
            broken.message()
        );
        assert_eq!(rule(&[campaigns(2)], end - 1), None);
        assert_eq!(rule(&[campaigns(2)], end + 1), Some("Candidates.4"));
        assert_eq!(rule(&[campaigns(2), campaigns(3)], end - 1), None);
        let voted = [view(S1, 1, &[]), view(S1, 2, &[]).votes_for(S1)];
        assert_eq!((rule(&voted, end - 1), rule(&voted, end + 1)), (None, Some("Followers.2")));
    }

    #[test]
    fn a_leaders_message_and_a_granted_vote_are_reasons_to_wait_2a() {
        let end = u64::try_from((student().election_timeout().end + LATE).as_millis()).unwrap();
        let (heartbeat, asks) = (append(1, S0, id(0, 0), &[]), request_vote(1, S0, id(0, 0)));
        let (rejected, granted) = (RequestVoteReply { term: 1, granted: false }, vote(1));
        let (rejects, in_another) = (no(1), no(2));
        let rule = |last, millis| judged(&[view(S1, 1, &[])], Some(last), millis).and_then(rule_id);
        for answered in [RaftMessage::Appended(&rejects), RaftMessage::Vote(&granted)] {
            let asked = if let RaftMessage::Vote(_) = answered {
                RaftMessage::RequestVote(&asks)
            } else {
                RaftMessage::AppendEntries(&heartbeat)
            };
            assert_eq!(rule((asked, answered), end - 1), None);
            assert_eq!(rule((asked, answered), end + 1), Some("Followers.2"));
        }
        assert_eq!(
            rule((RaftMessage::RequestVote(&asks), RaftMessage::Vote(&rejected)), end - 400),
            Some("Followers.2")
        );
        let of_old_leader = (RaftMessage::AppendEntries(&heartbeat), RaftMessage::Appended(&in_another));
        assert_eq!(rule(of_old_leader, end - 400), Some("Followers.2"), "that leader's term is over");
    }

    #[test]
    fn a_server_that_is_down_or_handles_a_request_is_not_late_2a() {
        let (mut cluster, mut watcher) = (Cluster::new(2), Timers::default());
        watcher.begin_life(&cluster.model, S1, cluster.moment);
        cluster.moment += Duration::from_millis(5);
        cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])));
        cluster.moment += Duration::from_secs(9);
        watcher.repeats(&cluster.model, &view(S0, 1, &[]), cluster.moment).unwrap();
        let mut down = Cluster::new(2);
        let mut watcher = Timers::default();
        watcher.begin_life(&down.model, S1, down.moment);
        down.model.crashes(S1);
        down.moment += Duration::from_secs(9);
        watcher.repeats(&down.model, &view(S0, 1, &[]), down.moment).unwrap();
    }
}
