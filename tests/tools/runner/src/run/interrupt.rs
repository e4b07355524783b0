//! Handles Ctrl-C. The first signal stops the test runs, whose results so far are reported. The second ends the
//! process.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

/// The signals that ask a process to end: Ctrl-C sends SIGINT, and `kill` and job schedulers send SIGTERM.
const SIGNALS: [i32; 2] = [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM];

/// The exit code to use because a signal has arrived, or 0 if none has.
static EXIT_CODE: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// Installs the signal handlers: the first SIGINT or SIGTERM is only recorded, and the second ends the process.
pub fn note_signals() -> std::io::Result<()> {
    let is_second = Arc::new(AtomicBool::new(false));
    for signal in SIGNALS {
        let code = 128 + signal; // As a shell reports a process that a signal has ended.
        // In this order: the first signal finds it unset.
        signal_hook::flag::register_conditional_shutdown(signal, code, Arc::clone(&is_second))?;
        signal_hook::flag::register(signal, Arc::clone(&is_second))?;
        signal_hook::flag::register_usize(signal, Arc::clone(&EXIT_CODE), code.unsigned_abs() as usize)?;
    }
    Ok(())
}

/// Returns the code with which to exit if SIGINT (Ctrl-C) or SIGTERM has arrived, or `None` if neither has.
pub fn interrupted() -> Option<u8> {
    u8::try_from(EXIT_CODE.load(Ordering::Relaxed)).ok().filter(|code| *code != 0)
}

/// Forgets a SIGINT or SIGTERM that has arrived, so that worker pools can run tests again, and returns its exit code. A
/// second signal still ends the process.
pub(super) fn take_signal() -> Option<u8> {
    interrupted().inspect(|_| EXIT_CODE.store(0, Ordering::Relaxed))
}
