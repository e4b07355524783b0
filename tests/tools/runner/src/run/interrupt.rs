//! Handles Ctrl-C. The first signal stops the tests so that the results so far can be reported. A second signal
//! terminates the process.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};

use plumbing::signals::{STOP, Signals, exit_code_of};

static SIGNALS: LazyLock<Signals> = LazyLock::new(Signals::default);

/// Installs the signal handlers: the first SIGINT or SIGTERM is only recorded, and the second ends the process.
pub(crate) fn note_signals() -> std::io::Result<()> {
    let is_second = Arc::new(AtomicBool::new(false));
    for &signal in STOP {
        // The order matters: the first signal must check `is_second` before the next handler sets it.
        signal_hook::flag::register_conditional_shutdown(signal, exit_code_of(signal), Arc::clone(&is_second))?;
        signal_hook::flag::register(signal, Arc::clone(&is_second))?;
    }
    SIGNALS.note(STOP)
}

/// Returns the code with which to exit if SIGINT (Ctrl-C) or SIGTERM has arrived, or `None` if neither has.
pub(crate) fn interrupted() -> Option<u8> {
    SIGNALS.exit_code()
}

/// Clears a pending SIGINT or SIGTERM, so that worker pools can run tests again, and returns its exit code. A second
/// signal still ends the process.
pub(super) fn take_signal() -> Option<u8> {
    SIGNALS.take()
}
