//! One test under one seed.
//!
//! Boundary: sets up a lab in a world, runs a test's body, and collects the results.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use grading::raft::ServerId;
use labsim::load;
use labsim::note::Note;
use labsim::record::Record;
use labsim::{Config, Failure, FailureKind, Outcome, ThreadStack, Trace};
use serde::{Deserialize, Serialize};

use super::output::Output;
use super::sweep::Job;
use super::{lateness, seeds, twice};
use crate::report;
use grading::check::{Broken, Kind, Spent};
pub(super) use grading::harness::TIME_LIMIT;
use grading::harness::{Setup, Trail, Watching};
use grading::story::Story;
use grading::suites::{LabTest, Service};
use grading::watch::Goal;

/// The CPU time that a run may use. The solution needs about a second. The rest is for correct Rafts that write their
/// whole log at each save, and for slow or busy machines: there, one such run has used more than 8 s.
const CPU_LIMIT: Duration = Duration::from_secs(20);
/// With clients that never stop calling, a log has thousands of entries: a Raft that writes all of
/// it each time is slow, but correct.
const CPU_LIMIT_OF_SERVICES: Duration = Duration::from_secs(40);

/// How many threads a run may have at once. Linux lets a process map some 32,000 stacks, and
/// another run may be in the same process.
const THREAD_LIMIT: usize = 10_000;

/// After this number of steps without an idle moment, or two seconds, a run counts as a busy loop;
/// a flooded channel is reported earlier. If services with long logs all start again at once, a few
/// lines are busy for longer, and correct: then labsim's own limit applies.
const BUSY_LIMIT: u64 = 2_000_000;

/// How a test is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// In virtual time, under its seed.
    Simulated,
    /// Simulated, with the record on and every promise checked against the disk. It is the same
    /// run, unless the checks find something earlier.
    Recorded,
    /// Twice, with results that must be the same: in two processes if there are workers, and
    /// otherwise in this one.
    Twice,
    /// On OS threads, in real time.
    Real,
}

/// The result of one run. A worker process sends it to its supervisor, without the facts that only that one knows.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RunResult {
    /// The test.
    #[serde(skip)]
    pub test: &'static LabTest,
    /// Its seed.
    pub seed: u64,
    /// On OS threads: no seed reproduces it.
    pub real: bool,
    /// The broken promise, if there is one.
    pub broken: Option<Broken>,
    /// Why the result is unknown, if the machine did not let the run finish. Then nothing was
    /// broken.
    pub unknown: Option<String>,
    /// The step that broke it.
    pub caused_by: Option<CausedBy>,
    /// Its OS thread could not be ended.
    pub abandoned: bool,
    /// It reached a limit of the machine: on another machine, or the next time, that may happen
    /// earlier, later, or not at all.
    pub by_machine: bool,
    /// It will also end the process: see `labsim::exit`.
    pub fatal: bool,
    /// The stack of every thread that was alive, if `LAB_STACKS` asked for them.
    pub stacks: Vec<ThreadStack>,
    /// Its process ended with it. Only its output and `wall` are known; other times, coverage goals
    /// and notes are lost.
    #[serde(skip)]
    pub died: Option<Died>,
    /// Its result when it was made once more in a process of its own, if that differs.
    #[serde(skip)]
    pub alone: Option<String>,
    /// When the whole run broke the same rule, if this is one scenario of it.
    #[serde(skip)]
    pub whole: Option<Duration>,
    /// The events that led to its failure, if it was recorded.
    pub story: Option<Story>,
    /// The file with its page, from the root of the workspace, if it was recorded and there is one.
    pub page: Option<String>,
    /// The rule that the run broke at first, and when, before its record showed an earlier cause.
    #[serde(skip)]
    pub symptom: Option<(&'static str, Duration)>,
    /// Its output, if it failed in a worker process and the output was not shown.
    #[serde(skip)]
    pub output: Output,
    /// The last notes.
    pub notes: Vec<Note>,
    /// Things worth a mention that are no failures.
    pub warnings: Vec<String>,
    /// The faults of its servers, one per line.
    pub faults: Vec<String>,
    /// The coverage goals that it has reached.
    pub sights: BTreeSet<Goal>,
    /// How much it used of things that have a limit, by their names.
    pub spent: BTreeMap<String, Spent>,
    /// Virtual time that passed; on OS threads, real time.
    pub elapsed: Duration,
    /// Wall time that passed.
    pub wall: Duration,
    /// How much of the wall time a worker process could use: on a busy machine it waits for a processor.
    #[serde(skip)]
    pub usable: Duration,
    /// CPU time of the simulation's thread; of both runs, if there were two.
    pub cpu: Duration,
    /// Steps of all threads.
    pub steps: u64,
    /// The number of calls.
    pub rpcs: u64,
    /// Bytes that crossed the network.
    pub bytes: u64,
    /// The digest of every step.
    pub hash: u64,
}

