//! Pre-vote: a server raises its term only after a majority has said that it would vote for it (§9.6 of the thesis).
//!
//! Without pre-vote, a server that is cut off raises its term at each election timeout, and deposes a working leader
//! when it is back. With pre-vote, it asks first. A server says no if the asking server's log is behind, or if it
//! hears a leader (§4.2.3 of the thesis). A pre-vote changes neither the term nor the vote of the server that gives it.
//!
//! The thesis also has servers ignore a RequestVote while they hear a leader, and makes an exception for a transfer of
//! leadership. Here a RequestVote always follows a successful pre-vote or a transfer, so neither rule is needed.

use std::collections::BTreeSet;
use std::sync::Arc;

use labsim::channel;
use labsim::time::Instant;

use crate::message::{RequestVoteArgs, RequestVoteReply};
use crate::peer::Raft;
use crate::state::State;

/// The name of the pre-vote RPC. It uses the messages of RequestVote, with the term that the election would have.
pub(super) const METHOD: &str = "PreVote";

impl Raft {
    /// Asks every peer for a pre-vote, and campaigns if a majority grants it before the election timer fires again.
    pub(crate) fn campaign_after_pre_vote(self: &Arc<Self>) {
        let decided = self.with_state(|state| {
            if !state.is_election_due() {
                return None;
            }
            state.reset_election_deadline();
            let args = RequestVoteArgs { term: state.current_term + 1, ..state.request_vote_args() };
            state.may_campaign().then_some((args, self.peer_ends(state), state.election_deadline?))
        });
        let Some((args, peers, deadline)) = decided else { return };

        let (grant_tx, grant_rx) = channel::unbounded();
        for (peer, end) in peers {
            let (raft, grant_tx) = (Arc::clone(self), grant_tx.clone());
            end.call_then(format_args!("ask {peer} for a pre-vote"), METHOD, args.clone(), move |_, reply| {
                let Ok(RequestVoteReply { term, granted }) = reply else { return };
                raft.with_state(|state| state.observe_term(term)); // AllServers.2
                if granted {
                    _ = grant_tx.send(peer);
                }
            });
        }
        drop(grant_tx); // The wait below ends when all peers have refused.

        let mut grants = BTreeSet::from([args.candidate]);
        while !self.lock().is_majority(|server| grants.contains(&server)) {
            let Ok(peer) = grant_rx.recv_deadline(deadline) else { return };
            grants.insert(peer);
        }
        // A new deadline means that this server has heard a leader or granted a vote meanwhile.
        self.campaign(|state| {
            !state.killed && state.current_term + 1 == args.term && state.election_deadline == Some(deadline)
        });
    }

    /// Handles a pre-vote request, and replies once this server's term is on disk. So a server with a hung disk never
    /// encourages an election in which it could not vote.
    pub(super) fn answer_pre_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.persist(|state| state.handle_pre_vote(args))
    }
}

impl State {
    /// Makes a restarted server act as if it had just heard from a leader, which it may have before the restart. It
    /// then refuses pre-votes for one election timeout.
    pub(crate) fn assume_a_leader(&mut self) {
        self.leader_heard_at = Some(Instant::now());
    }

    fn handle_pre_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        let granted = args.term > self.current_term && args.last >= self.log.last() && !self.has_working_leader();
        RequestVoteReply { term: self.current_term, granted }
    }
}

#[cfg(test)]
mod tests {
    use labsim::{Config, simulate, thread};

    use super::*;
    use crate::message::EntryId;
    use crate::peer::ELECTION_TIMEOUT;
    use crate::testing::{A, B, entries_of, server};

    #[test]
    fn a_pre_vote_needs_a_new_term_a_complete_log_and_no_leader() {
        let outcome = simulate(Config::seed(1), || {
            let mut state = server(3, Some(B));
            state.log.merge(0, &entries_of(&[1, 3]));
            let grants = |state: &State, term, index| {
                let last = EntryId { term: 3, index };
                state.handle_pre_vote(&RequestVoteArgs { term, candidate: A, last }).granted
            };
            assert_eq!([(4, 2), (3, 2), (4, 1)].map(|(term, index)| grants(&state, term, index)), [true, false, false]);
            state.follow(B);
            assert!(!grants(&state, 4, 2), "it hears a leader");
            thread::sleep(ELECTION_TIMEOUT.start);
            assert!(grants(&state, 4, 2), "the leader has been silent for an election timeout");
        });
        outcome.result.unwrap();
    }
}
