//! The OS threads that simulations run on.
//!
//! A run needs an OS thread other than its caller's, since it may never return. That thread must be as good as new:
//! see `base/leftovers.rs`. To start one costs more than most small runs do. So each caller keeps a *worker* for as long
//! as the runs leave nothing on it, and gives it a whole sweep at once.
//!
//! Boundary: hands runs over, and waits for the outcome. One run is in `schedule.rs`.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::time::Duration;

use super::core::Core;
use super::current::within;
use super::signals;
use super::signals::OsThread;
use super::watchdog::{self, Ended, Fate};
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::leftovers::Block;
use crate::base::outcome::Outcome;
use crate::base::{load, unwinding};

/// Runs to be made in turn, one at least.
pub(crate) type Runs = Box<dyn Iterator<Item = (Config, Box<dyn FnOnce() + Send>)> + Send>;

/// Runs, and the ids of those that they are nested in.
type Job = (Runs, Vec<u32>);

/// The caller's ends. The OS thread ends when they are dropped.
struct Worker {
    jobs: mpsc::SyncSender<Job>,
    outcomes: mpsc::Receiver<(Fate, Outcome<()>)>,
    gone: mpsc::Receiver<()>,
}

thread_local! {
    /// Not shared between callers: a thread prints into the captured output of the test that has started it.
    static WORKER: Cell<Option<Worker>> = const { Cell::new(None) };
    /// The last thread-local that a worker drops: they are dropped in the reverse order of their first use.
    static LAST_TO_GO: Cell<Option<mpsc::Sender<()>>> = const { Cell::new(None) };
}

/// Makes runs until one fails or leaves something behind, and returns the outcome of the last one. What is left
/// behind has `patience` to be dropped.
pub(super) fn run_on_worker(runs: Runs, outer: Vec<u32>, patience: Duration) -> Outcome<()> {
    const LOST: &str = "the scheduler itself failed; see above";
    let worker = WORKER.try_with(Cell::take).ok().flatten().unwrap_or_else(Worker::start);
    worker.jobs.send((runs, outer)).expect(LOST);
    let (fate, mut outcome) = receive(&worker.outcomes).expect(LOST);
    if fate == Fate::Stays {
        let _ = WORKER.try_with(|kept| kept.set(Some(worker))); // Unless the caller is about to end.
    } else if fate == Fate::Ends && !is_gone(&worker.gone, patience) {
        outcome.abandoned = true;
        let message = "a thread-local value is dropped when the run is over, and its destructor does not end";
        let stuck = Failure::new(FailureKind::Stuck, message, outcome.elapsed, "unknown");
        outcome.result = outcome.result.and(Err(stuck));
    }
    outcome
}

impl Worker {
    fn start() -> Self {
        signals::install();
        watchdog::start_watchdog();
        let block = Block::of_this_program();
        // Bounded, so that they are allocated here. A run may be lost with the lock of its own thread's allocator held.
        let ((jobs, to_do), (ended, outcomes), (alive, gone)) =
            (mpsc::sync_channel(1), mpsc::sync_channel(1), mpsc::channel());
        let work = move || {
            LAST_TO_GO.set(Some(alive));
            let _stack = signals::AlternateStack::install();
            // What this thread itself will need must be there before its thread-locals count as new.
            let unused = mpsc::sync_channel::<()>(0);
            let _ = unused.1.recv_timeout(Duration::ZERO);
            let (thread, new) = (OsThread::current(), block.and_then(Block::read));
            let is_as_new = || new.is_some() && block.and_then(Block::read) == new;
            while let Some((fate, outcome)) = receive(&to_do).and_then(|job| do_job(job, thread, &is_as_new, &ended)) {
                if ended.send((fate, outcome)).is_err() || fate != Fate::Stays {
                    break;
                }
            }
        };
        std::thread::Builder::new().name("simulation".to_owned()).spawn(work).expect(load::REFUSED);
        Self { jobs, outcomes, gone }
    }
}

/// To fall asleep and be woken costs more than a small run takes. So this yields a few times first.
fn receive<T>(from: &mpsc::Receiver<T>) -> Option<T> {
    const YIELDS: usize = 32;
    let look = || from.try_recv().map_err(|_| std::thread::yield_now()).ok();
    (0..YIELDS).find_map(|_| look()).or_else(|| from.recv().ok())
}

/// `None` if the watchdog has sent an outcome.
fn do_job(
    (runs, outer): Job,
    thread: OsThread,
    is_as_new: &dyn Fn() -> bool,
    ended: &Ended,
) -> Option<(Fate, Outcome<()>)> {
    let mut last = None;
    for (config, body) in runs {
        let outcome = run_one(&Core::new(config, outer.clone(), thread, ended.clone()), body)?;
        if !is_as_new() {
            return Some((Fate::Ends, outcome));
        }
        let outcome = last.insert(outcome);
        if outcome.result.is_err() || outcome.abandoned {
            break;
        }
    }
    last.map(|outcome| (Fate::Stays, outcome))
}

fn run_one(core: &Core, body: Box<dyn FnOnce() + Send>) -> Option<Outcome<()>> {
    if let Err(payload) = within(core, || catch_unwind(AssertUnwindSafe(|| core.run(body)))) {
        core.report_own_panic(&unwinding::message(payload.as_ref()));
    }
    core.pulse.end();
    core.take_outcome(Fate::Ends)
}

/// Waits until a run's OS thread has dropped its thread-locals. False if that takes longer than
/// `timeout`: a student's destructor may do anything.
fn is_gone(gone: &mpsc::Receiver<()>, timeout: Duration) -> bool {
    while load::receive(gone, timeout) == Err(mpsc::RecvTimeoutError::Timeout) {
        if !watchdog::is_traced() {
            return false;
        }
    }
    true
}
