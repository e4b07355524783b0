//! Inspects every message, matches replies to their requests, and passes both to the rule checkers. The OneState rule
//! is checked here, because it involves all clerks.

use std::collections::BTreeMap;

use labrpc::{CallPhase, ObservedMessage};
use labsim::node::NodeId;
use labsim::time::Duration;
use paxos_interface::{ACCEPT, Accept, AcceptReply, Ballot, PREPARE, Prepare, PrepareReply, Proposal, Refusal, State};
use testbed::Finding;

use crate::acceptor_rules::AcceptorRules;
use crate::codes::{TWO_STATES, UNKNOWN_MESSAGE};
use crate::events::{Request, report_text, reported, state_text, version_of};
use crate::proposer_rules::{ProposerRules, Vote};

/// The protocol state reconstructed from a run's messages.
#[derive(Default)]
pub(crate) struct Watcher {
    acceptor_count: usize,
    /// The request of each RPC, indexed by call ID.
    requests: BTreeMap<u64, Request>,
    /// When the first positive reply to each RPC was sent.
    granted_at: BTreeMap<u64, Duration>,
    /// For each key, one rule checker per acceptor.
    acceptors: BTreeMap<String, Vec<AcceptorRules>>,
    /// The state and the time of each ballot's first `Accept`.
    proposals: BTreeMap<(String, Ballot), (State, Duration)>,
    /// When each version of each key was first chosen.
    pub(crate) chosen_at: BTreeMap<(String, u64), Duration>,
    /// The key and the ballot of each proposer's latest `Prepare`.
    rounds: BTreeMap<NodeId, (String, Ballot)>,
    /// The rule checkers for the student's clerks. Proposers scripted by the test are not included.
    pub(crate) clerks: BTreeMap<NodeId, ProposerRules>,
    /// The time and the action of each event so far, for the report on a call that does not return.
    pub(crate) timeline: Vec<(Duration, &'static str)>,
}

impl Watcher {
    pub(crate) fn new(acceptor_count: usize) -> Self {
        Self { acceptor_count, ..Self::default() }
    }

    pub(crate) fn check(&mut self, message: &ObservedMessage<'_>) -> Option<Finding> {
        if message.phase == CallPhase::RequestLeaves {
            let Some(request) = request_in(message) else {
                return Some(unknown(message, expected_request(message.method)));
            };
            let finding = self.check_request(message, &request);
            self.requests.insert(message.call, request);
            return finding;
        }
        let request = self.requests.get(&message.call)?.clone();
        if message.phase == CallPhase::RequestArrives {
            self.records_of(&request.key)[acceptor_of(message)].note_arrival(&request);
            return None;
        }
        let Some(reply) = reply_in(message, &request) else { return Some(unknown(message, "the provided reply type")) };
        if message.phase == CallPhase::ReplyLeaves {
            return self.check_reply(message, &request, reply);
        }

        // The reply has now arrived, so the clerk may rely on it.
        let vote = Vote { acceptor: acceptor_of(message), proposal: reply.ok()?, at: self.granted_at[&message.call] };
        self.clerks.get_mut(&message.caller.id())?.note_vote(&request, vote);
        None
    }

    pub(crate) fn last_events(&self) -> Vec<Duration> {
        self.timeline.iter().rev().take(4).map(|(at, _)| *at).collect()
    }

    /// Forgets a crashed clerk's current round, so that a new event is recorded even if the clerk reuses
    /// the same ballot.
    pub(crate) fn note_restart(&mut self, clerk: NodeId) {
        self.rounds.remove(&clerk);
    }

    fn check_request(&mut self, message: &ObservedMessage<'_>, request: &Request) -> Option<Finding> {
        let name = message.caller.name();
        let round = (request.key.clone(), request.ballot);
        let Some(state) = &request.proposed else {
            // A `Prepare` goes to several acceptors, but only the first copy starts a round.
            let previous_round = self.rounds.insert(message.caller.id(), round.clone());
            if previous_round != Some(round) {
                self.narrate(request, "prepare", || format!("{name} prepares {}", request.ballot_text()));
                self.clerks.get_mut(&message.caller.id())?.begin_round(request);
            }
            return None;
        };

        // All copies of the same `Accept` share one event.
        let proposes = || format!("{name} proposes {} in {}", state_text(state), request.ballot_text());
        let first = self.proposals.get(&round).cloned();
        let at = match &first {
            Some((first_state, first_at)) if first_state == state => *first_at,
            _ => self.narrate(request, "propose", proposes),
        };
        self.proposals.entry(round).or_insert((state.clone(), at));

        // A ballot's first `Accept` must satisfy P2c, and later ones must propose the same state (OneState).
        let clerk = self.clerks.get_mut(&message.caller.id())?;
        clerk.note_proposal(&request.key, state, at);
        let Some((first_state, first_at)) = first else { return clerk.check_proposal(&name, request, state, at) };
        (first_state != *state).then(|| {
            let message = format!(
                "{name} proposed {} in {}, but that ballot had already been used for {}",
                state_text(state),
                request.ballot_text(),
                state_text(&first_state)
            );
            // Depending on the design, either the clerk or the acceptors are responsible for keeping ballots unique.
            let guess = "a clerk reuses a ballot, or the acceptors promise one twice";
            let evidence = [first_at, at].into_iter().chain(clerk.last_promises(request));
            TWO_STATES.finding(message).evidence(evidence).origin(None, guess)
        })
    }

