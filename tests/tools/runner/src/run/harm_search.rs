//! Searches for a run in which a safety violation causes *harm*: observable damage, such as a committed command being
//! replaced.
//!
//! Every run in the search continues after its violations ([`Strictness::UntilHarm`]). The search first executes the
//! runs that the user specified, until one of them violates a safety rule. It then spends its budget on runs chosen by
//! `harm_planner.rs`.
//!
//! `lab run --harm` uses the tests of all the parts that the student has finished. During grading, the search for each
//! part uses only that part's tests.
//!
//! The budget is measured in simulator operations, and runs are chosen in fixed-size batches, so the result does not
//! depend on the machine or on the number of workers. If a run is cut short by a resource limit or an overloaded
//! machine, the search is considered incomplete.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use grading::check::{Code, Finding, Harm, Kind};
use grading::suites::{LabTest, Part, Registry};
use grading::watch::Strictness;

use super::harm_planner::{HarmPlanner, aimed_file, violations};
use super::interrupt::interrupted;
use super::job::{Job, TestCase};
use super::part_search::PartSearch;
use super::pool::protocol::Task;
use super::pool::{FailFast, Pool};
use super::result::{Outcome, Report, Run};
use super::saved::Saved;
use super::scenario;
use super::seeds::SeedRange;
use super::shrink::{CALL_OPERATIONS, overhead};

/// The cost, in operations, charged for a run that had to be aborted. Such a run takes seconds.
const STOPPED_OPERATIONS: u64 = 8_000_000;
/// The search for a first violation skips a test once this many of its runs had to be aborted.
const STOPPED_MAX: u32 = 3;
/// The offset from the first violation's seed at which a part's search starts, to skip seeds that grading has tried.
const GRADED_SEEDS_MAX: u64 = 1_000_000;

/// The result of a search for harm.
#[derive(Debug, Default)]
pub struct HarmSearch {
    /// The first of the user's selected runs that violates a safety rule, if any.
    pub violating: Option<Job>,
    /// The violation in that run, which the search tries to turn into harm.
    pub violation: Option<Finding>,
    /// The run that ends in harm, shrunk if shrinking was requested.
    pub harmful: Option<Report>,
    /// The first of the user's selected runs that fails without violating a safety rule.
    pub other_failure: Option<Run>,
    /// The first run that panicked after its violation, and the number of runs that did so.
    pub panics: Option<(Run, u64)>,
    /// The failing test that showed a later part to be unfinished. The search skips that part and those after it.
    pub unfinished: Option<&'static LabTest>,
    /// The number of runs of each test, excluding those counted in `aimed_runs`.
    pub runs: BTreeMap<&'static str, u64>,
    /// The number of runs with faults that target a violation.
    pub aimed_runs: u64,
    /// The number of runs that violated a safety rule.
    pub violating_runs: u64,
    /// The cost in simulator operations of the runs after the first violation.
    pub steps: u64,
    /// The CPU time of all runs, including the trials of shrinking.
    pub cpu: Duration,
    /// The longest election timeout that the program declares, as reported by its runs.
    election_timeout: Duration,
    /// Why a run was cut short, if any was. That run might otherwise have caused harm.
    cut_short: Option<String>,
}

impl HarmSearch {
    /// The default budget in simulator operations. With shrinking it takes up to about 30 seconds of CPU time.
    pub const STEPS: u64 = 20_000_000;

    /// Returns the total number of runs in the search, excluding shrinking trials.
    pub fn all_runs(&self) -> u64 {
        self.runs.values().sum::<u64>() + self.aimed_runs
    }

    /// Returns the kind of harm that was found.
    pub fn harm(&self) -> Option<Harm> {
        self.harmful.as_ref().and_then(|report| harm_of(&report.run))
    }
}

/// Returns the first safety violation of a run that continues after its violations.
pub(crate) fn first_violation(run: &Run) -> Option<&Finding> {
    violations(run).next()
}

/// Returns the harm of a run that continues after its violations.
pub(super) fn harm_of(run: &Run) -> Option<Harm> {
    let holds = |finding: &&Finding| run.job.case.file.is_none() || !finding.code.relies_on_own_faults();
    let end = run.finding().filter(holds)?;
    violations(run).filter(holds).find_map(|violation| Harm::after(violation, end))
}

fn is_past(deadline: Option<Instant>) -> bool {
    deadline.is_some_and(|deadline| deadline <= Instant::now())
}

fn until_harm(job: Job) -> Job {
    Job { strictness: Strictness::UntilHarm, ..job }
}

/// Lists the runs of `cases` so that each test has its first seed before any test has its second.
fn seed_by_seed(cases: &[TestCase], seeds: Option<SeedRange>) -> impl Iterator<Item = Job> {
    let seeds_of = move |case: &TestCase| seeds.unwrap_or(case.seeds());
    (0..cases.iter().map(|case| seeds_of(case).len()).max().unwrap_or(0)).flat_map(move |nth| {
        let left = cases.iter().filter(move |case| nth < seeds_of(case).len());
        left.map(move |case| Job { case: *case, seed: seeds_of(case).first + nth, strictness: Strictness::UntilHarm })
    })
}

