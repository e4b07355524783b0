//! Checks that a server that finds a higher term in a reply soon becomes a follower: AllServers.2 (§5.1).
//!
//! `message_terms.rs` catches a server that sends a message with an outdated term. It cannot catch one that stays
//! silent, or that learns the new term from a leader shortly afterward. Such a server has still broken the rule,
//! because it remained a candidate or leader in a term that it knew was over. The check allows a grace period, because
//! the thread that receives the reply may hand it to another thread.
//!
//! If the server's role or term has changed since it sent the request, it may discard the reply without reading it, and
//! learn the new term from the next reply. A server is not blamed for a reply that it may never have seen
//! (`late_replies.rs`).

use std::collections::VecDeque;
use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::late_replies::Receipt;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, RaftMessage, ViewDiff};
use testbed::check::{Code, Finding};

/// How long a server may take to step down after a reply with a higher term has arrived.
const PROMPT: Duration = Duration::from_millis(50);

/// The watcher that reports a server that does not step down after it has received a higher term.
#[derive(Debug, Default)]
pub(crate) struct StepDown {
    /// The replies with a higher term whose receivers still have to be checked for stepping down, in order of arrival.
    due: VecDeque<HigherTerm>,
}

/// A reply with a higher term, which obliges its receiver to step down.
#[derive(Clone, Copy, Debug)]
struct HigherTerm {
    server: ServerId,
    role: RoleName,
    /// The server's own term when the reply arrived.
    own: Term,
    /// The higher term in the reply.
    term: Term,
    by: ServerId,
    at: Duration,
    receipt: Receipt,
}

impl Watcher for StepDown {
    fn crashes(&mut self, server: ServerId) {
        self.due.retain(|answer| answer.server != server);
    }

    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.crashes(server);
    }

    #[inline]
    fn check_due(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        if self.due.is_empty() { Ok(()) } else { self.judge_overdue(model, moment) }
    }

    #[inline]
    fn repeats(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        if self.due.is_empty() {
            return Ok(());
        }
        self.due.iter_mut().for_each(|answer| answer.receipt.note_view(view.server));
        self.check_due(model, moment)
    }

    /// Checks a server's new state for a candidate or leader that has not voted for itself, and gives it a deadline to
    /// become a follower. Such a server has adopted a new term, but kept its role from the earlier one.
    #[inline]
    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server, role, term, voted_for, .. } = *view;
        if role != RoleName::Follower && voted_for != Some(server) {
            self.due.push_back(HigherTerm {
                server,
                role,
                own: term,
                term,
                by: server,
                at: moment,
                receipt: Receipt::Seen,
            });
        }
        self.repeats(model, view, moment)
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let asks_as = match event.payload {
            RaftMessage::Vote(_) => Some(RoleName::Candidate),
            RaftMessage::Appended(_) | RaftMessage::Installed(_) => Some(RoleName::Leader),
            _ => None,
        };
        let (server, term, by, at) = (event.to, event.term(), event.from, event.at);
        if let Some(LastView { role, term: own, .. }) = model.server(server).last_view.filter(|_| !event.leaves)
            && term > own
            && asks_as == Some(role)
            && model.asked(event.call).is_some_and(|asked| asked.term() == own)
        {
            self.due.push_back(HigherTerm { server, role, own, term, by, at, receipt: Receipt::of(model, event) });
        }
        self.check_due(model, at)
    }
}

impl StepDown {
    /// Reports a server that has still not stepped down for a higher term when its time is up.
    #[cold]
    fn judge_overdue(&mut self, model: &ClusterModel, moment: Duration) -> CheckResult {
        while let Some(answer) = self.due.front().copied().filter(|answer| answer.at + PROMPT + model.slack() <= moment)
        {
            self.due.pop_front();
            // Skip a reply that may not have been seen, or whose thread may have been paused before taking the lock.
            if answer.receipt != Receipt::Seen || model.excuses.was_paused(answer.server, answer.at) {
                continue;
            }
            let HigherTerm { server, role, own, by, .. } = answer;
            let Some(last_view) = model.server(server).last_view else { continue };
            let has_voted = by == server && last_view.voted_for == Some(server);
            if (last_view.role, last_view.term) == (role, own) && !has_voted {
                return Err(Box::new(answer.finding(model, moment)));
            }
        }
        Ok(())
    }
}