    fn check_reply(&mut self, message: &ObservedMessage<'_>, request: &Request, reply: Reply) -> Option<Finding> {
        let name = message.server.name();
        let acceptor = acceptor_of(message);
        let ballot = request.ballot;
        let subject = || request.ballot_text();
        let proposal = match reply {
            Ok(proposal) => proposal,
            Err(Refusal { promised, .. }) => {
                let text = || {
                    format!("{name} refuses the {} with {} and reports promise {promised}", message.method, subject())
                };
                self.narrate(request, "refuse", text);
                return None;
            }
        };
        if request.proposed.is_none() {
            let text = || format!("{name} promises {} and reports {}", subject(), report_text(&proposal));
            let at = self.narrate(request, "promise", text);
            self.granted_at.entry(message.call).or_insert(at);
            return self.records_of(&request.key)[acceptor].check_promise(&name, request, &proposal, at);
        }

        // The reply is an acceptance. If it completes a majority, the proposal is now chosen.
        let records = self.records_of(&request.key);
        let earlier = records.iter().filter(|record| record.has_accepted(ballot)).count();
        let completes_majority = !records[acceptor].has_accepted(ballot) && earlier == records.len() / 2;
        let (action, ending) = if completes_majority { ("choose", ", which is now chosen") } else { ("accept", "") };
        let text = || format!("{name} accepts {} in {}{ending}", state_text(&proposal.state), subject());
        let at = self.narrate(request, action, text);
        if completes_majority {
            self.chosen_at.entry((request.key.clone(), version_of(&proposal.state))).or_insert(at);
        }
        self.granted_at.entry(message.call).or_insert(at);
        self.records_of(&request.key)[acceptor].check_acceptance(&name, request, at)
    }

    fn records_of(&mut self, key: &str) -> &mut [AcceptorRules] {
        let new = || (0..self.acceptor_count).map(|_| AcceptorRules::default()).collect();
        self.acceptors.entry(key.to_owned()).or_insert_with(new)
    }

    fn narrate(&mut self, request: &Request, action: &'static str, text: impl FnOnce() -> String) -> Duration {
        let at = request.narrate(action, text);
        self.timeline.push((at, action));
        at
    }
}

/// An acceptor's reply in either phase. `Ok` holds the proposal that was reported (phase 1) or accepted (phase 2).
type Reply = Result<Proposal, Refusal>;

/// Returns the index of the acceptor that an RPC is addressed to. The acceptors are created first, so their indexes
/// equal their node IDs.
pub(crate) fn acceptor_of(message: &ObservedMessage<'_>) -> usize {
    message.server.id().0 as usize
}

fn request_in(message: &ObservedMessage<'_>) -> Option<Request> {
    if message.method == PREPARE {
        let Prepare { key, ballot, .. } = message.value.downcast_ref::<Prepare>()?.clone();
        return Some(Request { key, ballot, proposed: None });
    }
    let Accept { key, ballot, state, .. } = message.value.downcast_ref::<Accept>()?.clone();
    (message.method == ACCEPT).then_some(Request { key, ballot, proposed: Some(state) })
}

fn reply_in(message: &ObservedMessage<'_>, request: &Request) -> Option<Reply> {
    Some(match &request.proposed {
        None => {
            message.value.downcast_ref::<PrepareReply>()?.clone().map(|promise| reported(promise.accepted.as_ref()))
        }
        Some(state) => {
            message.value.downcast_ref::<AcceptReply>()?.map(|()| Proposal::new(request.ballot, state.clone()))
        }
    })
}

/// Names the type or method that the clerk should have used, for the report on an unrecognized request to `method`.
fn expected_request(method: &str) -> &'static str {
    match method {
        PREPARE => "the provided `Prepare` type",
        ACCEPT => "the provided `Accept` type",
        _ => "a provided method name",
    }
}

fn unknown(message: &ObservedMessage<'_>, expected: &str) -> Finding {
    let call = format!("{}'s call to the method {:?}", message.caller.name(), message.method);
    let advice =
        "send the provided types without an `Arc` or `Box`, and use `PREPARE` and `ACCEPT` as the method names";
    let finding = UNKNOWN_MESSAGE.finding(format!("{call} did not use {expected}"));
    finding.notes(vec![advice.to_owned()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelled_method_is_not_reported_as_a_wrong_type() {
        assert_eq!(expected_request("prepar"), "a provided method name");
        assert_eq!(expected_request(ACCEPT), "the provided `Accept` type");
    }
}
