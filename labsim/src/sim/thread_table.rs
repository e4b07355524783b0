//! Defines the scheduler's table of threads: the ready ones, the waiting ones, and the timers that end waits.
//!
//! The next thread is picked in `scheduler_loop.rs`.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::fiber::Stacks;
use super::ready_queue::ReadyQueue;
use super::slot::{Held, Slot, Status, Waiter};
use super::timers::{Timer, Timers};
use crate::base::config::Config;
use crate::base::ids::{CallSite, Incarnation};
use crate::base::{shared_sort, stack_traces};

/// Stale timers, whose threads have already been woken, are purged when the timer queue's length exceeds this number
/// plus twice its length after the previous purge.
const TIMERS_BEFORE_CLEARING: usize = 64;

/// The scheduler's table of all threads, with the ready queue and the timers.
pub(super) struct ThreadTable {
    pub(super) slots: Vec<Slot>,
    pub(super) free: Vec<u32>,
    /// The slots of the threads that hold locks, with one entry per held lock.
    pub(super) lock_holders: Vec<u32>,
    pub(super) ready: ReadyQueue,
    pub(super) timers: Timers,
    /// The node incarnations that are paused now.
    pub(super) paused: Vec<Incarnation>,
    /// The length of the timer queue after stale timers were last purged. This determines when the next purge happens.
    timers_kept: usize,
    pub(super) threads_spawned: u32,
    pub(super) stacks: Stacks,
}

