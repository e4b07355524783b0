//! A thread-local that tracks whether the calling thread is in a simulation, in a real-time run, or outside any run.
//!
//! There are three modes. A *simulated* thread is a coroutine driven by a seeded scheduler. A *real* thread is an OS
//! thread that runs in real time in a world of nodes and links. Any other thread is *outside*, where labsim's types
//! behave just like their counterparts in parking_lot, crossbeam-channel and std. The mode is selected at run time, so
//! the same build of a student's code works in all three.
//!
//! `sim` and `real` set the mode, and `dispatch` reads it.

use std::cell::Cell;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mode {
    Outside,
    Simulated,
    Real,
}

thread_local! {
    static MODE: Cell<Mode> = const { Cell::new(Mode::Outside) };
}

// Not `#[inline]`, because a student's crate would compile the thread-local access with little optimization.
pub(crate) fn mode() -> Mode {
    MODE.get()
}

pub(crate) fn set_mode(mode: Mode) {
    MODE.set(mode);
}
