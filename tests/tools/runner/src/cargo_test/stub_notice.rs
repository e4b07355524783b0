//! Tells the student what to implement next when a test reaches a stub in the skeleton code.
//!
//! Every test that reaches a stub fails, but the notice is printed only once for each lab part. The remaining tests
//! print nothing, so Rust's test harness omits their output sections.

use std::collections::BTreeSet;

use course_config::Course;
use grading::suites::{self, HandoutStep};
use guide::stub::Stub;
use parking_lot::Mutex;

use super::crash_reporter::CrashReporter;
use super::{end_process, output_labels};
use crate::report::{self, Style};
use crate::run::{Job, Mode, Run, TestCase, sources};

/// The width of a task, which matches the width of reports.
const COLUMNS: usize = 80;

/// Returns the text that replaces the report of `run`, or `None` if the run did not fail at a stub. The text is empty
/// if another test has already reported the stub's part.
pub(super) fn notice(run: &Run, crash_reporter: &mut CrashReporter) -> Option<String> {
    static REPORTED_PARTS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let finding = run.finding()?;
    let stub = Stub::find(&finding.message(), finding.place.as_deref())?;
    let part = stub.part.to_lowercase();
    if !REPORTED_PARTS.lock().insert(part.clone()) {
        return Some(String::new());
    }
    let mut text = format!("{stub}\n");
    // A user's own test has no handout.
    if suites::find(run.job.case.test.name).is_some() {
        if let Some(step) = first_failing_step(&part, run.job, crash_reporter)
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

/// Runs the steps of `part` in the handout's order, with the seed of `failed`. The test runner's own order is
/// alphabetical, so its first failure does not identify the next task.
fn first_failing_step(part: &str, failed: Job, crash_reporter: &mut CrashReporter) -> Option<&'static HandoutStep> {
    for step in suites::handout_steps().filter(|step| step.test.part.name == part) {
        if step.test.name == failed.case.test.name {
            return Some(step);
        }
        let job = Job { case: TestCase::whole(&step.test), ..failed };
        crash_reporter.begins_step(job, failed);
        output_labels::announce(&step.test, &format!("{job}, to find your next task"));
        let run = Run::once(job, Mode::Simulated);
        if run.process.must_exit() {
            end_process(&report::full_report(&run.into(), Style::for_stdout(false)));
        }
        if run.failure().is_some() {
            return Some(step);
        }
    }
    None
}
