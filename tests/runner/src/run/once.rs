//! One test under one seed.

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use labsim::decision::Decider;
use labsim::load;
use labsim::record::Record;
use labsim::shrink::Trial;
use labsim::{Config, Failure, FailureKind, Outcome, Trace};

use super::result::{CausedBy, Mode, Run, RunResult, TRIES_MAX};
use super::sweep::Job;
use super::{lateness, seeds, twice};
use crate::report;
use grading::check::{Code, Finding};
pub(super) use grading::harness::TIME_LIMIT;
use grading::harness::{RunArtifacts, Setup, Watching};
use grading::suites::{LabTest, Service};
use grading::watch::{FindingLog, Strictness};
use story::Story;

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

/// When the system refuses a thread, others may end meanwhile.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);

impl Run {
    /// Makes a run in this process, and returns it in every case.
    ///
    /// [`Mode::Twice`] makes both runs in this process here, and so finds only differences that occur
    /// within one: [`supervise_runs`](super::supervise_runs) has two processes for them.
    pub fn once(job: Job, mode: Mode, strictness: Strictness) -> Self {
        let options = RunOptions { strictness, ..RunOptions::default() };
        match mode {
            Mode::Simulated => attempt(job, options).0,
            Mode::Recorded => {
                let (mut run, record) = Self::recorded(job, strictness);
                run.page = report::store_page(&run, &record);
                run
            }
            Mode::Twice => twice::run_here(job, strictness),
            Mode::Real => lateness::watched(|| attempt(job, RunOptions { real: true, ..options }).0),
        }
    }

    /// As [`once`](Self::once), but tries again if the machine does not let the run finish.
    pub(crate) fn until_known(job: Job, mode: Mode, strictness: Strictness) -> Self {
        let mut tries = (0..TRIES_MAX).map(|_| Self::once(job, mode, strictness));
        let first = tries.next().expect("there is one try at least");
        if first.unknown.is_none() {
            first
        } else {
            tries.find(|run| run.unknown.is_none()).unwrap_or(first.left_out())
        }
    }

    /// Makes a run in this process with the record on. A failed run has its story.
    pub fn recorded(job: Job, strictness: Strictness) -> (Self, Record) {
        record_trial(job, strictness, None)
    }
}

/// A simulated run with its trace.
pub(super) fn run_traced(job: Job, strictness: Strictness) -> (Run, Trace) {
    let (run, trace, _) = attempt(job, RunOptions { strictness, trace: true, ..RunOptions::default() });
    (run, trace)
}

/// As [`Run::recorded`], with the decisions of a trial.
pub(super) fn record_trial(job: Job, strictness: Strictness, trial: Option<&Trial>) -> (Run, Record) {
    let options = RunOptions { strictness, record: true, watching: Watching::Promises, trial, ..RunOptions::default() };
    let (mut run, _, mut record) = attempt(job, options);
    let servers = run.servers;
    story::events::complete(&mut record, servers);
    run.story = run.finding.as_ref().map(|finding| Story::of_finding(&record, servers, Some(finding)));
    (run, record)
}

/// A simulated run, watched more or less closely, and recorded or not: for measurements of the cost.
pub fn run_watching(test: &'static LabTest, seed: u64, watching: Watching, record: bool) -> RunResult {
    attempt(Job { test, seed }, RunOptions { watching, record, ..RunOptions::default() }).0.into()
}

/// A simulated run with the decisions and the limits of a trial.
pub(super) fn run_trial(job: Job, strictness: Strictness, trial: &Trial, checks_disks: bool) -> Run {
    let watching = if checks_disks { Watching::Promises } else { Watching::Steps };
    attempt(job, RunOptions { strictness, watching, trial: Some(trial), ..RunOptions::default() }).0
}

/// How one attempt is made.
#[derive(Clone, Copy, Default)]
struct RunOptions<'a> {
    strictness: Strictness,
    trial: Option<&'a Trial>,
    real: bool,
    trace: bool,
    record: bool,
    watching: Watching,
}

