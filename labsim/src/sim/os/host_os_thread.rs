//! Runs each simulation on a new OS thread, and waits for its outcome.
//!
//! Each run gets a new OS thread. It cannot use its caller's, because it may never return. Nor can it use the thread of
//! an earlier run: std, rand and the program keep state in thread-locals, such as the keys of every `HashMap`, and
//! that state would make one run depend on another.
//!
//! See `scheduler_loop.rs` for the code that runs on this thread.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::time::Duration;

use super::signals::{self, OsThread};
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::outcome::Outcome;
use crate::base::{load, unwinding};
use crate::sim::core::Core;
use crate::sim::current_simulation::within;
use crate::sim::watchdog::{self, Fate, SHORT_RUN};

thread_local! {
    /// Tells the code that started a run when the run's OS thread has destroyed its thread-locals: dropping this sender
    /// closes a channel. It is the first thread-local to be set, so it is the last to be dropped.
    static DROPPED_LAST: Cell<Option<mpsc::Sender<()>>> = const { Cell::new(None) };
}

/// Runs one simulation on a new OS thread. `outer` contains the IDs of the runs that it is nested in.
pub(in crate::sim) fn run_on_new_thread(
    config: Config,
    outer: Vec<u32>,
    body: Box<dyn FnOnce() + Send>,
) -> Outcome<()> {
    signals::install();
    watchdog::start_watchdog();
    let exit_timeout = config.stall_limit;
    // Use a bounded channel so that its buffer is allocated up front. A run may be abandoned while its OS thread holds
    // an allocator lock.
    let (outcome_sender, outcomes) = mpsc::sync_channel(1);
    let (alive, gone) = mpsc::channel();
    let work = move || {
        DROPPED_LAST.set(Some(alive));
        let _stack = signals::AlternateStack::install();
        let outcome = run(&Core::new(config, outer, OsThread::current(), outcome_sender.clone()), body);
        if let Some(outcome) = outcome {
            let _ = outcome_sender.send((Fate::Ends, outcome));
        }
    };
    std::thread::Builder::new().name("simulation".to_owned()).spawn(work).expect(load::REFUSED);
    // Wait for the thread's exit first, so that a short run wakes this thread only once. An abandoned one never exits.
    let _ = gone.recv_timeout(SHORT_RUN);
    let (fate, mut outcome) = outcomes.recv().expect("the scheduler itself failed; see above");
    if fate != Fate::Ends {
        return outcome;
    }

    let has_exited = wait_for_thread_exit(&gone, exit_timeout);
    if !has_exited {
        outcome.abandoned = true;
        let message = "the destructor of a thread-local value did not return at the end of the run";
        let stuck = Failure::new(FailureKind::Stuck, message, outcome.elapsed, "unknown");
        outcome.result = outcome.result.and(Err(stuck));
    }
    outcome
}

/// Runs the simulation on this OS thread and returns its outcome, or `None` if the watchdog has sent that already.
fn run(core: &Core, body: Box<dyn FnOnce() + Send>) -> Option<Outcome<()>> {
    if let Err(payload) = within(core, || catch_unwind(AssertUnwindSafe(|| core.run(body)))) {
        core.report_own_panic(&unwinding::message(payload.as_ref()));
    }
    core.detectors.watchdog.end();
    core.take_outcome(Fate::Ends)
}

/// Waits until a finished run's OS thread has destroyed its thread-locals, which closes the channel `gone`. Returns
/// false if that takes longer than `timeout`, since a student's destructor may hang.
fn wait_for_thread_exit(gone: &mpsc::Receiver<()>, timeout: Duration) -> bool {
    while load::receive(gone, timeout) == Err(mpsc::RecvTimeoutError::Timeout) {
        if !watchdog::is_traced() {
            return false;
        }
    }
    true
}
