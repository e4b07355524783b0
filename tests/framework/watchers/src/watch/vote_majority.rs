//! Checks that the leader of a term was granted the votes of a majority in that term (Candidates.2 and StaleReply,
//! §5.2).
//!
//! A vote counts as granted when the reply is sent, even if the reply is then lost. This check therefore detects a
//! leader that too few servers voted for, but not one that took over before enough votes had reached it. If the
//! candidate received votes from another term that would complete its majority, the candidate may have counted
//! them, and the watcher reports StaleReply.
//!
//! Conversely, a candidate that receives votes from a majority must become the leader. If it times out and starts
//! another election instead, its vote threshold is too high. This check counts only the votes that the candidate has
//! definitely seen (`late_replies.rs`).
//!
//! `one_vote_per_term.rs` checks that a server votes only once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use labsim::shared_sort;
use raft_interface::{RoleName, ServerId, Term, View};

use super::late_replies::Receipt;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, LastView, MessageEvent, RaftMessage, ViewDiff, at};
use testbed::check::{Code, Finding};

/// How long a candidate may take to count a vote that has arrived, since it may tally its votes only periodically. It
/// is not blamed for ignoring a newer vote.
const LATELY: Duration = Duration::from_millis(200);

/// Counts each term's votes, and reports a leader without a majority or a candidate that ignores its majority.
#[derive(Debug, Default)]
pub(crate) struct Quorum {
    /// For each term and candidate, the servers that have sent it their vote, whether or not the vote has arrived.
    votes: BTreeMap<(Term, ServerId), BTreeSet<ServerId>>,
    /// For each term and candidate, the voters whose votes arrived during the candidacy, and when each vote first
    /// arrived.
    received: BTreeMap<(Term, ServerId), BTreeMap<ServerId, Duration>>,
    /// Late votes that are not in `received` yet, because the candidate may have abandoned those calls.
    doubtful: Vec<DoubtfulVote>,
    /// For each server, the stale votes in its latest election. They show whether it may have won by counting them.
    late: ServerMap<StaleVotes>,
    /// The term and id of each leader whose votes were already checked, so that each is checked only once.
    leaders: BTreeSet<(Term, ServerId)>,
}

/// The votes for another term that have reached a candidate since it began an election.
#[derive(Debug, Default)]
struct StaleVotes {
    /// The term of the candidate's latest election.
    election: Term,
    /// For each voter, the term of its last stale vote, and when that vote arrived.
    arrivals: BTreeMap<ServerId, (Term, Duration)>,
    /// True if the last vote to reach the candidate was stale.
    is_last: bool,
}

#[derive(Debug)]
struct DoubtfulVote {
    /// The term and the candidate.
    election: (Term, ServerId),
    voter: ServerId,
    at: Duration,
    receipt: Receipt,
}

impl Watcher for Quorum {
    #[inline]
    fn repeats(&mut self, _model: &ClusterModel, view: &View, _moment: Duration) -> CheckResult {
        if !self.doubtful.is_empty() {
            self.note_view(view);
        }
        Ok(())
    }

    /// Checks a leader's votes as soon as its view shows the new role, which may be before it sends anything.
    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        self.note_view(view);
        if view.role == RoleName::Leader {
            self.judge(model, view.term, view.server, moment)?;
        }
        if model.slack.is_some() { self.campaigns_again(model, diff, view, moment) } else { Ok(()) }
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves {
            self.arrives(model, event);
            return Ok(());
        }
        if let RaftMessage::RequestVote(args) = event.payload
            && self.late.get(event.from).is_none_or(|late| late.election < args.term)
        {
            self.late.insert(event.from, StaleVotes { election: args.term, ..StaleVotes::default() });
        }
        self.count(model, event);
        if !event.is_a_leaders() {
            return Ok(());
        }
        // Even this message check depends on views, which determine the membership and which requests are pre-votes.
        self.judge(model, event.term(), event.from, event.at)
    }
}

impl Quorum {
    /// Counts the vote in a leaving message, if it contains one.
    pub(super) fn count(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        if let Some(vote) = model.vote(event) {
            self.votes.entry(vote).or_default().insert(event.from);
        }
    }

