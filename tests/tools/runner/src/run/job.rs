//! Defines the types that describe what to run: a test case, a job (a test case with a seed), and a list of jobs.

use std::cmp::Reverse;
use std::fmt;

use grading::suites::{LabTest, Registry, Setup};
use grading::watch::Strictness;
use labsim::shared_sort;
use scenario_file::Script;
use serde::{Deserialize, Serialize};

use super::pool::protocol::Task;
use super::scenario::{ScenarioFile, path_in};
use super::seeds::SeedRange;
use super::sources::quoted_path;

/// The text between a test's name and the number of one of its fault scenarios, in commands and stored files.
const ONLY: &str = " --only ";

/// How a test is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Runs the test in the simulator, in virtual time and determined by its seed.
    Simulated,
    /// Simulates the test and records its events. It also checks that servers persist their state before they act on
    /// it. The run is the same as with `Simulated`, unless that check fails it earlier.
    Recorded,
    /// Simulates the test twice, and requires equal results. With worker processes, each run has its own process.
    Twice,
    /// Runs the test on OS threads, in real time.
    Real,
}

/// A whole test, one fault scenario of an adversary test, or a scenario file. It prints as the arguments that select it,
/// such as `adversary_2b --only 3` or `my.scenario`.
#[derive(Clone, Copy, Debug)]
pub struct TestCase {
    /// The test to run, either as a whole or only one of its fault scenarios.
    pub test: &'static LabTest,
    /// The number of the only fault scenario to run, or `None` for the whole test.
    pub scenario: Option<u64>,
    /// The scenario file that the test plays, or whose steps are added to the test.
    pub file: Option<&'static ScenarioFile>,
}

impl TestCase {
    /// Selects the whole test.
    pub fn whole(test: &'static LabTest) -> Self {
        Self { test, scenario: None, file: None }
    }

    /// Selects the test that plays a scenario file.
    pub(crate) fn of_file(file: &'static ScenarioFile) -> Self {
        Self { test: file.test, scenario: None, file: Some(file) }
    }

    /// Selects one fault scenario of `test` by its number, or the whole test if `scenario` is `None`.
    ///
    /// # Errors
    ///
    /// If the test has no such scenario. The message lists the scenarios that it has.
    pub fn new(test: &'static LabTest, scenario: Option<u64>) -> Result<Self, String> {
        let (name, scenarios) = (test.name, test.scenarios());
        match scenario {
            Some(_) if scenarios.is_empty() => {
                Err(format!("{name} has no scenarios; only adversary tests, such as adversary_2a, have them"))
            }
            Some(number) if number >= scenarios.len() as u64 => {
                let list =
                    Vec::from_iter(scenarios.iter().enumerate().map(|(number, name)| format!("{number} {name}")));
                Err(format!("{name} has no scenario {number}; its scenarios are {}", list.join(", ")))
            }
            _ => Ok(Self { test, scenario, file: None }),
        }
    }

    /// Finds a test case by its name as stored in a results file, such as `adversary_2b --only 3`. If the name is that of
    /// a scenario file, the file is read.
    pub fn find(registry: &Registry, stored_name: &str) -> Option<Self> {
        if let Some(path) = path_in(stored_name) {
            return ScenarioFile::read(registry, &path).ok().map(Self::of_file);
        }
        match stored_name.split_once(ONLY) {
            Some((name, number)) => Self::new(registry.find(name)?, Some(number.parse().ok()?)).ok(),
            None => registry.find(stored_name).map(Self::whole),
        }
    }

    /// Returns the name of this test case in a `.run` file. For a scenario file it includes the file's lines.
    pub(crate) fn stored(self) -> String {
        self.file.map_or_else(|| self.to_string(), ScenarioFile::stored)
    }

    /// Finds the test case for which [`stored`](Self::stored) has returned `name`, even if its scenario file has changed
    /// or moved since.
    pub(crate) fn of_stored(registry: &Registry, name: &str) -> Result<Self, String> {
        match ScenarioFile::of_stored(registry, name) {
            Some(file) => Ok(Self::of_file(file?.or_copy(registry))),
            None => Self::find(registry, name).ok_or_else(|| {
                format!("the run's test, `{name}`, does not exist in this workspace; `cargo lab list` shows all tests")
            }),
        }
    }

    /// Returns the default seeds: the seed that a scenario file specifies, or else the seeds used for grading.
    pub(crate) fn seeds(self) -> SeedRange {
        let own = self.file.and_then(|file| file.script.seed);
        own.map_or(SeedRange { first: 0, end: self.test.seeds() }, SeedRange::only)
    }

    /// Returns true for a test as it is graded, and false for one of its fault scenarios or for a scenario file.
    pub(crate) fn is_whole(self) -> bool {
        self.scenario.is_none() && self.file.is_none()
    }

    /// Returns the test's setup, restricted to the selected fault scenario if there is one.
    pub(crate) fn setup(self) -> Setup {
        let scenario = self.file.map_or(self.scenario, |file| file.scenario);
        Setup { only: scenario.or(self.test.setup.only), ..self.test.setup }
    }

    /// Returns the points for passing this test case. Only a whole test earns any.
    pub fn points(self) -> u32 {
        if self.is_whole() { self.test.points } else { 0 }
    }
}

impl fmt::Display for TestCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(file) = self.file {
            return f.write_str(&quoted_path(&file.path));
        }
        f.write_str(self.test.name)?;
        self.scenario.map_or(Ok(()), |number| write!(f, "{ONLY}{number}"))
    }
}

