//! Checks that a leader steps down only for a valid reason: Figure4 (§5.1).
//!
//! A leader becomes a follower only when it discovers a higher term. It must not step down because a follower rejects
//! its entries or because its own election timer expires. There are two exceptions. As in many real systems, a leader
//! may step down if it has not heard from a majority for a while. A leader also has to step down once its removal from
//! the cluster is committed (Membership.5).
//!
//! Followers and candidates are checked elsewhere: `election_timeout.rs` checks when they start an election, and
//! `vote_majority.rs` checks whether they are entitled to win it.

use std::collections::VecDeque;
use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, RaftMessage, ViewDiff, at};
use testbed::check::{Code, Finding};

/// How long a leader must be without replies from a majority before it may step down. This is longer than a heartbeat
/// interval, so a leader whose followers answer never reaches it.
const QUIET: Duration = Duration::from_millis(125);

/// The time that a leader is given to handle a reply; a newer reply does not yet count as contact with that peer. A
/// rejection counts immediately, because it may be the reason why the leader steps down.
const UNNOTICED: Duration = Duration::from_millis(10);

#[derive(Debug, Default)]
pub(super) struct RoleTransitions {
    servers: ServerMap<Heard>,
}

#[derive(Debug, Default)]
struct Heard {
    /// When the server was last elected.
    since: Duration,
    answers: ServerMap<Answers>,
    /// The highest term in any message that the server has received.
    term: Term,
}

/// The arrival times of one peer's replies.
#[derive(Debug, Default)]
struct Answers {
    /// The arrival time of the latest reply that the leader has definitely handled.
    noticed: Option<Duration>,
    /// The arrival times of later replies, oldest first. Many can arrive together when held messages are released.
    recent: VecDeque<Duration>,
}

impl Answers {
    fn add(&mut self, at: Duration, is_rejection: bool) {
        self.noticed = if is_rejection { Some(at) } else { self.noticed_by(at) };
        self.recent.retain(|earlier| Some(*earlier) > self.noticed);
        self.recent.push_back(at);
    }

    /// Returns the arrival time of the latest reply that the leader has definitely handled by `moment`.
    fn noticed_by(&self, moment: Duration) -> Option<Duration> {
        self.recent.iter().copied().take_while(|at| *at + UNNOTICED <= moment).last().or(self.noticed)
    }
}

impl Heard {
    /// Returns when the leader last had replies from a majority, itself included.
    fn had_majority(&self, model: &ClusterModel, me: ServerId, moment: Duration) -> Duration {
        let noticed = |answers: &Answers| answers.noticed_by(moment);
        let answered = |server| if server == me { Some(moment) } else { self.answers.get(server).and_then(noticed) };
        let last = model.in_force(me).by_majority(answered);
        last.unwrap_or(self.since).max(self.since)
    }
}

