//! The functions that know a run only as a [`RunResult`]. Each is a view of a function on a [`Run`].
//!
//! No warning ends a run that is made here: the warnings are sentences in [`RunResult::warnings`].

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::time::Duration;

use grading::check::{Finding, Kind};
use grading::suites::LabTest;
use grading::watch::Strictness::Lenient;
use labsim::decision::Kept;
use labsim::record::Record;
use labsim::shrink::{Runner, Trial, Tried};

use crate::report::{self, ReportDeduplicator, RunLine};
use crate::run::{
    self, FailFast, Job, Jobs, Limits, Mode, Pool, Run, RunResult, Saved, Search, Setting, ShrinkBudget, ShrunkRun,
};

impl From<Run> for RunResult {
    fn from(Run { mut result, warnings, .. }: Run) -> Self {
        result
            .warnings
            .extend(warnings.iter().map(|warning| format!("warning[{}]: {}", warning.code, warning.sentence())));
        result
    }
}

/// The finding of such a run has no facts but its rule, its kind, its message and its place.
impl From<RunResult> for Run {
    fn from(result: RunResult) -> Self {
        let mut finding = result.broken.as_ref().map(Finding::from);
        if let (Some(finding), Some(by)) = (finding.as_mut().filter(|finding| !finding.is_omission), &result.caused_by)
        {
            (finding.at, finding.place) = (by.at, by.place.clone());
        }
        Self { result, finding, ..Self::default() }
    }
}

/// [`Run::once`].
pub fn run_once(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    Run::once(Job { test, seed }, mode, Lenient).into()
}

/// As [`run_once`], but tries again if the machine does not let the run finish.
pub fn run_until_known(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    Run::until_known(Job { test, seed }, mode, Lenient).into()
}

/// [`Run::recorded`].
pub fn run_recorded(test: &'static LabTest, seed: u64) -> (RunResult, Record) {
    let (run, record) = Run::recorded(Job { test, seed }, Lenient);
    (run.into(), record)
}

/// [`Run::alone`].
pub fn run_alone(job: Job, limits: Limits, program: Option<PathBuf>) -> Option<RunResult> {
    Run::alone(job, Lenient, limits, program).map(Run::into)
}

/// [`Run::again_alone`].
pub fn again_alone(result: RunResult, limits: Limits, program: Option<PathBuf>) -> RunResult {
    Run::from(result).again_alone(limits, program).into()
}

/// [`supervise_runs`](run::supervise_runs).
///
/// # Errors
///
/// If no worker can be kept alive until it begins a run.
pub fn supervise(
    jobs: &Jobs,
    setting: &Setting,
    begins: impl FnMut(usize, Job),
    each: impl FnMut(RunResult) -> ControlFlow<()>,
) -> Result<(), String> {
    supervise_after(&mut FailFast::default(), jobs, setting, begins, each)
}

/// As [`supervise`], if earlier runs of the same sweep have used up some of the patience.
pub fn supervise_after(
    patience: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    begins: impl FnMut(usize, Job),
    mut each: impl FnMut(RunResult) -> ControlFlow<()>,
) -> Result<(), String> {
    run::supervise_rest(patience, jobs, setting, Lenient, begins, |run| each(run.into()))
}

/// As [`supervise`], on `workers` OS threads of this process: a run that dies ends the process.
pub fn sweep(
    jobs: &Jobs,
    workers: usize,
    mode: Mode,
    begins: impl Fn(usize, Job) + Sync,
    mut each: impl FnMut(RunResult) -> ControlFlow<()>,
) {
    run::sweep_here(jobs, workers, mode, Lenient, begins, |run| each(run.into()));
}

impl Pool<'_> {
    /// [`Pool::replay`].
    pub fn run_saved(&mut self, job: Job, saved: &Saved) -> Option<RunResult> {
        self.replay(job, Lenient, saved).map(Run::into)
    }
}

impl Saved {
    /// [`Saved::replay`].
    pub fn run(&self, test: &'static LabTest) -> (RunResult, Record) {
        let (run, record) = self.replay(test, Lenient);
        (run.into(), record)
    }
}

