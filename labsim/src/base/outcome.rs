//! Defines `Outcome`: the result of a simulation run, with its statistics and logs.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::event::Record;
use super::failure::Failure;
use super::note::Note;
use super::trace::Trace;

/// The result of a simulation run, with its statistics and logs.
#[derive(Debug)]
pub struct Outcome<T> {
    /// The value that the run's main closure returned, or the first thing that went wrong.
    pub result: Result<T, Failure>,
    /// The seed that reproduces the run.
    pub seed: u64,
    /// The duration of the run, in virtual time, or in real time for a run on OS threads.
    pub elapsed: Duration,
    /// The total number of simulator operations, such as acquiring a lock, across all threads.
    pub steps: u64,
    /// The number of timers that expired while a thread waited for them.
    pub timer_events: u64,
    /// The number of threads that were started.
    pub threads: u64,
    /// A hash of the run's thread switches, times and random draws. If two runs of the same seed have equal hashes,
    /// they behaved identically. The hash is 0 for a run on OS threads.
    pub hash: u64,
    /// The CPU time used by the simulation, including nested simulations. For a run on OS threads, this is the CPU time
    /// that the whole process used during the run.
    pub cpu: Duration,
    /// True if labsim had to abandon the OS thread of this run or of a nested run, because a simulated thread could not
    /// be unwound (for example, in the middle of a destructor). The OS thread then sleeps forever. It may hold the lock
    /// on std's panic hook, in which case setting another hook would hang. Start as few further runs in this process as
    /// possible.
    pub abandoned: bool,
    /// True if the run left the process unusable. The caller must report the failure and call [`exit`](crate::exit),
    /// without allocating memory or locking stdout or stderr. If the caller does not exit, the process ends
    /// automatically after five seconds.
    ///
    /// A run is fatal if unsafe code may have corrupted memory. It is also fatal if an abandoned thread is about to
    /// terminate the process or exhaust its resources, or holds the lock on the allocator or a standard stream.
    pub fatal: bool,
    /// The most recent lines that the run's threads have logged with [`note!`](crate::note!).
    pub notes: Vec<Note>,
    /// The run's thread switches, if [`Config::trace`](crate::Config::trace) is enabled.
    pub trace: Trace,
    /// The run's events and their causes, if [`Config::record`](crate::Config::record) is enabled.
    pub record: Record,
}

impl<T: Send + 'static> Outcome<T> {
    /// Passes the test closure `body` to `run`, which executes it in a simulation or on OS threads. Returns the outcome
    /// with `body`'s return value as the result. If `body` panics, `report` is called with the panic payload.
    pub(crate) fn of(
        body: Box<dyn FnOnce() -> T + Send>,
        report: impl FnOnce(&(dyn Any + Send)) + Send + 'static,
        run: impl FnOnce(Box<dyn FnOnce() + Send>) -> Outcome<()>,
    ) -> Self {
        let value = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&value);
        let outcome = run(Box::new(move || match catch_unwind(AssertUnwindSafe(body)) {
            Ok(result) => *slot.lock() = Some(result),
            Err(payload) => report(payload.as_ref()),
        }));
        let value = value.lock().take();
        Self {
            result: outcome.result.map(|()| value.expect("a body that does not return was reported")),
            seed: outcome.seed,
            elapsed: outcome.elapsed,
            steps: outcome.steps,
            timer_events: outcome.timer_events,
            threads: outcome.threads,
            hash: outcome.hash,
            cpu: outcome.cpu,
            abandoned: outcome.abandoned,
            fatal: outcome.fatal,
            notes: outcome.notes,
            trace: outcome.trace,
            record: outcome.record,
        }
    }
}
