//! Checks one clerk's proposals and results against the rules P2c, Chosen and PutInDoubt.
//!
//! A clerk may act on any of the replies that it has received, so each check passes if the replies from some majority
//! justify the clerk's action.

use std::collections::{BTreeMap, BTreeSet};

use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use paxos_interface::{Ballot, Proposal, State, Versioned};
use testbed::{Finding, Operation, WrongFact};

use crate::codes::{ANSWER_NOT_CHOSEN, GROUNDLESS_MAYBE, TOO_FEW_PROMISES, UNEXPECTED_ANSWER, WRONG_PROPOSAL};
use crate::events::{Request, report_text, state_text, version_of};

/// A reply showing that an acceptor has accepted a proposal. This is either a promise that reports the proposal or a
/// positive reply to its `Accept`.
#[derive(Clone)]
pub(crate) struct Vote {
    pub(crate) acceptor: usize,
    pub(crate) proposal: Proposal,
    /// When the acceptor sent the reply.
    pub(crate) at: Duration,
}

/// Tracks the replies that one clerk has received, and checks the clerk's proposals and results against them.
pub(crate) struct ProposerRules {
    acceptors: usize,
    /// The promises that the clerk has received, indexed by key and ballot.
    promises: BTreeMap<(String, Ballot), Vec<Vote>>,
    /// The key and the ballot of the clerk's latest `Prepare`.
    round: Option<(String, Ballot)>,
    /// Promises for earlier rounds that arrived during the current round, each paired with its request.
    late_promises: Vec<(Request, Vote)>,
    call: Option<Call>,
    /// The votes for the latest call's key that have arrived since the call began.
    votes: Vec<Vote>,
    /// If the latest call is a put, the time at which it first proposed its new value.
    pub(crate) proposed_at: Option<Duration>,
}

impl ProposerRules {
    pub(crate) fn new(acceptors: usize) -> Self {
        Self {
            acceptors,
            promises: BTreeMap::new(),
            round: None,
            late_promises: Vec::new(),
            call: None,
            votes: Vec::new(),
            proposed_at: None,
        }
    }

    pub(crate) fn begin_call(&mut self, call: Call) {
        self.call = Some(call);
        self.votes.clear();
        self.proposed_at = None;
    }

    /// Records the first `Prepare` of a round.
    pub(crate) fn begin_round(&mut self, request: &Request) {
        self.round = Some((request.key.clone(), request.ballot));
        self.late_promises.clear();
    }

    /// Records that the clerk has received a positive reply to `request`.
    pub(crate) fn note_vote(&mut self, request: &Request, vote: Vote) {
        if request.proposed.is_none() {
            if self.round.as_ref().is_some_and(|(key, ballot)| *key != request.key || *ballot != request.ballot) {
                self.late_promises.push((request.clone(), vote.clone()));
            }
            self.promises.entry((request.key.clone(), request.ballot)).or_default().push(vote.clone());
        }
        if self.call.as_ref().is_some_and(|call| call.key() == request.key) {
            self.votes.push(vote);
        }
    }

    /// Records that the clerk has sent an `Accept`. `at` is the time of the corresponding `propose` event.
    pub(crate) fn note_proposal(&mut self, key: &str, state: &State, at: Duration) {
        if self.call.as_ref().is_some_and(|call| call.key() == key && is_written_by(state, call)) {
            self.proposed_at.get_or_insert(at);
        }
    }

