//! Runs a single job in the current process. This module sets up the simulator, runs the test and converts the result
//! to an [`Outcome`].

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use grading::check::{Code, Finding};
use grading::harness::{RunArtifacts, Setup, Stats, Watching};
use grading::suites::RunLimits;
use grading::watch::FindingLog;
use labsim::decision::{Decider, Kind};
use labsim::load;
use labsim::record::Record;
use labsim::shrink::Trial;
use labsim::{Config, FailureKind, Scheduler, Trace};
use story::{Mark, Story, TimeAccount};

use super::job::{Job, Mode};
use super::print_check::can_print;
use super::record_budget::RecordSize;
use super::result::{CausedBy, Failure, Outcome, ProcessState, Report, Run};
use super::statement::{Change, Probe, Statement, panic_caller};
use super::transcript::Transcript;
use super::{determinism, endless_loop, flood, hang, logger, machine_delay, printed_lines, variable};

/// The maximum number of threads in a run. Linux lets a process map about 32,000 stacks, which concurrent runs share.
const THREAD_LIMIT: usize = 10_000;

/// How long to wait after the OS refuses to start a thread, so that other threads can end.
const REFUSED_PAUSE: Duration = Duration::from_secs(1);

/// The maximum number of attempts at a run that the host machine prevents from finishing.
const TRIES_MAX: u32 = 3;

static CPU_LIMIT: LazyLock<Option<Duration>> = LazyLock::new(|| limit_from("LAB_CPU_LIMIT_MS"));
static STALL_LIMIT: LazyLock<Option<Duration>> = LazyLock::new(|| limit_from("LAB_STALL_LIMIT_MS"));
static COLLECTS_STACKS: LazyLock<bool> = LazyLock::new(|| variable("LAB_STACKS").is_some_and(|value| value != "0"));

static PRINTS_NOTES: AtomicBool = AtomicBool::new(false);

/// Makes all further runs of this process print their notes and log records as they are written.
pub(crate) fn print_notes() {
    PRINTS_NOTES.store(true, Ordering::Relaxed);
}

impl Run {
    /// Runs a job in this process, and returns the result, however the run ends.
    ///
    /// [`Mode::Twice`] performs both runs in this process, so it misses differences between processes.
    pub fn once(job: Job, mode: Mode) -> Self {
        match mode {
            Mode::Simulated => attempt(job, RunOptions::default()).0,
            Mode::Recorded => record(job, None).0.run,
            Mode::Twice => determinism::run_twice(job),
            Mode::Real => {
                machine_delay::measured(|| attempt(job, RunOptions { real: true, ..RunOptions::default() }).0)
            }
        }
    }

    /// Simulates a job for a benchmark of what checking and recording cost. `watching` selects which checks are on, and
    /// `record` whether the events are recorded.
    pub fn watching(job: Job, watching: Watching, record: bool) -> Self {
        attempt(job, RunOptions { watching, record, ..RunOptions::default() }).0
    }
}

/// Retries `attempt` while the host machine keeps it from finishing. If the last try has no verdict either, adds a
/// remark.
pub(crate) fn until_known<E>(mut attempt: impl FnMut() -> Result<Report, E>) -> Result<Report, E> {
    let mut report = attempt()?;
    for _ in 1..TRIES_MAX {
        if report.run.is_unknown() {
            report = attempt()?;
        }
    }
    if let Outcome::Unknown(why) = &report.run.outcome {
        report.run.remarks.push(format!("inconclusive after {TRIES_MAX} attempts and excluded from the score: {why}"));
        report.run.warnings.clear();
    }
    Ok(report)
}

/// Simulates a job and records its events. `trial`, if given, selects which random decisions (such as faults) happen.
/// If the run fails, the report lists the events that led there.
pub fn record(job: Job, trial: Option<&Trial>) -> (Report, Record) {
    record_at_most(job, trial, RecordSize::Full, None)
}

