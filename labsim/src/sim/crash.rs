//! Kills the threads of a crashed node by unwinding them, and limits what their destructors may still do.
//!
//! A crash takes effect at once: none of the node's threads takes another step of its own. Then each
//! stack is unwound, youngest thread first, because a child may borrow from its parent's frame.
//! Destructors run; that is how a lock of the dead node becomes free. But nothing that they do has an
//! effect on others: a send fails, a spawn starts nothing, a notify wakes no thread.
//!
//! Two things cannot be done from a destructor that runs during unwinding: to wait (the scheduler
//! never switches while a panic is under way, because Rust counts panics per OS thread), and to
//! panic (Rust would abort the process). In both cases the run ends right there: that thread sends
//! the outcome, and its OS thread sleeps for ever.
//!
//! Unwinding one stack costs as much as fifty steps. So two kinds of threads, of which there can be hundreds, return
//! from their bodies instead: those that have not begun, and those in `links::travel_unless_killed`. They do so while
//! the root is in a panic, so their destructors see `std::thread::panicking()` like those of any other dying thread.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::core::Core;
use super::slot::{Status, ThreadKey, WaitKind};
use super::thread_table::Schedule;
use crate::base::ids::{CallSite, Incarnation};
use crate::base::unwinding::{Dying, OnDrop};

/// The most calls into labsim that destructors may make while their thread unwinds.
const UNWINDING_STEPS_MAX: u32 = 100_000;

/// How often a killed thread may catch its unwinding before the run is abandoned. Code that catches panics in a loop
/// would go on for ever.
const REVIVAL_LIMIT: u32 = 1000;

/// Calls `f` while `std::thread::panicking()` is true, by running it in a destructor during a short unwinding.
fn while_panicking(f: impl FnMut()) {
    let _ = catch_unwind(AssertUnwindSafe(|| {
        let _call = OnDrop(f);
        resume_unwind(Box::new(Dying))
    }));
}

impl Core {
    /// Kills the threads of the node incarnation `incarnation`. Does not return if the caller is one of them.
    pub(crate) fn crash(&self, incarnation: Incarnation) {
        {
            let mut schedule = self.schedule.borrow_mut();
            let Schedule { slots, ready, paused, .. } = &mut *schedule;
            paused.retain(|paused| *paused != incarnation);
            for slot in slots.iter_mut() {
                if slot.status != Status::Free && slot.incarnation == Some(incarnation) {
                    slot.status = Status::Dying;
                    self.kills_pending.set(true);
                }
            }
            ready.retain(|slot| slots[slot as usize].status == Status::Ready);
            if self.config.record {
                schedule.pass_cause_to_dying(self.current.get(), incarnation);
            }
        }
        self.wake_visitors_of(incarnation);
        self.mix(u64::from(incarnation.number));
        self.countdown.set(1);
        if self.kills_pending.get() && !self.must_not_switch() {
            self.suspend();
        }
    }

    /// Unwinds every thread that is marked as dying, youngest first.
    #[inline]
    pub(super) fn unwind_dying_threads(&self) {
        if self.kills_pending.replace(false) {
            self.unwind_youngest_first();
        }
    }

    #[cold]
    fn unwind_youngest_first(&self) {
        let is_dying = |slot: u32| self.schedule.borrow().slots[slot as usize].status == Status::Dying;
        let returns = |slot: u32| self.schedule.borrow().slots[slot as usize].returns_if_killed;
        let mut threads = self.schedule.borrow().alive();
        while let Some(first) = threads.pop() {
            match (is_dying(first), returns(first)) {
                (false, _) => {}
                (true, false) => self.unwind(first),
                (true, true) => while_panicking(|| {
                    self.unwind(first);
                    while let Some(next) = threads.pop_if(|next| !is_dying(*next) || returns(*next)) {
                        if is_dying(next) {
                            self.unwind(next);
                        }
                    }
                }),
            }
        }
    }

    /// Unwinds the killed thread in `slot`. The caller is the scheduler's main loop, or another unwinding thread that
    /// needs a lock which this thread holds.
    fn unwind(&self, slot: u32) {
        let fiber = self.schedule.borrow_mut().slots[slot as usize].fiber.take();
        let Some(mut fiber) = fiber else {
            return; // It is being unwound already: this call is nested in that.
        };
        self.record_printed();
        let outer = (self.current.get(), self.dying.get(), self.next_due.get(), self.draws.get());
        self.current.set(slot);
        self.draws.set(self.schedule.borrow().slots[slot as usize].draws);
        self.dying.set(true);
        self.next_due.set(0); // Sends every `point` into its slow path.
        self.unwinding_steps.set(0);
        self.revivals.set(0);
        let ended = fiber.resume();
        self.record_printed();
        assert!(ended, "a dying thread was suspended again");
        self.finish(slot, fiber);
        self.current.set(outer.0);
        self.dying.set(outer.1);
        self.next_due.set(outer.2);
        self.draws.set(outer.3);
    }

