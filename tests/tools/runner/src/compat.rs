//! Preserves the API of earlier releases as thin wrappers around [`run`] and [`report`]. The `tests` crate re-exports
//! these items, and nothing else in this crate uses them.
//!
//! Functions without a strictness parameter never treat warnings as failures. They return the warnings as strings in
//! [`RunResult::warnings`].

#![allow(missing_docs, reason = "each item is a view of a documented item")]

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io::{self, Write};
use std::marker::PhantomData;
use std::ops::{ControlFlow, Deref, DerefMut};
use std::path::PathBuf;
use std::time::Duration;

use grading::check::{Finding, Kind, ResourceUsage, RuleId, Violation};
use grading::harness::Watching;
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness::Lenient;
use grading::watch::{Goal, Strictness};
use labsim::ThreadStack;
use labsim::decision::{Kept, Taken};
use labsim::note::Note;
use labsim::record::Record;
use labsim::shrink::{Runner, Trial, TrialResult};
use serde::{Deserialize, Serialize};
use story::Story;

use crate::report::{self, Card, ReportDeduplicator, RunLine, RunSummary};
use crate::run::pool::protocol::Task;
use crate::run::{
    self, CausedBy, FailFast, Failure, Limits, Mode, Original, Outcome, Output, ProcessState, Report, Saved, Search,
    SeedRange, Setting, ShrinkBudget, ShrinkResult, Stats, TestCase, once, paths, strictness,
};
use crate::worker;

/// One run to execute, given by its test and its seed, in the API of earlier releases. For a single scenario of an
/// adversary test, the test is the one that [`LabTest::only`] returns.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    pub test: &'static LabTest,
    pub seed: u64,
}

impl Job {
    fn with(self, strictness: Strictness) -> run::Job {
        run::Job { strictness, ..run::Job::new(self.test, self.seed) }
    }
}

impl From<run::Job> for Job {
    fn from(run::Job { case, seed, .. }: run::Job) -> Self {
        Self { test: case.scenario.and_then(|number| case.test.only(number).ok()).unwrap_or(case.test), seed }
    }
}

/// A list of runs to execute, each a test and a seed, in the API of earlier releases. It wraps [`run::Jobs`].
#[derive(Clone, Debug, Default)]
pub struct Jobs(run::Jobs);

impl Jobs {
    pub fn len(&self) -> u64 {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, index: u64) -> Option<Job> {
        self.0.get(index).map(Job::from)
    }

    pub fn iter(&self) -> impl Iterator<Item = Job> {
        self.0.iter().map(Job::from)
    }
}

impl FromIterator<(&'static LabTest, SeedRange)> for Jobs {
    fn from_iter<T: IntoIterator<Item = (&'static LabTest, SeedRange)>>(ranges: T) -> Self {
        Self(run::Jobs::new(ranges.into_iter().map(|(test, seeds)| (TestCase::whole(test), seeds)), Lenient))
    }
}

impl FromIterator<Job> for Jobs {
    fn from_iter<T: IntoIterator<Item = Job>>(jobs: T) -> Self {
        jobs.into_iter().map(|Job { test, seed }| (test, SeedRange::only(seed))).collect()
    }
}

/// The data of [`ProcessState::Died`] (the run's process died), in the API of earlier releases.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Died {
    pub runs_before: u64,
}

/// The result of a run in the API of earlier releases: a [`Report`] as one flat struct.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunResult {
    #[serde(skip)]
    pub test: &'static LabTest,
    pub seed: u64,
    pub real: bool,
    pub broken: Option<Violation>,
    pub unknown: Option<String>,
    pub caused_by: Option<CausedBy>,
    pub abandoned: bool,
    pub by_machine: bool,
    pub fatal: bool,
    pub stacks: Vec<ThreadStack>,
    #[serde(skip)]
    pub died: Option<Died>,
    #[serde(skip)]
    pub alone: Option<String>,
    #[serde(skip)]
    pub whole: Option<Duration>,
    #[serde(skip)]
    pub taken_by_whole: Taken,
    #[serde(skip)]
    pub may_shrink: bool,
    pub repairs: Vec<(Duration, String)>,
    pub saved: Option<Saved>,
    pub taken: Taken,
    pub excused: Option<Violation>,
    pub servers: usize,
    pub story: Option<Story>,
    pub page: Option<String>,
    #[serde(skip)]
    pub symptom: Option<(&'static str, Duration)>,
    #[serde(skip)]
    pub output: Output,
    pub notes: Vec<Note>,
    pub warnings: Vec<String>,
    pub faults: Vec<String>,
    pub sights: BTreeSet<Goal>,
    pub spent: BTreeMap<String, ResourceUsage>,
    pub elapsed: Duration,
    pub wall: Duration,
    #[serde(skip)]
    pub usable: Duration,
    pub cpu: Duration,
    pub steps: u64,
    pub rpcs: u64,
    pub bytes: u64,
    pub hash: u64,
}

