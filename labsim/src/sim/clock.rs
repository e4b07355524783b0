//! The virtual clock, which counts nanoseconds since the start of the run.
//!
//! The clock advances by about a microsecond per operation, and jumps to the next timer when no thread is ready. A node
//! may also have its own clock, which can drift or jump relative to this global one.

use std::cell::{Cell, RefCell};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::core::Core;
use super::random_streams::Draws;
use super::slot::{WaitKind, Waiter};
use super::thread_table::ThreadTable;
use super::timers::Timer;
use crate::base::ids::NodeId;
use crate::base::node_clock::NodeClock;

/// The minimum virtual time that an operation takes, in nanoseconds.
const OPERATION_NANOS_MIN: u64 = 512;
/// The number of bits of random jitter added to the minimum, for a total of `512..1536` nanoseconds.
const JITTER_BITS: u32 = 10;
/// How often a thread can read std's clock between two operations before it is considered to be polling.
const FREE_READINGS_MAX: u64 = 10_000;

/// A reading of std's clock.
#[derive(Clone, Copy, Default)]
struct StdReading {
    nanos: u64,
    /// The run's operation count just after the reading.
    operations: u64,
    /// The number of readings, including this one, since the last other operation.
    streak: u64,
}

/// A run's virtual time and operation count.
#[derive(Default)]
pub(super) struct Clock {
    now: Cell<u64>,
    operations: Cell<u64>,
    next_due: Cell<u64>,
    /// The number of timers that have woken a thread.
    timer_events: Cell<u64>,
    /// Copies of the node clocks, up to the last node whose clock has been changed. With these, reading the time does not
    /// lock the node table.
    node_clocks: RefCell<Vec<NodeClock>>,
    was_used: Cell<bool>,
    last_std_reading: Cell<StdReading>,
}

impl Clock {
    pub(super) fn new() -> Self {
        Self { next_due: Cell::new(u64::MAX), ..Self::default() }
    }

    /// Returns the number of operations performed so far.
    #[inline]
    pub(super) fn operations(&self) -> u64 {
        self.operations.get()
    }

    /// Counts one operation and advances the clock by about a microsecond. `random_bits` determines the exact amount.
    ///
    /// If operations took no time, timers could expire only while all threads were waiting, and a loop that polls the
    /// clock would never end. The jitter keeps two threads that run the same code from staying in lockstep.
    #[inline]
    pub(super) fn tick(&self, random_bits: u64) {
        self.operations.set(self.operations.get().wrapping_add(1));
        self.now.set(self.now.get() + (OPERATION_NANOS_MIN + (random_bits >> (64 - JITTER_BITS))));
    }

    #[inline]
    pub(super) fn jump_to(&self, time: u64) {
        self.now.set(time);
    }

    /// Returns a lower bound on the next timer's deadline. Until then, the scheduler can ignore the timer queue.
    #[inline]
    pub(super) fn next_due(&self) -> u64 {
        self.next_due.get()
    }

    #[inline]
    pub(super) fn set_next_due(&self, due: u64) {
        self.next_due.set(due);
    }

    #[inline]
    pub(super) fn may_have_expired_timers(&self) -> bool {
        self.now.get() >= self.next_due.get()
    }

    pub(super) fn timer_events(&self) -> u64 {
        self.timer_events.get()
    }

    /// Returns true if the program has read the clock or set a timeout.
    pub(super) fn was_used(&self) -> bool {
        self.was_used.get()
    }
}

impl Core {
    /// Returns the virtual time in nanoseconds since the start of the run.
    #[inline]
    pub(crate) fn now(&self) -> u64 {
        self.clock.now.get()
    }

    /// Counts one operation and advances the clock, without allowing a preemption.
    #[inline]
    pub(super) fn count_operation(&self) {
        self.clock.tick(self.running.draw(Draws::next));
    }

    /// Records that the program has read the clock or set a timeout.
    #[inline]
    pub(crate) fn mark_time_used(&self) {
        self.clock.was_used.set(true);
    }

    /// Wakes the threads whose timers have expired.
    #[inline]
    pub(super) fn expire_due_timers(&self) {
        if self.clock.may_have_expired_timers() {
            self.expire_timers();
        }
    }