/// A test case and the seed to run it with. It prints as the arguments that select it: `reelection_2a --seed 7`.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    /// The test to run, or one of its fault scenarios.
    pub case: TestCase,
    /// The seed that decides everything in the run.
    pub seed: u64,
    /// Which warnings fail the run.
    pub strictness: Strictness,
}

impl Job {
    /// Creates a job for a whole test, in which no warning fails the run.
    pub fn new(test: &'static LabTest, seed: u64) -> Self {
        Self { case: TestCase::whole(test), seed, strictness: Strictness::Lenient }
    }

    /// Returns the script generated from this job's seed, if the job runs a swarm test without added steps.
    pub(crate) fn generated_script(self) -> Option<Script> {
        self.case.test.generated_script(self.seed).filter(|_| self.case.file.is_none())
    }
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} --seed {}", self.case, self.seed)
    }
}

/// An ordered list of jobs. It stores ranges of seeds, so it may list more jobs than would fit in memory.
#[derive(Clone, Debug, Default)]
pub struct Jobs {
    /// The seed range of each test case, with the number of jobs that come before that range.
    ranges: Vec<(u64, TestCase, SeedRange)>,
    /// Which warnings fail a run, for all jobs in the list.
    pub(crate) strictness: Strictness,
    /// True if a run that violates a Raft safety rule is continued to determine its score.
    pub(crate) is_graded: bool,
}

impl Jobs {
    /// Lists the seeds of each test case, in the given order.
    pub fn new(ranges: impl IntoIterator<Item = (TestCase, SeedRange)>, strictness: Strictness) -> Self {
        let mut jobs = Self { ranges: Vec::new(), strictness, is_graded: false };
        for (case, seeds) in ranges.into_iter().filter(|(_, seeds)| !seeds.is_empty()) {
            jobs.ranges.push((jobs.len(), case, seeds));
        }
        jobs
    }

    /// Reorders the jobs so that failures are found early. Most bugs show up with the first seed of some test, so those
    /// runs come first. Each part then continues with the tests that have the most seeds in the course, because they
    /// find the rare bugs. A list that contains handout steps keeps its order, because each step builds on the previous
    /// ones.
    pub(crate) fn likeliest_first(&self) -> Self {
        if self.ranges.iter().any(|(_, case, _)| case.test.handout_step().is_some()) {
            return self.clone();
        }
        let (mut firsts, mut rests) = (Vec::new(), Vec::new());
        for (_, case, seeds) in &self.ranges {
            firsts.push((*case, SeedRange::only(seeds.first)));
            rests.push((*case, SeedRange { first: seeds.first.saturating_add(1), ..*seeds }));
        }
        for part in rests.chunk_by_mut(|(one, _), (other, _)| one.test.part.name == other.test.part.name) {
            shared_sort::by_key(part, |(case, _)| Reverse(case.test.seeds()));
        }
        Self { is_graded: self.is_graded, ..Self::new(firsts.into_iter().chain(rests), self.strictness) }
    }

    /// Returns the number of jobs.
    pub fn len(&self) -> u64 {
        self.ranges.last().map_or(0, |(before, _, seeds)| before.saturating_add(seeds.len()))
    }

    /// True if there is no job.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// True if all jobs have the same seed.
    pub(crate) fn has_single_seed(&self) -> bool {
        let first = self.get(0).map(|job| SeedRange::only(job.seed));
        self.ranges.iter().all(|(.., seeds)| Some(*seeds) == first)
    }

    /// Returns the job at `index`.
    pub fn get(&self, index: u64) -> Option<Job> {
        let next = self.ranges.partition_point(|(before, ..)| *before <= index);
        let (before, case, seeds) = self.ranges[next.checked_sub(1)?];
        let offset = index - before;
        (offset < seeds.len()).then(|| Job { case, seed: seeds.first + offset, strictness: self.strictness })
    }

    /// Iterates over the jobs in order, each paired with the task that a worker should perform.
    pub(super) fn requests(&self) -> impl Iterator<Item = (Job, Task)> {
        self.iter().map(|job| (job, if self.is_graded { Task::Graded } else { Task::Seed }))
    }

    /// Iterates over the jobs in order.
    pub fn iter(&self) -> impl Iterator<Item = Job> {
        (0..self.len()).map_while(|index| self.get(index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn likeliest_first(tests: &[&str]) -> Vec<String> {
        let registry = Registry::labs();
        let range = |name: &&str| (TestCase::find(&registry, name).unwrap(), SeedRange { first: 7, end: 9 });
        let jobs = Jobs::new(tests.iter().map(range), Strictness::Lenient).likeliest_first();
        jobs.iter().map(|job| format!("{} {}", job.case, job.seed)).collect()
    }

    #[test]
    fn each_test_has_its_first_seed_and_then_each_part_begins_with_its_generated_tests() {
        let jobs = likeliest_first(&["reelection_2a", "swarm_2a", "swarm_2b"]);
        let firsts = ["reelection_2a 7", "swarm_2a 7", "swarm_2b 7"];
        assert_eq!(jobs, [firsts, ["swarm_2a 8", "reelection_2a 8", "swarm_2b 8"]].concat());
    }

    #[test]
    fn steps_keep_their_order() {
        let jobs = likeliest_first(&["step_leads_2a", "swarm_2a"]);
        assert_eq!(jobs, ["step_leads_2a 7", "step_leads_2a 8", "swarm_2a 7", "swarm_2a 8"]);
    }
}