impl RunResult {
    pub fn arguments(&self) -> String {
        self.report().arguments()
    }

    pub fn job(&self) -> Job {
        Job { test: self.test, seed: self.seed }
    }

    fn report(&self) -> Report {
        Run::from(self.clone()).into()
    }
}

/// The result of a run in the API of earlier releases: a [`RunResult`], together with the run's failure and warnings as
/// structured `Finding`s.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    pub result: RunResult,
    pub finding: Option<Finding>,
    pub warnings: Vec<Finding>,
    pub strictness: Strictness,
}

impl Deref for Run {
    type Target = RunResult;

    fn deref(&self) -> &RunResult {
        &self.result
    }
}

impl DerefMut for Run {
    fn deref_mut(&mut self) -> &mut RunResult {
        &mut self.result
    }
}

impl From<Report> for Run {
    fn from(Report { run, saved, original, story, page, repairs, symptom, isolated_ending, .. }: Report) -> Self {
        let Stats {
            is_real: real, servers, elapsed, wall, usable, cpu, steps, rpcs, bytes, hash, goals, usage, ..
        } = run.stats;
        let (mut failure, mut excused, mut unknown) = (None, None, None);
        match run.outcome {
            Outcome::Passed => {}
            Outcome::Failed(failed) => failure = Some(*failed),
            Outcome::Excused(violation) => excused = Some(violation),
            Outcome::Unknown(why) => unknown = Some(why),
        }
        let (finding, caused_by, by_machine, notes, stacks) = failure.map_or_else(Default::default, |failure| {
            (Some(failure.finding), failure.caused_by, failure.depends_on_machine, failure.notes, failure.stacks)
        });
        let result = RunResult {
            test: Job::from(run.job).test,
            seed: run.job.seed,
            real,
            broken: finding.as_ref().map(Violation::from),
            unknown,
            caused_by,
            abandoned: run.process.is_thread_abandoned(),
            by_machine,
            fatal: run.process.must_exit(),
            stacks,
            died: if let ProcessState::Died { runs_before } = run.process { Some(Died { runs_before }) } else { None },
            alone: isolated_ending,
            whole: original.as_ref().map(|original| original.elapsed),
            may_shrink: original.as_ref().is_some_and(|original| !original.is_fully_shrunk),
            taken_by_whole: original.map(|original| original.decisions).unwrap_or_default(),
            repairs,
            saved,
            taken: run.decisions,
            excused,
            servers,
            story,
            page,
            symptom: symptom.map(|(rule, at)| (rule.as_str(), at)),
            output: run.output,
            notes,
            warnings: run.remarks,
            faults: run.faults,
            sights: goals,
            spent: usage,
            elapsed,
            wall,
            usable,
            cpu,
            steps,
            rpcs,
            bytes,
            hash,
        };
        Self { result, finding, warnings: run.warnings, strictness: run.job.strictness }
    }
}