    #[inline(never)] // Keeps `expire_due_timers` small enough to be inlined.
    fn expire_timers(&self) {
        let mut table = self.threads.borrow_mut();
        table.ready.strategy.set_time(self.now());
        let mut fired = 0;
        while table.next_due() <= self.now() {
            let Some(waiter) = table.timers.pop().map(Timer::waiter) else { break };
            if table.wake(waiter) {
                table.slots[waiter.slot as usize].timed_out = true;
                fired += 1;
            }
        }
        self.clock.set_next_due(table.next_due());
        self.clock.timer_events.set(self.clock.timer_events.get() + fired);
    }

    /// Returns the virtual time to a program that reads std's clock. It never switches threads, because the caller may be
    /// at a point where it cannot be unwound.
    ///
    /// Other systems cannot intercept the reading, so it must not affect the run. The exception is a loop that does
    /// nothing but poll the clock: its readings count as operations, so that the loop ends.
    pub(crate) fn read_clock(&self) -> u64 {
        let last = self.clock.last_std_reading.get();
        let streak = if last.operations == self.clock.operations() { last.streak + 1 } else { 1 };
        if streak > FREE_READINGS_MAX {
            self.count_operation();
        }
        // No two readings are equal, because programs use them as IDs.
        let nanos = self.now().max(last.nanos + 1);
        self.clock.last_std_reading.set(StdReading { nanos, operations: self.clock.operations(), streak });
        nanos
    }

    /// Returns the time as seen by the running thread, which uses its node's clock if the node has one.
    #[inline]
    pub(crate) fn clock_now(&self) -> u64 {
        let now = self.now();
        if self.world.own_clocks.load(Ordering::Relaxed) { self.node_clock().reading(now) } else { now }
    }

    /// Converts `reading`, a time on the clock of the running thread's node, to the simulation's global time. The two
    /// differ if the node's clock drifts or has jumped.
    #[inline]
    pub(super) fn to_global_time(&self, reading: u64) -> u64 {
        if self.world.own_clocks.load(Ordering::Relaxed) { self.node_clock().when(reading) } else { reading }
    }

    /// Returns the time on the running thread's clock after `timeout` has elapsed, or `None` (no deadline) on overflow.
    pub(crate) fn deadline(&self, timeout: Duration) -> Option<u64> {
        self.mark_time_used();
        if timeout.is_zero() {
            self.count_zero_timeout();
        }
        self.clock_now().checked_add(u64::try_from(timeout.as_nanos()).ok()?)
    }

    #[cold]
    fn node_clock(&self) -> NodeClock {
        self.incarnation()
            .and_then(|incarnation| self.clock.node_clocks.borrow().get(incarnation.node.0 as usize).copied())
            .unwrap_or_default()
    }

    /// Records a node's new clock and moves its timers, so that each expires when the new clock reaches its deadline.
    pub(crate) fn clock_changed(&self, node: NodeId, former: NodeClock, clock: NodeClock) {
        let mut clocks = self.clock.node_clocks.borrow_mut();
        let count = clocks.len().max(node.0 as usize + 1);
        clocks.resize(count, NodeClock::default());
        clocks[node.0 as usize] = clock;
        drop(clocks);

        let mut table = self.threads.borrow_mut();
        table.move_timers(node, |due| clock.when(if due == u64::MAX { due } else { former.reading(due) }));
        self.clock.set_next_due(table.next_due());
    }
}

impl ThreadTable {
    /// Replaces the due time of each timer that follows the clock of `node` with `moved(due)`.
    fn move_timers(&mut self, node: NodeId, moved: impl Fn(u64) -> u64) {
        let slots = &self.slots;
        let uses_node_clock = |waiter: Waiter| {
            let thread = &slots[waiter.slot as usize];
            // A thread that has not started yet represents a message in transit, so it uses the global clock.
            Self::is_waiting(slots, waiter)
                && thread.incarnation.is_some_and(|incarnation| incarnation.node == node)
                && !matches!(thread.why, WaitKind::Ready | WaitKind::World)
        };
        self.timers =
            self.timers
                .iter()
                .map(|timer| {
                    if uses_node_clock(timer.waiter()) { Timer::new(moved(timer.due()), timer.waiter()) } else { timer }
                })
                .collect();
    }
}
