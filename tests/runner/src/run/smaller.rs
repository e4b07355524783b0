//! A failed run is made smaller: labsim chooses the trials, and a pool of workers makes them.

use std::path::Path;
use std::time::Duration;

use labsim::decision::Kept;
use labsim::shrink::{RunFile, Runner, Trial, Tried, Verdict, shrink};

use super::alone::{is_cause, is_of_disks, symptom};
use super::interrupt::take_signal;
use super::result::Run;
use super::saved::Saved;
use super::sources::root;
use super::supervisor::Pool;
use super::sweep::Job;
use super::twice::{are_same, has_ended};
use super::wire::Task;
use crate::report;
use grading::check::Kind;
use grading::watch::Strictness;

/// What the order and the answer of a worker cost, and to set up a cluster, counted as steps.
const RUN_STEPS: u64 = 1000;
/// What a call costs besides its own steps; and if a server is started from a disk for each promise.
const CALL_STEPS: u64 = 5;
const CHECKED_CALL_STEPS: u64 = 70;
/// How many bytes of messages cost as much as a step.
const BYTES_PER_STEP: u64 = 50;

/// How much a search may cost.
#[derive(Clone, Copy, Debug)]
pub struct ShrinkBudget {
    /// Steps of all trials.
    pub steps: u64,
    /// A limit for programs whose steps are very slow. A search that reaches it depends on the machine.
    pub cpu: Duration,
}

impl ShrinkBudget {
    /// That for a report: about two seconds of CPU time.
    pub const REPORT: Self = Self { steps: 4_000_000, cpu: Duration::from_secs(20) };
}

/// The end of a search.
#[derive(Debug)]
#[non_exhaustive]
pub struct ShrunkRun {
    /// The smallest run that was found, with its file.
    pub run: Run,
    /// How many runs were tried.
    pub trials: u64,
    /// Their CPU time.
    pub cpu: Duration,
    /// Each single decision is needed.
    pub is_minimal: bool,
    /// The exit code for the signal that has ended the search.
    pub signal: Option<u8>,
}

/// A search for a smaller run of one job.
pub(crate) struct Search<'a, 'b> {
    pool: &'a mut Pool<'b>,
    kept: Kept,
    /// The run to begin with, in which every promise was checked against the disk.
    pub(crate) first: Run,
    effort: ShrinkBudget,
    cpu: Duration,
    watcher: Option<Watcher<'a>>,
}

/// Gets the steps that are spent, and the best run so far.
type Watcher<'a> = &'a dyn Fn(u64, &Tried);

impl<'a, 'b> Search<'a, 'b> {
    /// Makes the first run. None after a signal, or if the machine does not let it finish.
    pub(crate) fn begin(
        pool: &'a mut Pool<'b>,
        job: Job,
        strictness: Strictness,
        kept: Kept,
        effort: ShrinkBudget,
    ) -> Option<Self> {
        let first = pool.make_one(
            job,
            strictness,
            Task::Trial { trial: Trial::whole(kept.clone()), checks_disks: true, wanted: None },
        )?;
        Some(Self { pool, kept, first, effort, cpu: Duration::ZERO, watcher: None })
    }

    /// The same for a user who watches its progress. A signal ends only the search then, which still has a result.
    #[must_use]
    pub(crate) fn watched(self, watcher: Watcher<'a>) -> Self {
        Self { watcher: Some(watcher), ..self }
    }

    /// Searches. None if the smallest run does not fail again, in a process of its own. Its file is not written.
    pub(crate) fn finish(mut self, path: &str) -> Option<ShrunkRun> {
        let (job, strictness) = (self.first.job(), self.first.strictness);
        let shrunk = shrink(self.kept.clone(), self.tried(&self.first), self.effort.steps, &mut self);
        let signal = self.watcher.and_then(|_| take_signal());
        let (test, seed) = (job.test.name.to_owned(), job.seed);
        let file = RunFile { test, seed, kept: shrunk.kept, neighbour: shrunk.neighbour, ..RunFile::default() };
        let describe = Task::Describe(Saved { path: path.to_owned(), file });
        let saved = self.pool.make_one(job, strictness, describe)?.result.saved?;
        let is_same = |run: &Run| run.failure_signature() == self.first.failure_signature() || is_of_disks(run);
        let mut run =
            self.pool.replay(job, strictness, &saved).filter(|run| is_same(run) && run.hash == saved.file.hash)?;
        run.symptom = symptom(&run, &self.first);
        run.may_shrink = !shrunk.is_minimal;
        run.whole = Some(self.first.elapsed);
        run.taken_by_whole = self.first.result.taken;
        Some(ShrunkRun { run, trials: shrunk.trials, cpu: self.cpu, is_minimal: shrunk.is_minimal, signal })
    }

    fn tried(&self, run: &Run) -> Tried {
        let rule = self.first.broken.as_ref().and_then(|broken| broken.rule);
        let verdict = match (&run.broken, &run.excused) {
            _ if !has_ended(run) => Verdict::Lost,
            (Some(_), _) if run.failure_signature() == self.first.failure_signature() => Verdict::Same,
            (Some(_), _) => Verdict::Other,
            // The test has waited in vain, or has seen the same. That proves nothing, but it is no green run.
            (None, Some(excused)) if !matches!(excused.kind, Kind::Safety | Kind::Panic) || excused.rule == rule => {
                Verdict::Other
            }
            (None, _) => Verdict::Passed,
        };
        let overhead = RUN_STEPS
            + run.bytes / BYTES_PER_STEP
            + run.rpcs * if is_of_disks(&self.first) { CHECKED_CALL_STEPS } else { CALL_STEPS };
        Tried { verdict, taken: run.taken.clone(), elapsed: run.elapsed, steps: run.steps, overhead }
    }
}

impl Runner for Search<'_, '_> {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<Tried>> {
        let (checks_disks, wanted) = (is_of_disks(&self.first), self.first.failure_signature());
        let task = |trial: &Trial| Task::Trial { trial: trial.clone(), checks_disks, wanted: wanted.clone() };
        let runs = self.pool.make(self.first.job(), self.first.strictness, &Vec::from_iter(trials.iter().map(task)))?;
        self.cpu += runs.iter().map(|run| run.cpu).sum();
        (self.cpu <= self.effort.cpu).then(|| runs.iter().map(|run| self.tried(run)).collect())
    }

    fn width(&self) -> usize {
        self.pool.width()
    }

    fn progress(&mut self, spent: u64, best: &Tried) {
        self.watcher.inspect(|watcher| watcher(spent, best));
    }
}

impl Run {
    /// A smaller run that fails as this run of a plain seed does, for a report. Its file is written.
    ///
    /// None if the run has no decision, damaged its process, or does not repeat; or if there is no place for the file.
    pub fn shrink(&self, pool: &mut Pool<'_>) -> Option<ShrunkRun> {
        let root = root().filter(|_| has_ended(self))?;
        let search = Search::begin(pool, self.job(), self.strictness, Kept::all(), ShrinkBudget::REPORT)?;
        if !are_same(self, &search.first) && !is_cause(&search.first, self) || search.first.taken.names.is_empty() {
            return None;
        }
        let path = report::file_of(self.job(), "");
        let mut shrunk = search.finish(&path)?;
        shrunk.run.symptom = symptom(&shrunk.run, self);
        shrunk.run.saved.as_ref()?.file.write(&root.join(Path::new(&path))).ok()?;
        Some(shrunk)
    }
}