fn cost_of(run: &Run) -> u64 {
    if run.has_ended_cleanly() { run.stats.steps + overhead(run, CALL_OPERATIONS) } else { STOPPED_OPERATIONS }
}

/// The state of a search for harm.
pub struct HarmSearcher<'a> {
    pool: &'a mut Pool,
    registry: &'a Registry,
    budget: u64,
    /// The time at which the search ends, even in the middle of a run.
    deadline: Option<Instant>,
    on_progress: &'a dyn Fn(&HarmSearch),
    result: HarmSearch,
}

impl<'a> HarmSearcher<'a> {
    /// Prepares a search that spends up to `budget` simulator operations after the first violation, and calls
    /// `on_progress` after each run.
    pub fn new(pool: &'a mut Pool, registry: &'a Registry, budget: u64, on_progress: &'a dyn Fn(&HarmSearch)) -> Self {
        Self { pool, registry, budget, deadline: None, on_progress, result: HarmSearch::default() }
    }

    /// Runs `cases` until a run violates a safety rule. If `seeds` is `None`, each test uses its default seeds.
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
        // Recording enables extra disk checks, so a rerun may find a violation that precedes the other failure.
        let failed = self.result.other_failure.as_ref().filter(|run| run.has_ended_cleanly());
        if self.result.violation.is_none()
            && let Some(rerun) = failed.and_then(|run| self.pool.rerun(run.job))
        {
            self.result.note_named(rerun);
        }
        Ok(())
    }

    /// Replays a saved run, and makes its first violation the starting point of the search.
    ///
    /// # Errors
    ///
    /// If the run cannot be executed.
    pub fn replay(&mut self, job: Job, saved: &Saved) -> Result<(), String> {
        let report = self.pool.replay(until_harm(job), saved);
        let report = report.ok_or_else(|| format!("{} did not run to completion", saved.path))?;
        self.result.count(&report.run);
        self.result.note_named(report);
        Ok(())
    }

    pub(crate) fn violation(&self) -> Option<&Finding> {
        self.result.violation.as_ref()
    }

    /// Searches for harm caused by the violation that was found, if any. If `shrinks` is true, a harmful run is shrunk
    /// and written to a `.run` file.
    ///
    /// # Errors
    ///
    /// If no worker process starts.
    pub fn finish(mut self, shrinks: bool) -> Result<HarmSearch, String> {
        if let HarmSearch { violating: Some(job), violation: Some(violation), harmful: None, .. } = &self.result {
            let job = *job;
            let violation = violation.clone();
            let parts = self.finished_parts(job.case.test.part)?;
            let planner = HarmPlanner::new(self.registry, &parts, job, &violation, job.seed);
            self.search(planner, Some(&violation))?;
        }
        if let Some(Report { run, .. }) = self.result.harmful.take_if(|report| report.saved.is_none()) {
            let shrunk = shrinks.then(|| self.pool.shrink(&run)).flatten();
            self.result.cpu += shrunk.as_ref().map_or(Duration::ZERO, |shrunk| shrunk.cpu);
            // A panic counts as harm only after a violation, which shrinking may have removed.
            let shrunk = shrunk.filter(|shrunk| harm_of(&shrunk.report.run).is_some());
            self.result.harmful = Some(shrunk.map_or_else(|| self.pool.explain(run), |shrunk| shrunk.report));
        }
        Ok(self.result)
    }

    /// Searches a part's tests for harm, starting from the violating run `first` and ending by `deadline`. If `first`
    /// is a handout step, only that step is searched, because the rest of its part may not be implemented yet.
    ///
    /// # Errors
    ///
    /// If no worker process starts.
    pub(crate) fn search_part(mut self, first: Job, deadline: Option<Instant>) -> Result<PartSearch, String> {
        self.deadline = deadline;
        let test = first.case.test;
        self.find_violation(&[first.case], Some(SeedRange::only(first.seed)))?;
        if self.result.harmful.is_none() {
            // A program that is not deterministic may not repeat its violation.
            let violation = self.result.violation.clone().unwrap_or_else(|| Finding::new(Code::TestFindsViolation));
            let parts = Vec::from_iter(test.handout_step().is_none().then_some(test.part));
            let seeds_after = first.seed.wrapping_add(GRADED_SEEDS_MAX) % (u64::MAX / 2);
            let planner = HarmPlanner::new(self.registry, &parts, until_harm(first), &violation, seeds_after);
            self.search(planner, None)?;
        }
        let harm = self.result.harm();
        Ok(PartSearch {
            part: test.part.name.to_owned(),
            from: first.to_string(),
            runs: self.result.all_runs(),
            steps: self.result.steps,
            harm,
            harmful: self.result.harmful.as_ref().map(|report| report.run.job.to_string()),
            is_complete: self.result.is_complete(self.budget),
            cut_short: self.result.cut_short,
        })
    }

    /// Executes the runs that `planner` chooses until one ends in harm or the budget is spent. If the harmful run's
    /// first violation breaks a different rule than `preferred`, the search continues for up to a tenth of the budget.
    fn search(&mut self, mut planner: HarmPlanner<'_>, preferred: Option<&Finding>) -> Result<(), String> {
        let budget = self.budget;
        let mut limit = budget;
        while self.result.steps < limit && interrupted().is_none() && !is_past(self.deadline) {
            self.execute(planner.next_batch(self.result.election_timeout).into_iter(), |result, run| {
                planner.learn(&run, cost_of(&run));
                result.steps += cost_of(&run);
                if harm_of(&run).is_some() {
                    // Harm that follows a violation of a different rule may come from a different bug. That run is kept
                    // unless a better one is found soon.
                    let rule = first_violation(&run).and_then(|first| first.rule);
                    let is_of_rule = preferred.is_none_or(|preferred| preferred.rule == rule);
                    limit = limit.min(result.steps + if is_of_rule { 0 } else { budget / 10 });
                    if is_of_rule || result.harmful.is_none() {
                        result.harmful = Some(run.into());
                    }
                }
                result.steps >= limit
            })?;
        }
        // Write the scenario file of the reported run, because the report's commands refer to it.
        let HarmSearch { harmful, panics, .. } = &self.result;
        let reported = harmful.as_ref().map(|report| &report.run).or(panics.as_ref().map(|(run, _)| run));
        if let Some(file) = reported.and_then(|run| aimed_file(run.job)) {
            scenario::write(&file.path, &format!("{}\n", file.text));
        }
        Ok(())
    }

    /// Returns the parts up to `own`, and the later parts of its lab whose first test passes. In an unimplemented part,
    /// the missing code would cause harm by itself: a Raft that persists nothing loses entries in any crash.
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

    /// Executes runs that continue after their violations, and passes each run to `is_last` until that returns true.
    fn execute(
        &mut self,
        jobs: impl Iterator<Item = Job>,
        mut is_last: impl FnMut(&mut HarmSearch, Run) -> bool,
    ) -> Result<(), String> {
        let Self { pool, result, on_progress, deadline, .. } = self;
        let mut fail_fast = FailFast::disabled();
        fail_fast.deadline = *deadline;
        let mut each = |Report { run, .. }| {
            if is_past(*deadline) {
                return ControlFlow::Break(());
            }
            result.count(&run);
            let is_last = is_last(result, run);
            on_progress(result);
            if is_last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        pool.execute(&mut jobs.map(|job| (until_harm(job), Task::Seed)), &mut fail_fast, &mut |_, _| {}, &mut each)
    }
}

