//! Restricts what destructors can do while their thread is unwinding, usually because it was killed (see `crash.rs`).
//!
//! A killed thread is *muted*: its destructors run, but a send fails, a spawn starts no thread, and a notification or
//! a disk write has no effect.
//!
//! Such a destructor cannot wait, because Rust counts panics per OS thread, which keeps the scheduler from switching to
//! a live thread. If the destructor needs a lock held by another killed thread, that thread is unwound first. The
//! destructor also must not panic, because Rust would abort the process. Breaking either rule *abandons* the run: the
//! outcome is reported immediately, and the run's OS thread sleeps forever.

use std::cell::Cell;

use super::core::Core;
use super::crash::Killed;
use super::slot::{Sharing, Status, ThreadKey, WaitKind};
use crate::base::ids::CallSite;

/// The maximum number of calls into labsim that destructors may make while their thread is unwinding.
const UNWINDING_CALLS_MAX: u32 = 100_000;

/// How many times a killed thread may catch the panic that terminates it before the run is abandoned. Without a limit,
/// code that catches panics in a loop would run forever.
const CATCHES_MAX: u32 = 1000;

/// Counters for detecting a thread that never finishes unwinding.
#[derive(Default)]
pub(super) struct UnwindingCounters {
    /// The number of calls into labsim that destructors have made.
    calls: Cell<u32>,
    /// The number of times that `catch_unwind` has stopped the killed thread from unwinding.
    catches: Cell<u32>,
}

impl UnwindingCounters {
    pub(super) fn reset(&self) {
        self.calls.set(0);
        self.catches.set(0);
    }
}

impl Core {
    /// Returns true if the running thread has been killed, in which case its call into labsim at `place` must have no
    /// effect. If the thread has stopped the unwinding with `catch_unwind`, this starts unwinding it again.
    #[inline]
    pub(crate) fn is_muted(&self, place: CallSite) -> bool {
        if self.is_dying() {
            self.unwind_again_if_caught(place);
            self.count_unwinding_call(place);
        }
        self.is_dying()
    }

    /// Unwinds a killed thread again if it has stopped the unwinding with `catch_unwind`. Abandons the run if the
    /// thread keeps doing that.
    #[cold]
    pub(super) fn unwind_again_if_caught(&self, place: CallSite) {
        if self.is_dying() && !std::thread::panicking() {
            self.kills.counters.catches.set(self.kills.counters.catches.get() + 1);
            if self.kills.counters.catches.get() > CATCHES_MAX {
                self.abandon(
                    "keeps catching the panic that should terminate it; after `catch_unwind`, call `resume_unwind`",
                    place,
                );
            }
            Killed.unwind();
        }
    }

    /// Counts a call into labsim from a destructor of an unwinding thread, and abandons the run after too many. No
    /// other limit would end a loop in such a destructor.
    #[cold]
    pub(super) fn count_unwinding_call(&self, place: CallSite) {
        if self.running.is_observing() && !self.is_dying() && !std::thread::panicking() {
            return;
        }
        self.kills.counters.calls.set(self.kills.counters.calls.get() + 1);
        if self.kills.counters.calls.get() > UNWINDING_CALLS_MAX {
            self.abandon("kept spinning in a destructor during unwinding", place);
        }
    }

    /// Handles a thread that needs the lock `serial` but cannot block, for example in a destructor during unwinding. If
    /// the lock is held by killed threads, unwinds them to release it. Otherwise, ends the run and does not return.
    #[cold]
    pub(crate) fn lock_while_unwinding(&self, serial: u32, place: CallSite) {
        let holders = self.threads.borrow().holders(serial);
        for (holder, _) in &holders {
            // If the holder has also been killed, unwinding it releases the lock.
            self.unwind_out_of_turn(*holder);
        }
        if holders.is_empty() || self.holder(serial).is_some() {
            self.reject_wait(WaitKind::Lock(serial, Sharing::Exclusive), place);
        }
    }

    /// Handles a thread that must wait for the thread with the ID `serial` but cannot block, as in a destructor during
    /// unwinding. The wait is a join, or a wait for a one-time initializer. If the awaited thread was killed, this
    /// unwinds it now. Otherwise it does not return, like [`lock_while_unwinding`](Self::lock_while_unwinding).
    #[cold]
    pub(crate) fn await_while_unwinding(&self, serial: u32, why: WaitKind, place: CallSite) {
        let slot = self.threads.borrow().slot_of(serial);
        let Some(slot) = slot else { return };
        self.unwind_out_of_turn(slot);
        if self.threads.borrow().slot_of(serial).is_some() {
            self.reject_wait(why, place);
        }
    }

    /// Unwinds the threads that a killed thread has spawned in a `thread::scope`, before the data that they borrow is
    /// dropped. If one of them cannot be ended, it abandons the run and does not return.
    pub(crate) fn unwind_children(&self, children: &[ThreadKey], place: CallSite) {
        for child in children.iter().rev().filter(|child| !self.is_finished(**child)) {
            self.unwind_out_of_turn(child.slot);
            if !self.is_finished(*child) {
                // This thread is being unwound early because the child, which is also unwinding, needs one of its
                // locks. Continuing would free data on this thread's stack that the child may still be using.
                let name = self.threads.borrow().name(child.slot);
                self.abandon(&format!("was unwound while its scoped thread `{name}` was still running"), place);
            }
        }
    }

    /// Unwinds the killed thread in `slot` early, because the running thread is also unwinding and has to wait for it.
    /// Does nothing if the thread in `slot` has not been killed or is the running thread.
    fn unwind_out_of_turn(&self, slot: u32) {
        let is_dead = self.threads.borrow().slots[slot as usize].status == Status::Dying;
        if self.is_dying() && is_dead && slot != self.running.slot() {
            self.unwind(slot);
        }
    }

    /// Handles an attempt to block at a time when no other thread may run. Panics in an observer callback, and abandons
    /// the run in a destructor during unwinding. `why` is what the thread would have waited for.
    #[cold]
    pub(super) fn reject_wait(&self, why: WaitKind, place: CallSite) -> ! {
        self.unwind_again_if_caught(place);
        if self.running.is_observing() && !self.is_dying() && !std::thread::panicking() {
            panic!(
                "an observer or a listener blocked at {place}; it must not block, because no other thread can run \
                 until it returns"
            );
        }
        let what = match why {
            WaitKind::Lock(serial, _) => match self.holder(serial) {
                Some((holder, taken)) => {
                    let name = self.threads.borrow().name(holder);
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
