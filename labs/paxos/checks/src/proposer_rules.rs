//! Checks the proposals and the answers of one clerk against P2c, Chosen and PutInDoubt.
//!
//! A clerk may use any of the replies that have reached it. So each check passes if some majority among these replies
//! justifies what the clerk does.

use std::collections::{BTreeMap, BTreeSet};

use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use paxos_interface::{Ballot, Proposal, State, Versioned};
use testbed::{Finding, Operation, WrongFact};

use crate::codes::{ANSWER_NOT_CHOSEN, GROUNDLESS_MAYBE, TOO_FEW_PROMISES, UNEXPECTED_ANSWER, WRONG_PROPOSAL};
use crate::events::{Request, report_text, state_text, version_of};

/// A reply which says that an acceptor has accepted a proposal: a promise that reports it, or a yes to its `Accept`.
#[derive(Clone)]
pub(crate) struct Vote {
    pub(crate) acceptor: usize,
    pub(crate) proposal: Proposal,
    /// When the reply has left the acceptor.
    pub(crate) at: Duration,
}

/// What one clerk can know.
pub(crate) struct ProposerRules {
    acceptors: usize,
    /// The promises that have reached the clerk, by their key and ballot.
    promises: BTreeMap<(String, Ballot), Vec<Vote>>,
    /// The key and the ballot of the clerk's latest `Prepare`.
    round: Option<(String, Ballot)>,
    /// The promises for earlier rounds that have arrived during that round, with their requests.
    late_promises: Vec<(Request, Vote)>,
    /// The clerk's latest call.
    call: Option<Call>,
    /// The replies about that call's key that have arrived since the call began.
    votes: Vec<Vote>,
    /// When that call, if it is a put, first proposed its own change.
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

    /// Notes the first `Prepare` of a round.
    pub(crate) fn begin_round(&mut self, request: &Request) {
        self.round = Some((request.key.clone(), request.ballot));
        self.late_promises.clear();
    }

    /// Notes a yes to `request` that reaches the clerk.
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

    /// Notes an `Accept` that leaves the clerk. `at` is the event of its proposal.
    pub(crate) fn note_proposal(&mut self, key: &str, state: &State, at: Duration) {
        if self.call.as_ref().is_some_and(|call| call.key() == key && is_written_by(state, call)) {
            self.proposed_at.get_or_insert(at);
        }
    }

    /// Judges the first `Accept` of a ballot, which leaves the clerk `name` at the time `at`.
    pub(crate) fn check_proposal(&self, name: &str, request: &Request, state: &State, at: Duration) -> Option<Finding> {
        let promises = self.promises_for(request);
        let proposes = || format!("{name} proposed {} in {}", state_text(state), request.ballot_text());
        let evidence = || promises.iter().map(|promise| promise.at).chain([at]);
        let promisers = count_acceptors(promises.iter());
        if !self.is_majority(promisers) {
            let message = format!("{} with promises from only {promisers} of {} acceptors", proposes(), self.acceptors);
            let finding = TOO_FEW_PROMISES.finding(message).origin(None, "check how the clerk counts promises");
            let completes_majority = self.is_majority(promisers + self.late_promises.len());
            let Some((earlier, late)) = self.late_promises.last().filter(|_| completes_majority) else {
                return Some(finding.evidence(evidence()));
            };
            let note = format!(
                "S{}'s late promise for {} must not be counted toward the current round",
                late.acceptor,
                earlier.ballot_text()
            );
            return Some(finding.evidence(evidence().chain([late.at])).notes(vec![note]));
        }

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
            finding.evidence(evidence()).notes(Vec::from_iter(call.map(|call| format!("{name} was executing {call}")))),
        )
    }

    /// Judges the clerk's latest call as it returns.
    pub(crate) fn check_answer(&self, operation: &Operation<Call, Answer>) -> Option<Finding> {
        Some(self.objection_to(operation)?.wrong(WrongFact::Result(operation.moment())))
    }

    /// Returns a finding unless the result of `operation` follows from the replies that the clerk has received.
    fn objection_to(&self, operation: &Operation<Call, Answer>) -> Option<Finding> {
        let answer = operation.reply()?;
        let evidence = || self.votes.iter().rev().take(self.acceptors).map(|vote| vote.at).chain([operation.moment()]);
        if *answer == Answer::Maybe {
            let message = || format!("{operation}, although the clerk never sent this change in an Accept");
            return self.proposed_at.is_none().then(|| GROUNDLESS_MAYBE.finding(message()).evidence(evidence()));
        }

        let support = |vote: &Vote| count_acceptors(self.votes.iter().filter(|other| other.proposal == vote.proposal));
        let fitting = || self.votes.iter().rev().filter(|vote| explains(&vote.proposal.state, &operation.call, answer));
        if fitting().any(|vote| self.is_majority(support(vote))) {
            return None;
        }
        let other_refusal = match answer {
            Answer::NoKey => Some(Answer::WrongVersion),
            Answer::WrongVersion => Some(Answer::NoKey),
            _ => None,
        };
        let chosen =
            self.votes.iter().filter(|vote| self.is_majority(support(vote))).max_by_key(|vote| vote.proposal.ballot);
        if let Some((right, chosen)) = other_refusal.zip(chosen)
            && fitting().next().is_none()
            && explains(&chosen.proposal.state, &operation.call, &right)
        {
            let message = format!(
                "{operation}, but the correct result is {right} when the state is {}",
                state_text(&chosen.proposal.state)
            );
            return Some(UNEXPECTED_ANSWER.finding(message).evidence(evidence()));
        }
        let reason = match fitting().max_by_key(|vote| support(vote)) {
            Some(best) => {
                let state = state_text(&best.proposal.state);
                format!(
                    "the clerk saw only {} of {} acceptors confirm {state} under the same ballot",
                    support(best),
                    self.acceptors
                )
            }
            None => "no reply during the call reported a state that justifies this result".to_owned(),
        };
        Some(ANSWER_NOT_CHOSEN.finding(format!("{operation}, but {reason}")).evidence(evidence()))
    }

    /// Returns the times of the last two promises that the clerk has got for the ballot of a request.
    pub(crate) fn last_promises(&self, request: &Request) -> impl Iterator<Item = Duration> {
        self.promises_for(request).iter().rev().take(2).map(|promise| promise.at)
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

/// True if `call` is a put that leads to this state when it takes effect.
fn is_written_by(state: &State, call: &Call) -> bool {
    match (state, call) {
        (Some(state), Call::Put { value, version, .. }) => state.value == *value && state.version == version + 1,
        _ => false,
    }
}

/// True if a call that leaves its key in this state may give this answer.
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