    /// Checks the first `Accept` for a ballot, which the clerk `name` sends at time `at`.
    pub(crate) fn check_proposal(&self, name: &str, request: &Request, state: &State, at: Duration) -> Option<Finding> {
        let promises = self.promises_for(request);
        let proposes = || format!("{name} proposed {} in {}", state_text(state), request.ballot_text());
        let evidence = || promises.iter().map(|promise| promise.at).chain([at]);

        // A proposal needs promises from a majority. If late promises for earlier rounds would make up the difference,
        // the clerk probably counted them, so mention that in the report.
        let promisers = count_acceptors(promises.iter());
        if !self.is_majority(promisers) {
            let message = format!("{} with promises from only {promisers} of {} acceptors", proposes(), self.acceptors);
            let finding = TOO_FEW_PROMISES.finding(message);
            if !self.is_latest_round(request) {
                let guess = "the clerk proposes in a ballot other than the one it last prepared";
                return Some(finding.origin(None, guess).evidence(evidence()));
            }
            let finding = finding.origin(None, "the bug may be in how the clerk counts promises");
            let completes_majority = self.is_majority(promisers + self.late_promises.len());
            let Some((earlier, late)) = self.late_promises.last().filter(|_| completes_majority) else {
                return Some(finding.evidence(evidence()));
            };
            let mut note =
                format!("S{}'s promise for {} arrived during this round", late.acceptor, earlier.ballot_text());
            if self.late_promises.len() > 1 {
                note += &format!(", as the last of {} promises for earlier rounds", self.late_promises.len());
            }
            let finding = finding.guess("the clerk counts late promises for an earlier round");
            return Some(finding.evidence(evidence().chain([late.at])).notes(vec![note]));
        }

        // P2c: the proposal must build on the state with the highest ballot in some majority of the promises. The
        // clerk may either repeat that state or apply its own put to the state.
        let is_highest_of_a_majority = |report: &&Proposal| {
            self.is_majority(count_acceptors(promises.iter().filter(|other| other.proposal.ballot <= report.ballot)))
        };
        let call = self.call.as_ref().filter(|call| call.key() == request.key);
        let is_own_change = call.is_some_and(|call| is_written_by(state, call));
        let is_parent = |report: &Proposal| {
            report.state == *state || is_own_change && version_of(&report.state) + 1 == version_of(state)
        };
        let reports = || promises.iter().map(|promise| &promise.proposal);
        if reports().filter(is_highest_of_a_majority).any(is_parent) {
            return None;
        }
        let highest = report_text(reports().max_by_key(|report| report.ballot)?);
        let finding = WRONG_PROPOSAL
            .finding(format!("{}, but the latest proposal reported in its promises was {highest}", proposes()));
        Some(
            finding
                .evidence(evidence())
                .notes(Vec::from_iter(call.map(|call| format!("{name}'s latest call was {call}")))),
        )
    }

    /// Checks the result of the clerk's latest call.
    pub(crate) fn check_answer(&self, operation: &Operation<Call, Answer>) -> Option<Finding> {
        Some(self.objection_to(operation)?.wrong(WrongFact::Result(operation.moment())))
    }

    /// Returns a finding unless the result of `operation` follows from the replies that the clerk has received.
    fn objection_to(&self, operation: &Operation<Call, Answer>) -> Option<Finding> {
        let answer = operation.reply()?;
        let evidence = || self.votes.iter().rev().take(self.acceptors).map(|vote| vote.at).chain([operation.moment()]);

        // PutInDoubt: the outcome of a put is uncertain only if the clerk has proposed its change.
        if *answer == Answer::Maybe {
            let message = || format!("{operation}, although the clerk never sent this change in an Accept");
            return self.proposed_at.is_none().then(|| GROUNDLESS_MAYBE.finding(message()).evidence(evidence()));
        }

        // Chosen: any other result must follow from a proposal that a majority has accepted.
        let count_supporters =
            |vote: &Vote| count_acceptors(self.votes.iter().filter(|other| other.proposal == vote.proposal));
        let justifying_votes =
            || self.votes.iter().rev().filter(|vote| explains(&vote.proposal.state, &operation.call, answer));
        if justifying_votes().any(|vote| self.is_majority(count_supporters(vote))) {
            return None;
        }

        // The result is unjustified. Give a more specific message if the clerk only mixed up the two error variants.
        let other_rejection = match answer {
            Answer::NoKey => Some(Answer::WrongVersion),
            Answer::WrongVersion => Some(Answer::NoKey),
            _ => None,
        };
        let chosen = self
            .votes
            .iter()
            .filter(|vote| self.is_majority(count_supporters(vote)))
            .max_by_key(|vote| vote.proposal.ballot);
        if let Some((right, chosen)) = other_rejection.zip(chosen)
            && justifying_votes().next().is_none()
            && explains(&chosen.proposal.state, &operation.call, &right)
        {
            let message = format!(
                "{operation}, but the correct result is {right} when the state is {}",
                state_text(&chosen.proposal.state)
            );
            return Some(UNEXPECTED_ANSWER.finding(message).evidence(evidence()));
        }
        let reason = match justifying_votes().max_by_key(|vote| count_supporters(vote)) {
            Some(best) => {
                let state = state_text(&best.proposal.state);
                format!(
                    "the clerk saw only {} of {} acceptors confirm {state} under the same ballot",
                    count_supporters(best),
                    self.acceptors
                )
            }
            None => "no reply during the call reported a state that justifies this result".to_owned(),
        };
        Some(ANSWER_NOT_CHOSEN.finding(format!("{operation}, but {reason}")).evidence(evidence()))
    }

