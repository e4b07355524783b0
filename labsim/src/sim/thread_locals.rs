//! Stores and destroys the thread-local values of simulated threads.

use std::any::Any;
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::rc::Rc;

use super::core::Core;
use super::crash::Killed;

impl Core {
    /// Returns the running thread's value for `key`, created by `make` at first use. Returns `None` once it is
    /// destroyed.
    pub(crate) fn local(&self, key: usize, make: impl FnOnce() -> Rc<dyn Any>) -> Option<Rc<dyn Any>> {
        let slot = self.running.slot() as usize;
        let find = || self.threads.borrow().slots[slot].locals.iter().rfind(|(known, _)| *known == key).cloned();
        if let Some((_, value)) = find() {
            return value;
        }
        let value = make();
        self.threads.borrow_mut().slots[slot].locals.push((key, Some(Rc::clone(&value))));
        Some(value)
    }

    /// Destroys the thread-locals of the running thread, newest first, including any that their destructors create.
    pub(super) fn drop_locals(&self) {
        let slot = self.running.slot() as usize;
        let take_newest =
            || self.threads.borrow_mut().slots[slot].locals.iter_mut().rev().find_map(|(_, value)| value.take());
        while let Some(value) = take_newest() {
            let dropped = catch_unwind(AssertUnwindSafe(|| {
                let _value = value;
                if self.is_dying() {
                    Killed.unwind(); // Drop the value during unwinding, like the thread's other values.
                }
            }));
            if let Err(payload) = dropped
                && !self.is_dying()
            {
                self.body_panicked(payload.as_ref(), Location::caller());
                self.report_unjoined_panic(); // Fail immediately, because std would abort the process here.
            }
        }
    }
}