impl RunResult {
    /// True if a rerun would leave a record: the run has neither ended its process nor reached a limit of the machine.
    pub(crate) fn has_record(&self) -> bool {
        self.died.is_none() && !self.fatal && !self.by_machine
    }

    /// The result of a run of which nothing is known yet.
    pub(super) fn empty(Job { test, seed }: Job, mode: Mode) -> Self {
        Self { test, seed, real: mode == Mode::Real, ..Self::default() }
    }

    /// The run.
    pub(super) fn job(&self) -> Job {
        Job { test: self.test, seed: self.seed }
    }

    /// The last try of a run whose result is unknown, with a remark on that.
    pub(super) fn left_out(mut self) -> Self {
        let why = self.unknown.as_deref().unwrap_or_default();
        self.warnings.push(format!("unknown after {TRIES_MAX} tries, and left out of the points: {why}"));
        self
    }
}

/// How often a run is tried if the machine does not let it finish.
pub(super) const TRIES_MAX: u32 = 3;

/// When the system refuses a thread, others may end meanwhile.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);

/// A run that ended with its process, whichever of the two ended first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Died {
    /// How many runs the process had made before. Each may have left something behind.
    pub runs_before: u64,
}

/// The step that failed a run: its thread, time and place.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CausedBy {
    /// The node, if the thread belongs to one.
    pub node: Option<String>,
    /// The thread.
    pub thread: String,
    /// When.
    pub at: Duration,
    /// The source line, if one is to blame.
    pub place: Option<String>,
    /// The stack of a panic, if it was asked for.
    pub backtrace: Option<String>,
}

/// Runs `test` under `seed`, and returns its result in every case.
///
/// [`Mode::Twice`] makes both runs in this process here, and so finds only differences that occur
/// within one: `supervise` has two processes for them.
pub fn run_once(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    match mode {
        Mode::Simulated => attempt(test, seed, Way::default()).0,
        Mode::Recorded => {
            let (mut result, record) = run_recorded(test, seed);
            result.page = report::keep_page(&result, &record);
            result
        }
        Mode::Twice => twice::run_here(test, seed),
        Mode::Real => lateness::watched(|| attempt(test, seed, Way { real: true, ..Way::default() }).0),
    }
}

/// As [`run_once`], but tries again if the machine does not let the run finish.
pub fn run_until_known(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    let mut tries = (0..TRIES_MAX).map(|_| run_once(test, seed, mode));
    let first = tries.next().expect("there is one try at least");
    if first.unknown.is_none() { first } else { tries.find(|run| run.unknown.is_none()).unwrap_or(first.left_out()) }
}

/// As a simulated [`run_once`], with its trace. It is the same run.
pub(super) fn run_traced(test: &'static LabTest, seed: u64) -> (RunResult, Trace) {
    let (result, trace, _) = attempt(test, seed, Way { trace: true, ..Way::default() });
    (result, trace)
}

/// As [`run_once`] with [`Mode::Recorded`], with the record. The result of a failed run has its
/// story.
pub fn run_recorded(test: &'static LabTest, seed: u64) -> (RunResult, Record) {
    let way = Way { record: true, watching: Watching::Promises, ..Way::default() };
    let (mut result, _, mut record) = attempt(test, seed, way);
    let servers = test.setup.under(seed).servers;
    grading::events::complete(&mut record, servers);
    result.story = result.broken.as_ref().map(|broken| Story::of(&record, servers, Some(broken)));
    (result, record)
}

/// As a simulated [`run_once`], watched more or less closely, and recorded or not: for measurements
/// of the cost.
pub fn run_watching(test: &'static LabTest, seed: u64, watching: Watching, record: bool) -> RunResult {
    attempt(test, seed, Way { watching, record, ..Way::default() }).0
}

