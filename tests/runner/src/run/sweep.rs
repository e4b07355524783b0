//! Many runs at once, in an order that does not depend on their speed.

use std::ops::ControlFlow;

use super::result::{Mode, Run};
use super::seeds::SeedRange;
use grading::suites::LabTest;
use grading::watch::Strictness;

/// One run to be made.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    /// The test.
    pub test: &'static LabTest,
    /// Its seed.
    pub seed: u64,
}

/// Runs to be made, in order: the seeds of a test one after the other, and then those of the next test. There may be
/// more of them than fit in memory.
#[derive(Clone, Debug, Default)]
pub struct Jobs {
    /// Tests with their seeds, and the number of runs that come before these.
    stretches: Vec<(u64, &'static LabTest, SeedRange)>,
}

impl Jobs {
    /// The number of runs.
    pub fn len(&self) -> u64 {
        self.stretches.last().map_or(0, |(before, _, seeds)| before.saturating_add(seeds.len()))
    }

    /// True if there are none.
    pub fn is_empty(&self) -> bool {
        self.stretches.is_empty()
    }

    /// The run at `index`, if there is one.
    pub fn get(&self, index: u64) -> Option<Job> {
        let next = self.stretches.partition_point(|(before, ..)| *before <= index);
        let (before, test, seeds) = self.stretches[next.checked_sub(1)?];
        (index - before < seeds.len()).then(|| Job { test, seed: seeds.first + (index - before) })
    }

    /// All runs.
    pub fn iter(&self) -> impl Iterator<Item = Job> {
        (0..).map_while(|index| self.get(index))
    }
}

impl FromIterator<(&'static LabTest, SeedRange)> for Jobs {
    fn from_iter<T: IntoIterator<Item = (&'static LabTest, SeedRange)>>(stretches: T) -> Self {
        let mut jobs = Self::default();
        for (test, seeds) in stretches.into_iter().filter(|(_, seeds)| !seeds.is_empty()) {
            jobs.stretches.push((jobs.len(), test, seeds));
        }
        jobs
    }
}

impl FromIterator<Job> for Jobs {
    fn from_iter<T: IntoIterator<Item = Job>>(jobs: T) -> Self {
        jobs.into_iter().map(|Job { test, seed }| (test, SeedRange::only(seed))).collect()
    }
}

/// Makes all runs in this process, on `workers` OS threads, and gives `each` the results in the
/// order of `jobs`. `begins` is called before each run, on the worker's thread and with its number.
/// Ends early if `each` breaks.
///
/// A run that dies ends the process: use `supervise` for code that may.
pub(crate) fn sweep_here(
    jobs: &Jobs,
    workers: usize,
    mode: Mode,
    strictness: Strictness,
    begins: impl Fn(usize, Job) + Sync,
    mut each: impl FnMut(Run) -> ControlFlow<()>,
) {
    let run = &|(worker, job): (usize, Job)| {
        begins(worker, job);
        Run::until_known(job, mode, strictness)
    };
    let mut jobs = jobs.iter().peekable();
    while jobs.peek().is_some() {
        let round: Vec<_> = jobs.by_ref().take(workers.max(1)).enumerate().collect();
        let results: Vec<_> = std::thread::scope(|scope| {
            let threads: Vec<_> = round.into_iter().map(|job| scope.spawn(move || run(job))).collect();
            threads.into_iter().map(|thread| thread.join().expect("each run has a result")).collect()
        });
        if results.into_iter().try_for_each(&mut each).is_break() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::suites;

    #[test]
    fn jobs_go_test_by_test_and_seed_by_seed() {
        let tests: Vec<_> = suites::all().take(2).collect();
        let jobs: Jobs = tests.iter().map(|test| (*test, SeedRange { first: 5, end: 8 })).collect();
        let listed: Vec<_> = jobs.iter().map(|job| (job.test.name, job.seed)).collect();
        let (a, b) = (tests[0].name, tests[1].name);
        assert_eq!(listed, [(a, 5), (a, 6), (a, 7), (b, 5), (b, 6), (b, 7)]);
        assert_eq!(jobs.len(), 6);
    }

    #[test]
    fn results_come_in_order_whoever_is_quicker() {
        let quick = suites::all().filter(|test| test.part.name == "2a");
        let jobs: Jobs = quick.map(|test| (test, SeedRange { first: 0, end: 20 })).collect();
        let mut came = Vec::new();
        crate::run::sweep(
            &jobs,
            4,
            Mode::Simulated,
            |_, _| {},
            |result| {
                came.push((result.test.name, result.seed));
                ControlFlow::Continue(())
            },
        );
        let expected: Vec<_> = jobs.iter().map(|job| (job.test.name, job.seed)).collect();
        assert_eq!(came, expected);
    }
}
