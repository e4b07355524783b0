//! Which world the calling thread runs in: one thread-local read.
//!
//! There are three. *Simulated*: a coroutine under a seeded scheduler.
//! *Real*: an OS thread that belongs to a world of nodes and links, in real
//! time. *Outside*: any other thread of the program, for which the facade is
//! parking_lot, crossbeam-channel and std and nothing more. The choice is made at
//! run time, so that one build of a student's code runs in all three.
//!
//! The engines set it, and `dispatch` goes by it.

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
