//! Ends the process after a *fatal* run: one that the process cannot survive, such as one that calls `process::exit`.
//!
//! The code that started the run gets some seconds to report the failure, and ends the process with
//! [`exit`]. If it does not, the watchdog does: that code may itself wait for a lock that the stopped
//! thread holds.

use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use parking_lot::Mutex;

use super::signals;
use super::watchdog::is_traced;
use crate::base::failure::Failure;

/// How long the process may go on after a fatal run. See [`Outcome::fatal`](crate::Outcome::fatal).
const END_WITHIN: Duration = Duration::from_secs(5);

/// The report of the first run that the process cannot survive, and the time left until the watchdog ends the process.
/// The report is printed if the code that started the run does not report the failure in that time.
static FATAL: Mutex<Option<(String, Duration)>> = Mutex::new(None);

/// Releases the simulated thread that waits inside `process::exit`. `Some(code)` replaces its exit code.
static LEAVING: Mutex<Option<Sender<Option<i32>>>> = Mutex::new(None);

/// Ends the process with `code`, even if a simulated thread is about to end it.
///
/// Only one thread can end a process: once a simulated one has called
/// `process::exit` (see [`Outcome::fatal`](crate::Outcome::fatal)), std blocks all
/// others that call it. This function lets the simulated one go on, with this code.
pub fn exit(code: i32) -> ! {
    let leaving = LEAVING.lock().clone();
    if let Some(leaving) = leaving {
        let _ = leaving.send(Some(code)); // If it has gone already, the process ends.
        park_for_ever();
    }
    std::process::exit(code)
}

/// Registers that a simulated thread is about to end the process. Returns the channel that tells it when it may.
pub(super) fn leave() -> Receiver<Option<i32>> {
    let (may_go_tx, may_go_rx) = mpsc::channel();
    *LEAVING.lock() = Some(may_go_tx);
    may_go_rx
}

/// Starts the countdown to the process's exit, after a run that the process cannot survive. Only the first call counts.
pub(super) fn note_fatal(failure: Option<&Failure>) {
    let report = failure.map(ToString::to_string).unwrap_or_default();
    FATAL.lock().get_or_insert((report, END_WITHIN));
}

/// Subtracts `time` from the countdown to the process's exit, if `note_fatal` has started it. Ends the process at zero.
pub(super) fn pass(time: Duration) {
    let mut fatal = FATAL.lock();
    let Some((report, left)) = &mut *fatal else { return };
    *left = left.saturating_sub(time);
    if !left.is_zero() {
        return;
    }
    if let Some(leaving) = &*LEAVING.lock() {
        let _ = leaving.send(None);
    } else if !is_traced() {
        signals::end_at_once(&format!("{report}\nand the process could not go on after that\n"), 101);
    }
}

/// Parks the calling OS thread for ever, for when it can neither continue nor end.
pub(super) fn park_for_ever() -> ! {
    loop {
        std::thread::park();
    }
}
