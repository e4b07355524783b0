//! Check-quorum: a leader steps down if it does not hear from a majority for an election timeout (§6.2 of the thesis).
//!
//! A leader that cannot reach a majority cannot commit anything. If it remained the leader, clients would keep waiting
//! for it and filling its log. With pre-vote, it could even stall the whole cluster, because followers that still
//! receive its heartbeats will not elect a new leader.
//!
//! Followers reply only after syncing, so the leader also steps down if a majority of the disks stall for that long.

use labsim::note;

use crate::state::State;

impl State {
    pub(crate) fn step_down_without_quorum(&mut self) {
        if self.is_leader() && !self.has_heard_majority(self.tuning.timeouts.election.end) {
            note!("election", "{} steps down in term {}: cannot reach a majority", self.me, self.current_term);
            self.become_follower();
        }
    }
}