    /// Returns the slot of a thread that holds the lock `serial`, and the source location at which it took the lock.
    pub(super) fn holder(&self, serial: u32) -> Option<(u32, CallSite)> {
        self.schedule.borrow().holders(serial).first().copied()
    }

    /// Unwinds the killed thread with the index `slot` ahead of its turn, because the running thread, itself being
    /// unwound, needs it to end. Does nothing if that thread was not killed, or is the running thread.
    fn unwind_out_of_turn(&self, slot: u32) {
        let is_dead = self.schedule.borrow().slots[slot as usize].status == Status::Dying;
        if self.dying.get() && is_dead && slot != self.current.get() {
            self.unwind(slot);
        }
    }

    /// Handles a thread that needs the lock with the id `serial` but cannot block, as in a destructor during unwinding.
    /// If killed threads hold the lock, it unwinds them, which frees it. Otherwise it ends the run, and does not
    /// return.
    #[cold]
    pub(crate) fn lock_while_unwinding(&self, serial: u32, place: CallSite) {
        let holders = self.schedule.borrow().holders(serial);
        for (holder, _) in &holders {
            // If the holder is dead too, unwinding it frees the lock.
            self.unwind_out_of_turn(*holder);
        }
        if holders.is_empty() || self.holder(serial).is_some() {
            self.refuse_to_wait(WaitKind::Lock(serial), place);
        }
    }

    /// Handles a thread that must wait for the thread with the id `serial` but cannot block, as in a destructor during
    /// unwinding. The wait is a join, or a wait for a one-time initialiser. If the awaited thread was killed, this
    /// unwinds it now. Otherwise it does not return, like [`lock_while_unwinding`](Self::lock_while_unwinding).
    #[cold]
    pub(crate) fn await_while_unwinding(&self, serial: u32, why: WaitKind, place: CallSite) {
        let slot = self.schedule.borrow().slot_of(serial);
        let Some(slot) = slot else { return };
        self.unwind_out_of_turn(slot);
        if self.schedule.borrow().slot_of(serial).is_some() {
            self.refuse_to_wait(why, place);
        }
    }

    /// Unwinds the threads that a killed thread has spawned in a `thread::scope`, before the data that they borrow is
    /// dropped. If one of them cannot be ended, it abandons the run and does not return.
    pub(crate) fn unwind_children(&self, children: &[ThreadKey], place: CallSite) {
        for child in children.iter().rev().filter(|child| !self.is_finished(**child)) {
            self.unwind_out_of_turn(child.slot);
            if !self.is_finished(*child) {
                // This thread is unwound because the child, itself being unwound, needs a lock of
                // it. The child may still use what this thread's frame owns.
                let name = self.schedule.borrow().name(child.slot);
                self.abandon(&format!("was unwound while its scoped thread `{name}` was still running"), place);
            }
        }
    }

    /// True if the scheduler must not switch threads now, because the running thread is unwinding or runs an observer
    /// callback.
    #[inline]
    pub(crate) fn must_not_switch(&self) -> bool {
        self.dying.get() || self.observing.get() || std::thread::panicking() && !self.config.rules.caught_panics
    }

    /// Sets whether the running thread is calling a node's code directly from outside the node (`node::visit`). Returns
    /// the previous value.
    pub(crate) fn set_visiting(&self, visits: bool) -> bool {
        let mut schedule = self.schedule.borrow_mut();
        std::mem::replace(&mut schedule.slots[self.current.get() as usize].visits, visits)
    }

    /// Returns the node incarnation whose code the running thread is calling directly, inside `Node::visit`. Returns
    /// None outside of such a call.
    pub(crate) fn host(&self) -> Option<Incarnation> {
        self.schedule.try_borrow().ok()?.slots.get(self.current.get() as usize)?.host
    }

    /// Sets the node incarnation whose code the running thread is calling directly (`Node::visit`), so that the threads
    /// it spawns belong to that node. Returns the previous value.
    pub(crate) fn set_host(&self, host: Option<Incarnation>) -> Option<Incarnation> {
        self.record_printed();
        std::mem::replace(&mut self.schedule.borrow_mut().slots[self.current.get() as usize].host, host)
    }