/// Like [`record`], with a record of the given size. It keeps the events around `focus`.
pub(crate) fn record_at_most(
    job: Job,
    trial: Option<&Trial>,
    size: RecordSize,
    focus: Option<Duration>,
) -> (Report, Record) {
    // The story of a shrunk run may cite a preemption, which the page then explains.
    let trace = trial.is_some_and(|trial| trial.kept.names.iter().any(|name| name.kind() == Kind::Preemption));
    let options = RunOptions { size, focus, trace, ..RunOptions::recording(trial) };
    let (run, trace, mut record) = attempt(job, options);
    let (mut story, mut mark, mut account) = explain(&run, &mut record);

    // A full record drops its oldest details, which may include the cause of a stall, and a long one lacks the latest
    // stacks. Now that it is known which are needed, record the run again, unless the user is watching or debugging it.
    let is_watched = PRINTS_NOTES.load(Ordering::Relaxed) || crate::debug::moments::has_stop();
    let stall_start = story.as_ref().and_then(|story| story.since_us).map(Duration::from_micros);
    let new_focus = stall_start.filter(|_| focus.is_none() && record.dropped > 0);
    let lacks_stacks = |mark: &&Mark| mark.dispatcher.as_ref().is_some_and(|dispatcher| dispatcher.lacks_stacks);
    let stacks_around = mark.as_ref().filter(lacks_stacks).and_then(|mark| mark.event);
    let may_repeat = run.has_ended_cleanly() && !is_watched && size.allows_repetition(&run.stats);
    if (new_focus.is_some() || stacks_around.is_some()) && may_repeat {
        let (again, _, focused) = attempt(job, RunOptions { focus: focus.or(new_focus), stacks_around, ..options });
        if again.is_same_as(&run) {
            record = focused;
            (story, mark, account) = explain(&run, &mut record);
        }
    }
    let transcript = run.failure().map(|_| Transcript::of(&record));
    let statement = mark.as_mut().and_then(Statement::of_dispatched);
    story::explain_preemptions(&mut record, &trace, scheduler_of(job));
    (Report { story, mark, statement, account, transcript, ..run.into() }, record)
}

/// Repeats a recorded run up to the critical section of `change`, and returns the statement that makes that change.
pub(crate) fn probe(job: Job, trial: Option<&Trial>, change: &Change) -> (Run, Option<Statement>) {
    let probe = Probe::new(change);
    let (run, ..) = attempt(job, RunOptions { probe: Some(&probe), ..RunOptions::recording(trial) });
    (run, probe.statement())
}

/// Completes the record of a run. If the run has failed, returns its story, the line to mark, and where the time went.
fn explain(run: &Run, record: &mut Record) -> (Option<Story>, Option<Mark>, Option<TimeAccount>) {
    super::provided_code::annotate(record, run);
    let Some(finding) = run.finding() else {
        story::events::complete(record, run.stats.servers);
        return (None, None, None);
    };
    let (story, mut mark, account) = Story::for_report(record, run.stats.servers, finding);
    if let Some(mark) = &mut mark {
        panic_caller::mark_caller(mark, run);
    }
    (Some(story), mark, account)
}

/// Simulates a job once and records its events. It neither explains a failure nor adds the fields that only pages and
/// event files need.
pub(crate) fn record_only(job: Job, trial: Option<&Trial>) -> (Run, Record) {
    let (run, _, mut record) = attempt(job, RunOptions::recording(trial));
    story::events::add_faults(&mut record, run.stats.servers);
    (run, record)
}

/// Like [`record_only`], but also traces the thread switches, and explains the one with the number `switch`.
pub(crate) fn record_switches(job: Job, trial: Option<&Trial>, switch: Option<u64>) -> (Run, (Record, Trace)) {
    let options = RunOptions { trace: true, explained_switch: switch, ..RunOptions::recording(trial) };
    let (run, trace, mut record) = attempt(job, options);
    story::events::add_faults(&mut record, run.stats.servers);
    (run, (record, trace))
}

