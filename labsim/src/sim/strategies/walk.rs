//! `Scheduler::Walk` (URW): the more operations a thread has left, the more likely it is to run next.
//!
//! This is the race from `uniform.rs`, except that each thread's distance is divided by its number of remaining
//! operations. The true number is not known in advance, so the strategy uses a random estimate.

use super::uniform::exponential;
use crate::sim::random_streams::Draws;

/// An estimate is at most `2^ESTIMATE_BITS` operations.
const ESTIMATE_BITS: u64 = 6;

#[derive(Clone, Copy, Default)]
pub(super) struct Weight {
    operations_left: u32,
}

impl Weight {
    /// Returns the thread's rank. Draws a new estimate first if the previous one has reached zero.
    #[inline(always)]
    pub(super) fn rank(&mut self, running_rank: u64, draws: &mut Draws) -> u64 {
        if self.operations_left == 0 {
            let upper_bound = 2 << draws.below(ESTIMATE_BITS);
            self.operations_left = 1 + draws.below(upper_bound) as u32;
        }
        running_rank + exponential(draws) / u64::from(self.operations_left)
    }

    /// Subtracts the current operation from the estimate.
    #[inline(always)]
    pub(super) fn at_point(&mut self) {
        self.operations_left = self.operations_left.saturating_sub(1);
    }
}
