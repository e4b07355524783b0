//! Searches for a run in which a broken safety rule leads to harm, such as a committed command that is replaced.
//!
//! Each run of the search goes on past its violations ([`Strictness::UntilHarm`]). The search first makes the runs that
//! the user has named, up to the first violation. Then it divides its budget among *sources* of further runs: the test
//! that has failed, the tests that draw their faults from the seed, and each scenario of an adversary by itself. A source
//! gets a larger share the more often its runs break a rule, and the nearer they come to harm.
//!
//! The budget is counted in simulator steps, and runs are chosen in batches of a fixed size. So the result depends neither
//! on the machine nor on the number of workers.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;

use grading::check::{Class, Finding, Harm, Kind};
use grading::suites::{LabTest, Part, Registry};
use grading::watch::Strictness;

use super::interrupt::interrupted;
use super::job::{Job, TestCase};
use super::pool::protocol::Task;
use super::pool::{FailFast, Pool};
use super::result::{Report, Run};
use super::saved::Saved;
use super::seeds::SeedRange;
use super::shrink::{CALL_STEPS, overhead};

/// How many runs are chosen at a time, before their results change the shares of the sources.
const BATCH_RUNS: usize = 16;
/// The cost in steps that is assumed for a run of a source that has not been tried yet.
const UNTRIED_STEPS: u64 = 100_000;
/// The cost in steps of a run that had to be ended by force, which takes seconds.
const STOPPED_STEPS: u64 = 8_000_000;
/// After this many runs of a test had to be ended by force, the search for a first violation leaves the test out.
const STOPPED_MAX: u32 = 3;

/// The result of a search for harm.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct HarmSearch {
    /// The first of the named runs that breaks a safety rule. `None` if there is no such run.
    pub violating: Option<Job>,
    /// The violation of that run, whose harm was searched for.
    pub violation: Option<Finding>,
    /// The run that ends in harm, shrunk if that was asked for.
    pub harmful: Option<Report>,
    /// The first of the named runs that fails without breaking a safety rule.
    pub other_failure: Option<Run>,
    /// The first run that a panic has ended after its violation, and the number of such runs.
    pub panics: Option<(Run, u64)>,
    /// The test that has shown a later part to be unfinished, so that the search has not used that part.
    pub unfinished: Option<&'static LabTest>,
    /// The number of runs of each test.
    pub runs: BTreeMap<&'static str, u64>,
    /// The number of runs that have broken a safety rule.
    pub violating_runs: u64,
    /// The cost in simulator steps of the runs after the first violation.
    pub steps: u64,
    /// The CPU time of all runs, including the trials of shrinking.
    pub cpu: Duration,
}

impl HarmSearch {
    /// The default budget in simulator steps. With shrinking it takes up to about 30 seconds of CPU time.
    pub const STEPS: u64 = 24_000_000;

    /// Returns the kind of harm that was found.
    pub fn harm(&self) -> Option<Harm> {
        self.harmful.as_ref().and_then(|report| harm_of(&report.run))
    }
}

/// Returns the first safety violation of a run that goes on past its violations.
pub(crate) fn first_violation(run: &Run) -> Option<&Finding> {
    run.warnings.iter().chain(run.finding()).find(|finding| finding.class() == Class::Safety)
}

fn harm_of(run: &Run) -> Option<Harm> {
    run.finding().and_then(Harm::of)
}

fn until_harm(job: Job) -> Job {
    Job { strictness: Strictness::UntilHarm, ..job }
}

/// Lists the runs of `cases` so that each test has its first seed before any test has its second.
fn seed_by_seed(cases: &[TestCase], seeds: Option<SeedRange>) -> impl Iterator<Item = Job> {
    let seeds_of = move |case: &TestCase| seeds.unwrap_or(SeedRange { first: 0, end: case.test.seeds() });
    (0..cases.iter().map(|case| seeds_of(case).len()).max().unwrap_or(0)).flat_map(move |nth| {
        let left = cases.iter().filter(move |case| nth < seeds_of(case).len());
        left.map(move |case| Job { case: *case, seed: seeds_of(case).first + nth, strictness: Strictness::UntilHarm })
    })
}

fn cost_of(run: &Run) -> u64 {
    if run.has_ended_cleanly() { run.stats.steps + overhead(run, CALL_STEPS) } else { STOPPED_STEPS }
}

/// A test or a scenario that supplies the search with runs, one for each seed.
struct Source {
    case: TestCase,
    /// The number of runs that were chosen, including the runs of the current batch.
    chosen: u64,
    runs: u64,
    steps: u64,
    /// The sum of the runs' scores. A run scores if it breaks a rule, and scores more if it comes near to harm.
    score: u64,
}

