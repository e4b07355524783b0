//! A thread-local that says whether the calling thread runs in a simulation, in a real-time run, or outside of any run.
//!
//! There are three modes. A *simulated* thread is a coroutine under a seeded scheduler. A *real* thread is an OS thread
//! that belongs to a world of nodes and links, in real time. Any other thread is *outside*: for it, labsim's types are
//! those of parking_lot, crossbeam-channel and std and nothing more. The choice is made at run time, so that one build
//! of a student's code runs in all three modes.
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

#[inline]
pub(crate) fn mode() -> Mode {
    MODE.get()
}

pub(crate) fn set_mode(mode: Mode) {
    MODE.set(mode);
}
