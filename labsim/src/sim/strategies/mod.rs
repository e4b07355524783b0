//! The scheduling strategies. A run uses a single strategy, which the seed selects unless `Config::scheduler` is set.
//!
//! A strategy gives each thread a *rank* when it becomes ready, and the thread with the lowest rank runs next. At a
//! preemption point, the running thread may get a new rank, and it is preempted if a ready thread has a lower one.
//! Each thread draws its ranks from its own random stream, which is derived from the seed. A high priority
//! corresponds to a low rank.
//!
//! Read `uniform.rs` first. The other strategies can be read in any order.
//!
//! | [`Scheduler`] | File | Which thread runs next |
//! |---|---|---|
//! | `Rate` | `uniform.rs` | Any ready thread, with equal probability |
//! | `Priorities` | `priorities.rs` | The thread with the highest random priority |
//! | `Operations` | `operations.rs` | The thread whose next operation has the highest random priority |
//! | `Walk` | `walk.rs` | Any ready thread, weighted by an estimate of its remaining operations |
//! | `SelectiveWalk` | `selective_walk.rs` | Like `Walk`, but most preemptions happen at one kind of point |
//! | `Delays` | `delays.rs` | Like `Operations`, but a thread may also be put to sleep |

use std::panic::Location;

use self::priorities::Priority;
use self::rounds::Rounds;
use self::walk::Weight;
use super::preemption::Point;
use super::random_streams::Draws;
use crate::base::ids::CallSite;
use crate::base::scheduler::{Preemption, Scheduler};

pub(super) mod delays;
mod operations;
mod priorities;
mod rounds;
mod selective_walk;
mod uniform;
mod walk;

/// The per-thread state of the strategies.
#[derive(Clone, Copy, Default)]
pub(super) struct SchedulingState {
    priority: Priority,
    weight: Weight,
}

/// The new rank of a thread that is preempted.
#[derive(Clone, Copy)]
pub(super) struct NewRank {
    pub(super) rank: u64,
    /// The line that has decided to preempt the thread, which `lab why --switch` shows.
    pub(super) decided_at: CallSite,
}

impl NewRank {
    #[inline(always)]
    #[track_caller]
    pub(super) fn new(rank: u64) -> Self {
        Self { rank, decided_at: Location::caller() }
    }
}

/// Assigns ranks by dispatching to the strategy that the run uses.
pub(super) struct Strategy {
    scheduler: Scheduler,
    /// The running thread's rank. `Rate` and the two walks compute new ranks relative to it.
    running_rank: u64,
    rounds: Rounds,
    /// The kind of point that `SelectiveWalk` focuses on.
    selected: Point,
}

impl Strategy {
    pub(super) fn new(scheduler: Scheduler, may_delay: bool, draws: &mut Draws) -> Self {
        Self { scheduler, running_rank: 0, rounds: Rounds::new(may_delay), selected: selective_walk::select(draws) }
    }

    /// Returns the rank for a thread that is becoming ready.
    #[inline(always)]
    pub(super) fn rank(&self, thread: &mut SchedulingState, draws: &mut Draws) -> u64 {
        match self.scheduler {
            Scheduler::Rate(_) => uniform::rank(self.running_rank, draws),
            Scheduler::Priorities(_) => thread.priority.rank(&self.rounds, draws),
            Scheduler::Operations | Scheduler::Delays(_) => operations::rank(&self.rounds, draws),
            Scheduler::Walk | Scheduler::SelectiveWalk => thread.weight.rank(self.running_rank, draws),
        }
    }

    /// Returns the fraction of preemption points at which `at_point` should be called, scaled so that 2^32 means all.
    pub(super) fn share_of_points(&self) -> u64 {
        match self.scheduler {
            Scheduler::Rate(Preemption::Never) => 0,
            Scheduler::Rate(Preemption::OneIn(rate)) => (1 << 32) / u64::from(rate),
            _ => 1 << 32,
        }
    }

    /// Returns the running thread's new rank if it should be preempted at this point. `lowest_rank` is the lowest rank
    /// in the ready queue.
    #[inline]
    pub(super) fn at_point(
        &mut self,
        point: Point,
        lowest_rank: Option<u64>,
        thread: &mut SchedulingState,
        draws: &mut Draws,
    ) -> Option<NewRank> {
        match self.scheduler {
            Scheduler::Rate(_) | Scheduler::Operations | Scheduler::Delays(_) => {
                self.rerank(lowest_rank?, thread, draws)
            }
            Scheduler::Priorities(one_in) => {
                thread.priority.at_point(one_in, &self.rounds, draws);
                self.rerank(lowest_rank?, thread, draws)
            }
            Scheduler::SelectiveWalk if point != self.selected => {
                selective_walk::at_unselected_point(lowest_rank?, draws)
            }
            Scheduler::Walk | Scheduler::SelectiveWalk => {
                thread.weight.at_point();
                self.rerank(lowest_rank?, thread, draws)
            }
        }
    }

    /// Draws a new rank for the running thread, and returns it if the first ready thread has a lower one.
    #[inline(always)]
    fn rerank(&mut self, lowest_rank: u64, thread: &mut SchedulingState, draws: &mut Draws) -> Option<NewRank> {
        let rank = self.rank(thread, draws);
        self.running_rank = rank.min(lowest_rank);
        (lowest_rank < rank).then_some(NewRank::new(rank))
    }

    /// Returns the rank for a thread that yields. Under `Priorities`, the thread is demoted so that others can run.
    #[inline]
    pub(super) fn rank_after_yield(&self, thread: &mut SchedulingState, draws: &mut Draws) -> u64 {
        thread.priority.demote(&self.rounds);
        self.rank(thread, draws)
    }

    /// Returns true if a thread that has been running for `nanos` must give way to a ready thread.
    pub(super) fn is_time_slice_over(&self, nanos: u64) -> bool {
        nanos > 2 * self.rounds.length() && self.scheduler != Scheduler::Rate(Preemption::Never)
    }

    pub(super) fn running_rank(&self) -> u64 {
        self.running_rank
    }

    #[inline]
    pub(super) fn set_running_rank(&mut self, rank: u64) {
        self.running_rank = rank;
    }

    #[inline]
    pub(super) fn set_time(&mut self, now: u64) {
        self.rounds.now = now;
    }
}