/// Repeats a recorded run in a program that has line probes, and discards the record.
pub(crate) fn repeat_with_probes(job: Job, trial: Option<&Trial>) -> Run {
    attempt(job, RunOptions { size: RecordSize::Abridged, has_line_probes: true, ..RunOptions::recording(trial) }).0
}

/// Returns the strategy by which the job's seed chooses the next thread.
pub(crate) fn scheduler_of(job: Job) -> Scheduler {
    config(job, RunOptions::default()).chosen_scheduler()
}

pub(crate) fn run_traced(job: Job) -> (Run, Trace) {
    let (run, trace, _) = attempt(job, RunOptions { trace: true, ..RunOptions::default() });
    (run, trace)
}

/// Simulates one attempt at shrinking a failed run: `job` with only the faults and preemptions that `trial` keeps, and
/// with its limits on time and operations. `checks_disks` turns on the check that servers persist their state in time.
pub(crate) fn run_trial(job: Job, trial: &Trial, checks_disks: bool) -> Run {
    let watching = if checks_disks { Watching::Promises } else { Watching::Steps };
    attempt(job, RunOptions { watching, trial: Some(trial), ..RunOptions::default() }).0
}

/// Simulates a job with short limits. If the run is stuck at one of them, it fails with the code `cut-short`.
pub(crate) fn run_briefly(job: Job, trial: Option<&Trial>, watching: Watching) -> Run {
    let options = RunOptions { is_brief: true, trial, watching, ..RunOptions::default() };
    let (mut run, ..) = attempt(job, options);
    hang::mark_if_stuck(&mut run, &config(job, options));
    run
}

/// The options for one execution of a test.
#[derive(Clone, Copy, Default)]
struct RunOptions<'a> {
    trial: Option<&'a Trial>,
    real: bool,
    trace: bool,
    explained_switch: Option<u64>,
    record: bool,
    size: RecordSize,
    /// The time around which events are kept even if the record overflows.
    focus: Option<Duration>,
    /// The number of the event around which stacks are captured, instead of at the start of the run.
    stacks_around: Option<u64>,
    watching: Watching,
    probe: Option<&'a Probe>,
    has_line_probes: bool,
    /// True if the run has the short limits that `hang.rs` describes.
    is_brief: bool,
}

impl<'a> RunOptions<'a> {
    fn recording(trial: Option<&'a Trial>) -> Self {
        Self { record: true, watching: Watching::Promises, trial, ..Self::default() }
    }
}

