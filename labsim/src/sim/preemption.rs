//! Implements preemption points, at which a thread may lose the processor, and charges virtual time for each step.
//!
//! `ready_queue.rs` decides whether the thread is preempted at a point.

use std::panic::Location;
use std::time::Duration;

use super::core::Core;
use super::fiber;
use super::random_streams::Draws;
use super::ready_queue::Point;
use super::slot::WaitKind;
use super::thread_table::Schedule;
use crate::base::decision::Kind;
use crate::base::ids::CallSite;
use crate::base::node_clock::millis;
use crate::base::scheduler::Scheduler;
use crate::base::stack_traces;
use crate::world::Remark;

/// The least virtual time that a step costs, in nanoseconds. The cost is in `512..1536`, about a microsecond.
const STEP_NANOS_MIN: u64 = 512;
const STEP_NANOS_BITS: u32 = 10;

/// How many preemption points pass between two checks of the run's time and step limits. These checks also sample where
/// a busy thread is, so the number is prime, which spreads the samples over all lines of a loop.
const CHECK_EVERY: u32 = 31;

impl Core {
    /// Marks a preemption point: spends a step of virtual time, fires due timers, and may switch to another thread.
    ///
    /// Called at the start of what others can notice (a lock, a send), and at
    /// its end where leaving it is noticeable too (an unlock).
    #[inline]
    pub(crate) fn point(&self, place: CallSite) {
        self.point_of(Point::Other, place);
    }

    pub(crate) fn point_of(&self, point: Point, place: CallSite) {
        let bits = self.draw(Draws::next_point);
        self.spend(bits);
        self.beat();
        self.countdown.set(self.countdown.get() - 1);
        if self.countdown.get() == 0 || self.now.get() >= self.next_due.get() || self.pulse.has_orders() {
            self.do_chores(place);
        }
        if u64::from(bits as u32) < self.share_of_points {
            self.offer(point, false, place);
        }
    }

    /// Gives the scheduler a chance to preempt the running thread while it holds a lock: just after the lock is taken,
    /// or just before it is released. This costs no virtual time. Only `try_lock` can notice such a preemption, so
    /// three quarters of the runs turn it on only at their first `try_lock`, and the rest from the start.
    #[inline]
    pub(crate) fn point_with_lock(&self, place: CallSite) {
        if self.preempts_holders.get() && self.draw(|draws| draws.below(1 << 32)) < self.share_of_points {
            self.offer(Point::Lock, true, place);
        }
    }

    /// Turns on the preemption of threads that hold a lock, for the rest of the run. It is called when the program
    /// tests whether a lock is free, as `try_lock` does, since only such a test can notice these preemptions.
    pub(crate) fn tries_lock(&self) {
        self.preempts_holders.set(true);
    }

    /// Spends one step of virtual time, without a chance of preemption.
    #[inline]
    pub(super) fn take_step(&self) {
        self.spend(self.draw(Draws::next));
    }

    /// Counts one step, and advances the virtual clock by about a microsecond. The random number `bits` decides the
    /// exact amount.
    ///
    /// Were steps free, a thread would do all of its work at one instant, timers would only ever
    /// fire between two waits, and a loop that polls for a moment would never end. The cost is
    /// jittered so that two threads that run the same code do not stay in step.
    #[inline]
    fn spend(&self, bits: u64) {
        self.steps.set(self.steps.get() + 1);
        self.now.set(self.now.get() + STEP_NANOS_MIN + (bits >> (64 - STEP_NANOS_BITS)));
    }

    /// Checks the run's limits and fires due timers, for a thread that keeps running without returning to the
    /// scheduler.
    #[cold]
    #[inline(never)]
    fn do_chores(&self, place: CallSite) {
        self.countdown.set(CHECK_EVERY);
        if self.must_not_switch() {
            self.countdown.set(1);
            self.throw_if_revived(place);
            self.count_unwinding(place);
            return;
        }
        if self.obey_watchdog(Some(place))
            || self.is_past_limit()
            || self.seems_busy() && self.sample_busy(self.current.get(), Some(place))
            || self.stopping.get()
        {
            self.stop_here(place);
        }
        self.fire_due_timers();
        if self.kills_pending.get() {
            self.suspend();
        }
        let behind = self.schedule.borrow().ready.after_time_slice(self.now.get() - self.turn_began.get());
        if let Some(rank) = behind {
            self.preempt(rank, true, place);
        }
    }

    /// Gives the scheduler the chance to preempt the running thread at this preemption point, or to put it to sleep for
    /// a while. `with_lock` says that the point is inside a critical section.
    #[inline(never)]
    fn offer(&self, point: Point, with_lock: bool, place: CallSite) {
        if self.must_not_switch() || self.is_unwinding() {
            return;
        }
        if self.delays_at_point() {
            return self.delay(with_lock, place);
        }
        let mut schedule = self.schedule.borrow_mut();
        let Schedule { ready, slots, .. } = &mut *schedule;
        ready.set_time(self.now.get());
        let scheduling = &mut slots[self.current.get() as usize].scheduling;
        let Some(rank) = self.draw(|draws| ready.at_point(point, scheduling, draws)) else { return };
        drop(schedule);
        let text = || format!("is preempted at {place}{}", if with_lock { ", with the lock held" } else { "" });
        if self.decide_for_thread(Kind::Preemption, with_lock, text) {
            self.preempt(rank, false, place);
        }
    }