    /// Moves a late vote to `received` once its thread has taken the candidate's lock. Drops those of past elections.
    fn note_view(&mut self, view: &View) {
        self.doubtful.retain_mut(|DoubtfulVote { election, voter, at, receipt }| {
            receipt.note_view(view.server);
            if *receipt == Receipt::Seen {
                self.received.entry(*election).or_default().entry(*voter).or_insert(*at);
                return false;
            }
            election.1 != view.server || election.0 == view.term
        });
    }

    fn judge(&mut self, model: &ClusterModel, term: Term, leader: ServerId, moment: Duration) -> CheckResult {
        // The latest leader sends nearly all requests, so check for it before searching the set.
        if self.leaders.last() == Some(&(term, leader)) {
            return Ok(());
        }
        if self.leaders.insert((term, leader)) { self.judge_new_leader(model, term, leader, moment) } else { Ok(()) }
    }

    #[cold]
    fn judge_new_leader(&self, model: &ClusterModel, term: Term, leader: ServerId, moment: Duration) -> CheckResult {
        // The leader's own vote always counts, but only a request or a view shows that it was cast.
        let mut voters = self.votes.get(&(term, leader)).cloned().unwrap_or_default();
        let shows_own_vote = |view: LastView| (view.term, view.voted_for) == (term, Some(leader));
        let has_own_vote = voters.contains(&leader) || model.server(leader).last_view.is_some_and(shows_own_vote);
        voters.insert(leader);
        let votes = voters.len();
        let own = model.in_force_before(leader);
        let is_hidden = model.has_changes() && model.server(leader).last_view.is_none();
        if is_hidden || own.by_majority(|server| voters.contains(&server)) {
            return Ok(());
        }
        let finding = |code| Finding::of(code, leader, moment).term(term).actual(votes as u64).evidence([moment]);
        if let Some((rule, how)) = model.miscount(leader, own, |server| voters.contains(&server)) {
            return Err(Box::new(
                finding(Code::WrongMajority).rule(rule).subject(format!("won the election for term {term} {how}")),
            ));
        }
        let count = own.configuration.members().count();
        let own_vote = if has_own_vote { ", including its own" } else { ", even if its own is counted" };
        let finding = |code| finding(code).expected(count as u64 / 2 + 1).subject(count).detail(own_vote);
        let completes_majority = |late: &StaleVotes| {
            own.by_majority(|server| voters.contains(&server) || late.arrivals.contains_key(&server))
        };
        let Some(late) = self.late.get(leader).filter(|late| late.election == term && completes_majority(late)) else {
            return Err(Box::new(finding(Code::TooFewVotes).detail(self.earlier_votes(term, leader, &voters))));
        };
        let mut finding = finding(Code::StaleVotesCounted);
        for (voter, (asked, arrival)) in late.arrivals.iter().filter(|(voter, _)| !voters.contains(voter)) {
            finding = finding.detail(format!("; {voter}'s vote for term {asked} arrived at {}", at(*arrival)));
            finding.moments.push(*arrival);
        }
        // Blame stale votes only if the last vote to arrive was stale. Otherwise the candidate may have ignored them,
        // and a vote threshold that is too low explains the win just as well.
        Err(Box::new(finding.guess_if(late.is_last, "the candidate counts late votes from another term")))
    }

    /// Lists the servers that are not among the `voters` of `term`, but have voted for `leader` in an earlier term.
    fn earlier_votes(&self, term: Term, leader: ServerId, voters: &BTreeSet<ServerId>) -> String {
        let earlier = self.votes.iter().filter(|((asked, candidate), _)| *asked < term && *candidate == leader);
        let votes = earlier.flat_map(|((asked, _), all)| all.iter().map(|voter| (*voter, *asked)));
        let latest: BTreeMap<ServerId, Term> = shared_sort::collect(votes);
        let missing = latest.into_iter().filter(|(voter, _)| !voters.contains(voter));
        missing.map(|(voter, asked)| format!("; {voter}'s vote was for term {asked}")).collect()
    }

