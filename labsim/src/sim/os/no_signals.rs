//! Stands in for `signals.rs` on systems without Unix signals. There, a stack overflow or an abort ends the process,
//! and the watchdog cannot get a thread's stack trace.

/// A stand-in for the handle of an OS thread. Without signals, it cannot be asked for a stack trace.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct OsThread {
    pub(in crate::sim) id: i32,
}

pub(super) fn install() {}

pub(super) fn exit_immediately(text: &str, code: i32) -> ! {
    eprint!("{text}");
    std::process::exit(code)
}

impl OsThread {
    pub(in crate::sim) fn current() -> Self {
        Self { id: 0 }
    }

    pub(in crate::sim) fn request_sample(&self) {}
}

/// An empty stand-in for the alternate signal stack, as this system has no signal handlers.
pub(super) struct AlternateStack;

impl AlternateStack {
    pub(super) fn install() -> Option<Self> {
        None
    }
}
