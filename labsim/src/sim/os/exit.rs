//! Ends the process after a *fatal* run: one that the process cannot survive, such as one that calls `process::exit`.
//!
//! The code that started the run gets some seconds to report the failure, and ends the process with
//! [`exit`]. If it does not, the watchdog does: that code may itself wait for a lock that the stopped
//! thread holds.

use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use parking_lot::Mutex;

use super::signals;
use crate::base::failure::Failure;
use crate::sim::watchdog::is_traced;

/// How long the process may live on after a run that it cannot survive, such as one that called `process::exit`. Then
/// the watchdog ends the process. See [`Outcome::fatal`](crate::Outcome::fatal).
const END_WITHIN: Duration = Duration::from_secs(5);

/// The pending exit after the first run that the process cannot survive: that run's failure message, and the time left
/// until the watchdog ends the process. The watchdog prints the message if the code that started the run has not ended
/// the process by then.
static FATAL: Mutex<Option<(String, Duration)>> = Mutex::new(None);

/// The channel that lets a simulated thread go on with its call of `process::exit`, where it waits until its run's
/// failure is reported. Sending `Some(code)` replaces its exit code, and `None` keeps it.
static EXIT_PERMISSION: Mutex<Option<Sender<Option<i32>>>> = Mutex::new(None);

/// Ends the process with the exit code `code`. Unlike `std::process::exit`, it also works after a simulated thread has
/// called `process::exit`.
///
/// Only one thread can end a process: once a simulated one has called
/// `process::exit` (see [`Outcome::fatal`](crate::Outcome::fatal)), std blocks all
/// others that call it. This function lets the simulated one go on, with this code.
pub fn exit(code: i32) -> ! {
    let permission = EXIT_PERMISSION.lock().clone();
    if let Some(permission) = permission {
        let _ = permission.send(Some(code)); // If it has gone already, the process ends.
        park_forever();
    }
    std::process::exit(code)
}

/// Registers that a simulated thread has called `process::exit`. Returns the channel on which that thread waits for
/// permission to end the process.
pub(in crate::sim) fn register_exit_call() -> Receiver<Option<i32>> {
    let (sender, receiver) = mpsc::channel();
    *EXIT_PERMISSION.lock() = Some(sender);
    receiver
}

/// Starts a countdown at whose end the watchdog ends the process and prints `failure`. It is called after a run that
/// the process cannot survive. Later calls do not restart the countdown.
pub(in crate::sim) fn start_countdown(failure: Option<&Failure>) {
    let report = failure.map(ToString::to_string).unwrap_or_default();
    FATAL.lock().get_or_insert((report, END_WITHIN));
}

/// Advances by `time` the countdown that `start_countdown` starts after a run that the process cannot survive. Ends the
/// process when no time is left. Does nothing if there was no such run.
pub(in crate::sim) fn advance_countdown(time: Duration) {
    let mut fatal = FATAL.lock();
    let Some((report, left)) = &mut *fatal else { return };
    *left = left.saturating_sub(time);
    if !left.is_zero() {
        return;
    }
    if let Some(permission) = &*EXIT_PERMISSION.lock() {
        let _ = permission.send(None);
    } else if !is_traced() {
        signals::exit_immediately(&format!("{report}\nthe process could not continue after this failure\n"), 101);
    }
}

/// Parks the calling OS thread for ever, for when it can neither continue nor end.
pub(in crate::sim) fn park_forever() -> ! {
    loop {
        std::thread::park();
    }
}
