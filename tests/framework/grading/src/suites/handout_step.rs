//! Lists the handout steps, which are small, ungraded tests that each check one numbered task.
//!
//! A step depends only on its own task and earlier ones, so a student who follows the handout sees the steps pass one
//! by one. Every correct program passes all steps. Steps are not run during grading.

use super::parts_and_points::workspace;
use super::{LINKED_LABS, LabTest, Part, Registry, Setup, test};
use crate::harness::Lab;

/// A test without points that checks one numbered task of a handout.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct HandoutStep {
    /// The underlying test. Its name has the form `step_DESCRIPTION_PART`.
    pub test: LabTest,
    /// The number of the task in the list under the handout's heading "Task".
    pub task: u32,
    /// What the step does to the servers, in a few sentences. It is empty if the title is self-explanatory.
    pub situation: &'static str,
    /// Two or three hints, from gentle to concrete. Each is a paragraph without line breaks.
    pub hints: &'static [&'static str],
}

/// Creates a step for a part's list of steps.
pub const fn step(part: Part, task: u32, name: &'static str, setup: Setup, body: fn(&Lab)) -> HandoutStep {
    HandoutStep { test: test(part, name, setup, body), task, situation: "", hints: &[] }
}

impl HandoutStep {
    /// Sets the title, which describes the behavior that the step checks.
    pub const fn shows(self, title: &'static str) -> Self {
        Self { test: self.test.shows(title), ..self }
    }

    /// Sets what the step does to the servers, in a few sentences.
    pub const fn situation(self, situation: &'static str) -> Self {
        Self { situation, ..self }
    }

    /// Sets two or three hints, from gentle to concrete.
    pub const fn hints(self, hints: &'static [&'static str]) -> Self {
        Self { hints, ..self }
    }
}

/// Returns all linked steps, including those of parts that the workspace has not selected.
pub(super) fn compiled_steps() -> impl Iterator<Item = &'static HandoutStep> {
    LINKED_LABS.iter().flat_map(|lab| lab.steps).copied().flatten()
}

/// Returns the steps of this workspace's parts, in the order in which a student takes them.
pub fn handout_steps() -> impl Iterator<Item = &'static HandoutStep> {
    workspace().steps.iter()
}

impl LabTest {
    /// Returns the handout step for this test, or `None` if the test is not a step.
    pub fn handout_step(&self) -> Option<&'static HandoutStep> {
        handout_steps().find(|step| step.test.name == self.name)
    }
}

impl Registry {
    /// Returns the steps of every lab part that has tests in this registry, in the order in which a student completes
    /// them.
    pub fn steps(&self) -> impl Iterator<Item = &'static HandoutStep> {
        let of_labs = || self.all().filter(|test| super::all().any(|own| std::ptr::eq(own, *test)));
        let parts = Vec::from_iter(of_labs().map(|test| test.part));
        handout_steps().filter(move |step| parts.contains(&step.test.part))
    }

    /// Returns the tests of all steps, and then the registry's own tests.
    pub fn with_steps(&self) -> impl Iterator<Item = &'static LabTest> {
        self.steps().map(|step| &step.test).chain(self.all())
    }
}