    /// Returns the send times of the last two promises that the clerk received for the request's ballot.
    pub(crate) fn last_promises(&self, request: &Request) -> impl Iterator<Item = Duration> {
        self.promises_for(request).iter().rev().take(2).map(|promise| promise.at)
    }

    fn is_latest_round(&self, request: &Request) -> bool {
        self.round.as_ref().is_some_and(|(key, ballot)| *key == request.key && *ballot == request.ballot)
    }

    fn promises_for(&self, request: &Request) -> &[Vote] {
        self.promises.get(&(request.key.clone(), request.ballot)).map_or(&[], Vec::as_slice)
    }

    fn is_majority(&self, count: usize) -> bool {
        2 * count > self.acceptors
    }
}

fn count_acceptors<'a>(votes: impl Iterator<Item = &'a Vote>) -> usize {
    BTreeSet::from_iter(votes.map(|vote| vote.acceptor)).len()
}

/// Returns true if `call` is a put that produces `state` when it takes effect.
fn is_written_by(state: &State, call: &Call) -> bool {
    match (state, call) {
        (Some(state), Call::Put { value, version, .. }) => state.value == *value && state.version == version + 1,
        _ => false,
    }
}

/// Returns true if `answer` is a valid result for a `call` that leaves its key in `state`.
fn explains(state: &State, call: &Call, answer: &Answer) -> bool {
    match (answer, state) {
        (Answer::Found(value, version), Some(Versioned { value: stored, version: current })) => {
            value == stored && version == current
        }
        (Answer::Missing, None) => true,
        (Answer::NoKey, None) => matches!(call, Call::Put { version: 1.., .. }),
        (Answer::Stored, _) => is_written_by(state, call),
        (Answer::WrongVersion, Some(found)) => matches!(call, Call::Put { version, .. } if *version != found.version),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the finding for a proposal in round `proposed`. Before it proposes, the clerk prepares rounds 1 and 2,
    /// and then receives promises for round 1 from two of the three acceptors.
    fn proposal_in(proposed: u64) -> Finding {
        let outcome = labsim::simulate(labsim::Config::seed(1), move || {
            let request = |round| Request { key: String::new(), ballot: Ballot::new(round, 0), proposed: None };
            let mut rules = ProposerRules::new(3);
            (1..=2).for_each(|round| rules.begin_round(&request(round)));
            for acceptor in 0..2 {
                let vote = Vote { acceptor, proposal: crate::events::reported(None), at: Duration::ZERO };
                rules.note_vote(&request(1), vote);
            }
            rules.check_proposal("C0", &request(proposed), &None, Duration::ZERO).unwrap()
        });
        outcome.result.unwrap()
    }

    #[test]
    fn a_clerk_that_has_not_prepared_its_ballot_is_not_suspected_of_miscounting() {
        assert_eq!(proposal_in(2).guess.unwrap(), "the clerk counts late promises for an earlier round");

        let unprepared = proposal_in(3);
        assert_eq!((unprepared.guess, unprepared.notes), (None, Vec::new()));
        assert_eq!(
            unprepared.blame.unwrap().label,
            "the clerk proposes in a ballot other than the one it last prepared"
        );
    }
}
