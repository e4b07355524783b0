//! Blocks and wakes simulated threads, including for `join` and `park`.
//!
//! `wait_list.rs` decides which waiter is woken, and `scheduler_loop.rs` decides when it runs.

use std::time::Duration;

use super::core::Core;
use super::crash::Killed;
use super::slot::{Status, ThreadKey, WaitKind, Waiter};
use super::thread_table::ThreadTable;
use crate::base::decision::Kind;
use crate::base::ids::CallSite;
use crate::base::node_clock::nanos;

impl Core {
    /// Returns the `Waiter` that identifies the wait which the running thread is about to begin. The thread puts it in
    /// a wait list before it blocks, so that others can wake it.
    #[inline]
    pub(crate) fn next_wait(&self) -> Waiter {
        let slot = self.running.slot();
        Waiter { slot, epoch: self.threads.borrow().slots[slot as usize].epoch }
    }

    /// Returns true if the wait that `waiter` identifies is still in progress: its thread has not been woken or killed
    /// since.
    pub(crate) fn is_waiting(&self, waiter: Waiter) -> bool {
        ThreadTable::is_waiting(&self.threads.borrow().slots, waiter)
    }

    /// Wakes the thread identified by `waiter`, and returns whether it was still in that wait. The waking thread's last
    /// event becomes the cause of the woken thread's next event.
    #[inline]
    pub(crate) fn wake(&self, waiter: Waiter) -> bool {
        let mut table = self.threads.borrow_mut();
        let is_woken = table.wake(waiter);
        if is_woken && self.config.record {
            table.pass_cause(self.running.slot(), waiter.slot);
        }
        is_woken
    }

    /// Blocks until woken, or until the clock of the thread's node shows `until`. Returns true on a timeout.
    ///
    /// The caller must already have stored the result of `next_wait` where the waking thread can find it.
    #[inline(always)] // Every extra stack frame slows down unwinding.
    pub(crate) fn wait(&self, why: WaitKind, place: CallSite, until: Option<u64>) -> bool {
        match self.wait_from(self.now(), why, place, until) {
            Ok(timed_out) => timed_out,
            Err(killed) => killed.unwind(),
        }
    }

    /// Like [`wait`](Self::wait), but leaves the unwinding to the caller if the thread is killed during the wait. The
    /// wait counts as having begun at `since`, so that a thread that resumes an interrupted wait keeps its total waiting
    /// time.
    #[inline(always)]
    pub(crate) fn wait_from(
        &self,
        since: u64,
        why: WaitKind,
        place: CallSite,
        until: Option<u64>,
    ) -> Result<bool, Killed> {
        self.wait_in_world(since, why, place, until.map(|until| self.to_global_time(until)))
    }

    /// Sleeps for `duration` on the simulation's global clock, regardless of the node's own clock.
    pub(crate) fn sleep_in_world(&self, duration: Duration, place: CallSite) {
        let now = self.now();
        let until = now.saturating_add(nanos(duration.as_nanos()));
        if let Err(killed) = self.wait_in_world(now, WaitKind::World, place, Some(until)) {
            killed.unwind();
        }
    }

    /// Sleeps for `duration` on the simulation's global clock. If the thread is killed meanwhile, returns false instead
    /// of unwinding it.
    pub(crate) fn sleep_unless_killed(&self, duration: Duration, place: CallSite) -> bool {
        let now = self.now();
        let set_returns_if_killed =
            |is_set| self.threads.borrow_mut().slots[self.running.slot() as usize].returns_if_killed = is_set;
        let event = self.begin_wait(now, WaitKind::World, place, Some(now.saturating_add(nanos(duration.as_nanos()))));
        set_returns_if_killed(true);
        if !self.suspend_without_unwinding() {
            self.unwind_unless_panicking();
            return false;
        }
        set_returns_if_killed(false);
        self.end_wait(event, now, WaitKind::World, place);
        true
    }

    /// Blocks until woken, or until the simulation's global clock shows `until`. Returns true on a timeout.
    #[inline(always)]
    fn wait_in_world(&self, since: u64, why: WaitKind, place: CallSite, until: Option<u64>) -> Result<bool, Killed> {
        let event = self.begin_wait(since, why, place, until);
        if !self.suspend_without_unwinding() {
            return Err(Killed);
        }
        Ok(self.end_wait(event, since, why, place))
    }