    /// True if the running thread is in a direct call into a node's code (`node::visit`) that may be aborted now by
    /// unwinding. It may not while the thread already unwinds, or runs an observer callback.
    pub(crate) fn may_end_visit(&self) -> bool {
        !self.must_not_switch() && self.schedule.borrow().slots[self.current.get() as usize].visits
    }

    /// True if releasing a lock may now call its observer, the callback that inspects the protected data. That is not
    /// allowed while the thread unwinds, or inside another observer.
    #[inline]
    pub(crate) fn may_observe(&self) -> bool {
        !self.must_not_switch() && !self.is_unwinding()
    }

    /// Runs an observer callback, and lets no other thread run until it has returned.
    pub(crate) fn observe<R>(&self, observer: impl FnOnce() -> R) -> R {
        let outer = self.observing.replace(true);
        let _restore = OnDrop(|| self.observing.set(outer));
        observer()
    }

    /// Applies what a lock's observer callback has done, once the lock is released. If the callback has failed the run,
    /// or has crashed or paused a node, the running thread stops or is suspended here.
    pub(crate) fn settle_observed(&self, place: CallSite) {
        if self.must_not_switch() {
            return;
        }
        if self.stopping.get() {
            self.stop_here(place);
        }
        if self.kills_pending.get() {
            self.suspend();
        }
        self.stay_while_paused(place);
    }

    /// Counts a call into labsim from a destructor of an unwinding thread, and abandons the run after too many. No
    /// other limit would end a loop in such a destructor.
    #[cold]
    pub(super) fn count_unwinding(&self, place: CallSite) {
        if self.observing.get() && !self.dying.get() && !std::thread::panicking() {
            return;
        }
        self.unwinding_steps.set(self.unwinding_steps.get() + 1);
        if self.unwinding_steps.get() > UNWINDING_STEPS_MAX {
            self.abandon("kept spinning in a destructor during unwinding", place);
        }
    }

    /// True if the running thread was killed, so the labsim call that one of its destructors makes at `place` must have
    /// no effect. If the thread has instead caught its unwinding with `catch_unwind`, this unwinds it again.
    #[inline]
    pub(crate) fn is_muted(&self, place: CallSite) -> bool {
        if self.dying.get() {
            self.throw_if_revived(place);
            self.count_unwinding(place);
        }
        self.dying.get()
    }

    /// Unwinds a killed thread again if it has caught its unwinding with `catch_unwind` and runs on. Abandons the run
    /// if the thread keeps doing that.
    #[cold]
    pub(super) fn throw_if_revived(&self, place: CallSite) {
        if self.dying.get() && !std::thread::panicking() {
            self.revivals.set(self.revivals.get() + 1);
            if self.revivals.get() > REVIVAL_LIMIT {
                self.abandon(
                    "keeps catching the panic that should terminate it; after `catch_unwind`, call `resume_unwind`",
                    place,
                );
            }
            self.throw();
        }
    }

    /// Ends the running thread, which was killed, by unwinding its stack. Does nothing if the OS thread is already
    /// panicking, because the thread can then simply return from its body.
    pub(super) fn throw_unless_panicking(&self) {
        if !std::thread::panicking() {
            self.throw();
        }
    }

    /// Ends the running thread, which was killed, by unwinding its stack with the `Dying` payload.
    #[inline(always)]
    pub(super) fn throw(&self) -> ! {
        resume_unwind(Box::new(Dying))
    }

    /// Ends the run because the running thread tries to block where no other thread can run. In an observer callback it
    /// panics, and in a destructor during unwinding it abandons the run. `why` says what the thread would wait for.
    #[cold]
    pub(super) fn refuse_to_wait(&self, why: WaitKind, place: CallSite) -> ! {
        self.throw_if_revived(place);
        if self.observing.get() && !self.dying.get() && !std::thread::panicking() {
            panic!(
                "an observer or a listener blocked at {place}; it must not block, because no other thread can run \
                 until it returns"
            );
        }
        let what = match why {
            WaitKind::Lock(serial) => match self.holder(serial) {
                Some((holder, taken)) => {
                    let name = self.schedule.borrow().name(holder);
                    format!("blocked in a destructor on the lock that thread `{name}` took at {taken}")
                }
                None => "blocked in a destructor on a held lock".to_owned(),
            },
            WaitKind::Condvar | WaitKind::Condition => "waited in a destructor for a Condvar notification".to_owned(),
            WaitKind::Once(_) => "waited in a destructor for another thread's initializer".to_owned(),
            WaitKind::Join(_) => "waited in a destructor for a thread to finish".to_owned(),
            _ => "blocked in a destructor".to_owned(),
        };
        self.abandon(&format!("{what} (during unwinding)"), place);
    }
}