/// Runs a job once, and returns the result with its trace and its recorded events.
fn attempt(job: Job, options: RunOptions<'_>) -> (Run, Trace, Record) {
    let RunOptions { real, watching, focus, stacks_around, .. } = options;
    let artifacts = RunArtifacts { collector: options.is_brief.then_some(flood::watch), ..RunArtifacts::default() };
    let log = FindingLog::new(job.strictness);
    let decider = options.trial.map(|trial| Decider::new(trial.kept.clone()));
    let (theirs, their_decider, their_log) = (artifacts.clone(), decider.clone(), log.clone());
    logger::install();
    labsim::set_provided_code(course_config::layout::is_given);
    super::provided_code::hide_notes();
    let printed = printed_lines::source();
    let probe = options.probe.cloned();
    let body = move || {
        probe.iter().for_each(Probe::install);
        printed.into_iter().for_each(labsim::note::record_printed);
        if PRINTS_NOTES.load(Ordering::Relaxed) {
            labsim::note::print_as_written();
        }
        their_decider.iter().for_each(Decider::install);
        their_log.install();
        crate::debug::moments::install();
        grading::events::follow_values();
        focus.into_iter().for_each(labsim::record::keep_around);
        stacks_around.into_iter().for_each(labsim::record::flow::capture_stacks_around);
        let (test, setup) = (job.case.test, job.case.setup().under(job.seed));
        test.play(&Setup { watching, ..setup }, theirs, job.case.file.map(|file| &file.script));
    };
    let config = config(job, options);
    let begun = Instant::now();
    let ran = catch_unwind(AssertUnwindSafe(|| {
        if real { labsim::run_real(config, body) } else { labsim::simulate(config, body) }
    }));
    let wall = begun.elapsed();

    let mut stats = Stats::take(&artifacts, &log);
    (stats.is_real, stats.wall) = (real, wall);
    let mut run = Run {
        stats,
        remarks: std::mem::take(&mut artifacts.warnings.lock()),
        faults: std::mem::take(&mut artifacts.faults.lock()),
        decisions: decider.as_ref().map(Decider::take).unwrap_or_default(),
        ..Run::new(job, Outcome::Passed)
    };
    let (mut trace, mut record) = Default::default();
    match ran {
        Ok(ended) => {
            let stats = &mut run.stats;
            (stats.elapsed, stats.cpu, stats.steps, stats.hash) = (ended.elapsed, ended.cpu, ended.steps, ended.hash);
            let must_exit = ended.fatal || ended.abandoned && !can_print(PRINT_TIMEOUT);
            run.process = ProcessState::new(ended.abandoned, must_exit);
            match ended.result {
                Ok(_) => {}
                Err(failure) if is_after_kill(&failure, &artifacts) => run.remarks.extend(remark_on_panic(&failure)),
                Err(mut failure) => {
                    if ended.abandoned {
                        endless_loop::mark(&mut failure);
                    }
                    // Only a recorded run has the stack of an ordinary panic, so its story marks the caller instead.
                    if ended.abandoned || failure.kind != FailureKind::Panic {
                        super::provided_code::move_to_caller(&mut failure, job.case.test.part.name);
                    }
                    run.outcome = outcome_of(failure, ended.notes, &artifacts, &log);
                }
            }
            (trace, record) = (ended.trace, ended.record);
        }
        Err(payload) if payload.downcast_ref::<String>().is_some_and(|text| text.contains(load::REFUSED)) => {
            std::thread::sleep(REFUSED_PAUSE);
            run.outcome = Outcome::Unknown(load::REFUSED.to_owned());
        }
        Err(_) => {
            run.outcome =
                Finding::quoting(Code::HarnessFault, "the simulator itself failed; see its output for the cause")
                    .into();
        }
    }
    run.warnings = log.warnings();
    artifacts.free();
    (run, trace, record)
}

fn config(job: Job, options: RunOptions<'_>) -> Config {
    let RunLimits { cpu: cpu_limit, busy_steps, time, .. } =
        job.case.test.limits(job.case.setup().under(job.seed).service);
    let cpu_limit = CPU_LIMIT.unwrap_or(cpu_limit);
    // Allow for the overhead of recording and of probes, which must not make the run exceed its limit.
    let cpu_limit = if options.record { cpu_limit * 4 } else { cpu_limit };
    let limits = Config { cpu_limit, thread_limit: THREAD_LIMIT, ..Config::seed(job.seed) };
    let full = Config {
        rules: labsim::Rules::STRICT,
        busy_limit: busy_steps.unwrap_or(limits.busy_limit),
        stall_limit: STALL_LIMIT.unwrap_or(limits.stall_limit),
        lock_order: true,
        trace: options.trace,
        explained_switch: options.explained_switch,
        record: options.record,
        record_limit: options.size.events(),
        stacks: *COLLECTS_STACKS,
        time_limit: options.trial.map_or(time, |trial| trial.time_limit.min(time)),
        step_limit: options.trial.map_or(u64::MAX, |trial| trial.step_limit).min(limits.step_limit),
        ..limits
    };
    if options.has_line_probes {
        // The copy is not optimized, so its loops are slower and its frames are larger.
        let Config { cpu_limit, stall_limit, stack_bytes, .. } = full;
        return Config {
            cpu_limit: cpu_limit * 4,
            stall_limit: stall_limit * 4,
            stack_bytes: stack_bytes * 32,
            ..full
        };
    }
    if options.is_brief { hang::shortened(full) } else { full }
}

