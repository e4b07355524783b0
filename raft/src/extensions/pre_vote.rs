//! Pre-vote: a server checks that a majority would vote for it before incrementing its term (§9.6 of the thesis).
//!
//! Without pre-vote, a partitioned server increments its term on every election timeout, and deposes a working leader
//! when it reconnects. With pre-vote, it polls its peers first. A peer denies the request if the sender's log is out of
//! date, or if the peer has recently heard from a leader (§4.2.3 of the thesis). Granting a pre-vote does not change
//! the peer's term or vote.
//!
//! In the thesis, servers also ignore a RequestVote if they have recently heard from a leader, except during a
//! leadership transfer. Here, a RequestVote always follows a successful pre-vote or a transfer, so neither the rule nor
//! its exception is needed.

use std::collections::BTreeSet;
use std::sync::Arc;

use labsim::channel;
use labsim::time::Instant;

use crate::message::{RequestVoteArgs, RequestVoteReply};
use crate::peer::Raft;
use crate::state::State;

/// The name of the pre-vote RPC. It reuses the RequestVote messages, with the term of the proposed election.
pub(super) const METHOD: &str = "PreVote";

impl Raft {
    /// Asks every peer for a pre-vote, and campaigns if a majority grants it before the election timer expires again.
    pub(crate) fn campaign_after_pre_vote(self: &Arc<Self>) {
        // Build a request for the next term without entering that term, so there is nothing to persist.
        let decided = self.with_state(|state| {
            if !state.is_election_due() {
                return None;
            }
            state.reset_election_deadline();
            let args = RequestVoteArgs { term: state.current_term + 1, ..state.request_vote_args() };
            state.may_campaign().then_some((args, self.peer_ends(state), state.election_deadline?))
        });
        let Some((args, peers, deadline)) = decided else { return };

        // Replies are handled on the network's threads, which report each granted pre-vote through this channel.
        let (grant_tx, grant_rx) = channel::unbounded();
        for (peer, end) in peers {
            let raft = Arc::clone(self);
            let grant_tx = grant_tx.clone();
            end.call_then(format_args!("ask {peer} for a pre-vote"), METHOD, args.clone(), move |_, reply| {
                let Ok(RequestVoteReply { term, granted }) = reply else { return };
                raft.with_state(|state| state.observe_term(term)); // AllServers.2
                if granted {
                    _ = grant_tx.send(peer);
                }
            });
        }
        drop(grant_tx); // This lets the loop below exit once every call has finished.

        let mut grants = BTreeSet::from([args.candidate]);
        while !self.lock().is_majority(|server| grants.contains(&server)) {
            let Ok(peer) = grant_rx.recv_deadline(deadline) else { return };
            grants.insert(peer);
        }
        // If the deadline has changed, this server has heard from a leader or granted a vote in the meantime.
        self.campaign(|state| {
            !state.killed && state.current_term + 1 == args.term && state.election_deadline == Some(deadline)
        });
    }

    /// Handles a pre-vote request, and replies once this server's term is on disk. Waiting for the disk keeps a server
    /// whose disk has hung from encouraging an election in which it could not vote.
    pub(super) fn answer_pre_vote(&self, args: &RequestVoteArgs) -> RequestVoteReply {
        self.persist(|state| state.handle_pre_vote(args))
    }
}

impl State {
    /// Makes this server deny pre-votes for one election timeout, as if it had just heard from a leader. Called on
    /// startup, because the server may have heard from a leader just before it restarted.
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