/// How one attempt is made.
#[derive(Clone, Copy, Default)]
struct Way {
    real: bool,
    trace: bool,
    record: bool,
    watching: Watching,
}

/// Makes a run, and returns its result, trace and record.
fn attempt(test: &'static LabTest, seed: u64, way: Way) -> (RunResult, Trace, Record) {
    let real = way.real;
    let trail = Trail::default();
    let theirs = trail.clone();
    let body = move || {
        let setup = test.setup.under(seed);
        let lab = test.lab(&Setup { watching: way.watching, ..setup }, theirs);
        (test.body)(&lab);
        lab.sum_up();
    };
    let stacks = std::env::var_os("LAB_STACKS").is_some_and(|value| !value.is_empty() && value != "0");
    // Recording takes time, which must not count against the run.
    let has_clients = matches!(test.setup.service, Service::KeyValue { .. });
    let cpu_limit = if has_clients { CPU_LIMIT_OF_SERVICES } else { CPU_LIMIT };
    let cpu_limit = seeds::cpu_limit_from_environment().unwrap_or(cpu_limit);
    let cpu_limit = if way.record { cpu_limit * 4 } else { cpu_limit };
    let limits = Config { cpu_limit, thread_limit: THREAD_LIMIT, ..Config::seed(seed) }.time_limit(TIME_LIMIT);
    let busy_limit = if has_clients { limits.busy_limit } else { BUSY_LIMIT };
    let config = Config {
        rules: labsim::Rules::STRICT,
        busy_limit,
        lock_order: true,
        trace: way.trace,
        record: way.record,
        stacks,
        ..limits
    };
    let begun = Instant::now();
    let ran = catch_unwind(AssertUnwindSafe(|| {
        if real { labsim::run_real(config, body) } else { labsim::simulate(config, body) }
    }));
    let wall = begun.elapsed();

    let traffic = trail.traffic.lock().clone();
    let mut result = RunResult {
        warnings: std::mem::take(&mut trail.warnings.lock()),
        faults: std::mem::take(&mut trail.faults.lock()),
        sights: trail.sights.lock().seen().clone(),
        spent: std::mem::take(&mut trail.spent.lock()),
        wall,
        rpcs: traffic.calls(),
        bytes: traffic.bytes(),
        ..RunResult::empty(Job { test, seed }, if real { Mode::Real } else { Mode::Simulated })
    };
    let (trace, record) = match ran {
        Ok(outcome) => fill_in(&mut result, outcome, &trail),
        Err(payload) if payload.downcast_ref::<String>().is_some_and(|text| text.contains(load::REFUSED)) => {
            std::thread::sleep(REFUSED_PAUSE);
            result.unknown = Some(load::REFUSED.to_owned());
            Default::default()
        }
        Err(_) => {
            let message = "the simulator itself failed, and printed why".to_owned();
            result.broken = Some(Broken::unnamed(Kind::Harness, message));
            Default::default()
        }
    };
    (result, trace, record)
}

fn fill_in(result: &mut RunResult, outcome: Outcome<()>, trail: &Trail) -> (Trace, Record) {
    let killed = *trail.killed.lock();
    result.elapsed = outcome.elapsed;
    result.cpu = outcome.cpu;
    result.steps = outcome.steps;
    result.hash = outcome.hash;
    result.abandoned = outcome.abandoned;
    result.fatal = outcome.fatal || outcome.abandoned && !printing_works(ABANDONED_PATIENCE);
    // After `kill` only one rule counts: the servers' threads must end. A thread that panics has ended.
    let is_after_kill = |failure: &Failure| {
        let ends = matches!(failure.kind, FailureKind::Panic | FailureKind::LockHeld);
        ends && failure.node.is_some() && killed.is_some_and(|killed| failure.at >= killed)
    };
    if let Err(failure) = outcome.result
        && !is_after_kill(&failure)
    {
        let mut broken = why_panicked(&failure, trail).unwrap_or_else(|| Broken::from_failure(&failure));
        if let Some(killed) = killed.filter(|_| failure.kind == FailureKind::Stuck) {
            broken.message += &format!(
                "\nall servers were killed at {:.3}s: `Raft::kill` notifies whatever their threads wait for",
                killed.as_secs_f64()
            );
        }
        result.broken = Some(broken);
        result.by_machine = failure.kind.depends_on_machine();
        result.notes = outcome.notes;
        result.stacks = failure.stacks;
        result.caused_by = Some(CausedBy {
            node: failure.node,
            thread: failure.thread,
            at: failure.at,
            place: failure.place,
            backtrace: failure.backtrace,
        });
    }
    (outcome.trace, outcome.record)
}

