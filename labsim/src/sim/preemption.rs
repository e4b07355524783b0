//! Implements *preemption points*, the only places where the scheduler can interrupt a running thread.
//!
//! An ordinary point counts as one operation and advances the clock. The run's strategy (see `strategies/mod.rs`) then
//! decides whether the thread continues or goes back into the ready queue.

use std::cell::Cell;
use std::ops::ControlFlow;

use super::core::Core;
use super::detectors::Checkpoint;
use super::random_streams::Draws;
use super::strategies::delays::DelayBudget;
use super::strategies::{NewRank, Strategy};
use super::thread_table::ThreadTable;
use crate::base::decision::Kind;
use crate::base::ids::CallSite;
use crate::base::trace::Stop;

/// The number of preemption points between checks of the run's limits. The busy-loop detector takes its samples during
/// these checks, so the number is prime in order to spread the samples over all lines of a loop.
const CHECK_EVERY: u32 = 31;

/// The kind of operation at a preemption point. This only matters to `Scheduler::SelectiveWalk`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// Acquiring a lock.
    Lock,
    /// An atomic operation.
    Atomic,
    /// Any other operation, such as sending on a channel.
    Other,
}

/// The state that determines what happens at a preemption point.
pub(super) struct PreemptionState {
    /// The fraction of points at which a preemption is considered, scaled so that 2^32 means all.
    share_of_points: u64,
    /// Whether [`Core::point_with_lock`] is enabled.
    preempts_holders: Cell<bool>,
    /// The number of points until the next call to `do_housekeeping`.
    countdown: Cell<u32>,
    pub(super) delays: DelayBudget,
}

impl PreemptionState {
    pub(super) fn new(strategy: &Strategy, delays: DelayBudget, draws: &mut Draws) -> Self {
        Self {
            share_of_points: strategy.share_of_points(),
            preempts_holders: Cell::new(draws.below(4) == 0),
            countdown: Cell::new(1),
            delays,
        }
    }

    /// Makes the next preemption point check for failures, exceeded limits and killed threads.
    pub(super) fn request_housekeeping(&self) {
        self.countdown.set(1);
    }

    /// Counts one preemption point and returns true if housekeeping is due.
    #[inline]
    fn count_down(&self) -> bool {
        self.countdown.set(self.countdown.get().wrapping_sub(1));
        self.countdown.get() == 0
    }
}

impl Core {
    /// Marks a preemption point: counts one operation, handles expired timers, and may switch to another thread.
    ///
    /// This is called before each operation that other threads can observe, such as locking or sending. It is also
    /// called after operations whose completion is observable, such as unlocking.
    #[inline]
    pub(crate) fn point(&self, place: CallSite) {
        self.point_of(Point::Other, place);
    }

    /// Like [`point`](Self::point), but for a specific kind of operation.
    pub(crate) fn point_of(&self, point: Point, place: CallSite) {
        // The high bits determine how long the operation takes, and the low bits whether to consider a preemption.
        let bits = self.running.draw(Draws::next_point);
        self.clock.tick(bits);
        self.report_progress();
        let is_housekeeping_due = self.preemption.count_down();
        if is_housekeeping_due || self.clock.may_have_expired_timers() || self.detectors.has_stop_request() {
            // Both branches end in a call, so that this function needs no stack frame.
            self.end_point_after_housekeeping(point, place, bits);
        } else {
            self.end_point(point, place, bits);
        }
    }

    #[cold]
    #[inline(never)]
    fn end_point_after_housekeeping(&self, point: Point, place: CallSite, bits: u64) {
        self.do_housekeeping(place);
        self.end_point(point, place, bits);
    }

    #[inline(always)]
    fn end_point(&self, point: Point, place: CallSite, bits: u64) {
        if u64::from(bits as u32) < self.preemption.share_of_points {
            self.consider_preemption(point, false, place);
        }
    }

    /// Gives the scheduler a chance to preempt the running thread while it holds a lock: just after the lock is taken,
    /// or just before it is released. This costs no virtual time. Only `try_lock` can notice such a preemption, so
    /// three quarters of the runs enable these points only once the program has called `try_lock`. The rest enable
    /// them from the start.
    #[inline]
    pub(crate) fn point_with_lock(&self, place: CallSite) {
        if self.preemption.preempts_holders.get()
            && self.running.draw(|draws| draws.below(1 << 32)) < self.preemption.share_of_points
        {
            self.consider_preemption(Point::Lock, true, place);
        }
    }

    /// Enables `point_with_lock` for the rest of the run. Called when the program tests whether a lock is free, as
    /// `try_lock` does, because only such a test can observe those preemptions.
    pub(crate) fn tries_lock(&self) {
        self.preemption.preempts_holders.set(true);
    }

