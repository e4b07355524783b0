//! Measures which tests find which planted bugs, and how much CPU time they need. The course's default seed counts are
//! based on these results.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;
use std::path::Path;

use serde::Serialize;

use super::bug::Bug;
use super::detection_trial::sweep;
use ::tests::suites::LabTest;
use grading::watch::Strictness;
use runner::run::{Run, SeedRange};
use runner::units::micros;

/// The results of running one test with several seeds against one planted bug.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct TestTrial {
    bug: String,
    test: &'static str,
    runs: u64,
    /// The number of runs with a failure or a warning.
    found: u64,
    /// The number of runs whose finding names a rule that correctly diagnoses the bug.
    named: u64,
    cpu_us: u64,
}

impl TestTrial {
    /// Runs each of `tests` with all `seeds` in `workers` processes. `program` is a `lab` binary that contains `bug`.
    pub fn of_each(
        bug: &Bug,
        program: &Path,
        tests: &[&'static LabTest],
        seeds: SeedRange,
        workers: usize,
    ) -> Result<Vec<Self>, String> {
        let untried =
            |test: &&LabTest| Self { bug: bug.name.clone(), test: test.name, runs: 0, found: 0, named: 0, cpu_us: 0 };
        let mut trials = Vec::from_iter(tests.iter().map(untried));
        let runs = tests.iter().flat_map(|test| seeds.iter().map(|seed| (*test, seed)));
        let each = |run: Run| {
            let trial =
                trials.iter_mut().find(|trial| trial.test == run.job.case.test.name).expect("each test has a trial");
            let rule = run.finding().and_then(|finding| finding.rule_id());
            trial.runs += 1;
            trial.found += u64::from(run.finding().is_some());
            trial.named += u64::from(rule.is_some_and(|rule| bug.is_named_by(rule)));
            trial.cpu_us += micros(run.stats.cpu);
            ControlFlow::Continue(())
        };
        sweep(program, workers, runs, Strictness::Strict, each)?;
        Ok(trials)
    }
}

/// One test's results, summed over all planted bugs in its part. It prints as a row of a Markdown table.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TestYield {
    test: &'static str,
    /// The number of bugs that the test was run on.
    tried: usize,
    /// The number of bugs that at least one run of this test found.
    found: usize,
    /// The number of bugs that only this test found.
    found_alone: usize,
    runs: u64,
    finding_runs: u64,
    cpu_us: u64,
}

impl TestYield {
    /// The header row and the separator row of the Markdown table.
    pub const HEADING: &str = "| test | bugs found | unique bugs | runs with findings | CPU ms per run | \
                               findings per CPU-second |\n|---|---|---|---|---|---|";

    /// Sums the trials per test. The tests are returned in the order in which they first appear in `trials`.
    pub fn of_each(trials: &[TestTrial]) -> Vec<Self> {
        let mut finders = BTreeMap::<&str, usize>::new();
        for trial in trials.iter().filter(|trial| trial.found > 0) {
            *finders.entry(&trial.bug).or_default() += 1;
        }
        let mut sums = Vec::<Self>::new();
        for trial in trials {
            let position = sums.iter().position(|sum| sum.test == trial.test).unwrap_or_else(|| {
                sums.push(Self { test: trial.test, ..Self::default() });
                sums.len() - 1
            });
            let sum = &mut sums[position];
            sum.tried += 1;
            sum.found += usize::from(trial.found > 0);
            sum.found_alone += usize::from(trial.found > 0 && finders[trial.bug.as_str()] == 1);
            sum.runs += trial.runs;
            sum.finding_runs += trial.found;
            sum.cpu_us += trial.cpu_us;
        }
        sums
    }
}

impl fmt::Display for TestYield {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { test, tried, found, found_alone, runs, finding_runs, cpu_us } = self;
        let cpu_ms = *cpu_us as f64 / 1e3;
        let (run_ms, rate) = (cpu_ms / *runs as f64, *finding_runs as f64 * 1e3 / cpu_ms);
        write!(
            f,
            "| {test} | {found} of {tried} | {found_alone} | {finding_runs} of {runs} | {run_ms:.1} | {rate:.1} |"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_is_credited_with_the_bugs_that_it_finds_alone() {
        let trial =
            |bug: &str, test, found| TestTrial { bug: bug.into(), test, runs: 5, found, named: 0, cpu_us: 50_000 };
        let trials = [trial("01", "z", 5), trial("01", "a", 1), trial("02", "z", 0), trial("02", "a", 2)];
        let rows = Vec::from_iter(TestYield::of_each(&trials).iter().map(TestYield::to_string));
        assert_eq!(rows, ["| z | 1 of 2 | 0 | 5 of 10 | 10.0 | 50.0 |", "| a | 2 of 2 | 1 | 3 of 10 | 10.0 | 30.0 |"]);
    }
}
