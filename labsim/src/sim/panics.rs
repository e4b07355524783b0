//! Decides when a panic fails the run: immediately, or only if nothing catches it and no thread joins it.
//!
//! The panic hook itself is in `dispatch/panic_hook.rs`.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use super::core::Core;
use super::slot::ThreadKey;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::unwinding::{self, Dying};

/// The panics that have not failed the run yet, because `Rules::caught_panics` allows the program to handle them.
#[derive(Default)]
pub(super) struct Panics {
    /// The panics of threads that have not been joined, keyed by the thread's serial number.
    unjoined: RefCell<BTreeMap<u32, Failure>>,
    /// The panic that `join` most recently returned to the program.
    last_joined: RefCell<Option<Failure>>,
    /// Whether any simulated thread was unwinding when the running thread was resumed. They all share one OS thread, so
    /// `std::thread::panicking` cannot tell them apart.
    was_any_unwinding: Cell<bool>,
}

impl Panics {
    /// Records whether a panic is already in progress. The scheduler calls this before resuming a thread.
    #[inline]
    pub(super) fn before_resume(&self) {
        self.was_any_unwinding.set(std::thread::panicking());
    }
}

impl Core {
    /// Handles a panic of the running thread at the moment it begins. Fails the run, unless `Rules::caught_panics` lets
    /// programs catch panics, in which case the panic is only stored for later.
    pub(crate) fn panicked(&self, failure: Failure) {
        if self.is_sampling() {
            return;
        }
        if self.config.rules.caught_panics
            && !self.must_not_switch()
            && let Ok(mut table) = self.threads.try_borrow_mut()
            && let Some(thread) = table.slots.get_mut(self.running.slot() as usize)
        {
            self.world.remark(remark_on(&failure));
            thread.panic = Some(Box::new(failure));
            thread.unwinds = true;
        } else {
            self.fail_with(failure);
        }
    }

    /// Handles a panic that nothing caught, and that has therefore ended the running thread. Fails the run, unless the
    /// rules let the panic be passed to a `join` or ignored. `spawned` is the call site that spawned the thread.
    #[cold]
    pub(crate) fn body_panicked(&self, payload: &(dyn Any + Send), spawned: CallSite) {
        if payload.is::<Dying>() || self.is_dying() || self.world.has_failed() {
            return;
        }
        let message = unwinding::message(payload);
        let matches_payload = |seen: &Failure| seen.message.ends_with(&message);
        let own = self.threads.borrow_mut().slots[self.running.slot() as usize].panic.take().map(|own| *own);
        // A panic from `join().unwrap()`, a poisoned lock or the end of a scope merely propagates another thread's
        // panic. Report the original one instead.
        let is_propagated =
            ["Any { .. }", "PoisonError { .. }", "a scoped thread panicked"].iter().any(|echo| message.ends_with(echo));
        let joined = self
            .panics
            .last_joined
            .borrow_mut()
            .take_if(|joined| is_propagated || own.is_none() && matches_payload(joined));
        let failure_without_hook = || self.failure(FailureKind::Panic, unwinding::silent(payload, spawned));
        let failure = joined.or(own.filter(matches_payload)).unwrap_or_else(failure_without_hook);

        // The main thread has serial number 1, and its panic always fails the run.
        match self.current_serial() {
            2.. if self.config.rules.caught_panics && self.config.rules.unjoined_panics => {}
            serial @ 2.. if self.config.rules.caught_panics => {
                _ = self.panics.unjoined.borrow_mut().insert(serial, failure)
            }
            _ => self.fail_with(failure),
        }
    }

    /// Runs `wait`, in which a thread scope waits for its threads before resuming a panic that it has caught. The panic
    /// is temporarily listed as unjoined, so that it is still reported if the run ends during the wait.
    pub(crate) fn holding_panic<R>(&self, wait: impl FnOnce() -> R) -> R {
        let slot = self.running.slot() as usize;
        let serial = self.current_serial();
        let own = self.threads.borrow_mut().slots[slot]
            .panic
            .take_if(|_| !self.config.rules.unjoined_panics && !self.is_dying());
        let Some(own) = own else { return wait() };
        self.panics.unjoined.borrow_mut().insert(serial, *own);
        let waited = wait();
        let thread = &mut self.threads.borrow_mut().slots[slot];
        thread.panic = self.panics.unjoined.borrow_mut().remove(&serial).map(Box::new);
        thread.unwinds = true;
        waited
    }

    /// Fails the run if, at its end, a thread is still unwinding from a panic.
    pub(super) fn report_unfinished_panic(&self) {
        if std::thread::panicking() && !self.config.rules.unjoined_panics {
            let panic =
                self.threads.borrow_mut().slots.iter_mut().find_map(|thread| thread.panic.take_if(|_| thread.unwinds));
            panic.into_iter().for_each(|panic| self.fail_with(*panic));
        }
    }

    /// Records that the program has joined the thread `key`. If that thread panicked, handling the panic is now up to
    /// the program, so it no longer fails the run as an unjoined panic.
    pub(crate) fn hand_over_panic(&self, key: ThreadKey) {
        let panic = self.panics.unjoined.borrow_mut().remove(&key.serial);
        if panic.is_some() {
            *self.panics.last_joined.borrow_mut() = panic;
        }
    }

    /// Fails the run if the running thread has ended in a panic. It is called when the thread's handle is gone, so that
    /// no `join` can ever receive the panic.
    pub(crate) fn report_detached_panic(&self) {
        let own = self.panics.unjoined.borrow_mut().remove(&self.current_serial());
        own.into_iter().for_each(|failure| self.fail_with(failure));
    }

    pub(super) fn report_unjoined_panic(&self) {
        if let Some(failure) = self.take_unjoined_panic() {
            self.fail_with(failure);
        }
    }

    /// Chooses which failure a run reports. If threads have panicked and were never joined, returns the earliest of
    /// those panics, as the likely root cause. Otherwise returns `failure`.
    pub(super) fn root_cause(&self, failure: Failure) -> Failure {
        let failure = self.take_unjoined_panic().unwrap_or(failure);
        if self.config.rules.caught_panics && !self.world.has_failed() {
            let own = remark_on(&failure);
            self.world.remarks.lock().retain(|remark| remark.text != own);
        }
        failure
    }

    fn take_unjoined_panic(&self) -> Option<Failure> {
        self.panics.unjoined.take().into_values().min_by_key(|failure| failure.at)
    }

    /// Returns true if the running thread is unwinding from its own panic. std cannot tell simulated threads apart.
    #[inline]
    pub(crate) fn is_unwinding(&self) -> bool {
        let is_own = || self.threads.borrow().slots[self.running.slot() as usize].unwinds;
        std::thread::panicking() && !self.is_dying() && (!self.panics.was_any_unwinding.get() || is_own())
    }

    /// Records and returns whether the running thread is unwinding from a panic. Called before it is suspended.
    pub(super) fn note_unwinding(&self) -> bool {
        let unwinds = self.is_unwinding();
        self.threads.borrow_mut().slots[self.running.slot() as usize].unwinds = unwinds;
        unwinds
    }
}

fn remark_on(panic: &Failure) -> String {
    let place = panic.place.as_deref().unwrap_or("an unknown place");
    let line = panic.message.lines().next();
    format!("at {place}, `{}` {}", panic.thread, line.unwrap_or_default())
}