    /// Decides whether `Scheduler::Delays` puts the running thread to sleep. A delay is of use only if a timer or
    /// another thread can act meanwhile.
    #[inline(always)]
    fn delays_at_point(&self) -> bool {
        let Scheduler::Delays(one_in) = self.scheduler else { return false };
        self.delay_left.get() > 0
            && (self.next_due.get() < u64::MAX || self.schedule.borrow().ready.first_rank().is_some())
            && self.draw(|draws| draws.below(one_in.into())) == 0
    }

    #[inline]
    fn preempt(&self, rank: u64, by_time_slice: bool, place: CallSite) {
        self.queue_up_with(&mut self.schedule.borrow_mut(), rank, place);
        if self.config.record {
            self.record_preemption(by_time_slice, place);
        }
        self.suspend();
    }

    /// Puts the running thread to sleep for some virtual time, to imitate a long preemption. It sleeps until the next
    /// timer fires (to race with the thread that the timer wakes), or for all that is left of the run's
    /// `Config::delay_limit`, or for a random part of that.
    #[cold]
    fn delay(&self, with_lock: bool, place: CallSite) {
        let (left, to_timer) = (self.delay_left.get(), self.next_due.get().saturating_sub(self.now.get()));
        let nanos = self.draw(|draws| match draws.below(4) {
            0 | 1 if to_timer <= left => to_timer,
            2 => left,
            _ => 1 + draws.below(left),
        });
        // A delay that shrinking removes is used up as well, so that the later delays stay as they were.
        self.delay_left.set(left - nanos);
        let delay = Duration::from_nanos(nanos);
        if !self.decide_for_thread(Kind::Preemption, with_lock, || {
            format!("is preempted at {place}, for {}", millis(delay))
        }) {
            return;
        }
        if delay.as_millis() > 0 {
            let (name, millis) = (self.current_name(), delay.as_millis());
            let text = format!("`{name}` was delayed by {millis} ms at {place}, as Config::delay_limit allows");
            self.world.add_remark(Remark { text, is_about_a_delay: true });
        }
        if self.config.record {
            self.record_preemption(false, place);
        }
        self.sleep_in_world(delay, place);
    }

    /// Gives the processor to another ready thread, or keeps it if there is none.
    pub(crate) fn yield_now(&self, place: CallSite) {
        if self.must_not_switch() {
            self.throw_if_revived(place);
            self.count_unwinding(place);
            return;
        }
        if self.kills_pending.get() {
            self.suspend();
        }
        self.end_stranded_visit();
        self.queue_up(place);
        self.suspend();
    }

    /// Puts the running thread back into the ready queue when it gives up the processor by itself. Under
    /// `Scheduler::Priorities` it falls behind all others. The caller then suspends it.
    pub(super) fn queue_up(&self, place: CallSite) {
        let schedule = &mut *self.schedule.borrow_mut();
        let scheduling = &mut schedule.slots[self.current.get() as usize].scheduling;
        schedule.ready.fall_behind(scheduling);
        let rank = self.draw(|draws| schedule.ready.rank(scheduling, draws));
        self.queue_up_with(schedule, rank, place);
    }

    #[inline]
    fn queue_up_with(&self, schedule: &mut Schedule, rank: u64, place: CallSite) {
        schedule.make_ready_with(self.current.get(), rank);
        let thread = &mut schedule.slots[self.current.get() as usize];
        (thread.place, thread.since) = (place, self.now.get());
    }

    /// Suspends the running thread. Returns when the scheduler picks it again, or unwinds it if it
    /// was killed meanwhile.
    #[inline(always)] // Each frame makes the unwinding slower.
    pub(super) fn suspend(&self) {
        if !self.suspend_and_survive() {
            self.throw();
        }
    }

    /// Suspends the running thread. Returns true when the scheduler picks it again, and false if it was killed.
    #[inline(always)]
    pub(super) fn suspend_and_survive(&self) -> bool {
        let unwinds = self.config.rules.caught_panics && self.note_unwinding();
        fiber::suspend();
        if self.showing_stack.get() {
            self.show_stack();
        }
        if self.dying.get() && unwinds {
            self.abandon("was killed while blocked in a destructor after a panic", Location::caller());
        }
        !self.dying.get()
    }

    /// Supplies the stack trace of a suspended thread, which the scheduler has resumed only for that purpose. Stores
    /// the trace and suspends again, as often as the scheduler asks.
    #[cold]
    fn show_stack(&self) {
        while self.showing_stack.get() {
            *self.shown_stack.borrow_mut() = stack_traces::addresses();
            fiber::suspend();
        }
    }

    /// Blocks the running thread after a failure, until the scheduler unwinds it. Returns only if the thread must not
    /// wait.
    pub(crate) fn stop_here(&self, place: CallSite) {
        if self.must_not_switch() {
            return;
        }
        loop {
            self.wait(WaitKind::Failed, place, None);
        }
    }
}
