//! Reports servers that reject entries or vote requests without a valid reason: AppendEntries.2, RequestVote.2 (§5.3,
//! §5.4.1).
//!
//! A follower rejects an AppendEntries request if its log lacks the entry that precedes the new ones. It rejects a
//! candidate if its own log is more up to date or it has already voted for another candidate in that term. Rejecting
//! other requests is safe, but can prevent the follower from ever catching up or the cluster from electing a leader.
//!
//! A rejection is unjustified only if no view between the request and the reply explains it. Even then, the server may
//! have a reason that the watcher cannot see, or may consider the request outdated. A server is therefore reported only
//! after several consecutive rejections, where each request was sent after the previous rejection.
//!
//! The check ignores rejections of entries that precede the server's snapshot, and rejections while a snapshot is being
//! installed. It also ignores votes that are withheld while the server is hearing from a leader (§6) or shortly after
//! it starts.
//!
//! `message_rules.rs` reports requests that were wrongly accepted.

use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::AboutEntry;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, PendingRequest, RaftMessage, RequestSummary, ViewDiff, show_entry};
use crate::student::student;
use testbed::check::{Code, Finding};

/// A server is reported when it wrongly rejects this many AppendEntries in a row.
const APPENDS_MAX: u32 = 3;
/// A server is reported when it wrongly withholds this many votes in a row.
const VOTES_MAX: u32 = 2;

/// The watcher that counts each server's unjustified rejections of entries and votes.
#[derive(Debug, Default)]
pub(super) struct Rejections {
    servers: ServerMap<Rejects>,
}

/// One server's consecutive unjustified rejections of entries and votes since it last started.
#[derive(Debug, Default)]
struct Rejects {
    appends: Streak,
    votes: Streak,
    /// When the server last heard from a leader, was the leader itself, or started.
    heard: Duration,
}

/// A series of consecutive unjustified rejections by one server.
#[derive(Clone, Copy, Debug, Default)]
struct Streak {
    count: u32,
    /// The term of the rejected AppendEntries requests.
    term: Term,
    first: Duration,
    last: Duration,
}

impl Streak {
    /// Counts an unjustified rejection, at `moment`, of an AppendEntries of `term`, and returns the number of such
    /// rejections in a row. A request that was `sent` before the previous rejection does not count, and a different
    /// term starts a new count.
    fn add(&mut self, term: Term, sent: Duration, moment: Duration) -> u32 {
        if self.count == 0 || self.term != term {
            *self = Self { count: 1, term, first: moment, last: moment };
        } else if sent > self.last {
            (self.count, self.last) = (self.count + 1, moment);
        }
        self.count
    }
}

impl Rejects {
    #[cold]
    fn rejects_entries(
        &mut self,
        model: &ClusterModel,
        event: &MessageEvent<'_>,
        open: &PendingRequest,
    ) -> CheckResult {
        let (RequestSummary::Append { term, prev, .. }, Some(sent)) = (open.asked, model.asked_at(event.call)) else {
            return Ok(());
        };
        let (me, leader, server) = (event.from, event.to, model.server(event.from));
        let is_installing = server.open.iter().any(|open| matches!(open.asked, RequestSummary::Install { .. }));
        if open.could_refuse || term != event.term() || term < open.term_before || is_installing {
            return Ok(());
        }
        if self.appends.add(term, sent, event.at) < APPENDS_MAX {
            return Ok(());
        }
        let in_snapshot =
            if prev.index > 0 && prev == server.log.base { ", the last entry in its snapshot" } else { "" };
        let first = std::mem::take(&mut self.appends).first;
        let finding =
            Finding::of(Code::AppendRefused, me, event.at).peer(leader).term(term).due_entry(prev).since(first);
        Err(Box::new(finding.subject(show_entry(prev)).detail(in_snapshot).evidence([first, event.at])))
    }

