//! Makes a leader step down if no majority has replied for an election timeout (check-quorum, §6.2 of the thesis).
//!
//! A leader without a majority can commit nothing. If it went on leading, clients would wait for it and fill its log.
//! With pre-vote it could also stop the whole cluster: followers that still hear it elect no other leader.
//!
//! A follower replies only after its sync, so a majority of disks that stall for that long depose the leader too.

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
