//! Notices Ctrl-C and SIGTERM, so that the grader ends its children and removes their files before it exits.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use signal_hook::consts::{SIGINT, SIGTERM};

/// The number of the signal that has arrived, or 0.
static SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// Lets the two signals set a flag from now on. If that fails, they end the process, which loses no finished grade.
pub(crate) fn note_signals() {
    for signal in [SIGINT, SIGTERM] {
        let _ = signal_hook::flag::register_usize(signal, SIGNAL.clone(), signal as usize);
    }
}

/// Returns the exit code for the signal that has arrived, as a shell would report it.
pub(crate) fn interrupted() -> Option<u8> {
    let signal = SIGNAL.load(Ordering::Relaxed);
    (signal > 0).then(|| 128 + signal as u8)
}
