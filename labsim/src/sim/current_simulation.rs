//! Lets a simulated thread or a signal handler find the simulation that runs on its OS thread.

use std::cell::Cell;
use std::mem::DropGuard;
use std::ptr::NonNull;

use super::core::Core;
use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::ids::CallSite;

thread_local! {
    static CORE: Cell<Option<NonNull<Core>>> = const { Cell::new(None) };
}

/// Makes `core` this OS thread's current simulation for the duration of `run`.
pub(super) fn within<R>(core: &Core, run: impl FnOnce() -> R) -> R {
    CORE.set(Some(NonNull::from(core)));
    set_mode(Mode::Simulated);
    let _leave = DropGuard::new((), |()| {
        set_mode(Mode::Outside);
        CORE.set(None);
    });
    run()
}

/// Runs `f` on the simulation of this OS thread. `f` may suspend the calling fiber.
#[inline(always)]
pub(crate) fn with<R>(f: impl FnOnce(&Core) -> R) -> R {
    let core = current();
    // SAFETY: the pointer is set only while `within` borrows the core on this OS thread, and `f` cannot retain the
    // reference. If `f` is suspended, only that core can resume it, and only inside `within`. Any fibers that remain
    // afterwards are leaked.
    f(unsafe { core.as_ref() })
}

// Not `#[inline]`, because a student's crate would compile the thread-local access with little optimization.
fn current() -> NonNull<Core> {
    CORE.get().expect("this OS thread runs a simulation")
}

/// Runs `f` on the calling thread's simulation. Outside a simulation, panics with a message that includes `place`.
#[inline]
pub(crate) fn inside<R>(place: CallSite, f: impl FnOnce(&Core) -> R) -> R {
    if mode() != Mode::Simulated {
        panic!("an object that belongs to a simulation was used outside of it, at {place}");
    }
    with(f)
}
