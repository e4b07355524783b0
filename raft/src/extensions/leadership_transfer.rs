//! Lets a leader transfer leadership to a follower before shutting down (§3.10 of the thesis), so that clients do not
//! have to wait for an election timeout.
//!
//! The leader stops accepting commands, waits until a follower has its entire log, and sends that follower a
//! TimeoutNow. The follower immediately starts an election, skipping pre-vote, and its RequestVote deposes the leader.
//! If this does not happen within the shortest election timeout, the leader resumes accepting commands. A TimeoutNow
//! that arrives after that causes one unnecessary election.

use std::sync::Arc;

use labsim::note;
use labsim::time::Instant;

use crate::message::{ServerId, Term};
use crate::peer::Raft;
use crate::state::{Role, State};

/// The name of the RPC that tells a follower to start an election immediately. Its argument is the leader's term.
pub(super) const TIMEOUT_NOW: &str = "TimeoutNow";

/// A leadership transfer in progress. The leader of `term` rejects commands until `deadline`.
#[derive(Clone, Copy)]
pub(crate) struct LeadershipTransfer {
    term: Term,
    begun_at: Instant,
    deadline: Instant,
    /// The heartbeat round that the leader sent when the transfer began. A follower that has replied to that round is
    /// known to be alive, and may be chosen as the successor.
    read_round: u64,
}

impl Raft {
    /// Transfers leadership to a follower, and waits until that follower becomes the leader or the deadline passes.
    /// Returns true if this server is not the leader afterward.
    ///
    /// TimeoutNow is sent to only one follower, because two candidates would split the vote.
    pub(super) fn transfer_leadership(&self) -> bool {
        let Some(transfer) = self.with_state(State::begin_leadership_transfer) else { return !self.status().1 };
        let still_leads = |state: &State| state.leads(transfer.term) && !state.killed;
        // Wait for a follower to catch up, because a candidate with an incomplete log could lose the election.
        let mut state = self.lock();
        let is_waiting = |state: &mut State| still_leads(state) && state.choose_successor(transfer).is_none();
        self.role_changed.wait_while_until(&mut state, is_waiting, transfer.deadline);
        if let Some(successor) = state.choose_successor(transfer).filter(|_| still_leads(&state)) {
            note!("election", "{} hands term {} over to {successor}", state.me, transfer.term);
            let end = self.end(&state, successor);
            drop(state); // Never send an RPC while holding the lock.
            end.call_then(
                format_args!("hand over to {successor}"),
                TIMEOUT_NOW,
                transfer.term,
                |_, _: Result<(), _>| (),
            );
            state = self.lock();
            // Wait to hear from the new leader. Being deposed is not enough, because the successor may still need this
            // server's vote.
            let is_waiting = |state: &mut State| !state.killed && state.leader_heard_at < Some(transfer.begun_at);
            self.role_changed.wait_while_until(&mut state, is_waiting, transfer.deadline);
        }
        !state.is_leader()
    }

    /// Handles a TimeoutNow RPC from the leader of `term` by starting an election immediately. Does nothing if that
    /// term is over.
    pub(super) fn answer_timeout_now(self: &Arc<Self>, term: Term) {
        self.campaign(|state| !state.killed && state.current_term == term && !state.is_leader());
    }
}

impl State {
    /// Returns true while this leader rejects commands, so that a successor can catch up with its log.
    pub(crate) fn is_transferring_leadership(&self) -> bool {
        self.leadership_transfer.is_some_and(|transfer| self.leads(transfer.term)) && self.has_transfer_waiting()
    }

    /// Returns true while a thread may be waiting in `transfer_leadership`, and so must be woken on every state change.
    pub(crate) fn has_transfer_waiting(&self) -> bool {
        self.leadership_transfer.is_some_and(|transfer| Instant::now() < transfer.deadline)
    }

    /// Begins a leadership transfer, or returns the one in progress. Returns `None` if this server is not the leader or
    /// has no possible successor.
    fn begin_leadership_transfer(&mut self) -> Option<LeadershipTransfer> {
        if !self.is_leader() || !self.peers().into_iter().any(|peer| self.may_succeed(peer)) {
            return None;
        }
        if !self.is_transferring_leadership() {
            self.read_round += 1; // Starting a new round sends every follower a request immediately.
            let begun_at = Instant::now();
            let deadline = begun_at + self.tuning.timeouts.election.start;
            self.leadership_transfer =
                Some(LeadershipTransfer { term: self.current_term, begun_at, deadline, read_round: self.read_round });
        }
        self.leadership_transfer
    }

    /// Returns true if `peer` may take over as leader. It must be a voter, and stay a member after any ongoing
    /// membership change.
    fn may_succeed(&self, peer: ServerId) -> bool {
        let configuration = self.configuration();
        configuration.is_voter(peer.0) && configuration.old_and_new().1.contains_key(&peer.0)
    }

    /// Returns a follower to which the leadership can be transferred now, if there is one. It must have replied since
    /// the transfer began, and have the leader's whole log.
    ///
    /// The leader first waits until its own entries are committed, so that its service can reply to their clients.
    fn choose_successor(&self, transfer: LeadershipTransfer) -> Option<ServerId> {
        let Role::Leader { progress } = &self.role else { return None };
        let last = self.log.last();
        if last.term == self.current_term && self.commit_index < last.index {
            return None;
        }
        let ready = progress
            .iter()
            .filter(|(_, progress)| progress.matched == last.index && progress.reads.has_replied(transfer.read_round));
        ready.map(|(peer, _)| *peer).find(|peer| self.may_succeed(*peer))
    }
}
