//! The scheduler's main loop, which picks the next thread and runs it.
//!
//! Only one simulated thread runs at a time. Each has its own stack, and the loop runs between their turns on the stack
//! of the OS thread. The numbered steps match `docs/scheduler.md`. A step returns `Break` if the run is over.
//!
//! Continue with `ready_queue.rs` and `strategies/mod.rs`, which determine the order of the ready threads. The calls to
//! `run_detectors` only look for bugs in the program, so you can ignore them on a first reading.

use std::cell::RefMut;
use std::ops::ControlFlow;
use std::panic::Location;

use super::core::Core;
use super::detectors::Checkpoint;
use super::spawn::NewThread;
use super::thread_table::ThreadTable;
use crate::base::ids::CallSite;

impl Core {
    /// Runs the whole simulation, with `body` as its main thread.
    pub(super) fn run(&self, body: Box<dyn FnOnce()>) {
        let main = self.spawn(NewThread::without_node("main"), body);
        let _ = self.main_loop(main.expect("the first thread is below the limit").slot);
        self.end();
    }

    fn main_loop(&self, main_slot: u32) -> ControlFlow<()> {
        let mut main_slot = Some(main_slot);
        loop {
            // 1. Count one operation, and stop if the run has exceeded a limit.
            self.count_and_check_limits()?;

            let (slot, picked_at) = loop {
                // 2. Wake the threads whose timers have expired.
                self.expire_due_timers();

                let mut table = self.threads.borrow_mut();
                match table.ready.pop(self.now()) {
                    // 3. Run the ready thread with the lowest rank. The location is for `lab why --switch`.
                    Some(slot) => break (slot, Location::caller()),
                    // 4. If no thread is ready, advance the clock to the next timer and go back to step 2.
                    None => self.advance_to_next_timer(table)?,
                }
            };
            let has_exited = self.run_thread(slot, picked_at)?;

            // 5. End the run if something has failed or the main thread has returned.
            if has_exited && main_slot == Some(slot) {
                main_slot = None; // Another thread may reuse the slot.
                self.handle_main_exit();
            }
            if self.ending.is_over() {
                return ControlFlow::Break(());
            }
        }
    }

    /// Counts the scheduling decision as an operation, which takes virtual time, and checks the run's limits.
    #[inline]
    fn count_and_check_limits(&self) -> ControlFlow<()> {
        self.count_operation();
        self.run_detectors(Checkpoint::Operation { place: None })?;
        self.check_limits()
    }

    /// Runs the thread in `slot` until it blocks, exits or is preempted. Returns `Continue(true)` if it exited.
    #[inline]
    fn run_thread(&self, slot: u32, picked_at: CallSite) -> ControlFlow<(), bool> {
        self.run_detectors(Checkpoint::Running { slot, place: None })?;
        ControlFlow::Continue(self.switch_to(slot, picked_at))
    }

    /// Advances the clock to the next timer. If there is none, no thread can ever run again, so the run ends.
    #[inline]
    fn advance_to_next_timer(&self, mut table: RefMut<'_, ThreadTable>) -> ControlFlow<()> {
        // Discard timers whose waits have already ended, so that they do not postpone a deadlock report.
        table.drop_stale_timers();
        let due = if table.all_timers_are_paused() { u64::MAX } else { table.next_due() };
        self.clock.set_next_due(due);
        drop(table); // The deadlock report and the detectors need to borrow the table.
        if due == u64::MAX {
            self.report_deadlock_if_any();
            return ControlFlow::Break(());
        }

        self.clock.jump_to(self.ending.clamp_to_drain_limit(due));
        self.run_detectors(Checkpoint::Idle)?;
        self.check_limits()
    }
}
