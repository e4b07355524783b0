//! Checks that a server votes for at most one candidate in a term, even across restarts (OneVotePerTerm, §5.2).
//!
//! Retracting a vote within a term is itself a violation, because the server could then vote for another candidate.
//! `persist_before_send.rs` checks that votes survive a restart. A restarted server may forget a vote that it never
//! sent in a message. Any server may drop its vote for a losing candidate once the term has a leader.
//!
//! A vote granted after the term already has a leader is called *spare*, because it is not part of the leader's
//! majority. A second leader would still need a vote from a member of that majority, so changing a spare vote causes
//! only a warning.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, ViewDiff};
use testbed::check::{Code, Finding};

/// The watcher that reports a second vote in one term. It remembers each server's vote in each term.
#[derive(Debug, Default)]
pub(crate) struct OneVotePerTerm {
    votes: BTreeMap<(ServerId, Term), Vote>,
    /// For each server, the last case in which it entered a new term without clearing `voted_for`: that term, and the
    /// old candidate. This does not count as a vote in the new term unless the server sends it in a message.
    left_over: ServerMap<(Term, ServerId)>,
}

#[derive(Debug)]
struct Vote {
    candidate: ServerId,
    /// The time at which the vote was first seen.
    since: Duration,
    /// True if a message has carried the vote, and false if only a published view has shown it.
    was_sent: bool,
    /// True if the term had its leader before the vote was first seen.
    is_spare: bool,
}

impl Watcher for OneVotePerTerm {
    /// Forgets a restarting server's votes that no message has carried, as it may have crashed before saving them.
    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.votes.retain(|(voter, _), vote| *voter != server || vote.was_sent);
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        match view.voted_for {
            Some(candidate) => {
                if let Err(finding) = left_over(moment, model, diff.before, view) {
                    self.left_over.insert(view.server, (view.term, candidate));
                    return Err(finding);
                }
                if self.left_over.get(view.server) == Some(&(view.term, candidate)) {
                    return Ok(());
                }
                self.votes_for(model, moment, view.server, (view.term, candidate), false)
            }
            None => self.takes_back(model, moment, diff.before, view),
        }
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        match model.vote(event) {
            Some(vote) if event.leaves => {
                let is_promised = !model.may_save_candidacy_later(event);
                self.votes_for(model, event.at, event.from, vote, is_promised)
            }
            _ => Ok(()),
        }
    }
}

impl OneVotePerTerm {
    /// Reports a server that withdraws its vote within a term: `before` has a vote, and `view` has none.
    fn takes_back(&self, model: &ClusterModel, moment: Duration, before: Option<LastView>, view: &View) -> CheckResult {
        let View { server: voter, term, .. } = *view;
        let Some(before) = before.filter(|before| before.term == term) else { return Ok(()) };
        let is_given = |candidate: &ServerId| self.left_over.get(voter) != Some(&(term, *candidate));
        let counts = |candidate: &ServerId| !model.has_lost(term, *candidate);
        let Some(candidate) = before.voted_for.filter(is_given).filter(counts) else { return Ok(()) };
        let vote = self.votes.get(&(voter, term));
        if let Some(vote) = vote.filter(|vote| vote.is_spare) {
            return Err(Box::new(vote.changed(voter, term, moment).subject("cleared that vote")));
        }
        let since = vote.map_or(before.at, |vote| vote.since);
        Err(Box::new(
            Finding::of(Code::VoteTakenBack, voter, moment)
                .peer(candidate)
                .term(term)
                .since(since)
                .evidence([since, moment]),
        ))
    }

