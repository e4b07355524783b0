//! Tells the student what to implement next when a test reaches a stub in the skeleton code.

use course_config::Course;
use grading::suites::{self, HandoutStep};
use guide::stub::Stub;

use super::execution::pool_of;
use crate::run::{Job, Run, TestCase, sources};

/// The width at which a task's text is wrapped. Reports use the same width.
const COLUMNS: usize = 80;

/// Returns the stub that caused `run` to fail, if any.
pub(super) fn stub_of(run: &Run) -> Option<Stub> {
    let finding = run.finding()?;
    Stub::find(&finding.message(), finding.place.as_deref())
}

/// Returns the text that replaces the report of `run`, or `None` if the run did not fail at a stub.
pub(super) fn notice(run: &Run) -> Option<String> {
    let stub = stub_of(run)?;
    let part = stub.part.to_lowercase();
    let mut text = format!("{stub}\n");
    // A user's own test has no handout.
    if suites::find(run.job.case.test.name).is_some() {
        if let Some(step) = first_failing_step(&part, run.job)
            && let Some(passage) = step.passage()
        {
            let task = guide::plain_text(&passage.text, COLUMNS);
            text += &format!("\nYour next task is in {}:{}\n{task}\n\n", step.page(), passage.line);
        } else if let Some(page) = handout(&part) {
            text += &format!("Your tasks are in {page}.\n");
        }
        text += &format!("Run `cargo lab watch {part}` to work through the tasks with hints.\n");
    }
    Some(text)
}

/// Returns the path of the handout for `part`.
fn handout(part: &str) -> Option<String> {
    Some(Course::read(&sources::root()?).ok()?.part(part)?.page.clone())
}

/// Returns the first step of `part` that fails with the seed of `failed`, running the steps in handout order. That step
/// identifies the student's next task, but the `cargo test` command may have filtered it out.
fn first_failing_step(part: &str, failed: Job) -> Option<&'static HandoutStep> {
    for step in suites::handout_steps().filter(|step| step.test.part.name == part) {
        if step.test.name == failed.case.test.name {
            return Some(step);
        }
        // Each step has a `#[test]` of the same name.
        let job = Job { case: TestCase::whole(&step.test), ..failed };
        if pool_of(step.test.name, &step.test).run_seed(job)?.run.failure().is_some() {
            return Some(step);
        }
    }
    None
}
