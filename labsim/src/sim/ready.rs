//! The ready threads, and which of them is next: all schedulers are in this file.
//!
//! They have one form. A thread draws a *rank* when it becomes ready, and the lowest rank runs next. At a point the
//! running thread may draw a new rank, and is preempted if another one is lower. So a thread only ever draws for
//! itself, and a scheduler is two functions: `rank`, and `at_point`.
//!
//! A random choice is a *race*: each thread draws how long it takes, from an exponential distribution, and the first
//! one wins. That distribution has no memory, so threads that have lost before need not draw again.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::draws::Draws;
use crate::base::scheduler::{Preemption, Scheduler};
use crate::base::stream::scramble;

/// Priorities hold for a *round* of this many nanoseconds, about 130 steps. A thread that was ready in an earlier round
/// comes before all others: a rank is the start of the round, plus a priority below the round's length.
const ROUND: u64 = 1 << 17;
/// The length of a round in a run whose threads may be delayed in any case.
const LONG_ROUND: u64 = 1 << 20;
/// In a selective walk, a thread gives way at one of this many other points. Else one that polls never would.
const UNSELECTED: u64 = 64;
/// In a walk, a thread guesses that it has up to 2^6 steps left.
const GUESS_BITS: u64 = 6;

/// The kinds of points at which a thread may be preempted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// Before a lock is taken.
    Lock,
    /// Before an operation of an atomic.
    Atomic,
    /// Any other one.
    Other,
}

/// What the schedulers remember of a thread.
#[derive(Clone, Copy, Default)]
pub(super) struct SchedulingState {
    /// The thread's rank since it last fell behind. This rank counts until the round is over.
    fallen_to: u64,
    /// The thread's guess of how many steps it has left.
    steps_left: u32,
}

pub(super) struct Ready {
    scheduler: Scheduler,
    /// The points that a selective walk is about.
    selected: Point,
    /// Each is a rank, followed by 32 bits of slot: one comparison orders two of them.
    queue: BinaryHeap<Reverse<u128>>,
    /// The rank of the running thread. A race goes on from there.
    running: u64,
    round_nanos: u64,
    /// Virtual time, as of the last choice.
    now: u64,
}

impl Ready {
    pub(super) fn new(scheduler: Scheduler, may_delay: bool, draws: &mut Draws) -> Self {
        let selected = [Point::Lock, Point::Atomic, Point::Other][draws.below(3) as usize];
        let round_nanos = if may_delay { LONG_ROUND } else { ROUND };
        Self { scheduler, selected, round_nanos, queue: BinaryHeap::new(), running: 0, now: 0 }
    }

    /// The rank of a thread that becomes ready.
    #[inline(always)]
    pub(super) fn rank(&self, scheduling: &mut SchedulingState, draws: &mut Draws) -> u64 {
        let round = self.round();
        match self.scheduler {
            Scheduler::Rate(_) => self.running + exponential(draws),
            Scheduler::Priorities(_) => {
                scheduling.fallen_to.max(round | (scramble(!draws.key ^ round) & (self.round_nanos / 2 - 1)))
            }
            Scheduler::Operations | Scheduler::Delays(_) => round | draws.below(self.round_nanos),
            Scheduler::Walk | Scheduler::SelectiveWalk => {
                if scheduling.steps_left == 0 {
                    let most = 2 << draws.below(GUESS_BITS);
                    scheduling.steps_left = 1 + draws.below(most) as u32;
                }
                self.running + exponential(draws) / u64::from(scheduling.steps_left)
            }
        }
    }

    /// The running thread is at a point. Returns its new rank, if it must give way.
    #[inline]
    pub(super) fn at_point(
        &mut self,
        point: Point,
        scheduling: &mut SchedulingState,
        draws: &mut Draws,
    ) -> Option<u64> {
        match self.scheduler {
            Scheduler::Priorities(one_in) if draws.below(one_in.into()) == 0 => self.fall_behind(scheduling),
            Scheduler::SelectiveWalk if point != self.selected => {
                return self
                    .first_rank()
                    .filter(|_| draws.below(UNSELECTED) == 0)
                    .map(|first| first + exponential(draws));
            }
            Scheduler::Walk | Scheduler::SelectiveWalk => {
                scheduling.steps_left = scheduling.steps_left.saturating_sub(1)
            }
            _ => {}
        }
        let first = self.first_rank()?;
        let rank = self.rank(scheduling, draws);
        self.running = rank.min(first);
        (first < rank).then_some(rank)
    }

    #[inline]
    pub(super) fn first_rank(&self) -> Option<u64> {
        Some((self.queue.peek()?.0 >> 32) as u64)
    }

    /// The new rank of a thread that has run for this long, if that is too long while others are ready.
    pub(super) fn after_time_slice(&self, nanos: u64) -> Option<u64> {
        let is_over = nanos > 2 * self.round_nanos && self.scheduler != Scheduler::Rate(Preemption::Never);
        self.first_rank().filter(|_| is_over).map(|first| first + 1)
    }

    /// At how many points of 2^32 `at_point` is to be called.
    pub(super) fn share_of_points(&self) -> u64 {
        match self.scheduler {
            Scheduler::Rate(Preemption::Never) => 0,
            Scheduler::Rate(Preemption::OneIn(rate)) => (1 << 32) / u64::from(rate),
            _ => 1 << 32,
        }
    }

    /// Gives a thread the lowest priority so far: those of the second half of the round are kept for this.
    #[inline]
    pub(super) fn fall_behind(&self, scheduling: &mut SchedulingState) {
        scheduling.fallen_to = self.now.midpoint(self.round().saturating_add(self.round_nanos));
    }

    #[inline]
    fn round(&self) -> u64 {
        self.now & !(self.round_nanos - 1)
    }

    #[inline]
    pub(super) fn set_time(&mut self, now: u64) {
        self.now = now;
    }

    #[inline]
    pub(super) fn push(&mut self, slot: u32, rank: u64) {
        self.queue.push(Reverse(u128::from(rank) << 32 | u128::from(slot)));
    }

    /// Takes the next thread out.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<u32> {
        let Reverse(first) = self.queue.pop()?;
        self.running = (first >> 32) as u64;
        Some(first as u32)
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(u32) -> bool) {
        self.queue.retain(|entry| is_kept(entry.0 as u32));
    }
}

/// Minus the logarithm of a random fraction, times 2^20. The bits of a float are nearly its logarithm, and unlike `ln`
/// they are the same on every machine.
#[inline]
fn exponential(draws: &mut Draws) -> u64 {
    (f64::from(u32::MAX).to_bits() - f64::from(draws.next() as u32 | 1).to_bits()) >> 32
}
