//! `Scheduler::Operations` (POS): each operation keeps its own random priority until the operation runs.
//!
//! An unlucky thread therefore waits while the others take many turns, possibly until the [round](super::rounds) ends.

use super::rounds::Rounds;
use crate::sim::random_streams::Draws;

/// Returns the rank for a thread's next operation.
#[inline(always)]
pub(super) fn rank(rounds: &Rounds, draws: &mut Draws) -> u64 {
    rounds.start() | draws.below(rounds.length())
}