    /// Marks the running thread as waiting, and sets a timer if there is a deadline `until`. Returns the ID of the
    /// event that logs this wait in the run's record, or 0 if none is logged.
    fn begin_wait(&self, since: u64, why: WaitKind, place: CallSite, until: Option<u64>) -> u64 {
        if self.must_not_switch() {
            self.reject_wait(why, place);
        }
        if self.kills.are_pending() {
            self.suspend(); // Let the scheduler unwind the killed threads, which may include this one.
        }
        if why.may_outlast_a_crash() {
            self.end_stranded_visit();
        }

        // Hash the deadline now, so that the hashes of two diverging runs differ before the timer expires.
        self.mix(until.unwrap_or(u64::MAX));
        let event = self.record_wait(why, place);
        let current = self.running.slot();
        {
            let mut table = self.threads.borrow_mut();
            let thread = &mut table.slots[current as usize];
            thread.status = Status::Waiting;
            thread.why = why;
            thread.place = place;
            thread.since = since;
            thread.timed_out = false;
            thread.waits_forever = until.is_none();
            thread.woken_to_check = false;
            if let Some(until) = until {
                let waiter = Waiter { slot: current, epoch: thread.epoch };
                let due = table.set_timer(until, waiter);
                self.clock.set_next_due(due);
            }
        }
        if until.is_none() {
            self.check_for_cycle(why, place);
        }
        event
    }

    /// Does the bookkeeping after the running thread has woken from a wait, and returns true if the wait timed out.
    /// `event` is the ID that `begin_wait` returned.
    fn end_wait(&self, event: u64, since: u64, why: WaitKind, place: CallSite) -> bool {
        if event != 0 {
            self.record_wait_end(event);
        }
        if why.may_outlast_a_crash() {
            self.end_stranded_visit();
        }
        let timed_out = self.threads.borrow().slots[self.running.slot() as usize].timed_out;
        if !timed_out && !matches!(why, WaitKind::Lock(..) | WaitKind::BehindWriter(..)) {
            self.did_work();
        }
        if timed_out && self.config.record {
            self.record_timer(why, since, place);
        }
        timed_out
    }

    /// Returns true if the running thread was not notified, but only woken by the detector of missed notifications to
    /// evaluate its `wait_while` condition.
    pub(crate) fn was_woken_to_check(&self) -> bool {
        self.threads.borrow().slots[self.running.slot() as usize].woken_to_check
    }

    /// Decides at random whether the wait that the running thread is about to begin ends with a spurious wakeup.
    pub(crate) fn wakes_spuriously(&self) -> bool {
        self.config.rules.spurious_wake_ups
            && self.pick(8) == 0
            && self.decide_for_thread(Kind::WakeUp, false, || "wakes without a notification".to_owned())
    }

    // Joining and parking.

    /// Checks that the thread `key` belongs to this simulation, before it is joined or unparked. Panics if it does not.
    fn assert_same_simulation(&self, key: ThreadKey) {
        assert!(key.simulation == self.id, "cannot join or unpark a thread that belongs to another simulation");
    }

    pub(crate) fn join(&self, key: ThreadKey, place: CallSite) {
        while !self.is_finished(key) {
            let waiter = self.next_wait();
            self.threads.borrow_mut().slots[key.slot as usize].joiners.push(waiter);
            self.wait(WaitKind::Join(key.serial), place, None);
        }
    }

    pub(crate) fn is_finished(&self, key: ThreadKey) -> bool {
        self.assert_same_simulation(key);
        let table = self.threads.borrow();
        let thread = &table.slots[key.slot as usize];
        thread.serial != key.serial || thread.status == Status::Free
    }

    pub(crate) fn current_serial(&self) -> u32 {
        self.threads.borrow().slots[self.running.slot() as usize].serial
    }

    pub(crate) fn current_key(&self) -> ThreadKey {
        ThreadKey { simulation: self.id, slot: self.running.slot(), serial: self.current_serial() }
    }

    /// Blocks the running thread until it is unparked or `until` is reached. Returns immediately if an unpark is
    /// pending.
    pub(crate) fn park(&self, place: CallSite, until: Option<u64>) {
        let current = self.running.slot();
        let take_token = || {
            let mut table = self.threads.borrow_mut();
            std::mem::take(&mut table.slots[current as usize].parking_token)
        };
        let had_token = take_token();
        if had_token {
            return;
        }
        let is_spurious = self.wakes_spuriously();
        if is_spurious {
            return;
        }
        self.wait(WaitKind::Park, place, until);
        take_token();
    }

    /// Wakes the thread `key` if it is parked, or else makes its next `park` return immediately.
    pub(crate) fn unpark(&self, key: ThreadKey) {
        self.assert_same_simulation(key);
        let mut table = self.threads.borrow_mut();
        let thread = &mut table.slots[key.slot as usize];
        if thread.serial != key.serial {
            return;
        }
        thread.parking_token = true;
        if thread.why == WaitKind::Park {
            let waiter = Waiter { slot: key.slot, epoch: thread.epoch };
            drop(table);
            self.wake(waiter);
        }
    }
}
