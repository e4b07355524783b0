//! Implements `--check-determinism`, which runs each seed twice and reports a failure if the two runs differ.
//!
//! Some sources of nondeterminism are constant within a process, such as the process ID, code addresses and statics
//! that are initialized once. The check therefore runs in two passes that use separate processes. In the second pass,
//! each process starts each test with a warm-up run, called a *rehearsal*, whose result is discarded. This ensures that
//! a static that changes with every run has different values in the two passes for at least one seed.
//!
//! If two runs differ, both are repeated with tracing enabled, and `trace_diff.rs` compares the traces.

use std::fs::{self, File};
use std::io;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};

use grading::check::{Code, Finding, Kind};

use super::interrupt::interrupted;
use super::job::{Job, Jobs, Mode};
use super::once::run_traced;
use super::pool::protocol::Task;
use super::pool::{FailFast, Pool, Setting};
use super::result::{Outcome, Report, Run};
use super::trace_diff::{self, Processes};

/// The number of runs per worker in each batch. New processes repeat the batch for comparison, and results are shown
/// only after that, so an interruption loses the current batch.
const BLOCK_RUNS: usize = 25;

/// Runs each job twice in worker processes and compares the two runs, for [`Pool::sweep`].
pub(super) fn sweep(
    setting: &Setting,
    jobs: &Jobs,
    fail_fast: &mut FailFast,
    begins: &mut dyn FnMut(usize, Job),
    each: &mut dyn FnMut(Report) -> ControlFlow<()>,
) -> Result<(), String> {
    let first_pass = Setting { mode: Mode::Simulated, ..setting.clone() };
    // Show each job's output only in the first pass.
    let second_pass = Setting { shows_output: false, ..first_pass.clone() };
    let mut second_fail_fast = FailFast::default();
    let mut requests = jobs.requests().peekable();
    while requests.peek().is_some() && interrupted().is_none() {
        let block = requests.by_ref().take(BLOCK_RUNS * setting.workers.max(1));
        let firsts = Pool::new(&first_pass).collect(block, fail_fast, &mut *begins)?;
        let repeats = firsts.iter().filter(|first| is_repeatable(&first.run)).map(|first| (first.run.job, Task::Seed));
        let seconds = Pool::new(&second_pass).rehearsing(true).collect(repeats, &mut second_fail_fast, |_, _| {})?;
        let mut seconds = seconds.into_iter();
        for Report { mut run, .. } in firsts {
            if is_repeatable(&run) {
                let Some(second) = seconds.next() else { return Ok(()) }; // A signal has ended the second pass.
                let job = run.job;
                run = compare(run, second.run, || trace_in_two_processes(job, &second_pass));
            }
            if each(run.into()).is_break() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// Runs a job twice in this process, and fails the result if the two runs differ.
pub(super) fn run_twice(job: Job) -> Run {
    let [first, second] = [(); 2].map(|()| Run::once(job, Mode::Simulated));
    compare(first, second, || {
        let [mut one, mut other] = [Vec::new(), Vec::new()];
        trace_diff::write(&run_traced(job).1, &mut one)?;
        trace_diff::write(&run_traced(job).1, &mut other)?;
        trace_diff::first_difference(&one[..], &other[..], Processes::One)
    })
}

/// True if `--check-determinism` should repeat this run. It must be comparable, and must not have left a stuck thread,
/// because the second run would waste time in the same way.
fn is_repeatable(run: &Run) -> bool {
    is_comparable(run) && !run.process.is_thread_abandoned()
}

/// True if a run can be compared with its repetition: it was not skipped, and the host machine did not end it. A time
/// or memory limit is reached at a different point each time, even by a deterministic program.
fn is_comparable(run: &Run) -> bool {
    let was_skipped = run.finding().is_some_and(|finding| finding.code == Code::NotTried);
    let was_killed = run.process.has_died() && matches!(run.kind(), Some(Kind::Stuck | Kind::Limit));
    !was_skipped && !was_killed && !run.is_unknown() && !run.depends_on_machine()
}

/// Runs a job with tracing in two separate processes, and describes the first difference between the traces.
fn trace_in_two_processes(job: Job, setting: &Setting) -> io::Result<String> {
    let traces = [TraceFile::create()?, TraceFile::create()?];
    for (trace, rehearses) in traces.iter().zip([false, true]) {
        Pool::new(setting).rehearsing(rehearses).run_batch(job, vec![Task::Traced(trace.0.clone())]);
    }
    let [one, other] = traces.each_ref().map(|trace| File::open(trace_diff::path(&trace.0)));
    trace_diff::first_difference(one?, other?, Processes::Two)
}

/// The name of a temporary file for a trace. The file is removed when this value is dropped.
struct TraceFile(String);

impl TraceFile {
    fn create() -> io::Result<Self> {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let name = format!("lab-{}-{}.trace", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let _ = fs::remove_file(trace_diff::path(&name)); // A killed process with the same id may have left it.
        File::create_new(trace_diff::path(&name))?;
        Ok(Self(name))
    }
}

impl Drop for TraceFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(trace_diff::path(&self.0));
    }
}

/// Compares two runs of one seed, and returns one result with their times added. If they differ, the result is the
/// worse run, marked as not deterministic. `first_difference` says where they diverge.
fn compare(mut first: Run, second: Run, first_difference: impl FnOnce() -> io::Result<String>) -> Run {
    let times = (first.stats.cpu + second.stats.cpu, first.stats.wall + second.stats.wall);
    if first.is_same_as(&second) {
        (first.stats.cpu, first.stats.wall) = times;
        return first;
    }
    if !is_comparable(&second) {
        return second;
    }
    let both_ended = first.has_ended_cleanly() && second.has_ended_cleanly();
    let mut message = "two runs with the same seed differ: ".to_owned();
    if both_ended {
        let difference = first_difference()
            .unwrap_or_else(|error| format!("cannot compare the runs because a trace is missing: {error}"));
        let (a, b) = (&first.stats, &second.stats);
        message += &format!(
            "{} and {} operations, hashes {:016x} and {:016x}\n{difference}",
            a.steps, b.steps, a.hash, b.hash
        );
        if !first.has_same_verdict(&second) {
            message += &format!("\nthe two outcomes: {}; {}", first.ending(), second.ending());
        }
    }
    let is_first_worse = if both_ended { first.failure().is_some() } else { !first.has_ended_cleanly() };
    let (mut worse, other) = if is_first_worse { (first, second) } else { (second, first) };
    if !both_ended {
        let how = worse.finding().map(Finding::message).unwrap_or_default();
        message += &format!("in one of two processes: {how}\nin the other: {}", other.ending());
    }
    (worse.stats.cpu, worse.stats.wall) = times;
    let finding = Finding::quoting(Code::NotDeterministic, message);
    match &mut worse.outcome {
        Outcome::Failed(failure) => {
            // If both runs failed, the location of either failure does not explain why they differ.
            failure.caused_by.take_if(|_| both_ended && other.failure().is_some());
            failure.finding = finding;
            failure.finding.place = failure.caused_by.as_ref().and_then(|by| by.place.clone());
        }
        outcome => *outcome = finding.into(),
    }
    worse
}
