//! Chooses which runs a harm search tries, using earlier results to favor the runs that are most promising for their
//! cost. The search budget is divided among three strategies.
//!
//! Two fifths of the budget are spent on new seeds. Each seed is run on a *source*: the test that failed, a test that
//! generates its faults from the seed, or a single scenario of an adversary test. A source receives more of the budget
//! if its runs violate rules more often or come closer to causing harm.
//!
//! Another two fifths are spent on repeating runs that violated a rule, with extra faults designed to exploit the
//! violation. Each such violation is called a *target*. A target is tried more often if its run is cheap or if it comes
//! close to causing harm.
//!
//! The last fifth is spent on small scenarios that are generated to suit each target's type of violation.

use std::time::Duration;

use grading::adversary::{aimed_faults, aimed_scenario};
use grading::check::{Class, Finding, Harm};
use grading::suites::{LabTest, Part, Registry};

use super::job::{Job, TestCase};
use super::paths::scenario_of;
use super::result::Run;
use super::scenario::ScenarioFile;

/// The number of runs that are chosen at a time. Their results affect only later batches.
const BATCH_RUNS: usize = 16;
/// The assumed cost, in operations, of a run whose cost is not known yet.
const UNTRIED_OPERATIONS: u64 = 30_000;
/// The weight of a violation that comes close to causing harm. Any other violation has weight 1.
const NEAR_WEIGHT: u64 = 4;
/// The file name suffix of scenarios whose faults target a violation.
const AIMED: &str = "-aimed.scenario";

/// Iterates, in order, over the safety violations of a run that continues after its violations.
pub(super) fn violations(run: &Run) -> impl Iterator<Item = &Finding> {
    run.warnings.iter().chain(run.finding()).filter(|finding| finding.class() == Class::Safety)
}

/// Returns the job's scenario file if it was generated to target a violation, or `None` for any other job.
pub(super) fn aimed_file(job: Job) -> Option<&'static ScenarioFile> {
    job.case.file.filter(|file| file.path.ends_with(AIMED))
}

/// The cost of a series of runs.
#[derive(Default)]
struct Cost {
    /// The number of runs that were chosen, including the runs of the current batch.
    chosen: u64,
    finished: u64,
    operations: u64,
}

impl Cost {
    /// Estimates the total cost, in operations, of all chosen runs and of `more` further runs.
    fn estimate(&self, more: u64) -> u64 {
        (self.chosen + more) * self.operations.checked_div(self.finished).unwrap_or(UNTRIED_OPERATIONS)
    }

    fn add(&mut self, operations: u64) {
        (self.finished, self.operations) = (self.finished + 1, self.operations + operations);
    }
}

/// A test or a scenario that supplies the search with a run for each seed.
struct Source {
    case: TestCase,
    cost: Cost,
    /// The sum of the runs' scores. A run's score is the highest weight among its violations, or 0 if it has none.
    score: u64,
}

impl Source {
    /// Returns the source's cost relative to its share of the budget. The source with the lowest load runs next.
    fn load(&self) -> u64 {
        // The constant terms give a small share of the budget even to a source that never finds a violation.
        self.cost.estimate(1) / (10 + 100 * (self.score + 1) / (self.cost.finished + 1))
    }
}

/// A violation in a run, which the search tries to exploit by adding faults to that run.
struct Target {
    job: Job,
    violation: Finding,
    operations: u64,
    attempts: u64,
}

impl Target {
    /// Returns the target's cost relative to its weight. The target with the lowest load is tried next.
    fn load(&self) -> u64 {
        (self.attempts + 1) * self.operations / weight(&self.violation)
    }
}

fn weight(violation: &Finding) -> u64 {
    if Harm::is_near(violation) { NEAR_WEIGHT } else { 1 }
}

pub(super) struct HarmPlanner<'a> {
    registry: &'a Registry,
    /// The run whose violation started the search.
    violating: Job,
    /// New runs use seeds greater than this one.
    seeds_after: u64,
    sources: Vec<Source>,
    targets: Vec<Target>,
    aimed: Cost,
    /// The cost of the generated scenarios, or `None` if they are disabled because the parts have no swarm test.
    scenarios: Option<Cost>,
}