    #[cold]
    fn rejects_vote(&mut self, model: &ClusterModel, event: &MessageEvent<'_>, open: &PendingRequest) -> CheckResult {
        let RequestSummary::Vote { term, last, .. } = open.asked else { return Ok(()) };
        let (me, candidate, server) = (event.from, event.to, model.server(event.from));
        let is_free = server.last_view.is_some_and(|last_view| last_view.term == term && last_view.voted_for.is_none());
        let is_sticky = event.at < self.heard + student().election_timeout().end + 3 * model.slack();
        if model.slack.is_none() || open.could_refuse || !is_free || is_sticky || term != event.term() {
            return Ok(());
        }
        // A candidate asks once per term, so each rejection answers a different request.
        self.votes.count += 1;
        if self.votes.count < VOTES_MAX {
            self.votes.first = event.at;
            return Ok(());
        }
        let first = std::mem::take(&mut self.votes).first;
        let logs = format!(
            "; the request gave the candidate's last entry as {}, and its own was {}",
            show_entry(last),
            show_entry(server.log.last())
        );
        let finding = Finding::of(Code::VoteRefused, me, event.at).peer(candidate).term(term).since(first);
        Err(Box::new(finding.detail(logs).evidence([first, event.at])))
    }
}

impl Watcher for Rejections {
    fn reads_view(&self) -> bool {
        true
    }

    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, moment: Duration) {
        self.servers.insert(server, Rejects { heard: moment, ..Rejects::default() });
    }

    #[inline]
    fn observe(&mut self, _model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        if view.role == RoleName::Leader || diff.before.is_some_and(|before| before.role == RoleName::Leader) {
            self.servers.or_default(view.server).heard = moment;
        }
        Ok(())
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves {
            if event.is_a_leaders() {
                self.servers.or_default(event.to).heard = event.at;
            }
            return Ok(());
        }
        let rejects = self.servers.or_default(event.from);
        let open = model.open(event.from, event.call).filter(|_| model.server(event.from).last_view.is_some());
        match (event.payload, open) {
            (RaftMessage::Appended(reply), _) if reply.success => rejects.appends = Streak::default(),
            (RaftMessage::Vote(reply), _) if reply.granted => rejects.votes = Streak::default(),
            (RaftMessage::Appended(_), Some(open)) => return rejects.rejects_entries(model, event, open),
            (RaftMessage::Vote(_), Some(open)) => return rejects.rejects_vote(model, event, open),
            _ => {}
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{
        Cluster, S0, S1, S2, ViewExt, append, id, install, no, request_vote, view, vote, yes,
    };
    use raft_interface::{RequestVoteReply, RoleName};
    use testbed::check::Rule;

    /// Returns how many AppendEntries S1 has to reject before it is reported. S1 is in the state `shown`, and S0 sends
    /// the requests in term 3, with `prev` as the entry before the new ones.
    fn rejections_until_reported(prev: raft_interface::EntryId, shown: &View) -> Option<u32> {
        let (mut cluster, mut watcher) = (Cluster::new(2), Rejections::default());
        cluster.publish(shown);
        let (asked, rejection) = (append(3, S0, prev, &[3]), no(3));
        for count in 1..9 {
            cluster.moment += Duration::from_millis(100);
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&asked));
            cluster.moment += Duration::from_millis(1);
            let rejects = cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&rejection));
            if let Err(broken) = watcher.hear(&cluster.model, &rejects) {
                assert_eq!(broken.rule, Some(Rule::AppendEntries2));
                return Some(count);
            }
            cluster.model.close(&rejects);
        }
        None
    }

    #[test]
    fn a_server_that_has_the_entry_before_does_not_reject_2b() {
        let shown = view(S1, 3, &[1, 2, 2]).with_snapshot(id(1, 1));
        for (prev, expected) in [
            (id(2, 3), Some(APPENDS_MAX)),
            (id(1, 1), Some(APPENDS_MAX)), // The snapshot's last entry.
            (id(0, 0), None),              // Before the snapshot's last entry.
            (id(3, 3), None),              // The log has a different term there.
            (id(3, 4), None),
        ] {
            assert_eq!(rejections_until_reported(prev, &shown), expected, "{prev:?}");
        }
        assert_eq!(rejections_until_reported(id(2, 3), &view(S1, 4, &[1, 2, 2])), None, "the leader's term is over");
    }

    #[test]
    fn only_rejections_of_new_requests_in_a_row_count_2b() {
        let (asked, shown) = (append(3, S0, id(1, 1), &[]), view(S1, 3, &[1, 1]));
        let judged = |steps: &str| {
            let (mut cluster, mut watcher) = (Cluster::new(2), Rejections::default());
            cluster.publish(&shown);
            let old: Vec<u64> = (0..9).map(|_| cluster.ask(S0, S1, RaftMessage::AppendEntries(&asked))).collect();
            steps.chars().enumerate().any(|(at, step)| {
                cluster.moment += Duration::from_millis(1);
                let call = if step == 'o' { old[at] } else { cluster.ask(S0, S1, RaftMessage::AppendEntries(&asked)) };
                if step == 's' {
                    cluster.ask(S0, S1, RaftMessage::InstallSnapshot(&install(3, S0, id(1, 2))));
                }
                cluster.moment += Duration::from_millis(1);
                let (yes, no) = (yes(3), no(3));
                let payload = RaftMessage::Appended(if step == 'y' { &yes } else { &no });
                let answers = cluster.message_event(call, S1, S0, true, payload);
                let judged = watcher.hear(&cluster.model, &answers);
                cluster.model.close(&answers);
                judged.is_err()
            })
        };
        assert!(judged("nnn") && !judged("nn"));
        assert!(!judged("nnynnynn"), "it accepted one in between");
        assert!(!judged("nooooooo"), "they left before it refused the first one");
        assert!(!judged("snnnn"), "it is installing a snapshot");
    }

    /// Returns true if the watcher reports S1 for denying its vote to S0 and then to S2. S1 is in the state `shown`,
    /// the candidates' logs end with `last`, and they ask `millis` ms after S1 heard from a leader.
    fn withholds(shown: &View, last: raft_interface::EntryId, millis: u64) -> bool {
        let (mut cluster, mut watcher) = (Cluster::new(3), Rejections::default());
        cluster.publish(shown);
        let heartbeat = append(1, S0, id(0, 0), &[]);
        watcher
            .hear(&cluster.model, &cluster.message_event(99, S0, S1, false, RaftMessage::AppendEntries(&heartbeat)))
            .unwrap();
        cluster.moment += Duration::from_millis(millis);
        [(S0, 4), (S2, 5)].into_iter().any(|(candidate, term)| {
            let call = cluster.ask(candidate, S1, RaftMessage::RequestVote(&request_vote(term, candidate, last)));
            cluster.publish(&View { term: term.max(shown.term), ..shown.clone() });
            let rejection = RequestVoteReply { term, granted: false };
            let rejects = cluster.message_event(call, S1, candidate, true, RaftMessage::Vote(&rejection));
            let judged = watcher.hear(&cluster.model, &rejects);
            cluster.model.close(&rejects);
            judged.is_err()
        })
    }

    #[test]
    fn a_free_vote_is_given_to_a_candidate_with_an_up_to_date_log_2b() {
        let shown = view(S1, 3, &[1, 2]);
        assert!(withholds(&shown, id(2, 2), 2000));
        assert!(withholds(&shown, id(3, 1), 2000), "a later term counts more than a longer log");
        assert!(!withholds(&shown, id(1, 9), 2000), "its own log is more up to date");
        assert!(!withholds(&shown, id(2, 2), 300), "it has heard a leader lately");
        assert!(!withholds(&shown.clone().votes_for(S1), id(2, 2), 2000), "its vote is given");
        let is_candidate = View { role: RoleName::Candidate, ..shown };
        assert!(!withholds(&is_candidate.votes_for(S1), id(2, 2), 2000));
    }

    #[test]
    fn a_granted_vote_resets_the_count_2b() {
        let (mut cluster, mut watcher) = (Cluster::new(2), Rejections::default());
        cluster.moment = Duration::from_secs(5);
        let mut answers = |term, granted| {
            let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&request_vote(term, S0, id(0, 0))));
            cluster.publish(&view(S1, term, &[]));
            let reply = RequestVoteReply { granted, ..vote(term) };
            let answer = cluster.message_event(call, S1, S0, true, RaftMessage::Vote(&reply));
            let judged = watcher.hear(&cluster.model, &answer);
            cluster.model.close(&answer);
            judged.is_ok()
        };
        assert!(answers(1, false) && answers(2, true) && answers(3, false));
        assert!(!answers(4, false));
    }
}