impl ThreadTable {
    pub(super) fn new(config: &Config, ready: ReadyQueue) -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            lock_holders: Vec::new(),
            ready,
            timers: Timers::default(),
            paused: Vec::new(),
            timers_kept: 0,
            threads_spawned: 0,
            stacks: Stacks::new(config.stack_bytes),
        }
    }

    pub(super) fn name(&self, slot: u32) -> Cow<'static, str> {
        self.slots.get(slot as usize).map_or(Cow::Borrowed("scheduler"), |slot| slot.name.clone())
    }

    /// Finds the most common thread name, counted per node, for the message about too many threads. Returns how many
    /// threads have it, the name, and their node.
    pub(super) fn most_common_name(&self) -> Option<(usize, Cow<'static, str>, Option<Incarnation>)> {
        let mut counts: BTreeMap<_, (usize, Option<Incarnation>)> = BTreeMap::new();
        for slot in self.slots.iter().filter(|slot| slot.status != Status::Free) {
            counts
                .entry((&slot.name, slot.incarnation.map(|incarnation| incarnation.node)))
                .or_insert((0, slot.incarnation))
                .0 += 1;
        }
        let most = counts.into_iter().max_by_key(|(_, (count, _))| *count);
        most.map(|((name, _), (count, incarnation))| (count, name.clone(), incarnation))
    }

    /// Returns the line of the program's own code that accounts for the most threads, if they are at least a quarter of
    /// all threads. An RPC needs up to three. A thread counts for the line that spawned it or, if provided code did,
    /// for the line at which it has stopped.
    pub(super) fn crowded_line(&self) -> Option<CallSite> {
        let mut counts = BTreeMap::<CallSite, usize>::new();
        for thread in self.slots.iter().filter(|slot| slot.status != Status::Free) {
            let mut lines = [thread.spawned_at, thread.place].into_iter();
            if let Some(line) = lines.find(|line| stack_traces::is_programs_own(line.file())) {
                *counts.entry(line).or_default() += 1;
            }
        }
        let (line, count) = counts.into_iter().max_by_key(|(_, count)| *count)?;
        (4 * count >= self.count()).then_some(line)
    }

    #[inline]
    pub(super) fn incarnation(&self, slot: u32) -> Option<Incarnation> {
        self.slots.get(slot as usize).and_then(|slot| slot.incarnation)
    }

    #[inline]
    pub(super) fn held(&mut self, slot: u32) -> &mut Vec<Held> {
        &mut self.slots[slot as usize].held
    }

    /// Returns the threads that hold the lock `serial`, newest thread first, each with where it took the lock.
    pub(super) fn holders(&self, serial: u32) -> Vec<(u32, CallSite)> {
        let threads = self.slots.iter().enumerate();
        let mut holders: Vec<(u32, CallSite)> = threads
            .filter_map(|(slot, thread)| {
                let held = thread.held.iter().find(|held| held.serial == serial)?;
                Some((slot as u32, held.place))
            })
            .collect();
        shared_sort::by_key(&mut holders, |(slot, _)| Reverse(self.slots[*slot as usize].serial));
        holders
    }

    /// Returns the index in the thread table of the thread with the serial number `serial`, or `None` if that thread
    /// has ended.
    pub(super) fn slot_of(&self, serial: u32) -> Option<u32> {
        let at = self.slots.iter().position(|slot| slot.serial == serial && slot.status != Status::Free);
        at.map(|slot| slot as u32)
    }

    /// Returns the number of live threads.
    pub(super) fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Returns the slots of all threads that have not ended, oldest thread first.
    pub(super) fn alive(&self) -> Vec<u32> {
        self.oldest_first(|thread| thread.status != Status::Free)
    }

    /// Returns the slots for which `is_wanted` returns true, oldest thread first.
    pub(super) fn oldest_first(&self, is_wanted: impl Fn(&Slot) -> bool) -> Vec<u32> {
        let mut slots: Vec<u32> =
            (0..self.slots.len() as u32).filter(|slot| is_wanted(&self.slots[*slot as usize])).collect();
        shared_sort::by_key(&mut slots, |slot| self.slots[*slot as usize].serial);
        slots
    }

    #[inline]
    pub(super) fn make_ready(&mut self, slot: u32) {
        let thread = &mut self.slots[slot as usize];
        let rank = self.ready.strategy.rank(&mut thread.scheduling, &mut thread.draws);
        self.make_ready_with_rank(slot, rank);
    }

    #[inline]
    pub(super) fn make_ready_with_rank(&mut self, slot: u32, rank: u64) {
        let is_paused = self.is_paused(slot);
        let thread = &mut self.slots[slot as usize];
        thread.epoch = thread.epoch.wrapping_add(1);
        if is_paused {
            thread.status = Status::Paused;
        } else {
            thread.status = Status::Ready;
            self.ready.push(slot, rank);
        }
    }

    /// Makes the thread of `waiter` ready, if it is still in that wait. Returns true if it was.
    #[inline]
    pub(super) fn wake(&mut self, waiter: Waiter) -> bool {
        if !Self::is_waiting(&self.slots, waiter) {
            return false;
        }
        self.make_ready(waiter.slot);
        true
    }

    /// Ends a thread's wait without a notification, so that it evaluates its `wait_while` condition for the detection
    /// of missed notifications. Returns true if it was still in that wait. Then the caller must switch to it directly,
    /// since it is not put in the ready queue.
    pub(super) fn wake_to_check(&mut self, waiter: Waiter) -> bool {
        let is_woken = Self::is_waiting(&self.slots, waiter);
        if is_woken {
            let thread = &mut self.slots[waiter.slot as usize];
            thread.epoch = thread.epoch.wrapping_add(1);
            thread.woken_to_check = true;
        }
        is_woken
    }

    /// Returns true if the wait that `waiter` identifies is still in progress: its thread has not been woken or killed
    /// since.
    #[inline]
    pub(super) fn is_waiting(slots: &[Slot], waiter: Waiter) -> bool {
        let thread = &slots[waiter.slot as usize];
        thread.status == Status::Waiting && thread.epoch == waiter.epoch
    }

    /// Removes stale timers, whose threads were woken before the timeout, from the front of the timer queue. Afterwards
    /// the first timer, if any, will really wake a thread.
    pub(super) fn drop_stale_timers(&mut self) {
        while let Some(timer) = self.timers.peek()
            && !Self::is_waiting(&self.slots, timer.waiter())
        {
            self.timers.pop();
        }
    }

    /// Removes all stale timers. Otherwise, long timeouts that are never reached would accumulate.
    #[cold]
    fn drop_all_stale_timers(&mut self) {
        let slots = &self.slots;
        self.timers = self.timers.iter().filter(|timer| Self::is_waiting(slots, timer.waiter())).collect();
        self.timers_kept = self.timers.len();
    }

    /// Sets a timer that wakes `waiter` at the time `at`. Returns the earliest deadline of all timers.
    #[inline]
    pub(super) fn set_timer(&mut self, at: u64, waiter: Waiter) -> u64 {
        if self.timers.len() > 2 * self.timers_kept + TIMERS_BEFORE_CLEARING {
            self.drop_all_stale_timers();
        }
        self.timers.push(Timer::new(at, waiter));
        self.next_due()
    }

    #[inline]
    pub(super) fn next_due(&self) -> u64 {
        self.timers.peek().map_or(u64::MAX, Timer::due)
    }
}
