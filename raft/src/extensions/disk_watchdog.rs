//! Makes a leader step down if a disk sync hangs.
//!
//! The cluster could keep committing entries using only the followers' disks. However, the leader could never compact
//! its log, so it would eventually run out of memory.

use labsim::note;
use labsim::time::Instant;

use crate::state::State;

impl State {
    pub(crate) fn step_down_if_disk_hangs(&mut self, now: Instant) {
        if self.is_leader() && self.group_commit.syncing_since().is_some_and(|since| self.is_unresponsive(since, now)) {
            note!("election", "{} steps down in term {}: a disk sync has stalled", self.me, self.current_term);
            self.become_follower();
        }
    }
}
