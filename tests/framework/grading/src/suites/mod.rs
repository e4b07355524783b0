//! Lists all lab tests, each with its lab part, its points and the function that runs it.
//!
//! `cargo test` and `cargo lab` both use this list. A test's full name is its name in the course, followed by `_` and
//! its part. Points come from the labs' manifests, and `tests/course.toml` may change them.
//!
//! Boundary: this module only lists the tests. Each test's body is in its lab's crate, and the `runner` crate runs it.
//! The exceptions are the adversary and swarm tests of the Raft-based labs, which are defined here because scenario
//! files and public recipes refer to them.

mod adversary;
mod cluster_startup;
mod handout_step;
mod linked_lab;
mod parts_and_points;
mod passage;
mod run_limits;
mod swarm;

pub use course_config::{Weights, workspace_around};

#[doc(hidden)]
pub use self::adversary::MAX_RAFT_STATE;
#[doc(hidden)]
pub use self::cluster_startup::FIRST_MEMBERS;
pub use self::handout_step::{HandoutStep, handout_steps, step};
pub use self::linked_lab::{LINKED_LABS, LinkedLab, page_scripts};
use self::parts_and_points::workspace;
pub use self::parts_and_points::{check_course, course, points_digest};
pub use self::passage::Passage;
pub use self::run_limits::RunLimits;
use crate::harness::Lab;
pub use crate::harness::{Service, Setup};
use crate::watch::Goal;

/// A separately submitted and graded section of a lab, such as 2A.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Part {
    /// The part's name in lower case, such as `2a`. It is also the suffix of its tests' names.
    pub name: &'static str,
    /// The part's title, such as `leader election`.
    pub title: &'static str,
}

impl Part {
    /// Returns the part with this name, for the tests of a lab. The registry takes its title from the lab's manifest.
    pub const fn named(name: &'static str) -> Self {
        Self { name, title: "" }
    }

    /// Returns true if the course lets students skip this part. Its points are then not included in the course total.
    pub fn is_optional(&self) -> bool {
        // Compare the whole part, because a user-defined part may have the same name as one of the course's parts.
        workspace().parts.contains(self) && workspace().course.part(self.name).is_some_and(|part| part.optional)
    }
}

/// Lab part 1A, a warm-up that covers one server with versioned puts.
pub const PART_1A: Part = Part { name: "1a", title: "one server" };

/// Lab part 1B, a warm-up that covers a lock on that server.
pub const PART_1B: Part = Part { name: "1b", title: "a lock" };

/// Lab part 2A, which covers leader election and heartbeats.
pub const PART_2A: Part = Part { name: "2a", title: "leader election" };

/// Lab part 2B, which covers log replication and agreement.
pub const PART_2B: Part = Part { name: "2b", title: "log agreement" };

/// Lab part 2C, which covers persistence under crashes and unreliable networks.
pub const PART_2C: Part = Part { name: "2c", title: "persistence" };

/// Lab part 2D, which covers snapshots.
pub const PART_2D: Part = Part { name: "2d", title: "log compaction" };

/// Lab part 2E, a bonus that covers membership changes.
pub const PART_2E: Part = Part { name: "2e", title: "membership changes" };

/// Lab part 3A, which covers a key-value service on Raft.
pub const PART_3A: Part = Part { name: "3a", title: "key-value service" };

/// Lab part 3B, which adds snapshots to the key-value service.
pub const PART_3B: Part = Part { name: "3b", title: "key-value service with snapshots" };

/// One graded test.
#[derive(Clone, Copy, Debug)]
pub struct LabTest {
    /// The test's full name: `initial_election_2a`.
    pub name: &'static str,
    /// The lab part that the test belongs to.
    pub part: Part,
    /// A one-line description of what the test checks.
    pub title: &'static str,
    /// The points for passing the test.
    pub points: u32,
    /// The cluster that the test runs on.
    pub setup: Setup,
    /// The situations, such as a split vote, that the test must reach at least once when it is run with many seeds.
    pub must_see: &'static [Goal],
    /// The function that runs the test.
    pub body: fn(&Lab),
}

/// Creates a test for a lab part's list of tests. Its points are filled in later from the course configuration.
pub const fn test(part: Part, name: &'static str, setup: Setup, body: fn(&Lab)) -> LabTest {
    LabTest { name, part, title: "", points: 0, setup, must_see: &[], body }
}

impl LabTest {
    /// Sets the test's title, a one-line description of what it checks.
    pub const fn shows(self, title: &'static str) -> Self {
        Self { title, ..self }
    }

    /// Sets the situations, such as a split vote, that the test must reach at least once over many seeds.
    #[doc(hidden)]
    pub const fn must_see(self, must_see: &'static [Goal]) -> Self {
        Self { must_see, ..self }
    }

    /// Returns whether the test runs by default. It must be requested by name if it belongs to an unstarted bonus part
    /// or an unimplemented optional part, or if it depends on another part that is not implemented.
    pub fn is_expected(&self) -> bool {
        !parts_and_points::is_only_named(self.part) && self.unbegun_other_part().is_none()
    }

    /// If this test depends on another lab part that the student has not implemented, returns that part's name. The
    /// test then runs only when it is requested by name.
    #[doc(hidden)]
    pub fn unbegun_other_part(&self) -> Option<&'static str> {
        let needed = workspace().course.part(self.part.name)?.test_needs.get(self.name)?;
        (!parts_and_points::is_written(needed)).then_some(needed)
    }

    /// Returns the number of seeds with which this test is run for grading.
    pub fn seeds(&self) -> u64 {
        workspace().course.seeds.of(self.name)
    }
}

/// Returns all tests of this workspace's lab parts, in course order. A Raft part's adversary and swarm tests come last.
pub fn all() -> impl Iterator<Item = &'static LabTest> {
    workspace().tests.iter()
}

/// Returns the tests of all lab parts, before the course configuration has assigned their points.
fn compiled_tests() -> impl Iterator<Item = &'static LabTest> {
    LINKED_LABS.iter().flat_map(LinkedLab::tests).chain(adversary::TESTS).chain(swarm::TESTS)
}

/// The test or the step with this full name.
pub fn find(name: &str) -> Option<&'static LabTest> {
    all().chain(handout_steps().map(|step| &step.test)).find(|test| test.name == name)
}

/// Returns the part name of the test or step called `name`, even if the workspace has not selected that part.
#[doc(hidden)]
pub fn part_of_compiled(name: &str) -> Option<&'static str> {
    let mut all = compiled_tests().chain(handout_step::compiled_steps().map(|step| &step.test));
    all.find(|test| test.name == name).map(|test| test.part.name)
}

/// The tests that one `cargo lab` command runs, and the lab parts that they belong to.
#[derive(Clone, Debug)]
pub struct Registry {
    /// The lab parts, in the order in which they are listed.
    pub parts: &'static [Part],
    /// The tests, grouped by lab part.
    pub tests: Vec<&'static LabTest>,
}

impl Registry {
    /// Returns a registry of this workspace's lab parts and their tests.
    pub fn labs() -> Self {
        Self { parts: &workspace().parts, tests: all().collect() }
    }

    /// Every test, in order.
    pub fn all(&self) -> impl Iterator<Item = &'static LabTest> {
        self.tests.iter().copied()
    }

    /// Returns the test or the step with this full name.
    pub fn find(&self, name: &str) -> Option<&'static LabTest> {
        let is_named = |test: &&LabTest| test.name == name;
        self.all().find(is_named).or_else(|| self.with_steps().find(is_named))
    }
}
