//! `Scheduler::Delays`: ranks threads like `operations.rs`, but sometimes puts the running thread to sleep.
//!
//! The clock advances during the delay, so timers can expire while the thread is in the middle of its work.

use std::cell::Cell;
use std::panic::Location;
use std::time::Duration;

use crate::base::decision::Kind;
use crate::base::ids::CallSite;
use crate::base::node_clock::{millis, nanos};
use crate::base::scheduler::Scheduler;
use crate::base::trace::Stop;
use crate::sim::core::Core;
use crate::world::Remark;

/// The part of `Config::delay_limit` that the run has not used yet.
pub(in crate::sim) struct DelayBudget {
    scheduler: Scheduler,
    nanos_left: Cell<u64>,
}

impl DelayBudget {
    pub(in crate::sim) fn new(scheduler: Scheduler, limit: Duration) -> Self {
        Self { scheduler, nanos_left: Cell::new(nanos(limit.as_nanos())) }
    }
}

impl Core {
    /// Decides whether `Scheduler::Delays` puts the running thread to sleep. A delay is only useful if a timer can
    /// expire or another thread can run in the meantime.
    #[inline(always)]
    pub(in crate::sim) fn delays_at_point(&self) -> bool {
        let Scheduler::Delays(one_in) = self.preemption.delays.scheduler else { return false };
        self.preemption.delays.nanos_left.get() > 0
            && (self.clock.next_due() < u64::MAX || self.threads.borrow().ready.lowest_rank().is_some())
            && self.running.draw(|draws| draws.below(one_in.into())) == 0
    }

    /// Puts the running thread to sleep to simulate a long preemption. The sleep lasts until the next timer expires (to
    /// race with the thread that the timer wakes), for all that remains of `Config::delay_limit`, or for a random part
    /// of that remainder.
    #[cold]
    pub(in crate::sim) fn delay(&self, with_lock: bool, place: CallSite) {
        let left = self.preemption.delays.nanos_left.get();
        let to_timer = self.clock.next_due().saturating_sub(self.now());
        let nanos = self.running.draw(|draws| match draws.below(4) {
            0 | 1 if to_timer <= left => to_timer,
            2 => left,
            _ => 1 + draws.below(left),
        });
        // Charge the budget even if shrinking removes this delay, so that later delays do not change.
        self.preemption.delays.nanos_left.set(left - nanos);
        let delay = Duration::from_nanos(nanos);
        let describe = || format!("is preempted at {place}, for {}", millis(delay));
        let is_kept = self.decide_for_thread(Kind::Preemption, with_lock, describe);
        if !is_kept {
            return;
        }
        if delay.as_millis() > 0 {
            let name = self.current_name();
            let millis = delay.as_millis();
            let text = format!("`{name}` was delayed by {millis} ms at {place}, as Config::delay_limit allows");
            self.world.add_remark(Remark { text, is_about_a_delay: true });
        }
        self.note_preemption(Stop::Delayed, Location::caller(), place);
        self.sleep_in_world(delay, place);
    }
}