impl Source {
    /// Returns the steps that the source has used, divided by its share. The source with the least is next.
    fn load(&self) -> u64 {
        let mean_steps = self.steps.checked_div(self.runs).unwrap_or(UNTRIED_STEPS);
        // A source whose runs never score keeps a share, which shrinks as its runs grow in number.
        let share = 10 + 100 * (self.score + 1) / (self.runs + 1);
        (self.chosen + 1) * mean_steps / share
    }
}

/// The state of a search for harm.
pub struct HarmSearcher<'a> {
    pool: &'a mut Pool,
    registry: &'a Registry,
    budget: u64,
    /// The callback that shows progress after each run.
    on_progress: &'a dyn Fn(&HarmSearch),
    result: HarmSearch,
}

impl<'a> HarmSearcher<'a> {
    /// Prepares a search that spends up to `budget` simulator steps after the first violation, and calls `on_progress`
    /// after each run.
    pub fn new(pool: &'a mut Pool, registry: &'a Registry, budget: u64, on_progress: &'a dyn Fn(&HarmSearch)) -> Self {
        Self { pool, registry, budget, on_progress, result: HarmSearch::default() }
    }

    /// Runs `cases` under `seeds`, or else under the seeds of a graded run, up to the first run that breaks a safety rule.
    ///
    /// # Errors
    ///
    /// If no worker process starts.
    pub fn find_violation(&mut self, cases: &[TestCase], seeds: Option<SeedRange>) -> Result<(), String> {
        let stopped = std::cell::RefCell::new(BTreeMap::<&str, u32>::new());
        let is_given_up = |job: &Job| stopped.borrow().get(job.case.test.name) >= Some(&STOPPED_MAX);
        self.execute(seed_by_seed(cases, seeds).filter(|job| !is_given_up(job)), |result, run| {
            if run.had_to_be_stopped() {
                *stopped.borrow_mut().entry(run.job.case.test.name).or_default() += 1;
            }
            result.note_named(run.into());
            result.violation.is_some()
        })?;
        // A recorded run checks the disks more thoroughly, and may find a violation before the other failure.
        let failed = self.result.other_failure.as_ref().filter(|run| run.has_ended_cleanly());
        if self.result.violation.is_none()
            && let Some(rerun) = failed.and_then(|run| self.pool.rerun(run.job))
        {
            self.result.note_named(rerun);
        }
        Ok(())
    }

    /// Replays a saved run, and takes its first violation as the violation whose harm is searched for.
    ///
    /// # Errors
    ///
    /// If the run cannot be made.
    pub fn replay(&mut self, job: Job, saved: &Saved) -> Result<(), String> {
        let report = self.pool.replay(until_harm(job), saved);
        let report = report.ok_or_else(|| format!("{} was not run to its end", saved.path))?;
        self.result.count(&report.run);
        self.result.note_named(report);
        Ok(())
    }

    /// Searches for the harm of the violation that was found, if there is one. If `shrinks` is true, a harmful run is
    /// shrunk and written to a `.run` file.
    ///
    /// # Errors
    ///
    /// If no worker process starts.
    pub fn finish(mut self, shrinks: bool) -> Result<HarmSearch, String> {
        if let (Some(job), None) = (self.result.violating, &self.result.harmful) {
            self.search(job)?;
        }
        if let Some(Report { run, .. }) = self.result.harmful.take_if(|report| report.saved.is_none()) {
            let shrunk = shrinks.then(|| self.pool.shrink(&run)).flatten();
            self.result.cpu += shrunk.as_ref().map_or(Duration::ZERO, |shrunk| shrunk.cpu);
            self.result.harmful = Some(shrunk.map_or_else(|| self.pool.explain(run), |shrunk| shrunk.report));
        }
        Ok(self.result)
    }

