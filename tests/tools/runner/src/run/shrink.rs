//! Shrinks a failed run. labsim's search picks the candidate runs (trials), and a pool of workers executes them.

use std::time::Duration;

use grading::check::Kind;
use labsim::decision::Kept;
use labsim::shrink::{RunFile, Runner, Trial, TrialResult, Verdict, shrink};

use super::interrupt::take_signal;
use super::job::Job;
use super::paths::run_file_of;
use super::pool::Pool;
use super::pool::protocol::Task;
use super::record_budget::RecordSize;
use super::rerun::{fails_disk_check, is_cause_of, symptom};
use super::result::{Original, Outcome, Report, Run};
use super::saved::Saved;
use super::sources::root;
use super::strictness;

/// The fixed cost of each trial, in simulator operations, that is charged to the shrinking budget. It covers the
/// worker's messages and the cluster's setup.
pub(super) const RUN_OPERATIONS: u64 = 1000;
/// The cost of one RPC, in simulator operations, that is charged to the shrinking budget.
pub(super) const CALL_OPERATIONS: u64 = 5;
/// The cost of one RPC, in simulator operations, when disks are checked for unsaved state. It is high because that
/// check starts a server from a copy of the disk.
pub(super) const CHECKED_CALL_OPERATIONS: u64 = 70;
/// The number of message bytes that count as one simulator operation in the shrinking budget.
const BYTES_PER_OPERATION: u64 = 50;

/// Returns the cost of a run's setup, RPCs and message bytes, as an equivalent number of operations. `call_operations`
/// is the cost of one RPC.
pub(super) fn overhead(run: &Run, call_operations: u64) -> u64 {
    RUN_OPERATIONS + run.stats.bytes / BYTES_PER_OPERATION + run.stats.rpcs * call_operations
}

fn is_short(run: &Run) -> bool {
    RecordSize::for_report(&run.stats) == Some(RecordSize::Full)
}

/// How much shrinking may cost.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkBudget {
    /// The limit on the total number of operations in all candidate runs.
    pub steps: u64,
    /// The limit on the CPU time of all candidate runs, for programs with very slow operations. If a search reaches it,
    /// the result depends on the machine.
    pub cpu: Duration,
}

impl ShrinkBudget {
    /// The budget for shrinking a run automatically for its report, which takes about two seconds of CPU time.
    pub const REPORT: Self = Self { steps: 4_000_000, cpu: Duration::from_secs(20) };
}

/// The result of shrinking.
#[derive(Debug)]
pub struct ShrinkResult {
    /// The report of the smallest failing run that was found, with its `.run` file.
    pub report: Report,
    /// How many runs were tried.
    pub trials: u64,
    /// The CPU time that all candidate runs used together.
    pub cpu: Duration,
    /// True if the failure needs every fault and other random decision that is left in the shrunk run.
    pub is_minimal: bool,
    /// The code with which to exit if a signal, such as Ctrl-C, has cut the shrinking short.
    pub signal: Option<u8>,
}

/// A search for the smallest failing run of one job.
pub struct Search<'a> {
    pool: &'a mut Pool,
    kept: Kept,
    /// The failed run before shrinking. It is the result of a rerun that also checks that servers persist their state
    /// in time.
    pub original: Run,
    budget: ShrinkBudget,
    cpu: Duration,
    /// True if the search is for a report, and every failing run so far is too long to record in full, which writing a
    /// `.run` file requires.
    lacks_short_run: bool,
    /// The callback that shows progress to a user. If it is set, Ctrl-C ends only the search, and the smallest run so
    /// far is returned.
    pub(crate) on_progress: Option<ProgressCallback<'a>>,
}

/// A callback that shows the progress of shrinking. It receives the simulator operations spent so far, and the smallest
/// failing run so far.
type ProgressCallback<'a> = &'a dyn Fn(u64, &TrialResult);

impl<'a> Search<'a> {
    /// Prepares to shrink a failed run, by running `job` once more with the faults and preemptions in `kept`. Returns
    /// `None` after a signal such as Ctrl-C, or if the host machine does not let the run finish.
    pub fn begin(pool: &'a mut Pool, job: Job, kept: Kept, budget: ShrinkBudget) -> Option<Self> {
        let task = Task::Trial { trial: Trial::whole(kept.clone()), checks_disks: true, wanted: None };
        let original = pool.run_batch(job, vec![task])?.pop()?.run;
        Some(Self { pool, kept, original, budget, cpu: Duration::ZERO, lacks_short_run: false, on_progress: None })
    }