    fn votes_for(
        &mut self,
        model: &ClusterModel,
        now: Duration,
        me: ServerId,
        vote: (Term, ServerId),
        is_sent: bool,
    ) -> CheckResult {
        let (term, candidate) = vote;
        let is_spare = || model.leader_of(term).is_some_and(|leader| leader != me);
        let new = || Vote { candidate, since: now, was_sent: is_sent, is_spare: is_spare() };
        let first = self.votes.entry((me, term)).or_insert_with(new);
        if first.candidate == candidate {
            first.was_sent |= is_sent;
            return Ok(());
        }
        if model.has_lost(term, first.candidate) {
            *first = new();
            return Ok(());
        }
        // A delayed message may carry the server's earlier vote for the loser after its view shows the winner.
        if model.has_lost(term, candidate) && is_sent && !first.was_sent {
            return Ok(());
        }
        if first.is_spare {
            let what = if is_sent { "sent" } else { "recorded" };
            return Err(Box::new(
                first.changed(me, term, now).peer(candidate).subject(format!("{what} a vote for {candidate}")),
            ));
        }
        let finding = Finding::of(Code::SecondVote, me, now).peer(candidate).term(term).since(first.since);
        let finding = finding.actual(candidate.0.into()).expected(first.candidate.0.into());
        Err(Box::new(finding.evidence([first.since, now]).seen_from_outside(is_sent && first.was_sent)))
    }
}

impl Vote {
    /// Returns the warning for a `voter` that has changed or cleared this spare vote.
    fn changed(&self, voter: ServerId, term: Term, now: Duration) -> Finding {
        let finding = Finding::of(Code::SpareVoteChanged, voter, now).term(term).expected(self.candidate.0.into());
        finding.since(self.since).evidence([self.since, now])
    }
}