impl Watcher for RoleTransitions {
    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.servers.remove(server);
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term, .. } = *view;
        let heard = self.servers.or_default(me);
        let Some(LastView { term: led, .. }) = diff.before.filter(|before| before.role == RoleName::Leader) else {
            if role == RoleName::Leader {
                heard.since = moment;
                heard.answers = ServerMap::default();
            }
            return Ok(());
        };
        let becomes = match role {
            RoleName::Candidate if term == led + 1 => format!("a candidate in term {term}"),
            RoleName::Follower if term == led => "a follower in the same term".to_owned(),
            _ => return Ok(()),
        };
        let last = heard.had_majority(model, me, moment);
        // A leader that has received a higher term may publish its new role before it publishes that term.
        if heard.term > led || moment >= last + QUIET {
            return Ok(());
        }
        let own = model.in_force(me);
        if !own.is_voter(me) {
            let removal = model.configurations(me).take_while(|step| !step.is_voter(me)).last();
            if removal.is_some_and(|removal| removal.index <= view.commit_index) {
                return Ok(());
            }
            let finding = Finding::of(Code::RemovedLeaderLeavesEarly, me, moment).term(led).index(own.index);
            return Err(Box::new(finding.subject(&own.configuration).evidence([moment])));
        }
        let finding = Finding::of(Code::NeedlessStepDown, me, moment).term(led).subject(becomes).since(last);
        let has_had_replies = last > heard.since;
        let contact = if has_had_replies { "a majority was still replying" } else { "it had only been elected" };
        Err(Box::new(finding.detail(format!(", and {contact} at {}", at(last))).evidence([moment])))
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if event.leaves {
            return Ok(());
        }
        let heard = self.servers.or_default(event.to);
        heard.term = heard.term.max(event.term());
        // A reply to a request from an earlier term does not show that the peer follows this leader now.
        let term = model.server(event.to).last_view.map(|last_view| last_view.term);
        let is_of_its_term = || model.asked(event.call).is_none_or(|asked| Some(asked.term()) == term);
        if event.answers_a_leader() && is_of_its_term() {
            let is_rejection = matches!(event.payload, RaftMessage::Appended(reply) if !reply.success);
            heard.answers.or_default(event.from).add(event.at, is_rejection);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raft_interface::RequestVoteReply;

    use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, no, rule_id, view, yes};

    /// Plays a scenario in which S0, the leader of term 3 among three servers, changes to the state `then`, and returns
    /// the rule that this breaks. If `answered` is `(delay, term)`, S1 first rejects a request with that term, after
    /// that delay in ms. The change comes `later` ms after that.
    fn judged(answered: Option<(u64, Term)>, later: u64, then: &View) -> Option<&'static str> {
        let (mut cluster, mut watcher) = (Cluster::new(3), RoleTransitions::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        if let Some((millis, term)) = answered {
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(3, S0, id(0, 0), &[])));
            cluster.moment += Duration::from_millis(millis);
            watcher
                .hear(&cluster.model, &cluster.message_event(call, S1, S0, false, RaftMessage::Appended(&no(term))))
                .unwrap();
        }
        cluster.moment += Duration::from_millis(later);
        cluster.show(&mut watcher, then).err().and_then(rule_id)
    }

    #[test]
    fn a_leader_is_deposed_by_a_higher_term_only_2b() {
        let campaigns = |term| View { role: RoleName::Candidate, ..view(S0, term, &[]) }.votes_for(S0);
        let follows = |term| view(S0, term, &[]);
        let broken = Some("Figure4");
        assert_eq!(judged(Some((500, 3)), 1, &follows(3)), broken, "it was refused");
        assert_eq!(judged(Some((500, 3)), 1, &campaigns(4)), broken, "its own timer rang");
        assert_eq!(judged(None, 1, &follows(3)), broken, "it was elected just now");
        assert_eq!(judged(Some((500, 4)), 1, &follows(4)), None, "it has received term 4");
        assert_eq!(judged(Some((500, 4)), 1, &follows(3)), None, "it publishes its role before its term");
        assert_eq!(judged(None, 1, &campaigns(7)), None, "it has learned of term 6 somehow");
        assert_eq!(judged(None, 1, &view(S0, 3, &[]).leads()), None);
    }

    /// A leader that gets no replies from a majority may step down, which real systems call check-quorum.
    #[test]
    fn a_leader_without_answers_from_a_majority_may_step_down_2b() {
        assert_eq!(judged(Some((500, 3)), 400, &view(S0, 3, &[])), None);
        assert_eq!(judged(None, 400, &view(S0, 3, &[])), None);
        // A late vote does not count as contact with a follower.
        let (mut cluster, mut watcher) = (Cluster::new(3), RoleTransitions::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        cluster.moment += Duration::from_secs(1);
        let vote = RequestVoteReply { term: 3, granted: true };
        watcher.hear(&cluster.model, &cluster.message_event(1, S1, S0, false, RaftMessage::Vote(&vote))).unwrap();
        // Neither does a reply to a request from an earlier term.
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])));
        watcher
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, false, RaftMessage::Appended(&no(1))))
            .unwrap();
        cluster.show(&mut watcher, &view(S0, 3, &[])).unwrap();
        // A reply that has only just arrived does not count, because its thread may still be waiting for the lock.
        let (mut cluster, mut watcher) = (Cluster::new(3), RoleTransitions::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        let follows = view(S0, 3, &[]);
        for (after, rule) in [(1, None), (50, Some("Figure4"))] {
            cluster.moment += Duration::from_secs(1);
            let granted = yes(3);
            watcher
                .hear(&cluster.model, &cluster.message_event(1, S1, S0, false, RaftMessage::Appended(&granted)))
                .unwrap();
            let diff = ViewDiff { before: cluster.model.server(S0).last_view, ..ViewDiff::default() };
            let broken =
                watcher.observe(&cluster.model, &diff, &follows, cluster.moment + Duration::from_millis(after));
            assert_eq!(broken.err().and_then(rule_id), rule, "{after} ms after an answer");
        }
        // With five servers, replies from one follower do not make a majority.
        let (mut cluster, mut watcher) = (Cluster::new(5), RoleTransitions::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        cluster.moment += Duration::from_secs(1);
        for (peer, rule) in [(S1, None), (S2, Some("Figure4"))] {
            let rejection = no(3);
            watcher
                .hear(&cluster.model, &cluster.message_event(1, peer, S0, false, RaftMessage::Appended(&rejection)))
                .unwrap();
            let diff = ViewDiff { before: cluster.model.server(S0).last_view, ..ViewDiff::default() };
            let broken = watcher.observe(&cluster.model, &diff, &view(S0, 3, &[]), cluster.moment).err();
            assert_eq!(broken.and_then(rule_id), rule, "{peer} answers");
        }
    }

    #[test]
    fn a_burst_of_replies_counts_only_once_the_leader_has_had_time_for_it_2a() {
        let (mut answers, ms) = (Answers::default(), Duration::from_millis);
        [100, 900, 901, 902].into_iter().for_each(|at| answers.add(ms(at), false));
        assert_eq!([903, 911, 950].map(|at| answers.noticed_by(ms(at))), [100, 901, 902].map(|at| Some(ms(at))));
    }

    #[test]
    fn a_leader_without_replies_is_not_said_to_have_had_any_2a() {
        let (mut cluster, mut watcher) = (Cluster::new(3), RoleTransitions::default());
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap();
        let message = cluster.show(&mut watcher, &view(S0, 3, &[])).unwrap_err().message();
        assert!(!message.contains("replying"), "{message}");
    }
}
