//! Holds the queue of ready threads, and all the scheduling strategies that pick the next one.
//!
//! They have one form. A thread draws a *rank* when it becomes ready, and the lowest rank runs next. At a point the
//! running thread may draw a new rank, and is preempted if another one is lower. So a thread only ever draws for
//! itself, and a scheduler is two functions: `rank`, and `at_point`.
//!
//! A random choice is a *race*: each thread draws how long it takes, from an exponential distribution, and the first
//! one wins. That distribution has no memory, so threads that have lost before need not draw again.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::random_streams::Draws;
use crate::base::scheduler::{Preemption, Scheduler};
use crate::base::stream::scramble;

/// The length of a *round*, for which thread priorities hold, in nanoseconds (about 130 steps). A thread that became
/// ready in an earlier round runs first: its rank is the round's start plus a priority below this length.
const ROUND: u64 = 1 << 17;
/// How long thread priorities stay the same, in nanoseconds, in a run whose scheduler may also delay threads.
const LONG_ROUND: u64 = 1 << 20;
/// The odds (one in this many) that `Scheduler::SelectiveWalk` preempts at a kind of point that it does not focus on.
/// Without such preemptions, a polling thread would never yield.
const UNSELECTED: u64 = 64;
/// The random-walk schedulers guess that a thread has up to `2^GUESS_BITS` steps left.
const GUESS_BITS: u64 = 6;

/// The kinds of points at which a thread may be preempted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// The point before a lock is taken.
    Lock,
    /// The point before an atomic operation.
    Atomic,
    /// A preemption point that is at neither a lock nor an atomic operation.
    Other,
}

/// The state that the scheduling strategies keep for each thread.
#[derive(Clone, Copy, Default)]
pub(super) struct SchedulingState {
    /// The rank (queue position) that the thread got when its priority was last lowered. It holds until the round ends.
    fallen_to: u64,
    /// A random guess of how many steps the thread has left. The random-walk schedulers favour a high one.
    steps_left: u32,
}

pub(super) struct Ready {
    scheduler: Scheduler,
    /// The kind of preemption point that `Scheduler::SelectiveWalk` focuses on in this run.
    selected: Point,
    /// The ready threads, lowest rank first. An entry packs a rank above a 32-bit slot, so one comparison orders two.
    queue: BinaryHeap<Reverse<u128>>,
    /// The rank of the running thread. The random schedulers draw new ranks as offsets from it.
    running: u64,
    round_nanos: u64,
    /// The virtual time of the last scheduling choice, in nanoseconds.
    now: u64,
}

impl Ready {
    pub(super) fn new(scheduler: Scheduler, may_delay: bool, draws: &mut Draws) -> Self {
        let selected = [Point::Lock, Point::Atomic, Point::Other][draws.below(3) as usize];
        let round_nanos = if may_delay { LONG_ROUND } else { ROUND };
        Self { scheduler, selected, round_nanos, queue: BinaryHeap::new(), running: 0, now: 0 }
    }

    /// Draws the rank of a thread that becomes ready. The thread with the lowest rank runs next.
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

    /// Decides whether to preempt the running thread at a preemption point. If so, returns its new rank in the queue.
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

    /// Returns a new queue position (rank) for the running thread if it must give way after running for `nanos`. It
    /// must if its time slice is over and another thread is ready.
    pub(super) fn after_time_slice(&self, nanos: u64) -> Option<u64> {
        let is_over = nanos > 2 * self.round_nanos && self.scheduler != Scheduler::Rate(Preemption::Never);
        self.first_rank().filter(|_| is_over).map(|first| first + 1)
    }

    /// Returns the fraction of preemption points at which `at_point` is to be called, scaled so that 2^32 means all.
    pub(super) fn share_of_points(&self) -> u64 {
        match self.scheduler {
            Scheduler::Rate(Preemption::Never) => 0,
            Scheduler::Rate(Preemption::OneIn(rate)) => (1 << 32) / u64::from(rate),
            _ => 1 << 32,
        }
    }

    /// Lowers a thread's scheduling priority below that of all others. The ranks in the second half of each round (the
    /// period for which priorities hold) are reserved for this.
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

    /// Removes the ready thread with the lowest rank from the queue, and returns its slot.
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

/// Draws a roughly exponential random number: minus the logarithm of a random fraction, times 2^20. It uses a float's
/// bits as the logarithm because, unlike `ln`, they are the same on every machine.
#[inline]
fn exponential(draws: &mut Draws) -> u64 {
    (f64::from(u32::MAX).to_bits() - f64::from(draws.next() as u32 | 1).to_bits()) >> 32
}
