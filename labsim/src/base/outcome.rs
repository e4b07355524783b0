//! Defines `Outcome`: the result of a simulation run, with its statistics and logs.

use std::any::Any;
use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::event::Record;
use super::failure::Failure;
use super::note::Note;

/// The result of a simulation run, with its statistics and logs.
#[derive(Debug)]
pub struct Outcome<T> {
    /// The value that the run's main closure returned, or the first thing that went wrong.
    pub result: Result<T, Failure>,
    /// The seed that reproduces the run.
    pub seed: u64,
    /// The duration of the run, in virtual time, or in real time for a run on OS threads.
    pub elapsed: Duration,
    /// The number of steps (operations that labsim sees, such as taking a lock) of all threads together.
    pub steps: u64,
    /// The number of timers that expired while a thread waited for them.
    pub timer_events: u64,
    /// The number of threads that were started.
    pub threads: u64,
    /// A hash of the run's thread switches, times and random draws. Two runs of a seed with equal hashes were the same.
    /// It is 0 for a run on OS threads.
    pub hash: u64,
    /// The CPU time of the simulation, with the simulations that it has started. For a run on OS threads, it is the CPU
    /// time of the whole process during the run.
    pub cpu: Duration,
    /// True if labsim had to give up the run's OS thread, because a simulated thread could not be unwound. That happens
    /// in the middle of a destructor, for example, and a nested run counts too. The OS thread then sleeps for ever, and
    /// may hold the lock on std's panic hook, so setting another hook would hang. Start as few further runs in this
    /// process as you can.
    pub abandoned: bool,
    /// True if the run has left the process unusable, so the caller must report the failure and call
    /// [`exit`](crate::exit). It must not allocate or lock stdout or stderr meanwhile. If it does not exit, the process
    /// ends by itself after five seconds. The cause is unsafe code that may have written anywhere, or an abandoned
    /// thread that will end or exhaust the process, or holds the lock of the allocator or of a standard stream.
    pub fatal: bool,
    /// The most recent lines that the run's threads have logged with [`note!`](crate::note!).
    pub notes: Vec<Note>,
    /// The run's thread switches, if [`Config::trace`](crate::Config::trace) asked for them.
    pub trace: Trace,
    /// The run's events and their causes, if [`Config::record`](crate::Config::record) asked for them.
    pub record: Record,
}

impl<T: Send + 'static> Outcome<T> {
    /// Runs the test closure `body` by means of `run`, which starts a simulation or a run on OS threads. Returns that
    /// run's outcome, with `body`'s return value as its result. If `body` panics, `report` is called with the panic's
    /// payload.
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

/// The list of a run's thread switches, for comparing two runs of one seed.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Trace {
    /// Each switch to a thread.
    pub steps: Vec<TraceStep>,
    /// The names of the threads, in the order in which they were started.
    pub threads: Vec<Cow<'static, str>>,
}

impl Trace {
    /// Returns the name of a thread by its number. Threads are numbered from 1, in the order in which they were
    /// started.
    pub fn name(&self, number: u32) -> &str {
        let at = (number as usize).checked_sub(1);
        at.and_then(|at| self.threads.get(at)).map_or("unknown", |name| name)
    }
}

/// One switch to a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TraceStep {
    /// The hash of the run's history up to this thread switch, which shows where two runs diverge.
    pub hash: u64,
    /// The virtual time of the switch, in nanoseconds.
    pub nanos: u64,
    /// The number of the resumed thread. Threads are numbered from 1, in the order in which they were started.
    pub thread: u32,
    /// The place where the thread resumes, or where it was spawned.
    pub place: &'static Location<'static>,
}