/// Reads a real-time limit in milliseconds from the environment. Tests of the limits set these variables.
fn limit_from(name: &str) -> Option<Duration> {
    variable(name)?.parse().ok().map(Duration::from_millis)
}

/// Returns true if `failure` only ends a server's thread after `kill`. Such a run passes, because the only requirement
/// then is that the servers' threads end.
fn is_after_kill(failure: &labsim::Failure, artifacts: &RunArtifacts) -> bool {
    let ends_thread = matches!(failure.kind, FailureKind::Panic | FailureKind::LockHeld) && failure.node.is_some();
    ends_thread && artifacts.killed.lock().is_some_and(|killed| failure.at >= killed)
}

/// Describes a panic after `kill`. Returns `None` if `failure` is not a panic.
fn remark_on_panic(failure: &labsim::Failure) -> Option<String> {
    let node = failure.node.as_ref().filter(|_| failure.kind == FailureKind::Panic)?;
    let place = failure.place.as_ref().map(|place| format!(" at {place}")).unwrap_or_default();
    let message = failure.message.lines().next().unwrap_or_default();
    Some(format!(
        "{node}'s thread `{}` panicked{place} after the test called `kill`. This ended the run early, but does not \
         affect your score: {message}",
        failure.thread
    ))
}

/// Turns the failure with which the simulator ended a run into the run's outcome.
fn outcome_of(
    failure: labsim::Failure,
    notes: Vec<labsim::note::Note>,
    artifacts: &RunArtifacts,
    log: &FindingLog,
) -> Outcome {
    let finding = finding_of_panic(&failure, artifacts).unwrap_or_else(|| log.cause_of(&failure));
    if is_excused(&failure, artifacts) {
        return Outcome::Excused(finding.into());
    }
    failed(finding, &failure, notes)
}

/// Returns the outcome of a run as far as its `failure` alone tells it.
pub(crate) fn plain_outcome(failure: &labsim::Failure) -> Outcome {
    failed(Finding::from_failure(failure), failure, Vec::new())
}

fn failed(finding: Finding, failure: &labsim::Failure, notes: Vec<labsim::note::Note>) -> Outcome {
    let caused_by = CausedBy {
        node: failure.node.clone(),
        thread: failure.thread.clone(),
        at: failure.at,
        place: failure.place.clone(),
        backtrace: failure.backtrace.clone(),
    };
    Outcome::Failed(Box::new(Failure {
        finding,
        caused_by: Some(caused_by),
        depends_on_machine: failure.kind.depends_on_machine(),
        notes,
        stacks: failure.stacks.clone(),
    }))
}

/// True if a shrunk run's failure should be ignored, because the test may depend on a fault that shrinking removed.
/// This includes a failed `assert!` in the test, and a wait that never ends.
fn is_excused(failure: &labsim::Failure, artifacts: &RunArtifacts) -> bool {
    let is_in_test = failure.place.as_deref().is_some_and(course_config::layout::is_of_a_test);
    let is_own = failure.kind == FailureKind::TimeLimit || failure.kind == FailureKind::Panic && is_in_test;
    artifacts.is_excused.load(Ordering::Relaxed) || is_own && artifacts.is_off_script.load(Ordering::Relaxed)
}

/// If a server panicked because it had broken a rule just before, returns the finding for that rule, which is reported
/// in place of the panic.
fn finding_of_panic(failure: &labsim::Failure, artifacts: &RunArtifacts) -> Option<Finding> {
    let node = failure.node.as_deref().filter(|_| failure.kind == FailureKind::Panic)?;
    // A thread that was abandoned may still hold the lock.
    let mut finding = artifacts.watchers.get()?.try_lock()?.finding_of_panic(node, &failure.message)?;
    (finding.at, finding.thread, finding.place) = (failure.at, Some(failure.thread.clone()), failure.place.clone());
    Some(finding)
}

/// How long to wait for the locks of stdout and stderr, to find out whether a stuck thread of a finished run holds one.
/// Other threads hold them only briefly.
const PRINT_TIMEOUT: Duration = Duration::from_millis(500);
