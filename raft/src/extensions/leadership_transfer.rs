//! Leadership transfer: a leader that is about to stop hands over, so clients do not wait for an election timeout
//! (§3.10 of the thesis).
//!
//! The leader takes no more commands, waits until a follower has its whole log, and sends that follower a TimeoutNow.
//! The follower begins an election at once, without a pre-vote, and its RequestVote deposes the leader. If that has not
//! happened within the shortest election timeout, the leader takes commands again. A TimeoutNow that arrives even later
//! costs one election.

use std::sync::Arc;

use labsim::note;
use labsim::time::Instant;

use crate::message::{ServerId, Term};
use crate::peer::Raft;
use crate::state::{Role, State};

/// The name of the RPC that has a follower begin an election. Its argument is the leader's term.
pub(super) const TIMEOUT_NOW: &str = "TimeoutNow";

/// The leader of `term` takes no commands before `deadline`.
#[derive(Clone, Copy)]
pub(crate) struct LeadershipTransfer {
    term: Term,
    begun_at: Instant,
    deadline: Instant,
    /// A follower that has replied in this round of reads was alive after the transfer began.
    read_round: u64,
}

impl Raft {
    /// Hands the leadership to a follower. Waits until the successor leads, or until the deadline, and returns true
    /// if this server does not lead then.
    ///
    /// Only one follower is asked: two successors would split the vote.
    pub(super) fn transfer_leadership(&self) -> bool {
        let Some(transfer) = self.with_state(State::begin_leadership_transfer) else { return !self.status().1 };
        let still_leads = |state: &State| state.leads(transfer.term) && !state.killed;
        let mut state = self.lock();
        let is_waiting = |state: &mut State| still_leads(state) && state.choose_successor(transfer).is_none();
        self.role_changed.wait_while_until(&mut state, is_waiting, transfer.deadline);
        if let Some(successor) = state.choose_successor(transfer).filter(|_| still_leads(&state)) {
            note!("election", "{} hands term {} over to {successor}", state.me, transfer.term);
            let end = self.end(&state, successor);
            drop(state); // No call leaves while the lock is held.
            end.call_then(
                format_args!("hand over to {successor}"),
                TIMEOUT_NOW,
                transfer.term,
                |_, _: Result<(), _>| (),
            );
            state = self.lock();
            // To be deposed is not enough: the successor may still need this server's vote.
            let is_waiting = |state: &mut State| !state.killed && state.leader_heard_at < Some(transfer.begun_at);
            self.role_changed.wait_while_until(&mut state, is_waiting, transfer.deadline);
        }
        !state.is_leader()
    }

    /// The leader of `term` wants this server to succeed it. A request that arrives after that term changes nothing.
    pub(super) fn answer_timeout_now(self: &Arc<Self>, term: Term) {
        self.campaign(|state| !state.killed && state.current_term == term && !state.is_leader());
    }
}

impl State {
    /// True while this leader takes no commands, since a follower has to catch up with its log.
    pub(crate) fn is_transferring_leadership(&self) -> bool {
        self.leadership_transfer.is_some_and(|transfer| self.leads(transfer.term)) && self.has_transfer_waiting()
    }

    /// True while a thread may wait in `transfer_leadership`, which has to see every change of the state.
    pub(crate) fn has_transfer_waiting(&self) -> bool {
        self.leadership_transfer.is_some_and(|transfer| Instant::now() < transfer.deadline)
    }

    /// Begins a transfer, or joins the transfer that is under way. None if there is no leadership or no successor.
    fn begin_leadership_transfer(&mut self) -> Option<LeadershipTransfer> {
        if !self.is_leader() || !self.peers().into_iter().any(|peer| self.may_succeed(peer)) {
            return None;
        }
        if !self.is_transferring_leadership() {
            self.read_round += 1; // Every follower gets a request at once.
            let begun_at = Instant::now();
            let deadline = begun_at + self.tuning.timeouts.election.start;
            self.leadership_transfer =
                Some(LeadershipTransfer { term: self.current_term, begun_at, deadline, read_round: self.read_round });
        }
        self.leadership_transfer
    }

    /// True if `peer` is a voter now, and stays a member after the change of members that may be under way.
    fn may_succeed(&self, peer: ServerId) -> bool {
        let configuration = self.configuration();
        configuration.is_voter(peer.0) && configuration.old_and_new().1.contains_key(&peer.0)
    }

    /// A follower that is alive and has the whole log.
    ///
    /// The leader first waits until its own entries are committed, so that its service can reply to their clients.
    fn choose_successor(&self, transfer: LeadershipTransfer) -> Option<ServerId> {
        let (Role::Leader { progress }, last) = (&self.role, self.log.last()) else { return None };
        if last.term == self.current_term && self.commit_index < last.index {
            return None;
        }
        let ready = progress
            .iter()
            .filter(|(_, progress)| progress.matched == last.index && progress.reads.has_replied(transfer.read_round));
        ready.map(|(peer, _)| *peer).find(|peer| self.may_succeed(*peer))
    }
}
