//! Catches Ctrl-C and SIGTERM so that the grader can stop its child processes and delete their files before exiting.

use std::sync::LazyLock;

use plumbing::signals::{STOP, Signals};

static SIGNALS: LazyLock<Signals> = LazyLock::new(Signals::default);

/// Lets the two signals set a flag from now on. If that fails, they end the process, which loses no finished grade.
pub(crate) fn note_signals() {
    let _ = SIGNALS.note(STOP);
}

/// Returns the exit code for the signal that has arrived, as a shell would report it.
pub(crate) fn interrupted() -> Option<u8> {
    SIGNALS.exit_code()
}
