//! `Scheduler::SelectiveWalk` (SURW): applies `walk.rs` at one kind of point and rarely preempts at the other kinds.

use super::NewRank;
use super::uniform::exponential;
use crate::sim::preemption::Point;
use crate::sim::random_streams::Draws;

/// One in this many unselected points causes a preemption. Without these, a polling thread would never yield.
const PREEMPT_ONE_IN: u64 = 64;

/// Selects the kind of point to focus on for the whole run.
pub(super) fn select(draws: &mut Draws) -> Point {
    [Point::Lock, Point::Atomic, Point::Other][draws.below(3) as usize]
}

/// Occasionally preempts the running thread by returning a rank behind that of the first ready thread.
#[inline(always)]
pub(super) fn at_unselected_point(lowest_rank: u64, draws: &mut Draws) -> Option<NewRank> {
    let is_preempted = draws.below(PREEMPT_ONE_IN) == 0;
    is_preempted.then(|| NewRank::new(lowest_rank + exponential(draws)))
}
