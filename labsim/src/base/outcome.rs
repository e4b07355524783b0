//! The outcome of a run.

use std::any::Any;
use std::borrow::Cow;
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::event::Record;
use super::failure::Failure;
use super::note::Note;

/// The result of a run.
#[derive(Debug)]
pub struct Outcome<T> {
    /// What the body returned, or the first thing that went wrong.
    pub result: Result<T, Failure>,
    /// The seed that reproduces the run.
    pub seed: u64,
    /// The duration of the run: virtual time, or the machine's time in a real world.
    pub elapsed: Duration,
    /// The number of steps that all threads have taken together.
    pub steps: u64,
    /// The number of timers that came due for a waiting thread.
    pub timer_events: u64,
    /// The number of threads that were started.
    pub threads: u64,
    /// A digest of every (thread, clock, draw) of the run. Equal hashes of
    /// equal seeds mean that the runs were the same. 0 in a real world.
    pub hash: u64,
    /// CPU time of the simulation's OS thread and of the simulations that it has started; in a real
    /// world, of the whole process meanwhile.
    pub cpu: Duration,
    /// True if the run, or a run that it started, had to be ended in the middle of a destructor. Its OS thread sleeps
    /// for ever, and may hold the lock on std's panic hook, so setting another hook would wait for ever too. Make as
    /// few further runs in this process as you can.
    pub abandoned: bool,
    /// True if the process cannot go on. The abandoned thread will end or exhaust the process, or sleeps with the lock
    /// of the allocator or of a standard stream, or its unsafe code may have written anywhere. Report the failure
    /// without those locks, and call [`exit`](crate::exit). After five seconds the process ends by itself.
    pub fatal: bool,
    /// The last notes (see [`note!`](crate::note!)).
    pub notes: Vec<Note>,
    /// What each step did, if [`Config::trace`](crate::Config::trace) asked for it.
    pub trace: Trace,
    /// What happened, if [`Config::record`](crate::Config::record) asked for it.
    pub record: Record,
}

impl<T: Send + 'static> Outcome<T> {
    /// Has `run` execute `body`, and puts the body's result into the outcome. `report` receives the payload if the body
    /// panics.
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

/// What each step of a run did, for comparing two runs of one seed.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Trace {
    /// Each switch to a thread.
    pub steps: Vec<TraceStep>,
    /// The names of the threads, in the order in which they were started.
    pub threads: Vec<Cow<'static, str>>,
}

impl Trace {
    /// The name of the thread that was started as the `number`th, from 1.
    pub fn name(&self, number: u32) -> &str {
        let at = (number as usize).checked_sub(1);
        at.and_then(|at| self.threads.get(at)).map_or("unknown", |name| name)
    }
}

/// One switch to a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TraceStep {
    /// The run's hash when the thread was resumed.
    pub hash: u64,
    /// Virtual time, in nanoseconds.
    pub nanos: u64,
    /// The thread, by the order in which threads were started, from 1.
    pub thread: u32,
    /// The place where the thread resumes, or where it was spawned.
    pub place: &'static Location<'static>,
}