impl HigherTerm {
    #[cold]
    fn finding(&self, model: &ClusterModel, moment: Duration) -> Finding {
        let Self { server, role, own, term, by, at: since, .. } = *self;
        let sections = model.server(server).sections;
        let finding = if by != server {
            Finding::of(Code::HigherTermIgnored, server, moment)
                .peer(by)
                .actual(own)
                .expected(term)
                .place(sections.higher_reply)
        } else if model.has_asked_for_votes(server, own) {
            Finding::of(Code::CandidateWithoutOwnVote, server, moment).place(sections.role)
        } else {
            Finding::of(Code::RoleKeptInNewTerm, server, moment).place(sections.role)
        };
        let role = if role == RoleName::Leader { "the leader of" } else { "a candidate in" };
        finding.term(own).subject(role).since(since).evidence([since]).by_omission()
    }
}

#[cfg(test)]
mod tests {
    use raft_interface::{RequestVoteReply, View};

    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, no, request_vote, rule_id, view};
    use testbed::check::Rule;

    fn campaigns(term: Term) -> View {
        View { role: RoleName::Candidate, ..view(S0, term, &[]) }
    }

    /// Plays a scenario in which S0 gets a reply with the higher term 7, and returns the watcher's error message
    /// `millis` ms later, if any. S0 publishes the state `first`, sends the request `asked`, publishes `then`, receives
    /// the reply `answer`, and publishes `last`.
    fn judged(
        asked: RaftMessage<'_>,
        [first, then, last]: [View; 3],
        answer: RaftMessage<'_>,
        millis: u64,
    ) -> Option<String> {
        let mut cluster = Cluster::new(2);
        cluster.model.allow(Duration::from_millis(10));
        cluster.publish(&first);
        let call = cluster.ask(S0, S1, asked);
        cluster.publish(&then);
        let mut watcher = StepDown::default();
        watcher.hear(&cluster.model, &cluster.message_event(call, S1, S0, false, answer)).unwrap();
        cluster.publish(&last);
        let broken = watcher.check_due(&cluster.model, cluster.moment + Duration::from_millis(millis)).err()?;
        assert_eq!(broken.rule, Some(Rule::AllServers2));
        Some(broken.message())
    }

    #[test]
    fn a_server_follows_a_higher_term_in_an_answer_2a() {
        let (asks, rejection) = (request_vote(3, S0, id(0, 0)), RequestVoteReply { term: 7, granted: false });
        let of_votes =
            |views, millis| judged(RaftMessage::RequestVote(&asks), views, RaftMessage::Vote(&rejection), millis);
        let stubborn = [campaigns(3), campaigns(3), campaigns(3)];
        let message = of_votes(stubborn.clone(), 1000).expect("the time is over");
        assert!(
            message.starts_with("S0 was still a candidate in term 3 at ")
                && message.contains("S1 had replied with term 7")
        );
        assert_eq!(of_votes(stubborn, 20), None, "it may be handling the answer");
        assert_eq!(of_votes([campaigns(3), campaigns(3), view(S0, 7, &[])], 1000), None, "it has followed");
        assert_eq!(of_votes([campaigns(3), campaigns(3), campaigns(8)], 1000), None, "it has become a candidate again");
        assert_eq!(
            of_votes([campaigns(3), campaigns(4), campaigns(4)], 1000),
            None,
            "the answer to an old request may be dropped"
        );
        let follows = view(S0, 3, &[]);
        assert_eq!(
            of_votes([campaigns(3), follows.clone(), follows], 1000),
            None,
            "so may one to a server that is no longer a candidate"
        );

        let (heartbeat, rejection) = (append(3, S0, id(0, 0), &[]), no(7));
        let leads = view(S0, 3, &[]).leads();
        let of_leaders = |views, millis| {
            judged(RaftMessage::AppendEntries(&heartbeat), views, RaftMessage::Appended(&rejection), millis)
        };
        let message = of_leaders([leads.clone(), leads.clone(), leads.clone()], 1000).expect("the time is over");
        assert!(message.starts_with("S0 was still the leader of term 3 at "), "{message}");
        assert_eq!(of_leaders([leads.clone(), leads, view(S0, 7, &[])], 1000), None);
    }

    #[test]
    fn a_stalled_candidate_may_vote_for_itself_later_2a() {
        let (mut cluster, mut watcher) = (Cluster::new(2), StepDown::default());
        cluster.show(&mut watcher, &campaigns(4)).unwrap();
        cluster.model.excuses.resumed.insert(S0, cluster.moment + Duration::from_secs(2));
        watcher.check_due(&cluster.model, cluster.moment + Duration::from_secs(1)).unwrap();
    }

    #[test]
    fn a_candidate_without_its_own_vote_must_follow_2a() {
        let judged = |then: &View, asks: bool| {
            let mut cluster = Cluster::new(2);
            cluster.model.allow(Duration::from_millis(10));
            let mut watcher = StepDown::default();
            let keeps = campaigns(4);
            for view in [&keeps, then] {
                cluster.show(&mut watcher, view).unwrap();
            }
            if asks {
                let args = request_vote(4, S0, id(0, 0));
                cluster.ask(S0, S1, RaftMessage::RequestVote(&args));
            }
            watcher.check_due(&cluster.model, cluster.moment + Duration::from_millis(40)).unwrap();
            watcher.check_due(&cluster.model, cluster.moment + Duration::from_secs(1)).err()
        };
        let keeps = judged(&campaigns(4), false).expect("it is a candidate still");
        assert_eq!(keeps.rule, Some(Rule::AllServers2));
        assert!(keeps.message().contains("neither voted for itself nor requested votes"), "{}", keeps.message());
        assert_eq!(judged(&campaigns(4), true).and_then(rule_id), Some("Candidates.1"), "it is a candidate");
        assert_eq!(judged(&view(S0, 4, &[]), false), None, "a moment later it follows");
        assert_eq!(judged(&campaigns(4).votes_for(S0), false), None, "it has voted for itself");
    }

    #[test]
    fn a_crashed_server_need_not_follow_2c() {
        let mut cluster = Cluster::new(2);
        cluster.publish(&campaigns(3));
        let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
        let mut watcher = StepDown::default();
        let rejection = RequestVoteReply { term: 7, granted: false };
        watcher
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, false, RaftMessage::Vote(&rejection)))
            .unwrap();
        watcher.crashes(S0);
        watcher.check_due(&cluster.model, cluster.moment + Duration::from_secs(1)).unwrap();
    }

    #[test]
    fn a_late_reply_counts_only_if_its_thread_takes_the_lock_2a() {
        let is_reported = |takes_lock: bool| {
            let outcome = labsim::simulate(labsim::Config::seed(1), move || {
                let mut cluster = Cluster::new(2);
                let mut watcher = StepDown::default();
                let leads = view(S0, 3, &[]).leads();
                cluster.publish(&leads);
                let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(0, 0), &[])));
                cluster.moment += Duration::from_millis(250);
                let rejection = no(7);
                let reply = cluster.message_event(call, S1, S0, false, RaftMessage::Appended(&rejection));
                watcher.hear(&cluster.model, &reply).unwrap();
                if takes_lock {
                    watcher.repeats(&cluster.model, &leads, cluster.moment).unwrap();
                }
                watcher.check_due(&cluster.model, cluster.moment + Duration::from_secs(1)).is_err()
            });
            outcome.result.unwrap()
        };
        assert!(is_reported(true) && !is_reported(false));
    }
}
