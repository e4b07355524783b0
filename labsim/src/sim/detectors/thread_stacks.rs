//! Collects the stack traces of the failing thread, or of all threads, for a failure report.
//!
//! A thread can only walk its own stack, so each thread is resumed just long enough to do that. It runs none of the
//! program's code and suspends itself again.

use std::cell::{Cell, RefCell};

use crate::base::failure::{Failure, RawStack};
use crate::base::stack_traces;
use crate::sim::core::Core;
use crate::sim::fiber::{self, Fiber};

/// Passes stack traces from the threads to the scheduler.
#[derive(Default)]
pub(in crate::sim) struct StackCollector {
    is_collecting: Cell<bool>,
    /// The return addresses captured by the most recently resumed thread.
    latest: RefCell<Vec<usize>>,
    collected: RefCell<Vec<RawStack>>,
    /// The name of the thread that has failed outside the program's own code, and its return addresses.
    failing_name: RefCell<String>,
    failing: RefCell<Vec<usize>>,
    /// The slot of that thread, until its stack has been captured.
    failing_slot: Cell<Option<u32>>,
}

impl StackCollector {
    /// Captures the calling thread's stack trace and suspends it again, if it was resumed only for that purpose.
    #[inline(always)]
    pub(in crate::sim) fn capture_if_requested(&self) {
        if self.is_collecting.get() {
            self.capture();
        }
    }

    #[cold]
    fn capture(&self) {
        while self.is_collecting.get() {
            *self.latest.borrow_mut() = stack_traces::addresses();
            fiber::suspend();
        }
    }

    /// Moves the collected stack traces into `failure`.
    pub(in crate::sim) fn add_to(&self, failure: &mut Failure) {
        failure.raw_stacks = self.collected.take();
        // An earlier panic may have replaced the failure that requested a stack.
        if failure.addresses.is_empty() && failure.thread == *self.failing_name.borrow() {
            failure.addresses = self.failing.take();
        }
    }
}

impl Core {
    /// Captures the stack of the thread to which a failure is attributed. If that thread is suspended, this happens in
    /// [`collect_failing_stack`](Self::collect_failing_stack), because only the scheduler can resume it.
    #[cold]
    pub(in crate::sim) fn request_failing_stack(&self) {
        let collector = &self.detectors.stacks;
        let slot = self.running.slot();
        let Ok(table) = self.threads.try_borrow() else { return };
        *collector.failing_name.borrow_mut() = table.name(slot).into_owned();
        if table.slots.get(slot as usize).is_some_and(|thread| thread.fiber.is_some()) {
            collector.failing_slot.set(Some(slot));
        } else {
            *collector.failing.borrow_mut() = stack_traces::addresses();
        }
    }

    /// Captures the stack that [`request_failing_stack`](Self::request_failing_stack) has postponed, if any.
    pub(in crate::sim) fn collect_failing_stack(&self) {
        let collector = &self.detectors.stacks;
        if let Some(addresses) = collector.failing_slot.take().and_then(|slot| self.stack_of(slot)) {
            *collector.failing.borrow_mut() = addresses;
        }
    }

    /// Collects the stack trace of every started thread.
    pub(in crate::sim) fn collect_stacks(&self) {
        let alive = self.threads.borrow().alive();
        let stacks = alive.into_iter().filter_map(|slot| Some((self.full_name(slot), self.stack_of(slot)?)));
        self.detectors.stacks.collected.replace(stacks.collect());
    }

    /// Returns the stack of a suspended thread, by resuming it just long enough to record it. Returns `None` if the
    /// thread has not started.
    fn stack_of(&self, slot: u32) -> Option<Vec<usize>> {
        let collector = &self.detectors.stacks;
        let mut fiber = self.threads.borrow_mut().slots[slot as usize].fiber.take_if(|fiber| fiber.has_started())?;
        collector.is_collecting.set(true);
        let ended = Fiber::resume(&mut fiber);
        assert!(!ended, "a thread resumed for a stack trace must not continue");
        collector.is_collecting.set(false);
        self.threads.borrow_mut().slots[slot as usize].fiber = Some(fiber);
        Some(collector.latest.take())
    }
}
