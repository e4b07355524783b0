//! Detects threads that will wait forever while others keep running: stuck lock waits and missed notifications.
//!
//! An idle thread may legitimately wait forever, but two kinds of wait indicate a bug. The first is waiting several
//! seconds for a lock, since threads must not sleep while holding one. The second is a `wait_while` call whose awaited
//! condition became true some time ago, which means that the thread was never notified.
//!
//! To detect the second kind, the scheduler wakes the thread just to evaluate its condition, while no other thread
//! runs. The thread then waits again, so the program is unaffected. If two consecutive checks, one second apart, find
//! that the thread could continue, then the notification is missing: there was plenty of time to send it.
//!
//! `deadlock_report.rs` describes the stuck threads in the report.

use std::cell::Cell;
use std::collections::BTreeMap;

use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::node_clock::nanos;
use crate::base::thread_hazards::HazardKind;
use crate::sim::core::Core;
use crate::sim::slot::{WaitKind, Waiter};

/// How often the simulator looks for threads that wait forever while others run, in virtual nanoseconds.
const CHECK_EVERY: u64 = 1_000_000_000;

/// Gives more time to a thread that was allowed to wait while it holds a lock. The threads that need that lock count as
/// stuck only after the holder has been blocked for this many times `Config::stuck_after`.
const SLOW_HOLDER_FACTOR: u64 = 2;

/// Schedules the periodic checks for stuck threads.
#[derive(Default)]
pub(super) struct StuckThreadDetector {
    /// The virtual time at which the next check is due.
    next_check: Cell<u64>,
}

impl Core {
    /// Postpones the next check until after `until`, when a stall ends. The stalled thread may be about to send a
    /// notification or a message that other threads are waiting for.
    pub(in crate::sim) fn postpone_stuck_check(&self, until: u64) {
        self.detectors
            .stuck_threads
            .next_check
            .set(self.detectors.stuck_threads.next_check.get().max(until.saturating_add(CHECK_EVERY)));
    }

    /// Looks for stuck threads if a check is due. Returns true if the run has failed.
    #[inline]
    pub(super) fn check_for_stuck_threads(&self) -> bool {
        if self.now() < self.detectors.stuck_threads.next_check.get() {
            return false;
        }
        self.check_waiting_threads()
    }

    #[cold]
    fn check_waiting_threads(&self) -> bool {
        let now = self.now();
        self.detectors.stuck_threads.next_check.set(now.saturating_add(CHECK_EVERY));
        let stuck_after = nanos(self.config.stuck_after.as_nanos());
        let wait_limit = self.config.wait_limit.map_or(u64::MAX, |limit| nanos(limit.as_nanos()));

        // Look for a thread that has waited too long, and collect the threads whose conditions need checking.
        let mut to_wake = Vec::new();
        let mut stuck = None;
        let mut slow_locks = BTreeMap::new(); // Caches the result of `has_slow_holder` for each lock.
        {
            let table = self.threads.borrow();
            for slot in table.oldest_first(|thread| thread.is_blocked()) {
                let thread = &table.slots[slot as usize];
                if table.is_paused(slot) {
                    continue;
                }
                let waited = now - thread.since;
                // Count only the time since the node last resumed, because its threads could not end this wait while
                // they were paused.
                let waited_awake = now - thread.since.max(thread.resumed_at);
                let too_long = match thread.why {
                    WaitKind::Lock(lock, _) | WaitKind::BehindWriter(lock, _) if !self.config.rules.waits_with_lock => {
                        let is_overdue = waited_awake >= stuck_after;
                        let mut is_holder_slow =
                            || *slow_locks.entry(lock).or_insert_with(|| self.has_slow_holder(slot, stuck_after));
                        waited_awake >= wait_limit
                            || is_overdue && !(self.detectors.hazards.has_waited_under_lock.get() && is_holder_slow())
                    }
                    WaitKind::Failed => false,
                    _ => waited_awake >= wait_limit,
                };
                if too_long {
                    stuck = Some((slot, waited));
                    break;
                }
                if thread.why == WaitKind::Condition && waited >= stuck_after {
                    to_wake.push(Waiter { slot, epoch: thread.epoch });
                }
            }
        }

        if let Some((slot, waited)) = stuck {
            self.report_stuck(slot, waited);
            return true;
        }
        // Run these threads one at a time, ahead of all others, so that each is waiting again before it can be
        // notified.
        for waiter in to_wake {
            let is_woken = self.threads.borrow_mut().wake_to_check(waiter);
            if is_woken {
                self.switch_to(waiter.slot, std::panic::Location::caller());
            }
            if self.ending.is_over() {
                return true;
            }
        }
        false
    }

    fn report_stuck(&self, slot: u32, waited: u64) {
        self.running.set_slot(slot);
        let place = self.threads.borrow().slots[slot as usize].place;
        let headline = format!("stuck: {} has waited for {}", self.full_name(slot), seconds(waited));
        let message = self.describe(&headline, &self.wait_chain(slot));
        self.fail_among(FailureKind::Stuck, message, Some(place), &self.wait_chain(slot));
    }

    /// Fails the run for a missed notification, unless the run's hazard listener tolerates that. It is called when the
    /// running thread's `wait_while` condition has allowed it to continue for at least a second, but no notification
    /// has woken it. `since` is when the wait began.
    #[cold]
    pub(crate) fn report_lost_wake_up(&self, since: u64, place: CallSite) {
        let waited = seconds(self.now() - since);
        let name = self.full_name(self.running.slot());
        let message = format!(
            "stuck: {name} has been waiting for {waited} at {place}: its condition became true, but the Condvar was \
             not notified; if the condition is correct, notify after every change that affects it, and use \
             notify_all if threads wait for different conditions"
        );
        if let Some(message) = self.unless_tolerated(self.hazard(HazardKind::MissedNotification, message, place)) {
            self.fail(FailureKind::Stuck, message, Some(place));
        }
    }

    /// Returns true if the thread in `slot` waits for a lock whose holder is only slow, and not stuck. It follows the
    /// chain of threads that wait for each other. The last one counts as slow if it runs, has a timeout, waits for the
    /// network or a disk, or has only recently blocked on something other than a lock.
    fn has_slow_holder(&self, slot: u32, stuck_after: u64) -> bool {
        let last = *self.wait_chain(slot).last().expect("the chain begins with `slot`");
        let holder = &self.threads.borrow().slots[last as usize];
        let is_blocked = holder.is_blocked() && holder.why != WaitKind::World;
        let blocked_for = self.now() - holder.since.max(holder.resumed_at);
        !is_blocked || !matches!(holder.why, WaitKind::Lock(..)) && blocked_for < SLOW_HOLDER_FACTOR * stuck_after
    }
}

fn seconds(nanos: u64) -> String {
    format!("{}.{:03} s", nanos / 1_000_000_000, nanos / 1_000_000 % 1000)
}
