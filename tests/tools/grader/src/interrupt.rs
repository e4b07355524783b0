//! Catches Ctrl-C and SIGTERM so that the grader can stop its child processes and delete their files before exiting.

use std::sync::LazyLock;

use plumbing::signals::{STOP, Signals};

static SIGNALS: LazyLock<Signals> = LazyLock::new(Signals::default);

/// Installs the signal handlers. Failure is ignored: a signal then kills the process, but finished grades are saved.
pub(crate) fn note_signals() {
    let _ = SIGNALS.note(STOP);
}

/// Returns the exit code for the signal that interrupted grading, if any.
pub(crate) fn interrupted() -> Option<u8> {
    SIGNALS.exit_code()
}
