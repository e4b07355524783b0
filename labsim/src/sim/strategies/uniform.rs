//! The simplest strategy, `Scheduler::Rate`: every ready thread is equally likely to run next.
//!
//! Picking a random index into the ready queue would have the same effect, but then removing one thread from a run
//! would change the order of the others, which would defeat shrinking. Instead, the threads race. Each draws a random
//! distance and adds it to the running thread's rank, and the lowest result wins. The distances follow an exponential
//! distribution, which is memoryless: a thread that lost earlier races has the same chance as a newcomer, without
//! drawing again.

use crate::sim::random_streams::Draws;

/// Returns the rank for a thread that is joining the race.
#[inline(always)]
pub(super) fn rank(running_rank: u64, draws: &mut Draws) -> u64 {
    running_rank + exponential(draws)
}

/// Draws from an approximately exponential distribution with a mean of about 2^20.
///
/// The result is the negated logarithm of a random fraction. A float's bit pattern serves as an approximate logarithm
/// because, unlike `ln`, it is the same on every machine.
#[inline]
pub(super) fn exponential(draws: &mut Draws) -> u64 {
    (f64::from(u32::MAX).to_bits() - f64::from(draws.next() as u32 | 1).to_bits()) >> 32
}