/// Reports a server that fails to clear `voted_for` in a new term, unless the same candidate has asked for votes again.
/// Such a server would reject every other candidate.
///
/// # Errors
///
/// Returns a finding if `view` has the same vote as `before`, but in a later term. A vote for itself in the very next
/// term is allowed, because a server may vote first and become a candidate in its next critical section.
fn left_over(moment: Duration, model: &ClusterModel, before: Option<LastView>, view: &View) -> CheckResult {
    let View { server: voter, term, voted_for, .. } = *view;
    let is_kept = |before: &LastView| before.term < term && before.voted_for == voted_for;
    let (Some(before), Some(candidate)) = (before.filter(is_kept), voted_for) else { return Ok(()) };
    let may_be_new = candidate == voter && (term == before.term + 1 || view.role != RoleName::Follower);
    if may_be_new || model.has_asked_for_votes(candidate, term) {
        return Ok(());
    }
    let finding = Finding::of(Code::VoteLeftOver, voter, moment).peer(candidate).term(term).actual(before.term);
    let why = format!(": {candidate} did not request a vote in term {term}");
    Err(Box::new(
        finding.detail(why).guess("the vote is not cleared when the term changes").evidence([before.at, moment]),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::RaftMessage;
    use crate::watch::test_fixtures::message_event;
    use crate::watch::test_fixtures::view_of;
    use crate::watch::test_fixtures::{Cluster, rule_id, see};
    use raft_interface::{EntryId, RequestVoteArgs, RequestVoteReply};
    use testbed::check::Rule;

    fn view(server: u32, term: Term, voted_for: Option<u32>) -> View {
        View { term, voted_for: voted_for.map(ServerId), ..view_of(server) }
    }

    #[test]
    fn one_vote_in_each_term_is_allowed_2a() {
        let mut watcher = OneVotePerTerm::default();
        for (server, term, vote) in
            [(0, 1, None), (0, 1, Some(2)), (0, 1, Some(2)), (1, 1, Some(1)), (0, 1, None), (0, 2, Some(1))]
        {
            see(&mut watcher, Duration::ZERO, &view(server, term, vote)).unwrap();
        }
    }

    #[test]
    fn a_second_vote_is_found_even_if_the_first_was_withdrawn_2a() {
        let mut watcher = OneVotePerTerm::default();
        for (vote, millis) in [(Some(1), 100), (None, 150)] {
            see(&mut watcher, Duration::from_millis(millis), &view(3, 4, vote)).unwrap();
        }
        let broken = see(&mut watcher, Duration::from_millis(200), &view(3, 4, Some(2))).unwrap_err();
        assert_eq!(broken.rule, Some(Rule::OneVotePerTerm));
        assert_eq!(broken.message(), "S3 voted for both S1 and S2 in term 4, as seen at 0.100s and 0.200s");
    }

    #[test]
    fn a_vote_that_no_message_carried_may_be_forgotten_2c() {
        for (is_sent, rule) in [(false, None), (true, Some("OneVotePerTerm"))] {
            let mut watcher = OneVotePerTerm::default();
            see(&mut watcher, Duration::ZERO, &view(1, 4, Some(2))).unwrap();
            if is_sent {
                watcher
                    .hear(
                        &ClusterModel::new(3),
                        &message_event(1, 2, true, RaftMessage::Vote(&RequestVoteReply { term: 4, granted: true })),
                    )
                    .unwrap();
            }
            watcher.begin_life(&ClusterModel::new(3), ServerId(0), Duration::ZERO); // A different server restarts.
            assert!(see(&mut watcher, Duration::ZERO, &view(1, 4, Some(3))).is_err());
            watcher.begin_life(&ClusterModel::new(3), ServerId(1), Duration::ZERO);
            let broken = see(&mut watcher, Duration::ZERO, &view(1, 4, Some(3))).err();
            assert_eq!(broken.and_then(rule_id), rule);
        }
    }

    #[test]
    fn a_vote_is_not_taken_back_within_its_term_2c() {
        let (mut watcher, mut cluster) = (OneVotePerTerm::default(), Cluster::new(2));
        for (view, message) in [
            (view(1, 4, Some(0)), None),
            (view(1, 5, None), None),
            (view(1, 5, Some(0)), None),
            (
                view(1, 5, None),
                Some("S1 voted for S0 in term 5 at 0.005s, but it cleared that vote in the same term at 0.006s"),
            ),
        ] {
            let diff = cluster.publish(&view);
            let broken = watcher.observe(&cluster.model, &diff, &view, cluster.moment).err();
            assert_eq!(broken.map(|broken| broken.message()).as_deref(), message);
        }
    }

    /// Shows that votes are also read from messages: a RequestVote is a vote for its sender, and a granted reply one
    /// for the candidate.
    #[test]
    fn votes_in_messages_count_2a() {
        let mut watcher = OneVotePerTerm::default();
        let granted = RequestVoteReply { term: 4, granted: true };
        let rejected = RequestVoteReply { term: 4, granted: false };
        let mut hear = |to, leaves, reply: &RequestVoteReply| {
            watcher
                .hear(&ClusterModel::new(3), &message_event(1, to, leaves, RaftMessage::Vote(reply)))
                .err()
                .and_then(rule_id)
        };
        assert_eq!(hear(2, true, &granted), None);
        assert_eq!(hear(2, false, &granted), None, "it arrives");
        assert_eq!(hear(3, true, &rejected), None);
        assert_eq!(hear(3, true, &granted), Some("OneVotePerTerm"));
        let asks = RequestVoteArgs { term: 4, candidate: ServerId(1), last: EntryId::default() };
        let broken = watcher
            .hear(&ClusterModel::new(3), &message_event(1, 0, true, RaftMessage::RequestVote(&asks)))
            .unwrap_err();
        assert_eq!(
            broken.rule,
            Some(Rule::OneVotePerTerm),
            "it is a candidate in a term in which it voted for another"
        );
    }

    /// Shows that a `voted_for` kept into a new term is reported, unless the same candidate has asked again or is the
    /// server itself.
    #[test]
    fn a_vote_is_not_taken_into_a_new_term_2a() {
        let enters = |asks: bool, then: View| {
            let mut cluster = Cluster::new(3);
            let _ = cluster.publish(&view(0, 3, then.voted_for.map(|vote| vote.0)));
            if asks {
                let asked = RequestVoteArgs { term: 4, candidate: ServerId(1), last: EntryId::default() };
                cluster.model.hear(&message_event(1, 0, true, RaftMessage::RequestVote(&asked)));
            }
            let before = cluster.model.server(ServerId(0)).last_view;
            left_over(Duration::ZERO, &cluster.model, before, &then)
                .err()
                .and_then(crate::watch::test_fixtures::rule_id)
        };
        assert_eq!(enters(false, view(0, 4, Some(1))), Some("OneVotePerTerm"));
        assert_eq!(enters(true, view(0, 4, Some(1))), None);
        assert_eq!(enters(false, view(0, 4, None)), None);
        assert_eq!(enters(false, view(0, 4, Some(0))), None);
        assert_eq!(enters(false, view(0, 3, Some(1))), None);
    }
}