/// Makes a run, and returns it with its trace and its record.
fn attempt(Job { test, seed }: Job, options: RunOptions<'_>) -> (Run, Trace, Record) {
    let RunOptions { real, watching, strictness, .. } = options;
    let (artifacts, log) = (RunArtifacts::default(), FindingLog::new(strictness));
    let decider = options.trial.map(|trial| Decider::new(trial.kept.clone()));
    let (theirs, their_decider, their_log) = (artifacts.clone(), decider.clone(), log.clone());
    let body = move || {
        their_decider.iter().for_each(Decider::install);
        their_log.install();
        let setup = test.setup.under(seed);
        let lab = test.lab(&Setup { watching, ..setup }, theirs);
        (test.body)(&lab);
        lab.sum_up();
    };
    let config = config(test, seed, options);
    let begun = Instant::now();
    let ran = catch_unwind(AssertUnwindSafe(|| {
        if real { labsim::run_real(config, body) } else { labsim::simulate(config, body) }
    }));
    let wall = begun.elapsed();

    let traffic = artifacts.traffic.lock().clone();
    let mut result = RunResult {
        test,
        seed,
        real,
        warnings: std::mem::take(&mut artifacts.warnings.lock()),
        faults: std::mem::take(&mut artifacts.faults.lock()),
        sights: artifacts.sights.lock().seen().clone(),
        spent: std::mem::take(&mut artifacts.spent.lock()),
        taken: decider.as_ref().map(Decider::take).unwrap_or_default(),
        servers: artifacts.servers.get().copied().unwrap_or_default(),
        wall,
        rpcs: traffic.calls(),
        bytes: traffic.bytes(),
        ..RunResult::default()
    };
    let (finding, trace, record) = match ran {
        Ok(outcome) => fill_in(&mut result, outcome, &artifacts, &log),
        Err(payload) if payload.downcast_ref::<String>().is_some_and(|text| text.contains(load::REFUSED)) => {
            std::thread::sleep(REFUSED_PAUSE);
            result.unknown = Some(load::REFUSED.to_owned());
            Default::default()
        }
        Err(_) => {
            let fault = Finding::quoting(Code::HarnessFault, "the simulator itself failed, and printed why");
            (Some(fault), Trace::default(), Record::default())
        }
    };
    (Run { result, finding: None, warnings: log.warnings(), strictness }.with_finding(finding), trace, record)
}

fn config(test: &LabTest, seed: u64, options: RunOptions<'_>) -> Config {
    let stacks = std::env::var_os("LAB_STACKS").is_some_and(|value| !value.is_empty() && value != "0");
    // Recording takes time, which must not count against the run.
    let has_clients = matches!(test.setup.service, Service::KeyValue { .. });
    let cpu_limit = if has_clients { CPU_LIMIT_OF_SERVICES } else { CPU_LIMIT };
    let cpu_limit = seeds::cpu_limit_from_environment().unwrap_or(cpu_limit);
    let cpu_limit = if options.record { cpu_limit * 4 } else { cpu_limit };
    let limits = Config { cpu_limit, thread_limit: THREAD_LIMIT, ..Config::seed(seed) };
    let busy_limit = if has_clients { limits.busy_limit } else { BUSY_LIMIT };
    Config {
        rules: labsim::Rules::STRICT,
        busy_limit,
        lock_order: true,
        trace: options.trace,
        record: options.record,
        stacks,
        time_limit: options.trial.map_or(TIME_LIMIT, |trial| trial.time_limit.min(TIME_LIMIT)),
        step_limit: options.trial.map_or(u64::MAX, |trial| trial.step_limit).min(limits.step_limit),
        ..limits
    }
}

/// Copies the figures of an outcome, and returns the finding that has failed the run.
fn fill_in(
    result: &mut RunResult,
    outcome: Outcome<()>,
    artifacts: &RunArtifacts,
    log: &FindingLog,
) -> (Option<Finding>, Trace, Record) {
    let killed = *artifacts.killed.lock();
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
    let Some(failure) = outcome.result.err().filter(|failure| !is_after_kill(failure)) else {
        return (None, outcome.trace, outcome.record);
    };
    let finding = finding_of_panic(&failure, artifacts).unwrap_or_else(|| log.cause_of(&failure));
    if is_excused(&failure, artifacts) {
        result.excused = Some(finding.into());
        return (None, outcome.trace, outcome.record);
    }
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
    (Some(finding), outcome.trace, outcome.record)
}

/// True for a verdict of the test that may need a fault which the run has left out. Its `assert!` is one too, and so is
/// a wait without end.
fn is_excused(failure: &Failure, artifacts: &RunArtifacts) -> bool {
    let is_in_test = failure.place.as_ref().is_some_and(|place| place.split('/').any(|folder| folder == "tests"));
    let is_own = failure.kind == FailureKind::TimeLimit || failure.kind == FailureKind::Panic && is_in_test;
    artifacts.is_excused.load(Ordering::Relaxed) || is_own && artifacts.is_off_script.load(Ordering::Relaxed)
}

/// The rule that a server broke before it panicked, if that caused the panic.
fn finding_of_panic(failure: &Failure, artifacts: &RunArtifacts) -> Option<Finding> {
    let node = failure.node.as_deref().filter(|_| failure.kind == FailureKind::Panic)?;
    // A thread that was abandoned may still hold the lock.
    let mut finding = artifacts.watchers.get()?.try_lock()?.finding_of_panic(node, &failure.message)?;
    (finding.at, finding.thread, finding.place) = (failure.at, Some(failure.thread.clone()), failure.place.clone());
    Some(finding)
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
    use crate::run::run_once;
    use grading::check::Kind;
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
        let run = |strictness| Run::once(Job { test: &TEST, seed: 1 }, Mode::Simulated, strictness);
        let (lenient, strict) = (run(Strictness::Lenient), run(Strictness::Strict));
        let warned: Vec<_> = lenient.warnings.iter().map(|warning| warning.code).collect();
        assert_eq!((lenient.finding, warned), (None, vec![Code::ThreadLeftAfterKill]));
        let finding = strict.finding.expect("the warning ends a strict run");
        assert_eq!((finding.code, finding.kind), (Code::ThreadLeftAfterKill, Kind::Stuck));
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