/// A [`ShrunkRun`].
#[derive(Debug)]
pub struct Smaller {
    /// The smallest run that was found, with its file.
    pub result: RunResult,
    /// How many runs were tried.
    pub trials: u64,
    /// Their CPU time.
    pub cpu: Duration,
    /// Each single decision is needed.
    pub is_minimal: bool,
    /// The exit code for the signal that has ended the search.
    pub signal: Option<u8>,
}

impl From<ShrunkRun> for Smaller {
    fn from(ShrunkRun { run, trials, cpu, is_minimal, signal }: ShrunkRun) -> Self {
        Self { result: run.into(), trials, cpu, is_minimal, signal }
    }
}

/// [`Run::shrink`].
pub fn smaller(red: &RunResult, pool: &mut Pool<'_>) -> Option<Smaller> {
    Run::from(red.clone()).shrink(pool).map(Smaller::from)
}

/// A search for a smaller run of one job.
pub struct Shrinker<'a, 'b> {
    search: Search<'a, 'b>,
    /// The run to begin with, in which every promise was checked against the disk.
    pub first: RunResult,
}

impl<'a, 'b> Shrinker<'a, 'b> {
    /// Makes the first run. None after a signal, or if the machine does not let it finish.
    pub fn begin(pool: &'a mut Pool<'b>, job: Job, kept: Kept, effort: ShrinkBudget) -> Option<Self> {
        let search = Search::begin(pool, job, Lenient, kept, effort)?;
        Some(Self { first: search.first.clone().into(), search })
    }

    /// The same search for a user who watches its progress. A signal then ends only the search, which still has a result.
    #[must_use]
    pub fn watched(self, watcher: &'a dyn Fn(u64, &Tried)) -> Self {
        Self { search: self.search.watched(watcher), ..self }
    }

    /// Searches. None if the smallest run does not fail again, in a process of its own.
    pub fn finish(self, path: &str) -> Option<Smaller> {
        self.search.finish(path).map(Smaller::from)
    }
}

impl Runner for Shrinker<'_, '_> {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<Tried>> {
        self.search.run(trials)
    }

    fn width(&self) -> usize {
        self.search.width()
    }

    fn progress(&mut self, spent: u64, best: &Tried) {
        self.search.progress(spent, best);
    }
}

/// The long report of a failed run.
pub fn failure(result: &RunResult) -> String {
    report::long_report(&result.clone().into())
}

/// The line about the run of a file that does not fail; and what that is worth, if the file has lost its meaning.
pub fn passed(result: &RunResult) -> String {
    report::file_verdict(&result.clone().into())
}

/// A run as a line of JSON.
pub fn run_line(result: &RunResult) -> String {
    RunLine::of(result).json()
}

impl ReportDeduplicator {
    /// The report of a failed run: a short one if an earlier report was about the same mistake.
    pub fn report(&mut self, result: &RunResult) -> String {
        self.long_report(&result.clone().into())
    }
}

/// How a run fails, without what differs from run to run: the rule, the kind, the source line and the thread.
pub fn way_to_fail(run: &RunResult) -> Option<String> {
    Run::from(run.clone()).failure_signature().map(|signature| format!("{signature:?}"))
}

/// True if two runs break the same rule; for a panic or a blocked thread, at the same place.
#[deprecated(note = "compare `way_to_fail` of both, which is stricter")]
pub fn are_alike(one: &RunResult, other: &RunResult) -> bool {
    let how = |run: &RunResult| {
        let broken = run.broken.as_ref()?;
        let by = run.caused_by.as_ref().filter(|_| matches!(broken.kind, Kind::Panic | Kind::Deadlock | Kind::Stuck));
        Some((broken.kind, broken.rule, by.and_then(|by| by.place.clone())))
    };
    how(one) == how(other)
}

/// Writes a header and all events, a line each.
///
/// # Errors
///
/// The errors of `to`.
pub fn write_record(result: &RunResult, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    report::write_run_record(&result.clone().into(), record, to)
}

/// Writes a page that shows the run.
///
/// # Errors
///
/// The errors of `to`.
pub fn write_page(result: &RunResult, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    report::write_run_page(&result.clone().into(), record, to)
}

/// Writes the page of a failed run into its workspace, in place of that test's last one. Returns its path from there;
/// None if the run passed, there is no workspace, or the file cannot be written.
pub fn keep_page(result: &RunResult, record: &Record) -> Option<String> {
    report::store_page(&result.clone().into(), record)
}