impl From<Run> for Report {
    fn from(Run { result, finding, warnings, strictness }: Run) -> Self {
        let job = result.job().with(strictness);
        let RunResult { real: is_real, servers, elapsed, wall, usable, cpu, steps, rpcs, bytes, hash, .. } = result;
        let RunResult { caused_by, by_machine: depends_on_machine, notes, stacks, sights: goals, spent: usage, .. } =
            result;
        let outcome = match (finding, result.unknown, result.excused) {
            (Some(finding), ..) => {
                Outcome::Failed(Box::new(Failure { finding, caused_by, depends_on_machine, notes, stacks }))
            }
            (None, Some(why), _) => Outcome::Unknown(why),
            (None, None, excused) => excused.map_or(Outcome::Passed, Outcome::Excused),
        };
        let process = match result.died {
            Some(Died { runs_before }) => ProcessState::Died { runs_before },
            None => ProcessState::new(result.abandoned, result.fatal),
        };
        let stats = Stats {
            is_real,
            servers,
            elapsed,
            wall,
            usable,
            cpu,
            steps,
            rpcs,
            bytes,
            hash,
            goals,
            usage,
            ..Stats::default()
        };
        let RunResult { warnings: remarks, faults, taken: decisions, output, saved, story, page, repairs, .. } = result;
        let original =
            |elapsed| Original { elapsed, decisions: result.taken_by_whole, is_fully_shrunk: !result.may_shrink };
        Self {
            run: run::Run {
                job,
                outcome,
                stats,
                process,
                warnings,
                remarks,
                faults,
                decisions,
                continuation: None,
                output,
            },
            saved,
            variations: None,
            original: result.whole.map(original),
            story,
            page,
            repairs,
            symptom: result.symptom.and_then(|(id, at)| Some((RuleId::find(id)?, at))),
            isolated_ending: result.alone,
            origin: None,
            account: None,
            change: None,
            is_too_long: false,
            statement: None,
            transcript: None,
            scenario: None,
        }
    }
}

impl From<Run> for RunResult {
    fn from(Run { mut result, warnings, .. }: Run) -> Self {
        let sentence = |warning: &Finding| format!("warning[{}]: {}", warning.definition(), warning.sentence());
        result.warnings.extend(warnings.iter().map(sentence));
        result
    }
}

/// Converts a flat `RunResult` to a `Run`. The `Finding` is rebuilt from the result's violation, so it has only a rule,
/// a kind, a message and a source location.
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

fn flat(report: Report) -> RunResult {
    Run::from(report).into()
}

fn rerun_pool(limits: Limits, program: Option<PathBuf>) -> run::Pool {
    run::Pool::new(&Setting { limits, program, ..Setting::of(1) })
}

impl Run {
    pub fn once(job: Job, mode: Mode, strictness: Strictness) -> Self {
        worker::execute(job.with(strictness), mode, &Task::Seed).into()
    }

    pub fn recorded(job: Job, strictness: Strictness) -> (Self, Record) {
        let (report, record) = once::record(job.with(strictness), None);
        (report.into(), record)
    }

    pub fn alone(job: Job, strictness: Strictness, limits: Limits, program: Option<PathBuf>) -> Option<Self> {
        rerun_pool(limits, program).rerun(job.with(strictness)).map(Self::from)
    }

    #[must_use]
    pub fn again_alone(self, limits: Limits, program: Option<PathBuf>) -> Self {
        rerun_pool(limits, program).explain(Report::from(self).run).into()
    }

    pub fn shrink(&self, pool: &mut Pool<'_>) -> Option<ShrunkRun> {
        pool.0.shrink(&Report::from(self.clone()).run).map(ShrunkRun::from)
    }

    pub fn command_arguments(&self) -> String {
        self.arguments() + &strictness::flag(self.strictness)
    }
}

pub fn run_once(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    Run::once(Job { test, seed }, mode, Lenient).into()
}

pub fn run_until_known(test: &'static LabTest, seed: u64, mode: Mode) -> RunResult {
    let Ok(report) =
        once::until_known(|| Ok::<_, Infallible>(worker::execute(run::Job::new(test, seed), mode, &Task::Seed)));
    flat(report)
}

pub fn run_recorded(test: &'static LabTest, seed: u64) -> (RunResult, Record) {
    let (run, record) = Run::recorded(Job { test, seed }, Lenient);
    (run.into(), record)
}

pub fn run_watching(test: &'static LabTest, seed: u64, watching: Watching, record: bool) -> RunResult {
    flat(once::run_watching(run::Job::new(test, seed), watching, record).into())
}

pub fn run_alone(job: Job, limits: Limits, program: Option<PathBuf>) -> Option<RunResult> {
    Run::alone(job, Lenient, limits, program).map(Run::into)
}

pub fn again_alone(result: RunResult, limits: Limits, program: Option<PathBuf>) -> RunResult {
    Run::from(result).again_alone(limits, program).into()
}

pub fn has_ended(run: &RunResult) -> bool {
    run.died.is_none() && !run.abandoned && !run.by_machine && !run.fatal
}

pub fn had_to_be_stopped(result: &RunResult) -> bool {
    result.report().run.had_to_be_stopped()
}

