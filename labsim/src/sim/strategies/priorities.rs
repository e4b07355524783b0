//! `Scheduler::Priorities` (PCT): each thread keeps one random priority for a whole [round](super::rounds), unless it
//! is demoted below all other threads.
//!
//! Ordinary priorities use the first half of a round's ranks. The second half is reserved for demoted threads.

use super::rounds::Rounds;
use crate::base::random_stream::scramble;
use crate::sim::random_streams::Draws;

#[derive(Clone, Copy, Default)]
pub(super) struct Priority {
    /// The rank assigned at the thread's latest demotion. It has no effect in later rounds, where all ranks are higher.
    demoted_to: u64,
}

impl Priority {
    /// Returns the thread's rank, which is based on a hash of the thread's identity and the current round.
    #[inline(always)]
    pub(super) fn rank(&self, rounds: &Rounds, draws: &Draws) -> u64 {
        let offset = scramble(!draws.key ^ rounds.start()) & (rounds.length() / 2 - 1);
        self.demoted_to.max(rounds.start() | offset)
    }

    /// Demotes the running thread with probability `1 / one_in`.
    #[inline(always)]
    pub(super) fn at_point(&mut self, one_in: u32, rounds: &Rounds, draws: &mut Draws) {
        let is_demoted = draws.below(one_in.into()) == 0;
        if is_demoted {
            self.demote(rounds);
        }
    }

    /// Moves the thread behind all others, including previously demoted threads, for the rest of the round.
    #[inline]
    pub(super) fn demote(&mut self, rounds: &Rounds) {
        let round_end = rounds.start().saturating_add(rounds.length());
        self.demoted_to = rounds.now.midpoint(round_end);
    }
}
