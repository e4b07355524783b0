//! Lets a leader skip a few snapshots while a follower still needs the log entries that they would discard.
//!
//! Without this, a follower could receive one large snapshot after another, each outdated by the time it arrives.

use labsim::time::Instant;

use crate::message::Index;
use crate::progress::Progress;
use crate::state::{Role, State};

/// The number of consecutive snapshots that this leader has skipped to keep log entries for a lagging follower.
#[derive(Default)]
pub(crate) struct SkippedSnapshots(usize);

impl State {
    /// Returns true if the leader should ignore the service's snapshot up to `index`, because a responsive follower
    /// still needs entries that it would discard. Only a limited number of snapshots in a row are ignored.
    pub(crate) fn skips_snapshot(&mut self, index: Index) -> bool {
        let needs_entries =
            |peer: &Progress| peer.first_unsent() <= index && !self.is_unresponsive(peer.heard_at, Instant::now());
        let SkippedSnapshots(count) = self.skipped_snapshots;
        let skips = count < self.tuning.limits.snapshots_skipped
            && matches!(&self.role, Role::Leader { progress } if progress.values().any(needs_entries));
        self.skipped_snapshots = SkippedSnapshots(if skips { count + 1 } else { 0 });
        skips
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{A, leader_of, stored};

    #[test]
    fn a_leader_skips_a_few_snapshots_for_a_lagging_follower_2d() {
        let mut leader = leader_of(3, &[1, 1, 1, 1]);
        leader.tuning.timeouts.election.end *= 1000;
        leader.tuning.limits.snapshots_skipped = 2;
        stored(&mut leader, A, 2);
        assert_eq!([2, 3, 4, 4].map(|index| leader.skips_snapshot(index)), [false, true, true, false]);
    }
}
