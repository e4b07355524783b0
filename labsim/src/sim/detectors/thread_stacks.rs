//! Collects the stack traces of all threads for a failure report.
//!
//! A thread can only walk its own stack, so each thread is resumed just long enough to do that. It runs none of the
//! program's code and suspends itself again.

use std::cell::{Cell, RefCell};

use crate::base::failure::RawStack;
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

    /// Removes and returns the collected stack traces.
    pub(in crate::sim) fn take(&self) -> Vec<RawStack> {
        self.collected.take()
    }
}

impl Core {
    /// Collects the stack trace of every started thread, by resuming each one just long enough to record it.
    pub(in crate::sim) fn collect_stacks(&self) {
        let collector = &self.detectors.stacks;
        let alive = self.threads.borrow().alive();
        collector.is_collecting.set(true);
        let mut stacks = Vec::new();
        for slot in alive {
            let fiber = self.threads.borrow_mut().slots[slot as usize].fiber.take();
            let Some(mut fiber) = fiber else { continue };
            if fiber.has_started() {
                let ended = Fiber::resume(&mut fiber);
                assert!(!ended, "a thread resumed for a stack trace must not continue");
                stacks.push((self.full_name(slot), collector.latest.take()));
            }
            self.threads.borrow_mut().slots[slot as usize].fiber = Some(fiber);
        }
        collector.is_collecting.set(false);
        *collector.collected.borrow_mut() = stacks;
    }
}