pub fn supervise_runs(
    jobs: &Jobs,
    setting: &Setting,
    strictness: Strictness,
    mut begins: impl FnMut(usize, Job),
    mut each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    let mut jobs = jobs.0.clone();
    jobs.strictness = strictness;
    let begins = |worker, job: run::Job| begins(worker, job.into());
    run::Pool::new(setting).sweep(&jobs, &mut FailFast::default(), begins, |report| each(report.into()))
}

pub fn supervise(
    jobs: &Jobs,
    setting: &Setting,
    begins: impl FnMut(usize, Job),
    each: impl FnMut(RunResult) -> ControlFlow<()>,
) -> Result<(), String> {
    supervise_after(&mut FailFast::default(), jobs, setting, begins, each)
}

pub fn supervise_after(
    fail_fast: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    mut begins: impl FnMut(usize, Job),
    mut each: impl FnMut(RunResult) -> ControlFlow<()>,
) -> Result<(), String> {
    run::Pool::new(setting).sweep(
        &jobs.0,
        fail_fast,
        |worker, job| begins(worker, job.into()),
        |report| each(flat(report)),
    )
}

pub fn sweep(
    jobs: &Jobs,
    workers: usize,
    mode: Mode,
    begins: impl Fn(usize, Job) + Sync,
    mut each: impl FnMut(RunResult) -> ControlFlow<()>,
) {
    let mut pool = run::Pool::in_process(&Setting { mode, ..Setting::of(workers) }, worker::execute);
    let begins = |worker, job: run::Job| begins(worker, job.into());
    pool.sweep(&jobs.0, &mut FailFast::default(), begins, |report| each(flat(report))).expect("no process is started");
}

/// A worker pool in the API of earlier releases, which wraps [`run::Pool`]. Without workers, runs execute in this
/// process.
pub struct Pool<'a>(run::Pool, PhantomData<&'a Setting>);

impl<'a> Pool<'a> {
    pub fn new(setting: &'a Setting) -> Self {
        Self(worker::pool(setting), PhantomData)
    }

    pub fn replay(&mut self, job: Job, strictness: Strictness, saved: &Saved) -> Option<Run> {
        self.0.replay(job.with(strictness), saved).map(Run::from)
    }

    pub fn run_saved(&mut self, job: Job, saved: &Saved) -> Option<RunResult> {
        self.replay(job, Lenient, saved).map(Run::into)
    }
}

#[doc(hidden)]
impl Saved {
    pub fn job(&self, registry: &Registry) -> Result<Job, String> {
        self.find_job(registry, Lenient).map(Job::from)
    }

    pub fn replay(&self, test: &'static LabTest, strictness: Strictness) -> (Run, Record) {
        let (report, record) = self.record(Job { test, seed: self.file.seed }.with(strictness));
        (report.into(), record)
    }

    pub fn run(&self, test: &'static LabTest) -> (RunResult, Record) {
        let (run, record) = self.replay(test, Lenient);
        (run.into(), record)
    }
}

/// The result of shrinking a failed run: a [`ShrinkResult`] in the API of earlier releases.
#[derive(Debug)]
#[non_exhaustive]
pub struct ShrunkRun {
    pub run: Run,
    pub trials: u64,
    pub cpu: Duration,
    pub is_minimal: bool,
    pub signal: Option<u8>,
}

impl From<ShrinkResult> for ShrunkRun {
    fn from(ShrinkResult { report, trials, cpu, is_minimal, signal }: ShrinkResult) -> Self {
        Self { run: report.into(), trials, cpu, is_minimal, signal }
    }
}

/// The result of shrinking a failed run, in the API of earlier releases: a [`ShrinkResult`] without its `Finding`s.
#[derive(Debug)]
pub struct Smaller {
    pub result: RunResult,
    pub trials: u64,
    pub cpu: Duration,
    pub is_minimal: bool,
    pub signal: Option<u8>,
}

impl From<ShrunkRun> for Smaller {
    fn from(ShrunkRun { run, trials, cpu, is_minimal, signal }: ShrunkRun) -> Self {
        Self { result: run.into(), trials, cpu, is_minimal, signal }
    }
}

pub fn smaller(failing: &RunResult, pool: &mut Pool<'_>) -> Option<Smaller> {
    Run::from(failing.clone()).shrink(pool).map(Smaller::from)
}

/// A search for the smallest failing run of one test and seed, in the API of earlier releases.
pub struct Shrinker<'a, 'b> {
    search: Search<'a>,
    pool: PhantomData<Pool<'b>>,
    pub first: RunResult,
}

