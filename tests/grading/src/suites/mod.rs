//! The registry: every lab test, its part, its points, and its body.
//!
//! `cargo test` and `cargo lab` read this one list. A test's full name is its name in the course,
//! followed by `_` and its part.
//!
//! Boundary: the list. The body of a test is in the file of its part; the code that runs it is in
//! `run`.

mod adversary;
mod handout;
mod launch;
mod part_2a;
mod part_2b;
mod part_2c;
mod part_2d;
mod part_2e;
mod part_3a;
mod part_3b;
mod single_scenario;
mod workload;

pub use self::handout::{Scoring, Weights, demands_thrift};
use crate::harness::Lab;
pub use crate::harness::{Service, Setup};
use crate::watch::Goal;

/// A part of the labs, handed in and graded by itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Part {
    /// Its name, in lower case, which is also the end of its tests' names: `2a`.
    pub name: &'static str,
    /// Its subject.
    pub title: &'static str,
}

/// Leader election and heartbeats.
pub const PART_2A: Part = Part { name: "2a", title: "leader election" };

/// Replication and agreement.
pub const PART_2B: Part = Part { name: "2b", title: "log agreement" };

/// Crashes and bad networks.
pub const PART_2C: Part = Part { name: "2c", title: "persistence" };

/// Snapshots.
pub const PART_2D: Part = Part { name: "2d", title: "log compaction" };

/// Membership changes: a bonus, without points.
pub const PART_2E: Part = Part { name: "2e", title: "membership changes" };

/// A key-value service on Raft.
pub const PART_3A: Part = Part { name: "3a", title: "key-value service" };

/// The key-value service with snapshots.
pub const PART_3B: Part = Part { name: "3b", title: "key-value service with snapshots" };

/// The parts of this course, in the order in which they are solved.
pub const PARTS: &[Part] = &[PART_2A, PART_2B, PART_2C, PART_2D, PART_2E, PART_3A, PART_3B];

/// One graded test.
#[derive(Clone, Copy, Debug)]
pub struct LabTest {
    /// Its full name: `initial_election_2a`.
    pub name: &'static str,
    /// The part that it grades.
    pub part: Part,
    /// What the test shows, in one line.
    pub title: &'static str,
    /// The points for passing it.
    pub points: u32,
    /// Its setup.
    pub setup: Setup,
    /// The coverage goals that a sweep over seeds must reach.
    pub must_see: &'static [Goal],
    /// The test itself.
    pub body: fn(&Lab),
}

/// A test, with its points and its function, in a part's list.
const fn test(part: Part, name: &'static str, points: u32, setup: Setup, body: fn(&Lab)) -> LabTest {
    LabTest { name, part, title: "", points, setup, must_see: &[], body }
}

/// The seeds of a graded run are 0 to this number, which is excluded.
const SEEDS: u64 = 20;
/// The same number for a test whose seeds decide which faults it has: it needs more seeds.
const DRAWN_SEEDS: u64 = 40;

/// Any one, for a result that is still to get the right one.
impl Default for &'static LabTest {
    fn default() -> Self {
        all().next().expect("there are tests")
    }
}

impl LabTest {
    /// This test with a title.
    const fn shows(self, title: &'static str) -> Self {
        Self { title, ..self }
    }

    /// This test with coverage goals.
    const fn must_see(self, must_see: &'static [Goal]) -> Self {
        Self { must_see, ..self }
    }

    /// False for a test of the bonus if the student has not begun that: it runs only when it is asked for by name.
    pub fn is_expected(&self) -> bool {
        self.part != PART_2E || handout::has_begun_bonus()
    }

    /// The number of seeds that this test has in a graded run.
    pub fn seeds(&self) -> u64 {
        if self.setup.drawn.is_some() { DRAWN_SEEDS } else { SEEDS }
    }
}

/// Every test of [`PARTS`], part by part, in the order of the course; the adversary's last.
pub fn all() -> impl Iterator<Item = &'static LabTest> {
    let lists = [
        part_2a::TESTS,
        part_2b::TESTS,
        part_2c::TESTS,
        part_2d::TESTS,
        part_2e::TESTS,
        part_3a::TESTS,
        part_3b::TESTS,
    ];
    let tests = move || lists.into_iter().chain([adversary::TESTS]).flatten();
    PARTS.iter().flat_map(move |part| tests().filter(|test| test.part == *part))
}

/// The test of that full name.
pub fn find(name: &str) -> Option<&'static LabTest> {
    all().find(|test| test.name == name)
}

/// The tests that one command runs, and their parts.
#[derive(Clone, Debug)]
pub struct Registry {
    /// The parts, in the order in which they are listed.
    pub parts: &'static [Part],
    /// The tests, part by part.
    pub tests: Vec<&'static LabTest>,
}

impl Registry {
    /// The registry of the labs.
    pub fn labs() -> Self {
        Self { parts: PARTS, tests: all().collect() }
    }

    /// Every test, in order.
    pub fn all(&self) -> impl Iterator<Item = &'static LabTest> {
        self.tests.iter().copied()
    }

    /// The test of that full name, which may be one scenario of an adversary.
    pub fn find(&self, name: &str) -> Option<&'static LabTest> {
        self.all().find(|test| test.name == name).or_else(|| self.find_only(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_end_in_their_part() {
        let mut names: Vec<_> = all().map(|test| test.name).collect();
        assert!(all().all(|test| test.name.ends_with(&format!("_{}", test.part.name))));
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), all().count());
    }

    #[test]
    fn every_part_has_its_points() {
        let points = |part: Part| all().filter(|test| test.part == part).map(|test| test.points).sum::<u32>();
        assert_eq!(
            PARTS.iter().map(|part| (part.name, points(*part))).collect::<Vec<_>>(),
            [("2a", 20), ("2b", 30), ("2c", 30), ("2d", 20), ("2e", 0), ("3a", 60), ("3b", 40)]
        );
    }
}
