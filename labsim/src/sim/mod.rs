//! The simulation: threads as fibers, a scheduler, a clock, crashes.
//!
//! One simulation runs on one fresh OS thread, and its state is that thread's:
//! [`with`] finds it without an argument, which is how a student's
//! `Mutex::lock` reaches the scheduler. It is fresh because std and rand cache
//! things per OS thread (the keys of every `HashMap`, for one), and what one run
//! left behind must not reach the next. The crate's README explains the parts, and
//! names their files.
//!
//! Boundary: knows threads, time and nodes. Knows no links, disks or messages.

// What signal handlers and the C library's functions call is not used on every system.
#![cfg_attr(not(all(target_os = "linux", target_env = "gnu")), allow(dead_code))]

use std::any::Any;
use std::cell::OnceCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;

use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode, set_mode};
use crate::base::outcome::Outcome;
use crate::base::unwinding;
use crate::load;

mod at_failure;
mod busy;
mod causes;
mod core;
mod crash;
mod ending;
mod fiber;
mod nested;
mod order;
mod pause;
mod schedule;
#[cfg(unix)]
mod signals;
#[cfg(not(unix))]
#[path = "no_signals.rs"]
mod signals;
mod spawn;
mod stuck;
mod table;
mod threads;
mod trap;
mod wait;
mod waiters;
mod watchdog;

pub(crate) use self::causes::Causes;
pub(crate) use self::core::{Core, Home, Why};
pub use self::ending::exit;
pub(crate) use self::spawn::NewThread;
pub(crate) use self::table::ThreadKey;
pub(crate) use self::waiters::{WaitList, Waiter};

thread_local! {
    /// The simulation that this OS thread was made for.
    static CORE: OnceCell<Core> = const { OnceCell::new() };
}

/// Runs `f` on the simulation of this OS thread.
///
/// `f` may suspend the calling fiber: the core stays where it is for as long as
/// its OS thread lives.
#[inline]
pub(crate) fn with<R>(f: impl FnOnce(&Core) -> R) -> R {
    CORE.with(|core| f(core.get().expect("this OS thread runs a simulation")))
}

/// As [`with`], for objects that belong to a simulation. Panics if the calling thread is in none.
#[inline]
pub(crate) fn inside<R>(place: CallSite, f: impl FnOnce(&Core) -> R) -> R {
    if mode() != Mode::Simulated {
        panic!("an object that belongs to a simulation was used outside of it, at {place}");
    }
    with(f)
}

pub(crate) fn simulate<T: Send + 'static>(
    config: Config,
    body: Box<dyn FnOnce() -> T + Send>,
    place: CallSite,
) -> Outcome<T> {
    let is_nested = mode() == Mode::Simulated;
    let report = move |payload: &(dyn Any + Send)| with(|core| core.report_silent_panic(payload, place));
    Outcome::of(body, report, |body| nested::run_inside(place, || run(config, body, is_nested)))
}

thread_local! {
    /// The last thread-local that a run's OS thread drops: they are dropped in the reverse order of
    /// their first use.
    static LAST_TO_GO: std::cell::Cell<Option<mpsc::Sender<()>>> = const { std::cell::Cell::new(None) };
}

/// Waits until a run's OS thread has dropped its thread-locals. False if that takes longer than
/// `timeout`: a student's destructor may do anything.
fn is_gone(gone: &mpsc::Receiver<()>, timeout: std::time::Duration) -> bool {
    while load::receive(gone, timeout) == Err(mpsc::RecvTimeoutError::Timeout) {
        if !watchdog::is_traced() {
            return false;
        }
    }
    true
}

fn run(config: Config, body: Box<dyn FnOnce() + Send>, is_nested: bool) -> Outcome<()> {
    signals::install();
    watchdog::start_watchdog();
    let (seed, patience) = (config.seed, config.stall_limit);
    let (ended_tx, ended_rx) = mpsc::channel();
    let (gone_tx, gone_rx) = mpsc::channel::<()>();
    std::thread::Builder::new()
        .name(format!("seed {seed}"))
        .spawn(move || {
            // Used first, so that it is dropped last.
            LAST_TO_GO.set(Some(gone_tx));
            let _stack = signals::AlternateStack::install();
            CORE.with(|core| {
                let core = core.get_or_init(|| Core::new(config, ended_tx));
                let ran = catch_unwind(AssertUnwindSafe(|| core.run(body)));
                set_mode(Mode::Outside);
                if let Err(payload) = ran {
                    // The scheduler itself failed: a bug of this crate, or a limit of the configuration
                    // that does not allow the first thread.
                    core.send_failure(&unwinding::message(payload.as_ref()));
                }
                core.pulse.end();
            });
        })
        .expect(load::REFUSED);

    let (fate, mut outcome) =
        ended_rx.recv().unwrap_or_else(|_| panic!("the scheduler itself failed under seed {seed}; see above"));
    // A simulation that had to be stopped in the middle of a destructor never
    // returns, and its OS thread sleeps for ever. All others are done now.
    if fate == watchdog::Fate::Ends && !is_gone(&gone_rx, patience) {
        outcome.abandoned = true;
        let message = "a thread-local value is dropped when the run is over, and its destructor does not end";
        let stuck = Failure::new(FailureKind::Stuck, message, outcome.elapsed, "unknown");
        outcome.result = outcome.result.and(Err(stuck));
    }
    outcome.result = outcome.result.map_err(|failure| failure.resolved(is_nested));
    // Only now is a place known that had to be read off a stack.
    if let Err(failure) = &outcome.result
        && let Some(event) = outcome.record.events.iter_mut().rfind(|event| event.kind == "fail")
    {
        event.fields.push(("place", failure.place.clone().into()));
    }
    outcome
}
