//! Ends the process after a *fatal* run: one that the process cannot survive, such as one that calls `process::exit`.
//!
//! The code that started the run has a few seconds to report the failure and call [`exit`]. After that, the watchdog
//! ends the process, because the reporting code may be blocked on a lock that the stopped thread holds.

use std::sync::OnceLock;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use parking_lot::Mutex;

use super::signals;
use crate::base::failure::Failure;
use crate::sim::watchdog::is_traced;

/// How long the process may keep running after a fatal run before the watchdog ends it. See
/// [`Outcome::fatal`](crate::Outcome::fatal).
const END_WITHIN: Duration = Duration::from_secs(5);

/// The first fatal run's failure message, and the time left until the watchdog prints it and ends the process.
static FATAL: Mutex<Option<(String, Duration)>> = Mutex::new(None);

/// Releases a simulated thread that is waiting inside `process::exit` for its failure to be reported. Sending
/// `Some(code)` overrides the thread's exit code, and sending `None` keeps it.
static EXIT_PERMISSION: Mutex<Option<Sender<Option<i32>>>> = Mutex::new(None);

type FatalListener = Box<dyn Fn(&Failure) + Send + Sync>;

static FATAL_LISTENER: OnceLock<FatalListener> = OnceLock::new();

/// Calls `listener` with the failure of each [fatal](crate::Outcome::fatal) run, on the thread that detects it.
///
/// The thread that started the run may never get to report that failure. If the run has stopped inside the memory
/// allocator, for example, any later allocation may block. Only the first call in a process has an effect.
#[doc(hidden)]
pub fn on_fatal_failure(listener: impl Fn(&Failure) + Send + Sync + 'static) {
    FATAL_LISTENER.get_or_init(|| Box::new(listener));
}

/// Ends the process with the exit code `code`. Unlike `std::process::exit`, it also works after a simulated thread has
/// called `process::exit`.
///
/// Only one thread can exit a process. Once a simulated thread has called `process::exit` (see
/// [`Outcome::fatal`](crate::Outcome::fatal)), std blocks all other callers. In that case, this function lets the
/// simulated thread finish exiting with `code`.
pub fn exit(code: i32) -> ! {
    let permission = EXIT_PERMISSION.lock().clone();
    if let Some(permission) = permission {
        let _ = permission.send(Some(code)); // If the receiver is gone, the process is already exiting.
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

/// Starts the countdown after a fatal run. When it expires, the watchdog releases a thread that is waiting in
/// `process::exit`. If there is none, it prints `failure` and ends the process, unless a debugger is attached or the
/// watchdog is turned off. Later calls do not restart the countdown.
pub(in crate::sim) fn start_countdown(failure: Option<&Failure>) {
    let report = failure.map(ToString::to_string).unwrap_or_default();
    FATAL.lock().get_or_insert((report, END_WITHIN));
    if let Some((listener, failure)) = FATAL_LISTENER.get().zip(failure) {
        listener(failure);
    }
}

/// Subtracts `time` from the countdown and ends the process if it has expired. Does nothing unless a run was fatal.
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

/// Parks the calling OS thread forever. This is used when the thread can neither continue nor exit.
pub(in crate::sim) fn park_forever() -> ! {
    loop {
        std::thread::park();
    }
}
