//! Spawns simulated threads, and cleans up after those that have ended.
//!
//! See `crash.rs` for how threads are killed.

use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{Ordering, compiler_fence};

use corosensei::stack::DefaultStack;

use super::core::Core;
use super::current_simulation::with;
use super::fiber::Fiber;
use super::random_streams::Draws;
use super::slot::{Slot, Status, ThreadKey, Waiter};
use crate::base::failure::FailureKind;
use crate::base::ids::{CallSite, Incarnation};

/// The arguments of `Core::spawn`, except the body.
pub(crate) struct NewThread {
    /// The thread's name. If it is empty, the thread is named by its number.
    pub(crate) name: Cow<'static, str>,
    pub(crate) incarnation: Option<Incarnation>,
    /// The virtual nanoseconds until the new thread may start to run.
    pub(crate) delay_nanos: u64,
    /// The minimum size of the new thread's stack, in bytes.
    pub(crate) stack_bytes: usize,
    pub(crate) place: CallSite,
}

impl NewThread {
    /// Returns the spawn arguments for a thread called `name` that belongs to no node and starts immediately, such as
    /// the main thread.
    #[track_caller]
    pub(super) fn without_node(name: &'static str) -> Self {
        Self {
            name: Cow::Borrowed(name),
            incarnation: None,
            delay_nanos: 0,
            stack_bytes: 0,
            place: std::panic::Location::caller(),
        }
    }
}

/// Drops a panic payload. If its destructor also panics, the second payload is leaked.
fn discard(thrown: std::thread::Result<()>) {
    if let Err(again) = catch_unwind(AssertUnwindSafe(|| drop(thrown))) {
        std::mem::forget(again);
    }
}

fn name_by_number(serial: u32) -> String {
    format!("#{}", serial - 1)
}

impl Core {
    /// Returns the name that the running thread was spawned with, which is empty for an unnamed thread.
    pub(crate) fn given_name(&self) -> Cow<'static, str> {
        let name = self.current_name();
        if name.starts_with('#') && name == name_by_number(self.current_serial()) { Cow::default() } else { name }
    }

    /// Spawns a simulated thread that runs `body`. If the run has reached its limit of threads, or there is no memory
    /// for a stack, fails the run and returns `None`.
    pub(crate) fn spawn(&self, new: NewThread, body: impl FnOnce() + 'static) -> Option<ThreadKey> {
        let stack = self.allocate_stack(new.stack_bytes, new.place)?;
        // The panic hook has already reported any panic in `body`. The payload is no longer needed, but dropping it
        // requires care because its destructor may panic.
        let fiber = Fiber::new(stack, move || {
            discard(catch_unwind(AssertUnwindSafe(move || {
                if with(Core::begin_thread) {
                    body();
                }
            })));
            with(Core::drop_locals);
        });
        Some(self.add_thread(new, fiber))
    }

    /// Runs first on a new thread, and logs its start in the run's record. Returns false if the thread was killed
    /// before it could begin, in which case its closure must not run.
    fn begin_thread(&self) -> bool {
        if self.is_dying() {
            self.unwind_unless_panicking();
            return false;
        }
        self.threads.borrow_mut().slots[self.running.slot() as usize].returns_if_killed = false;
        self.record_begin();
        true
    }

    /// Returns a stack of at least `bytes` for a new simulated thread, from the pool if the usual size is enough. If
    /// the run has too many threads or there is no memory, fails the run and returns `None`.
    fn allocate_stack(&self, bytes: usize, place: CallSite) -> Option<DefaultStack> {
        let mut table = self.threads.borrow_mut();
        if table.count() >= self.config.thread_limit {
            let limit = self.config.thread_limit;
            let most_common = table.most_common_name();
            // The spawn that reaches the limit may have nothing to do with the threads that have piled up.
            let place = table.crowded_line().unwrap_or(place);
            drop(table); // `fail` borrows the table to look up the thread's name.
            let most_common = most_common.map_or(String::new(), |(count, name, incarnation)| {
                format!(", {count} of them {}", self.name_with_node(&name, incarnation))
            });
            let message = format!(
                "more than {limit} threads at once{most_common}; are threads being spawned in an endless loop?"
            );
            self.fail(FailureKind::Limit, message, Some(place));
            return None;
        }
        let stack = if bytes > self.config.stack_bytes { DefaultStack::new(bytes) } else { table.stacks.take() };
        drop(table);
        let failed = |error| {
            let message = format!("not enough memory for another thread's stack: {error}");
            self.fail(FailureKind::Limit, message, Some(place));
        };
        stack.map_err(failed).ok()
    }

    fn add_thread(&self, new: NewThread, fiber: Fiber) -> ThreadKey {
        let event = if self.config.record { self.record_spawn(new.incarnation, new.place) } else { 0 };
        let mut table = self.threads.borrow_mut();

        // A thread's random stream is derived from its parent's. Only the main thread has no parent.
        let (cause, draws) = match table.slots.get_mut(self.running.slot() as usize) {
            Some(parent) => (parent.cause, parent.children.add(self.running.draws(), &new.name, new.incarnation)),
            None => (0, Draws::new(self.running.draw(Draws::next))),
        };
        let slot = table.free.pop().unwrap_or_else(|| {
            // A signal handler may read the table whenever it is not borrowed. The fences keep the compiler from moving
            // this change outside the borrow.
            compiler_fence(Ordering::SeqCst);
            table.slots.push(Slot::empty(new.place));
            compiler_fence(Ordering::SeqCst);
            table.slots.len() as u32 - 1
        });
        if self.config.record {
            let parent =
                table.slots.get(self.running.slot() as usize).filter(|parent| parent.incarnation == new.incarnation);
            let section = parent.and_then(Slot::section);
            let thread = &mut table.slots[slot as usize];
            thread.waker_section = section;
            thread.waker_event = event;
            thread.section_event = 0;
            thread.latest_event = 0;
        }
        table.threads_spawned += 1;
        let serial = table.threads_spawned;
        let now = self.now();
        let thread = &mut table.slots[slot as usize];
        thread.name = if new.name.is_empty() { name_by_number(serial).into() } else { new.name };
        thread.fiber = Some(fiber);
        thread.has_own_stack = new.stack_bytes > self.config.stack_bytes;
        thread.serial = serial;
        thread.incarnation = new.incarnation;
        thread.place = new.place;
        thread.since = now;
        thread.cause = cause;
        thread.draws = draws;
        thread.spawned_at = new.place;
        thread.last_section = new.place;
        thread.returns_if_killed = true;

        // A delayed thread starts out waiting for a timer.
        if new.delay_nanos == 0 {
            table.make_ready(slot);
        } else {
            thread.status = Status::Waiting;
            let waiter = Waiter { slot, epoch: thread.epoch };
            let due = table.set_timer(now.saturating_add(new.delay_nanos), waiter);
            self.clock.set_next_due(due);
        }
        ThreadKey { simulation: self.id, slot, serial }
    }

    /// Frees the slot and the stack of a thread that has ended, and wakes the threads that join it.
    pub(super) fn finish(&self, slot: u32, fiber: Fiber) {
        let stack = fiber.into_stack();
        self.record_end();
        let mut table = self.threads.borrow_mut();
        if !table.slots[slot as usize].has_own_stack {
            table.stacks.give(stack);
        }
        let thread = &mut table.slots[slot as usize];
        thread.clear();
        let joiners = std::mem::take(&mut thread.joiners);
        table.free.push(slot);
        for joiner in joiners {
            let is_woken = table.wake(joiner);
            if is_woken && self.config.record {
                table.pass_cause(slot, joiner.slot);
            }
        }
    }
}