    /// Does the main loop's periodic work on behalf of a thread that keeps running without returning to the scheduler.
    fn do_housekeeping(&self, place: CallSite) {
        self.preemption.countdown.set(CHECK_EVERY);
        if self.must_not_switch() {
            self.preemption.request_housekeeping();
            self.unwind_again_if_caught(place);
            self.count_unwinding_call(place);
            return;
        }
        let verdict = self.check_running_thread(place);
        if verdict.is_break() || self.ending.is_over() {
            self.stop_here(place);
        }
        self.expire_due_timers();
        if self.kills.are_pending() {
            self.suspend();
        }
        if let Some(rank) = self.rank_after_time_slice() {
            self.preempt(rank, Stop::TimeSlice, place);
        }
    }

    /// Runs the same checks that the main loop runs between turns.
    fn check_running_thread(&self, place: CallSite) -> ControlFlow<()> {
        self.run_detectors(Checkpoint::Operation { place: Some(place) })?;
        self.check_limits()?;
        self.run_detectors(Checkpoint::Running { slot: self.running.slot(), place: Some(place) })
    }

    /// Returns a rank just behind the first ready thread, if any, once the running thread has used up its time slice.
    fn rank_after_time_slice(&self) -> Option<NewRank> {
        let ready = &self.threads.borrow().ready;
        let lowest_rank = ready.lowest_rank()?;
        let turn_length = self.now() - self.running.turn_start();
        ready.strategy.is_time_slice_over(turn_length).then(|| NewRank::new(lowest_rank + 1))
    }

    /// Gives the scheduler the chance to preempt the running thread at this preemption point, or to put it to sleep for
    /// a while. `with_lock` is true for a point from `point_with_lock`.
    #[inline(never)]
    fn consider_preemption(&self, point: Point, with_lock: bool, place: CallSite) {
        if !self.is_running_normally() {
            return;
        }
        if self.delays_at_point() {
            return self.delay(with_lock, place);
        }
        let mut table = self.threads.borrow_mut();
        let ThreadTable { ready, slots, .. } = &mut *table;
        ready.strategy.set_time(self.now());
        let scheduling = &mut slots[self.running.slot() as usize].scheduling;
        let lowest_rank = ready.lowest_rank();
        let new_rank = self.running.draw(|draws| ready.strategy.at_point(point, lowest_rank, scheduling, draws));
        let Some(rank) = new_rank else { return };
        drop(table);
        self.preempt_if_kept(rank, with_lock, place);
    }

    /// Preempts the running thread, unless shrinking has removed this preemption from the run.
    #[inline(never)] // Most points do not get here, and should not pay for this function's stack frame.
    fn preempt_if_kept(&self, rank: NewRank, with_lock: bool, place: CallSite) {
        let text = || format!("is preempted at {place}{}", if with_lock { ", with the lock held" } else { "" });
        let is_kept = self.decide_for_thread(Kind::Preemption, with_lock, text);
        if is_kept {
            self.preempt(rank, Stop::Preempted, place);
        }
    }

    #[inline]
    fn preempt(&self, NewRank { rank, decided_at }: NewRank, stop: Stop, place: CallSite) {
        self.requeue_with_rank(&mut self.threads.borrow_mut(), rank, place);
        self.note_preemption(stop, decided_at, place);
        self.suspend();
    }

    /// Returns control to the scheduler, which may pick another ready thread or this one again.
    pub(crate) fn yield_now(&self, place: CallSite) {
        if self.must_not_switch() {
            self.unwind_again_if_caught(place);
            self.count_unwinding_call(place);
            return;
        }
        if self.kills.are_pending() {
            self.suspend();
        }
        self.end_stranded_visit();
        self.requeue(place);
        self.suspend();
    }

    /// Puts the running thread back into the ready queue when it yields. The caller must then suspend it.
    pub(super) fn requeue(&self, place: CallSite) {
        let table = &mut *self.threads.borrow_mut();
        let scheduling = &mut table.slots[self.running.slot() as usize].scheduling;
        let rank = self.running.draw(|draws| table.ready.strategy.rank_after_yield(scheduling, draws));
        self.requeue_with_rank(table, rank, place);
    }

    #[inline]
    fn requeue_with_rank(&self, table: &mut ThreadTable, rank: u64, place: CallSite) {
        table.make_ready_with_rank(self.running.slot(), rank);
        let thread = &mut table.slots[self.running.slot() as usize];
        thread.place = place;
        thread.since = self.now();
    }
}