    /// Spends the budget on further runs, up to the first run that ends in harm.
    fn search(&mut self, violating: Job) -> Result<(), String> {
        let mut sources = self.sources(violating.case)?;
        let rule = self.result.violation.as_ref().and_then(|violation| violation.rule);
        let mut limit = self.budget;
        while self.result.steps < limit && interrupted().is_none() {
            let choose = |_| {
                let source =
                    sources.iter_mut().min_by_key(|source| source.load()).expect("the failed test is a source");
                source.chosen += 1;
                Job { case: source.case, seed: violating.seed.wrapping_add(source.chosen), ..violating }
            };
            let batch = Vec::from_iter((0..BATCH_RUNS).map(choose));
            let budget = self.budget;
            self.execute(batch.into_iter(), |result, run| {
                let is_its = |source: &&mut Source| source.case.to_string() == run.job.case.to_string();
                let source = sources.iter_mut().find(is_its).expect("each run has a source");
                let is_near = run.warnings.iter().any(Harm::is_near);
                source.score += u64::from(first_violation(&run).is_some()) + 3 * u64::from(is_near);
                (source.runs, source.steps) = (source.runs + 1, source.steps + cost_of(&run));
                result.steps += cost_of(&run);
                if harm_of(&run).is_some() {
                    // Harm after another rule may come from another mistake. It is kept if no better run comes soon.
                    let is_of_rule = first_violation(&run).is_some_and(|first| first.rule == rule);
                    limit = limit.min(result.steps + if is_of_rule { 0 } else { budget / 10 });
                    if is_of_rule || result.harmful.is_none() {
                        result.harmful = Some(run.into());
                    }
                }
                result.steps >= limit
            })?;
        }
        Ok(())
    }

    /// Lists the sources of runs for a violation that the test case `failed` has found.
    fn sources(&mut self, failed: TestCase) -> Result<Vec<Source>, String> {
        let parts = self.finished_parts(failed.test.part)?;
        let is_drawn = |test: &&LabTest| test.setup.drawn.is_some() && test.is_expected() && parts.contains(&test.part);
        let mut cases = vec![failed];
        for test in self.registry.all().filter(is_drawn) {
            let mut scenarios = Vec::from_iter((0..).zip(test.scenarios()));
            // A scenario that the adversary plays twice is one source.
            scenarios.dedup_by_key(|(_, name)| *name);
            let of_scenarios = scenarios.into_iter().map(|(number, _)| TestCase { test, scenario: Some(number) });
            let all = of_scenarios.chain([TestCase::whole(test)]);
            cases.extend(all.filter(|case| case.to_string() != failed.to_string()));
        }
        Ok(cases.into_iter().map(|case| Source { case, chosen: 0, runs: 0, steps: 0, score: 0 }).collect())
    }

    /// Returns the parts up to `own`, and the later parts of its lab whose first test the program passes. In a part that
    /// is not written yet, harm would come from the missing code: a Raft that saves nothing loses entries in any crash.
    fn finished_parts(&mut self, own: Part) -> Result<Vec<Part>, String> {
        let (earlier, later): (Vec<Part>, Vec<Part>) = self.registry.parts.iter().partition(|part| **part <= own);
        let mut parts = earlier;
        for part in later.into_iter().filter(|part| part.name.get(..1) == own.name.get(..1)) {
            let Some(test) = self.registry.all().find(|test| test.part == part && test.is_expected()) else { continue };
            self.execute(std::iter::once(Job::new(test, 0)), |result, run| {
                result.steps += cost_of(&run);
                result.unfinished = run.failure().map(|_| test);
                true
            })?;
            if self.result.unfinished.is_some() {
                break;
            }
            parts.push(part);
        }
        Ok(parts)
    }

    /// Makes runs that go on past their violations, and passes each run to `is_last` until that returns true.
    fn execute(
        &mut self,
        jobs: impl Iterator<Item = Job>,
        mut is_last: impl FnMut(&mut HarmSearch, Run) -> bool,
    ) -> Result<(), String> {
        let Self { pool, result, on_progress, .. } = self;
        let each = |Report { run, .. }| {
            result.count(&run);
            let is_last = is_last(result, run);
            on_progress(result);
            if is_last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        pool.execute(jobs.map(|job| (until_harm(job), Task::Seed)), &mut FailFast::disabled(), |_, _| {}, each)
    }
}

impl HarmSearch {
    fn count(&mut self, run: &Run) {
        *self.runs.entry(run.job.case.test.name).or_default() += 1;
        self.cpu += run.stats.cpu;
        if first_violation(run).is_some() {
            self.violating_runs += 1;
            if run.kind() == Some(Kind::Panic) {
                self.panics.get_or_insert_with(|| (run.clone(), 0)).1 += 1;
            }
        }
    }

    /// Notes the result of a run that the user has named.
    fn note_named(&mut self, report: Report) {
        let run = &report.run;
        if let Some(violation) = first_violation(run) {
            (self.violating, self.violation) = (Some(run.job), Some(violation.clone()));
            self.harmful = harm_of(run).is_some().then_some(report);
        } else if run.failure().is_some() {
            self.other_failure.get_or_insert(report.run);
        }
    }
}
