//! Runs a lab part's tests on a build with a planted bug, until the first failure or warning.
//!
//! Seeds are tried in *blocks*. A block gives each test as many seeds as grading does. Every test runs its first seed,
//! then every test runs its second, and so on until one fails. The number of seeds up to the failure indicates how
//! long a student would wait for it.

use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use super::lost_points::Harm;
use super::report_accuracy::MeasuredReport;
use super::shrink_measurement::Shrunk;
use ::tests::check::Finding;
use ::tests::suites::LabTest;
use grading::watch::Strictness;
use runner::run::{FailFast, Job, Jobs, Pool, Run, SeedRange, Setting, TestCase};

/// The result of testing a planted bug with one block of consecutive seeds. A block has as many seeds as grading uses.
#[derive(Clone, Debug)]
pub struct Block {
    /// The first of the consecutive seeds that the tests were run with.
    pub first_seed: u64,
    /// The first failed run, or `None` if all runs passed.
    pub detection: Option<Detection>,
    /// CPU time of the runs up to and including the first failure.
    pub cpu: Duration,
    /// The results of shrinking the failed run, if `--shrink` was given.
    pub shrunk: Option<Shrunk>,
    /// The points that a program with the planted bug gets when graded with these seeds, if `--harm` was given.
    pub harm: Option<Harm>,
    /// The failed run's report, with a measurement of how accurately it locates the bug.
    pub report: Option<MeasuredReport>,
}

/// The first failed run in a block of seeds, which is the run that detected the planted bug.
#[derive(Clone, Debug)]
pub struct Detection {
    /// How many seeds the tests needed to detect the planted bug, including the seed of the failed run.
    pub seeds: u64,
    /// The name of the failed test.
    pub test: &'static str,
    /// The seed of the failed run.
    pub seed: u64,
    /// The problem that the failed run reported.
    pub finding: Finding,
}

impl Detection {
    /// Describes `run` if it failed. Its block began with `first_seed`.
    fn of(run: &Run, first_seed: u64) -> Option<Self> {
        let Job { case, seed, .. } = run.job;
        Some(Self { seeds: seed - first_seed + 1, test: case.test.name, seed, finding: run.finding()?.clone() })
    }
}

/// Returns the number of seeds in a block, which is the most that grading uses for any of `tests`.
pub fn block_seeds(tests: &[&'static LabTest]) -> u64 {
    tests.iter().map(|test| test.seeds()).max().unwrap_or(0)
}

/// Runs `tests` on one block of seeds from `first_seed` on, and stops at the first failure. The tests run in `workers`
/// processes of the `lab` binary `program`.
pub fn run_block(program: &Path, tests: &[&'static LabTest], first_seed: u64, workers: usize) -> Result<Block, String> {
    let mut block = Block { first_seed, detection: None, cpu: Duration::ZERO, shrunk: None, harm: None, report: None };
    let mut failed = None;
    let each = |run: Run| {
        block.cpu += run.stats.cpu;
        if run.finding().is_none() {
            return ControlFlow::Continue(());
        }
        failed = Some(run);
        ControlFlow::Break(())
    };
    sweep(program, workers, in_order(tests, first_seed), Strictness::Strict, each)?;
    // Repeat the failed run with recording enabled, to get the finding that a student's report would show.
    block.detection = failed.and_then(|run| Detection::of(&pool(program, 1).explain(run).run, first_seed));
    Ok(block)
}

/// Runs `steps` in order with their default seeds, as a student would. Returns the first failure, or the first warning
/// if no step fails.
pub fn first_finding(program: &Path, steps: &[&'static LabTest], workers: usize) -> Result<Option<Detection>, String> {
    for strictness in [Strictness::Lenient, Strictness::Strict] {
        let mut found = None;
        let each = |run: Run| {
            found = Detection::of(&run, 0);
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let runs = steps.iter().flat_map(|test| (0..test.seeds()).map(|seed| (*test, seed)));
        sweep(program, workers, runs, strictness, each)?;
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Creates a pool of `workers` processes of the `lab` binary `program`.
pub(super) fn pool(program: &Path, workers: usize) -> Pool {
    Pool::new(&Setting { program: Some(program.to_owned()), ..Setting::of(workers) })
}

/// Executes `runs`, each a test and a seed, in such a [`pool`], and passes the results to `each` in order.
pub(super) fn sweep(
    program: &Path,
    workers: usize,
    runs: impl IntoIterator<Item = (&'static LabTest, u64)>,
    strictness: Strictness,
    mut each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    let ranges = runs.into_iter().map(|(test, seed)| (TestCase::whole(test), SeedRange::only(seed)));
    let jobs = Jobs::new(ranges, strictness);
    pool(program, workers).sweep(&jobs, &mut FailFast::default(), |_, _| {}, |report| each(report.run))
}

/// Lists the runs of the block that starts at `first_seed`. All tests run one seed before any test runs the next.
fn in_order(tests: &[&'static LabTest], first_seed: u64) -> impl Iterator<Item = (&'static LabTest, u64)> {
    (0..block_seeds(tests)).flat_map(move |nth| {
        let has_it = move |test: &&&'static LabTest| nth < test.seeds();
        tests.iter().filter(has_it).map(move |test| (*test, first_seed + nth))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::tests::suites;

    #[test]
    fn a_block_is_a_graded_run_seed_by_seed() {
        let tests: Vec<_> = suites::all().filter(|test| test.part.name == "2a").collect();
        let jobs: Vec<_> = in_order(&tests, 100).map(|(test, seed)| Job::new(test, seed)).collect();
        assert_eq!(jobs.len() as u64, tests.iter().map(|test| test.seeds()).sum::<u64>());
        for test in &tests {
            let seeds: Vec<u64> =
                jobs.iter().filter(|job| job.case.test.name == test.name).map(|job| job.seed).collect();
            assert_eq!(seeds, (100..100 + test.seeds()).collect::<Vec<_>>(), "{}", test.name);
        }
        assert!(jobs.is_sorted_by_key(|job| job.seed), "every test has a seed before any has the next");
    }
}