    /// Checks a server that starts an election. Reports it if it already had a majority of votes in its previous
    /// election, or if it has not incremented its term.
    fn campaigns_again(&self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, role, term: next, .. } = *view;
        let Some(LastView { role: before, term, .. }) = diff.before else { return Ok(()) };
        let is_its_own = |vote: Option<ServerId>| vote == Some(me) && !self.leaders.contains(&(next, me));
        if (before, role, next) == (RoleName::Follower, RoleName::Candidate, term) && !is_its_own(view.voted_for) {
            return Err(Box::new(Finding::of(Code::CandidateInOldTerm, me, moment).term(term).evidence([moment])));
        }
        let has_led = || self.leaders.contains(&(term, me));
        if (before, role) != (RoleName::Candidate, RoleName::Candidate) || next != term + 1 || has_led() {
            return Ok(());
        }
        let mut in_time = self.received.get(&(term, me)).cloned().unwrap_or_default();
        in_time.retain(|_, when| *when + LATELY <= moment);
        let count = in_time.len() + 1;
        let has_won = model.in_force(me).by_majority(|server| server == me || in_time.contains_key(&server));
        let Some(last) = in_time.into_values().max().filter(|_| has_won) else { return Ok(()) };
        if model.has_changes() {
            let (rule, why) = model.other_configuration(me);
            let finding = Finding::of(Code::MemberNeglected, me, moment).rule(rule).term(next).evidence([last, moment]);
            let subject = format!("started another election despite winning a majority in term {term}");
            return Err(Box::new(finding.subject(subject).detail(format!("; {why}"))));
        }
        // The count omits the votes that the candidate may not have seen.
        let at_least = if count < model.count() { "at least " } else { "" };
        let subject = format!("{at_least}{count} of {} votes in term {term}, including its own", model.count());
        let finding = Finding::of(Code::MajorityNotUsed, me, moment).term(next).actual(count as u64).subject(subject);
        let why = format!("; it should have become the leader by {}", at(last));
        Err(Box::new(finding.since(last).detail(why).evidence([last, moment])))
    }

    /// Records a granted vote when its reply reaches the candidate. A vote for another term than that of the
    /// candidate's latest election is noted as stale.
    fn arrives(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) {
        let RaftMessage::Vote(reply) = event.payload else { return };
        let Some(asked) = model.asked(event.call).map(|asked| asked.term()).filter(|_| reply.granted) else { return };
        let is_candidate = |last_view: LastView| (last_view.role, last_view.term) == (RoleName::Candidate, reply.term);
        if asked == reply.term && model.server(event.to).last_view.is_some_and(is_candidate) {
            let election = (asked, event.to);
            match Receipt::of(model, event) {
                Receipt::Seen => _ = self.received.entry(election).or_default().entry(event.from).or_insert(event.at),
                receipt => self.doubtful.push(DoubtfulVote { election, voter: event.from, at: event.at, receipt }),
            }
        }
        if let Some(late) = self.late.get_mut(event.to) {
            late.is_last = asked != late.election;
            if late.is_last {
                late.arrivals.insert(event.from, (asked, event.at));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::message_event;
    use crate::watch::test_fixtures::{self, Cluster, S0, S1, S2, ViewExt, id, request_vote, rule_id, view};
    use raft_interface::{AppendEntriesArgs, EntryId, RequestVoteArgs, RequestVoteReply};
    use testbed::check::Rule;

    /// Returns the watcher's verdict when S0, one of five servers, leads term 3 with the votes of `voters`.
    fn led_with(voters: &[u32]) -> CheckResult {
        let (mut watcher, model) = (Quorum::default(), ClusterModel::new(5));
        let asks = RequestVoteArgs { term: 3, candidate: ServerId(0), last: EntryId::default() };
        let vote = RequestVoteReply { term: 3, granted: true };
        watcher.hear(&model, &message_event(0, 1, true, RaftMessage::RequestVote(&asks)))?;
        for voter in voters {
            watcher.hear(&model, &message_event(*voter, 0, true, RaftMessage::Vote(&vote)))?;
        }
        let heartbeat = AppendEntriesArgs {
            term: 3,
            leader: ServerId(0),
            prev: EntryId::default(),
            entries: Vec::new(),
            leader_commit: 0,
        };
        watcher.hear(&model, &message_event(0, 1, true, RaftMessage::AppendEntries(&heartbeat)))
    }

    /// Plays an election of the candidate S0 in term 3, and returns the error message if S0 ignores a majority of
    /// votes. `voters` has each voter, and the time in ms at which its vote arrives. S0 then publishes the state
    /// `then`, and one second after the election began the state `last`.
    fn election_error(servers: u32, voters: &[(ServerId, u64)], then: &View, last: &View) -> Option<String> {
        let mut cluster = Cluster::new(servers);
        cluster.publish(&campaigns(3));
        let (mut watcher, begun) = (Quorum::default(), cluster.moment);
        for (voter, millis) in voters {
            let call = cluster.ask(S0, *voter, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
            cluster.moment = begun + Duration::from_millis(*millis);
            watcher
                .hear(
                    &cluster.model,
                    &cluster.message_event(call, *voter, S0, false, RaftMessage::Vote(&test_fixtures::vote(3))),
                )
                .unwrap();
        }
        cluster.publish(then);
        cluster.moment = begun + Duration::from_secs(1);
        let diff = cluster.publish(last);
        let finding = watcher.campaigns_again(&cluster.model, &diff, last, cluster.moment).err()?;
        assert_eq!(finding.code, Code::MajorityNotUsed);
        Some(finding.message())
    }

    fn campaigns(term: Term) -> View {
        View { role: RoleName::Candidate, ..view(S0, term, &[]) }
    }

    #[test]
    fn too_few_votes_are_shown_with_the_votes_of_earlier_terms_2a() {
        let mut watcher = Quorum::default();
        watcher.votes.extend([((1, S0), [S1, S2].into()), ((2, S0), [S1].into()), ((3, S0), [S0, S2].into())]);
        let finding = watcher.judge_new_leader(&ClusterModel::new(5), 3, S0, Duration::ZERO).unwrap_err();
        assert!(finding.message().ends_with("including its own; S1's vote was for term 2"), "{}", finding.message());
    }

    #[test]
    fn a_leader_has_its_own_vote_only_if_it_voted_for_itself_2a() {
        for (vote, count) in
            [(S0, "only 1 of 3 votes, including its own"), (S1, "only 1 of 3 votes, even if its own is counted")]
        {
            let leads = view(S0, 3, &[]).leads().votes_for(vote);
            let message = Cluster::new(3).show(&mut Quorum::default(), &leads).unwrap_err().message();
            assert!(message.ends_with(count), "{message}");
        }
    }

    #[test]
    fn a_candidate_with_a_majority_leads_2a() {
        let again = |servers, voters: &[(ServerId, u64)]| election_error(servers, voters, &campaigns(3), &campaigns(4));
        let message = again(3, &[(S1, 5)]).expect("two of three are a majority");
        assert!(
            message.contains(
                "although it had won at least 2 of 3 votes in term 3, including its own; it should have become the leader"
            ),
            "{message}"
        );
        assert!(again(3, &[(S1, 5), (S2, 5), (S1, 9)]).unwrap().contains("3 of 3 votes"));
        assert_eq!(again(3, &[]), None, "it has its own");
        assert_eq!(again(5, &[(S1, 5)]), None, "it takes three of five");
        assert_eq!(again(3, &[(S1, 900)]), None, "it came too late");
        assert!(again(3, &[(S1, 5), (S1, 900)]).is_some(), "it came twice");
        let one = [(S1, 5)];
        assert_eq!(
            election_error(3, &one, &view(S0, 4, &[]), &campaigns(5)),
            None,
            "it has heard of a later term meanwhile"
        );
        assert_eq!(election_error(3, &one, &campaigns(3), &campaigns(5)), None, "term 4 was won or lost meanwhile");
        assert_eq!(election_error(3, &one, &campaigns(3), &view(S0, 3, &[]).leads()), None);
    }

    /// A leader's votes are checked as soon as it publishes its new role, before it sends anything. A vote counts even
    /// if the voter's reply carries a later term.
    #[test]
    fn a_leader_is_judged_by_its_first_view_2a() {
        for (voters, rule) in [(&[][..], Some("Candidates.2")), (&[S1], None)] {
            let mut cluster = Cluster::new(3);
            let mut watcher = Quorum::default();
            for voter in voters {
                let call = cluster.ask(S0, *voter, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
                watcher
                    .hear(
                        &cluster.model,
                        &cluster.message_event(call, *voter, S0, true, RaftMessage::Vote(&test_fixtures::vote(4))),
                    )
                    .unwrap();
            }
            let leads = view(S0, 3, &[]).leads();
            assert_eq!(cluster.show(&mut watcher, &leads).err().and_then(rule_id), rule);
            cluster.show(&mut watcher, &leads).unwrap(); // Each leader is judged once.
        }
    }

    #[test]
    fn a_leader_has_the_votes_of_a_majority_2a() {
        led_with(&[1, 2]).unwrap();
        led_with(&[1, 2, 3, 4]).unwrap();
        for voters in [&[][..], &[1], &[1, 1, 1]] {
            let broken = led_with(voters).unwrap_err();
            assert_eq!(broken.rule, Some(Rule::Candidates2), "{voters:?}");
        }
        let expected = "S0 acted as the leader of term 3 at 0.000s, but it had only 2 of 5 votes, including its own";
        assert_eq!(led_with(&[1]).unwrap_err().message(), expected);
    }

    #[test]
    fn a_late_vote_counts_only_if_its_thread_takes_the_lock_2a() {
        let is_reported = |takes_lock: bool| {
            let outcome = labsim::simulate(labsim::Config::seed(1), move || {
                let mut cluster = Cluster::new(3);
                let mut watcher = Quorum::default();
                cluster.publish(&campaigns(3));
                let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))));
                cluster.moment += Duration::from_millis(250);
                let vote = test_fixtures::vote(3);
                let reply = cluster.message_event(call, S1, S0, false, RaftMessage::Vote(&vote));
                watcher.hear(&cluster.model, &reply).unwrap();
                if takes_lock {
                    watcher.repeats(&cluster.model, &campaigns(3), cluster.moment).unwrap();
                }
                cluster.moment += Duration::from_millis(240);
                let diff = cluster.publish(&campaigns(4));
                watcher.campaigns_again(&cluster.model, &diff, &campaigns(4), cluster.moment).is_err()
            });
            outcome.result.unwrap()
        };
        assert!(is_reported(true) && !is_reported(false));
    }

    /// Returns the finding when S0, one of five servers, becomes the leader of term 3 after `votes` reach it 10 ms
    /// apart. Each vote is given as the voter and the request's term. All replies carry term 2.
    fn win_after(votes: &[(ServerId, Term)]) -> Box<Finding> {
        let (mut cluster, mut watcher) = (Cluster::new(5), Quorum::default());
        (cluster.model, cluster.moment) = (ClusterModel::new(5), Duration::ZERO);
        let asks = request_vote(3, S0, id(0, 0));
        watcher.hear(&cluster.model, &message_event(0, 1, true, RaftMessage::RequestVote(&asks))).unwrap();
        for (voter, term) in votes {
            let call = cluster.ask(S0, *voter, RaftMessage::RequestVote(&request_vote(*term, S0, id(0, 0))));
            cluster.moment += Duration::from_millis(10);
            let granted = test_fixtures::vote(2);
            for leaves in [true, false] {
                let reply = cluster.message_event(call, *voter, S0, leaves, RaftMessage::Vote(&granted));
                watcher.hear(&cluster.model, &reply).unwrap();
            }
        }
        cluster.moment += Duration::from_millis(10);
        cluster.show(&mut watcher, &view(S0, 3, &[]).leads()).unwrap_err()
    }

    #[test]
    fn a_vote_belongs_to_the_term_of_its_request_2a() {
        let broken = win_after(&[(S1, 3)]);
        assert!(
            broken.rule == Some(Rule::Candidates2) && broken.message().contains("only 2 of 5"),
            "{}",
            broken.message()
        );
    }

    #[test]
    fn a_stale_vote_is_suspected_only_if_it_was_the_last_before_the_win_2a() {
        let stale_last = win_after(&[(S1, 3), (S2, 2)]);
        assert!(stale_last.message().contains("guess"), "{}", stale_last.message());
        let valid_last = win_after(&[(S2, 2), (S1, 3)]);
        let fact = "including its own; S2's vote for term 2 arrived at 0.010s";
        assert!(valid_last.message().ends_with(fact), "{}", valid_last.message());
        assert!(valid_last.moments.contains(&Duration::from_millis(10)));
    }
}
