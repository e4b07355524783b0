//! Two runs of one seed, which must be the same run.
//!
//! Some things are the same in all runs of one process: its number, the addresses of its code, a static that was filled
//! once. So there are two sweeps, each with processes of its own. In the second one a process makes its first run of a
//! test once more beforehand, a *rehearsal*. So a static that counts runs has another value there for one seed of the
//! test at least. Two runs that differ are made once more by the same rules, with their traces.
//!
//! `trace.rs` finds the first difference.

use std::fs::{self, File};
use std::io;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};

use super::interrupt::interrupted;
use super::once::run_traced;
use super::result::{Mode, Run, RunResult};
use super::supervisor::{FailFast, Pass, Setting, results};
use super::sweep::{Job, Jobs};
use super::trace::{self, Made};
use grading::check::{Code, Finding, Kind};
use grading::watch::Strictness;

/// How many runs each worker makes before they are made again. Until then nothing is shown, and a sweep that is stopped
/// loses them. Each time, new processes are started.
const BLOCK_RUNS: usize = 25;

/// Makes both runs of each job in worker processes, as [`supervise_runs`](super::supervise_runs) describes it.
pub(super) fn supervise(
    patience: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    strictness: Strictness,
    mut begins: impl FnMut(usize, Job),
    mut each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    let once = Setting { mode: Mode::Simulated, ..setting.clone() };
    // The output of a job is shown once.
    let again = Setting { shows_output: false, ..once.clone() };
    let mut patience_again = FailFast::default();
    let mut jobs = jobs.iter().peekable();
    while jobs.peek().is_some() && interrupted().is_none() {
        let block = jobs.by_ref().take(BLOCK_RUNS * setting.workers.max(1)).collect();
        let firsts = results(&Pass::of(strictness), patience, &block, &once, &mut begins)?;
        let repeated = firsts.iter().filter(|first| is_repeatable(first)).map(|first| first.job()).collect();
        let pass = Pass { rehearses: true, ..Pass::of(strictness) };
        let mut seconds = results(&pass, &mut patience_again, &repeated, &again, |_, _| {})?.into_iter();
        for first in firsts {
            let result = if is_repeatable(&first) {
                let Some(second) = seconds.next() else { return Ok(()) }; // It was interrupted.
                let job = first.job();
                joined(first, second, || parting(job, &again, strictness))
            } else {
                first
            };
            if each(result).is_break() {
                return Ok(());
            }
        }
    }
    Ok(())
}

/// False if the run was not made, or was as dear as it would be again.
fn is_repeatable(first: &RunResult) -> bool {
    !first.wall.is_zero() && first.unknown.is_none() && !first.abandoned && !is_ended_by_the_machine(first)
}

/// A run is ended for its use of time or memory a little earlier or later each time: that is no
/// difference of the program's.
fn is_ended_by_the_machine(run: &RunResult) -> bool {
    let killed_for = run.broken.as_ref().filter(|_| run.died.is_some()).map(|broken| broken.kind);
    run.by_machine || matches!(killed_for, Some(Kind::Stuck | Kind::Limit))
}

/// Makes both runs of a job again, and describes their first difference.
fn parting(job: Job, setting: &Setting, strictness: Strictness) -> io::Result<String> {
    let traces = [TraceFile::create()?, TraceFile::create()?];
    for (trace, rehearses) in traces.iter().zip([false, true]) {
        let pass = Pass { strictness, rehearses, trace: Some(trace.0.clone()) };
        results(&pass, &mut FailFast::default(), &Jobs::from_iter([job]), setting, |_, _| {})
            .map_err(io::Error::other)?;
    }
    let [one, other] = traces.each_ref().map(|trace| File::open(trace::path(&trace.0)));
    trace::first_difference(one?, other?, Made::InTwoProcesses)
}

/// The name of a file for a trace, which is removed when it is no longer needed.
struct TraceFile(String);

impl TraceFile {
    fn create() -> io::Result<Self> {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let name = format!("lab-{}-{}.trace", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let _ = fs::remove_file(trace::path(&name)); // A killed process that had the same number has left it.
        File::create_new(trace::path(&name))?;
        Ok(Self(name))
    }
}

impl Drop for TraceFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(trace::path(&self.0));
    }
}

/// Makes both runs in this process, one after the other.
pub(super) fn run_here(job: Job, strictness: Strictness) -> Run {
    let [first, second] = [(); 2].map(|()| Run::once(job, Mode::Simulated, strictness));
    joined(first, second, || {
        let [mut one, mut other] = [Vec::new(), Vec::new()];
        trace::write(&run_traced(job, strictness).1, &mut one)?;
        trace::write(&run_traced(job, strictness).1, &mut other)?;
        trace::first_difference(&one[..], &other[..], Made::InOneProcess)
    })
}

/// True if both runs had the same result, step by step.
pub(super) fn are_same(first: &RunResult, second: &RunResult) -> bool {
    let digest = |run: &RunResult| (run.hash, run.steps, run.elapsed, run.rpcs, run.bytes, run.died.is_some());
    digest(first) == digest(second) && first.broken == second.broken
}

/// Both runs as one result: that of the worse one, with the time that both took. If they differ, `parting` makes them
/// again, and describes where they part.
fn joined(mut first: Run, second: Run, parting: impl FnOnce() -> io::Result<String>) -> Run {
    let (cpu, wall) = (first.cpu + second.cpu, first.wall + second.wall);
    if are_same(&first, &second) {
        (first.cpu, first.wall) = (cpu, wall);
        return first;
    }
    let was_made = !second.wall.is_zero();
    if !was_made || second.unknown.is_some() || is_ended_by_the_machine(&second) {
        return second;
    }
    let have_ended = has_ended(&first) && has_ended(&second);
    let mut message = "two runs of one seed differ: ".to_owned();
    if have_ended {
        let parting = parting()
            .unwrap_or_else(|error| format!("where they part is not known, for there is no trace of both: {error}"));
        message += &format!(
            "{} and {} steps, hashes {:016x} and {:016x}\n{parting}",
            first.steps, second.steps, first.hash, second.hash
        );
        if first.broken != second.broken {
            message += &format!("\nthis is how they end: {}; {}", end_of(&first), end_of(&second));
        }
    }
    let is_first_worse = if have_ended { first.broken.is_some() } else { !has_ended(&first) };
    let (mut worse, other) = if is_first_worse { (first, second) } else { (second, first) };
    if !have_ended {
        let how = worse.broken.as_ref().map_or("", |broken| &broken.message);
        message += &format!("in one of two processes: {how}\nin the other: {}", end_of(&other));
    }
    // If both failed, the step that failed one of them is of no interest.
    worse.caused_by.take_if(|_| have_ended && other.broken.is_some());
    (worse.cpu, worse.wall) = (cpu, wall);
    let mut finding = Finding::quoting(Code::NotDeterministic, message);
    finding.place = worse.caused_by.as_ref().and_then(|by| by.place.clone());
    worse.with_finding(Some(finding))
}

/// The run ended by itself, passed or failed, and left its process intact.
pub fn has_ended(run: &RunResult) -> bool {
    run.died.is_none() && !run.abandoned && !run.by_machine && !run.fatal
}

/// The end of a run, in one line.
pub(super) fn end_of(run: &Run) -> String {
    run.finding.as_ref().map_or("it passed".to_owned(), Finding::sentence)
}
