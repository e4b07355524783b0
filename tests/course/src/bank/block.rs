//! The graded run of a copy, up to the first finding: the runs are strict, so a warning counts too.
//!
//! A block of seeds is the size of a graded run: a fixed number for each test of the part. All
//! tests run their first seed, then all their second, and so on, until one fails. The number of
//! seeds up to the failure is the time that a student waits.

use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use super::harm::Harm;
use super::shrunk::Shrunk;
use ::tests::check::Finding;
use ::tests::run::{Job, Jobs, Limits, Run, RunResult, Setting, supervise_runs};
use ::tests::suites::LabTest;
use ::tests::watch::Strictness;

/// The result of a block.
#[derive(Clone, Debug)]
pub struct Block {
    /// The first seed of the block.
    pub first_seed: u64,
    /// The first failure. None if all runs passed.
    pub detection: Option<Detection>,
    /// CPU time of the runs up to and including the first failure.
    pub cpu: Duration,
    /// The failed run after shrinking, with `--shrink`.
    pub shrunk: Option<Shrunk>,
    /// What the bug costs in this block, with `--harm`.
    pub harm: Option<Harm>,
}

/// The first failed run of a block.
#[derive(Clone, Debug)]
pub struct Detection {
    /// How many seeds it took: 1 is the first.
    pub seeds: u64,
    /// The name of the failed test.
    pub test: &'static str,
    /// The seed of the failed run.
    pub seed: u64,
    /// The finding in the run's report.
    pub finding: Finding,
}

/// How many seeds a block of these tests has.
pub fn block_seeds(tests: &[&'static LabTest]) -> u64 {
    tests.iter().map(|test| test.seeds()).max().unwrap_or(0)
}

/// Runs these tests of `program` under the block of seeds that begins with `first_seed`, up to the
/// first failure, in this number of processes.
pub fn run_block(program: &Path, tests: &[&'static LabTest], first_seed: u64, workers: usize) -> Result<Block, String> {
    let jobs = in_order(tests, first_seed).collect::<Jobs>();
    let mut block = Block { first_seed, detection: None, cpu: Duration::ZERO, shrunk: None, harm: None };
    let mut failed = None;
    let each = |run: Run| {
        block.cpu += run.result.cpu;
        if run.finding.is_none() {
            return ControlFlow::Continue(());
        }
        failed = Some(run);
        ControlFlow::Break(())
    };
    supervise_runs(&jobs, &setting(program, workers), Strictness::Strict, |_, _| {}, each)?;
    // The report comes from a recorded rerun.
    let report = failed.map(|run| run.again_alone(Limits::default(), Some(program.to_owned())));
    if let Some(Run { result: RunResult { test, seed, .. }, finding: Some(finding), .. }) = report {
        block.detection = Some(Detection { seeds: seed - first_seed + 1, test: test.name, seed, finding });
    }
    Ok(block)
}

/// The setting for this number of worker processes of `program`.
pub(super) fn setting(program: &Path, workers: usize) -> Setting {
    Setting { program: Some(program.to_owned()), ..Setting::of(workers) }
}

/// The runs seed by seed, each seed with the tests that have it.
pub(super) fn in_order(tests: &[&'static LabTest], first_seed: u64) -> impl Iterator<Item = Job> {
    (0..block_seeds(tests)).flat_map(move |nth| {
        let has_it = move |test: &&&'static LabTest| nth < test.seeds();
        tests.iter().filter(has_it).map(move |test| Job { test, seed: first_seed + nth })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::tests::suites;

    #[test]
    fn a_block_is_a_graded_run_seed_by_seed() {
        let tests: Vec<_> = suites::all().filter(|test| test.part.name == "2a").collect();
        let jobs: Vec<_> = in_order(&tests, 100).collect();
        assert_eq!(jobs.len() as u64, tests.iter().map(|test| test.seeds()).sum::<u64>());
        for test in &tests {
            let seeds: Vec<u64> = jobs.iter().filter(|job| job.test.name == test.name).map(|job| job.seed).collect();
            assert_eq!(seeds, (100..100 + test.seeds()).collect::<Vec<_>>(), "{}", test.name);
        }
        assert!(jobs.is_sorted_by_key(|job| job.seed), "every test has a seed before any has the next");
    }
}