impl<'a> HarmPlanner<'a> {
    /// Plans a search for harm caused by `violation`, which occurred in the run `violating`. Besides that run's test,
    /// it uses only the tests of `parts`. New runs use the seeds after `seeds_after`.
    pub(super) fn new(
        registry: &'a Registry,
        parts: &[Part],
        violating: Job,
        violation: &Finding,
        seeds_after: u64,
    ) -> Self {
        let is_drawn = |test: &&LabTest| test.setup.drawn.is_some() && test.is_expected() && parts.contains(&test.part);
        let mut cases = vec![violating.case];
        for test in registry.all().filter(is_drawn) {
            let mut scenarios = Vec::from_iter((0..).zip(test.scenarios()));
            // Treat consecutive repeats of an adversary's scenario as one source.
            scenarios.dedup_by_key(|(_, name)| *name);
            let numbers = scenarios.into_iter().map(|(number, _)| Some(number)).chain([None]);
            let all = numbers.map(|scenario| TestCase { scenario, ..TestCase::whole(test) });
            cases.extend(all.filter(|case| !is_same(*case, violating.case)));
        }
        let sources = cases.into_iter().map(|case| Source { case, cost: Cost::default(), score: 0 }).collect();
        let targets =
            vec![Target { job: violating, violation: violation.clone(), operations: UNTRIED_OPERATIONS, attempts: 0 }];
        // Generated scenarios drive the program as swarm tests do, so use them only if a swarm test is available.
        let has_swarm = registry.all().filter(is_drawn).any(|test| test.generated_script(0).is_some());
        let scenarios = has_swarm.then(Cost::default);
        Self { registry, violating, seeds_after, sources, targets, aimed: Cost::default(), scenarios }
    }

    /// Chooses the next runs, for a program whose election timeout is at most `election_timeout`.
    pub(super) fn next_batch(&mut self, election_timeout: Duration) -> Vec<Job> {
        (0..BATCH_RUNS).map(|_| self.next_job(election_timeout)).collect()
    }

    fn next_job(&mut self, election_timeout: Duration) -> Job {
        let of_seeds: u64 = self.sources.iter().map(|source| source.cost.estimate(0)).sum();
        if self.scenarios.as_ref().is_some_and(|cost| 2 * cost.estimate(1) < of_seeds)
            && let Some(job) = self.next_scenario(election_timeout)
        {
            return job;
        }
        let is_due = self.aimed.estimate(1) < of_seeds;
        is_due.then(|| self.next_aimed(election_timeout)).flatten().unwrap_or_else(|| self.next_seed())
    }

    /// Generates a scenario for the next target in round-robin order. Returns `None` if there is none for that target.
    fn next_scenario(&mut self, election_timeout: Duration) -> Option<Job> {
        let cost = self.scenarios.as_mut()?;
        let target = &self.targets[cost.chosen as usize % self.targets.len()];
        let part = scenario_file::Part::named(target.job.case.test.part.name)?;
        let seed = self.seeds_after.wrapping_add(cost.chosen);
        let script = aimed_scenario(&target.violation, part, election_timeout, seed)?;
        let path = scenario_of(&format!("{}-{seed}", part.name())).replace(".scenario", AIMED);
        let file = ScenarioFile::new(self.registry, &path, &script.to_string()).ok()?;
        cost.chosen += 1;
        Some(Job { case: TestCase::of_file(file), seed, ..target.job })
    }

    fn next_seed(&mut self) -> Job {
        let source = self.sources.iter_mut().min_by_key(|source| source.load()).expect("the failed test is a source");
        source.cost.chosen += 1;
        Job { case: source.case, seed: self.seeds_after.wrapping_add(source.cost.chosen), ..self.violating }
    }

    /// Returns a rerun of the next target's run with added faults, or `None` if no faults can be generated for it.
    fn next_aimed(&mut self, election_timeout: Duration) -> Option<Job> {
        // Steps can be added to a test, but not to a scenario file.
        let targets = self.targets.iter_mut().filter(|target| target.job.case.file.is_none());
        let target = targets.min_by_key(|target| target.load())?;
        target.attempts += 1;
        let Job { case, seed, .. } = target.job;
        let part = scenario_file::Part::named(case.test.part.name)?;
        let mut script =
            aimed_faults(&target.violation, &case.setup().under(seed), part, election_timeout, self.aimed.chosen)?;
        (script.test, script.seed) = (Some(case.to_string()), Some(seed));
        let path = scenario_of(&format!("{case}-{seed}")).replace(".scenario", AIMED);
        let file = ScenarioFile::new(self.registry, &path, &script.to_string()).ok()?;
        self.aimed.chosen += 1;
        Some(Job { case: TestCase::of_file(file), ..target.job })
    }

    /// Records the result of a chosen run, whose cost was `operations`.
    pub(super) fn learn(&mut self, run: &Run, operations: u64) {
        let Some(source) = self.sources.iter_mut().find(|source| is_same(source.case, run.job.case)) else {
            let is_scenario = run.job.case.file.is_some_and(|file| file.script.test.is_none());
            return self.scenarios.as_mut().filter(|_| is_scenario).unwrap_or(&mut self.aimed).add(operations);
        };
        source.cost.add(operations);
        source.score += violations(run).map(weight).max().unwrap_or(0);
        let target =
            |violation: &Finding| Target { job: run.job, violation: violation.clone(), operations, attempts: 0 };
        self.targets.extend(violations(run).map(target));
    }
}

fn is_same(one: TestCase, other: TestCase) -> bool {
    let identity = |case: TestCase| (case.test.name, case.scenario, case.file.map(std::ptr::from_ref));
    identity(one) == identity(other)
}