impl<'a, 'b> Shrinker<'a, 'b> {
    pub fn begin(pool: &'a mut Pool<'b>, job: Job, kept: Kept, budget: ShrinkBudget) -> Option<Self> {
        let search = Search::begin(&mut pool.0, job.with(Lenient), kept, budget)?;
        Some(Self { first: flat(search.original.clone().into()), pool: PhantomData, search })
    }

    #[must_use]
    pub fn watched(mut self, watcher: &'a dyn Fn(u64, &TrialResult)) -> Self {
        self.search.on_progress = Some(watcher);
        self
    }

    pub fn finish(self, path: &str) -> Option<Smaller> {
        self.search.finish(path).map(|shrunk| ShrunkRun::from(shrunk).into())
    }
}

impl Runner for Shrinker<'_, '_> {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        self.search.run(trials)
    }

    fn width(&self) -> usize {
        self.search.width()
    }

    fn progress(&mut self, spent: u64, best: &TrialResult) {
        self.search.progress(spent, best);
    }
}

pub fn failure(result: &RunResult) -> String {
    report::full_report(&result.report(), report::Style::VERBOSE)
}

pub fn passed(result: &RunResult) -> String {
    report::file_verdict(&result.report())
}

pub fn notices(result: &RunResult) -> String {
    report::remarks(&result.report().run)
}

pub fn run_line(result: &RunResult) -> String {
    RunLine::of(result).json()
}

pub fn summary_line(card: &Card, registry: &Registry, source_digest: Option<&str>) -> String {
    report::sweep_summary(card, card.total().wall, registry, Lenient, source_digest, None)
}

#[doc(hidden)]
impl Card {
    pub fn add(&mut self, run: &RunLine) {
        self.count(&run.clone().into());
    }

    pub fn revise(&mut self, run: &RunLine, was_unknown: bool) {
        self.count_again(&run.clone().into(), was_unknown);
    }

    pub fn render(&self, registry: &Registry, wall: Duration) -> String {
        self.long(registry, wall)
    }
}

#[doc(hidden)]
impl RunLine {
    pub fn of(result: &RunResult) -> Self {
        // Keep the original rule id, because a caller may have used one that the course does not define.
        let rule = result.broken.as_ref().and_then(|broken| broken.rule).map(str::to_owned);
        Self { rule, ..RunSummary::from(&result.report().run).line }
    }
}

#[doc(hidden)]
impl RunSummary {
    pub fn of(run: &Run) -> Self {
        Self::from(&Report::from(run.clone()).run)
    }
}

#[doc(hidden)]
impl ReportDeduplicator {
    pub fn report(&mut self, result: &RunResult) -> String {
        self.full_report(&result.report(), report::Style::VERBOSE)
    }

    pub fn notices(&mut self, result: &RunResult) -> String {
        self.remarks(&result.report().run)
    }

    pub fn more_notices(&self) -> String {
        self.repeat_counts()
    }
}

pub fn way_to_fail(run: &RunResult) -> Option<String> {
    run.report().run.failure_signature().map(|signature| format!("{signature:?}"))
}

/// Returns true if two runs break the same rule. A panic or a blocked thread must also be at the same source line.
#[deprecated(note = "compare the `way_to_fail` of the two runs instead, which is stricter")]
pub fn are_alike(one: &RunResult, other: &RunResult) -> bool {
    let how = |run: &RunResult| {
        let broken = run.broken.as_ref()?;
        let by = run.caused_by.as_ref().filter(|_| matches!(broken.kind, Kind::Panic | Kind::Deadlock | Kind::Stuck));
        Some((broken.kind, broken.rule, by.and_then(|by| by.place.clone())))
    };
    how(one) == how(other)
}

pub fn file_of(job: Job, suffix: &str) -> String {
    paths::run_file_of(job.with(Lenient), suffix)
}

pub fn write_record(result: &RunResult, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    report::write_run_record(&result.report(), record, to)
}

pub fn write_page(result: &RunResult, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    report::write_run_page(&result.report(), record, to)
}

pub fn keep_page(result: &RunResult, record: &Record) -> Option<String> {
    let report = result.report();
    report::store_page(&crate::run::paths::page_name_of_report(report.run.job, report.saved.as_ref()), &report, record)
}

pub use crate::run::paths::page_of;
pub use crate::units::micros;