    /// Shrinks the run, without writing a file. Returns `None` if the shrunk run does not fail again in a new process.
    pub fn finish(mut self, path: &str) -> Option<ShrinkResult> {
        let job = self.original.job;
        let shrunk = shrink(self.kept.clone(), self.judge(&self.original), self.budget.steps, &mut self);
        if self.lacks_short_run {
            return None;
        }
        let signal = self.on_progress.and_then(|_| take_signal());
        let (test, seed) = (job.case.stored(), job.seed);
        let file = RunFile { test, seed, kept: shrunk.kept, neighbour: shrunk.neighbour, ..RunFile::default() };
        let saved = self.pool.describe(job, Saved { path: path.to_owned(), file })?;
        let mut report = self.pool.replay(job, &saved).filter(|Report { run, .. }| {
            (self.fails_alike(run) || fails_disk_check(run)) && run.stats.hash == saved.file.hash
        })?;
        report.symptom = symptom(&report.run, &self.original);
        let (Run { stats, decisions, .. }, is_minimal) = (self.original, shrunk.is_minimal);
        report.original = Some(Original { elapsed: stats.elapsed, decisions, is_fully_shrunk: is_minimal });
        Some(ShrinkResult { report, trials: shrunk.trials, cpu: self.cpu, is_minimal, signal })
    }

    fn fails_alike(&self, run: &Run) -> bool {
        run.failure_signature() == self.original.failure_signature()
    }

    /// Converts the result of one shrinking attempt for labsim's search: whether it failed in the same way as the
    /// original run, and what it cost.
    fn judge(&self, run: &Run) -> TrialResult {
        let rule = self.original.finding().and_then(|finding| finding.rule_id());
        let verdict = match &run.outcome {
            _ if !run.has_ended_cleanly() => Verdict::Lost,
            Outcome::Failed(_) if self.fails_alike(run) => Verdict::Same,
            Outcome::Failed(_) => Verdict::Other,
            // An excused timeout, or an excused violation of the same rule, proves nothing but does not count as a
            // pass.
            Outcome::Excused(excused)
                if !matches!(excused.kind, Kind::Safety | Kind::Panic) || excused.rule_id() == rule =>
            {
                Verdict::Other
            }
            _ => Verdict::Passed,
        };
        let call_operations = if fails_disk_check(&self.original) { CHECKED_CALL_OPERATIONS } else { CALL_OPERATIONS };
        TrialResult {
            verdict,
            taken: run.decisions.clone(),
            elapsed: run.stats.elapsed,
            steps: run.stats.steps,
            overhead: overhead(run, call_operations),
        }
    }
}

impl Runner for Search<'_> {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        let (checks_disks, wanted) = (fails_disk_check(&self.original), self.original.failure_signature());
        let task = |trial: &Trial| Task::Trial { trial: trial.clone(), checks_disks, wanted: wanted.clone() };
        let reports = self.pool.run_batch(self.original.job, trials.iter().map(task).collect())?;
        self.cpu += reports.iter().map(|report| report.run.stats.cpu).sum();
        self.lacks_short_run &= !reports.iter().any(|report| self.fails_alike(&report.run) && is_short(&report.run));
        (self.cpu <= self.budget.cpu).then(|| reports.iter().map(|report| self.judge(&report.run)).collect())
    }

    fn width(&self) -> usize {
        self.pool.width()
    }

    fn progress(&mut self, spent: u64, best: &TrialResult) {
        self.on_progress.inspect(|show| show(spent, best));
    }
}

impl Pool {
    /// Replays `saved` in a worker, and returns it with the fields that explain it to a reader.
    pub(crate) fn describe(&mut self, job: Job, saved: Saved) -> Option<Saved> {
        self.run_batch(job, vec![Task::Describe(saved)])?.pop()?.saved
    }

    /// Prepares the report of a failed run. If the run is not shrunk, it is repeated with recording. `is_verbose` adds the
    /// scenario file of a swarm test, which only a verbose report shows.
    pub(crate) fn investigate(&mut self, run: Run, shrinks: bool, is_verbose: bool) -> Report {
        if run.was_stopped_early() {
            return run.into(); // Repeating the run would take the full wait.
        }
        let shrunk = shrinks.then(|| self.shrink(&run)).flatten();
        let mut report = shrunk.map_or_else(|| self.explain(run.clone()), |shrunk| shrunk.report);
        if is_verbose {
            self.add_scenario(&mut report, &run, ShrinkBudget::REPORT);
        }
        report
    }

    /// Shrinks a failed run within `ShrinkBudget::REPORT`, and writes the result to a `.run` file.
    ///
    /// Returns `None` if the run has no decisions to remove, damaged its process, is not reproducible or remains very
    /// long, or if the file cannot be written.
    pub fn shrink(&mut self, run: &Run) -> Option<ShrinkResult> {
        let root = root().filter(|_| run.has_ended_cleanly() && run.stats.steps <= ShrinkBudget::REPORT.steps)?;
        let mut search = Search::begin(self, run.job, Kept::all(), ShrinkBudget::REPORT)?;
        search.lacks_short_run = !is_short(&search.original);
        let repeats = run.is_same_as(&search.original) || is_cause_of(&search.original, run);
        if !repeats || search.original.decisions.names.is_empty() {
            return None;
        }
        let path = run_file_of(run.job, &strictness::suffix(run.job.strictness));
        let mut shrunk = search.finish(&path)?;
        shrunk.report.symptom = symptom(&shrunk.report.run, run);
        shrunk.report.saved.as_ref()?.file.write(&root.join(path)).ok()?;
        Some(shrunk)
    }
}