/// The rule that a server broke before it panicked, if that caused the panic.
fn why_panicked(failure: &Failure, trail: &Trail) -> Option<Broken> {
    let server = failure.node.as_deref().filter(|_| failure.kind == FailureKind::Panic)?;
    let server = ServerId(server.strip_prefix('S')?.parse().ok()?);
    // A thread that was abandoned may still hold the lock.
    trail.watchers.get()?.try_lock()?.why_panicked(server, &failure.message)
}

/// How long the locks on this process's output may be held after a run that was abandoned. Any
/// other thread holds them for moments only.
const ABANDONED_PATIENCE: Duration = Duration::from_millis(500);

/// True unless a thread that is gone, sleeps or spins holds a lock on this process's output: then
/// the next thread that prints would wait for ever. Prints what a run has left of an unfinished line. If the system
/// refuses a thread, nothing is known, and the next run will show it.
pub(super) fn printing_works(patience: Duration) -> bool {
    let (done_tx, done_rx) = std::sync::mpsc::channel();
    let printing = std::thread::Builder::new().spawn(move || {
        let _ = std::io::stdout().flush(); // Where it leads is not our concern.
        drop(std::io::stderr().lock());
        print!(""); // Where the test runner captures it, that has a lock of its own.
        let _ = done_tx.send(());
    });
    printing.is_err() || load::receive(&done_rx, patience).is_ok()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labsim::sync::{Condvar, Mutex};

    use super::*;
    use grading::harness::Lab;
    use grading::suites::PART_2A;

    /// The servers are killed, and no message ends a thread that waits.
    #[test]
    fn who_waits_after_a_kill_is_told_of_it() {
        fn body(lab: &Lab) {
            let over = Arc::new((Mutex::new(false), Condvar::new()));
            let theirs = Arc::clone(&over);
            labsim::thread::spawn("sleeper", move || theirs.1.wait_while(&mut theirs.0.lock(), |over| !*over));
            labsim::thread::spawn("clock", || {
                (0..100).for_each(|_| labsim::thread::sleep(Duration::from_millis(100))); // All waits are looked at as it ticks.
            });
            lab.run_for(Duration::from_millis(10));
            *over.0.lock() = true;
            lab.kill_all();
        }
        static TEST: LabTest = LabTest {
            name: "sleeper_2a",
            part: PART_2A,
            title: "a thread sleeps on",
            points: 1,
            setup: Setup::reliable(3).volatile(),
            must_see: &[],
            body,
        };
        let broken = run_once(&TEST, 1, Mode::Simulated).broken.expect("it waits for ever");
        assert_eq!(broken.rule, Some("Stuck"));
        assert!(broken.message.contains("\nall servers were killed at 0.01"), "{}", broken.message);
    }

    /// A thread of a server panics 20 ms after the start, and all servers are killed.
    #[test]
    fn a_panic_after_a_kill_is_an_end_like_any_other() {
        fn panics(lab: &Lab, kill_after: Duration) {
            labsim::node::Node::new("S3").spawn("late", || {
                labsim::thread::sleep(Duration::from_millis(20));
                panic!("nobody takes this any more");
            });
            lab.run_for(kill_after);
            lab.kill_all();
        }
        let test = |body| LabTest {
            name: "panic_2a",
            part: PART_2A,
            title: "a thread panics",
            points: 1,
            setup: Setup::reliable(3).volatile(),
            must_see: &[],
            body,
        };
        let run = |body| run_once(Box::leak(Box::new(test(body))), 1, Mode::Simulated).broken.map(|broken| broken.kind);
        assert_eq!(run(|lab| panics(lab, Duration::from_millis(10))), None);
        assert_eq!(run(|lab| panics(lab, Duration::from_millis(30))), Some(Kind::Panic));
    }
}