impl HarmSearch {
    /// Returns true if the search found harm, or spent `budget` without any run being cut short.
    fn is_complete(&self, budget: u64) -> bool {
        self.harm().is_some() || self.steps >= budget && self.cut_short.is_none()
    }

    fn count(&mut self, run: &Run) {
        if run.is_cut_short() {
            self.cut_short.get_or_insert_with(|| match &run.outcome {
                Outcome::Unknown(reason) => format!("{reason}; search again when the machine is less busy"),
                _ => format!("{}; fix that, or raise the limit (see `cargo lab run --help`)", run.ending()),
            });
        }
        match aimed_file(run.job) {
            Some(_) => self.aimed_runs += 1,
            None => *self.runs.entry(run.job.case.test.name).or_default() += 1,
        }
        self.cpu += run.stats.cpu;
        self.election_timeout = self.election_timeout.max(run.stats.election_timeout);
        if first_violation(run).is_some() {
            self.violating_runs += 1;
            if run.kind() == Some(Kind::Panic) {
                self.panics.get_or_insert_with(|| (run.clone(), 0)).1 += 1;
            }
        }
    }

    /// Records the result of a run that the user selected.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::ProcessState;

    #[test]
    fn a_run_that_is_cut_short_leaves_the_search_incomplete() {
        let is_complete = |outcome: Outcome| {
            let process = ProcessState::Died { runs_before: 0 };
            let run = Run { outcome, process, ..Run::sample("adversary_2b", 0, None) };
            let mut search = HarmSearch { steps: cost_of(&run), ..HarmSearch::default() };
            search.count(&run);
            search.is_complete(STOPPED_OPERATIONS)
        };
        assert!(is_complete(Finding::new(Code::Panic).into()));
        assert!(!is_complete(Finding::new(Code::MachineLimit).into()));
        assert!(!is_complete(Finding::new(Code::ThreadStuck).into()));
        assert!(!is_complete(Outcome::Unknown("it had no processor".to_owned())));
    }
}
