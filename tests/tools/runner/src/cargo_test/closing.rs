//! Prints the results of all tests when the test program ends.
//!
//! A failing test cannot know whether an unfinished one outranks it, so the choice of a problem has to wait until the end.
//! That also puts the report at the bottom of the screen, below the harness's list of failures.

use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use course_config::own_tests::TestTarget;
use parking_lot::Mutex;
use plumbing::test_arguments::TestArguments;

use super::failure_report::FailedTest;
use super::results::Results;
use super::{exit_hook, is_of_course, options};
use crate::report;
use crate::run::{Report, own_test, variable};

const WATCH: &str = "help: `cargo lab watch` shows your next task, and reruns its tests whenever you save\n";
const OWN_TESTS: &str =
    "note: after a lab test fails, your own tests run only if the command includes --no-fail-fast\n";

static RESULTS: LazyLock<Mutex<Results>> = LazyLock::new(Mutex::default);
static RUNNING_TESTS: AtomicUsize = AtomicUsize::new(0);
/// True if [`close`] will run when this process exits.
static IS_ARRANGED: LazyLock<bool> = LazyLock::new(|| exit_hook::register(close));

/// Counts a test as running until this value is dropped.
pub(super) struct RunningTest(());

impl RunningTest {
    pub(super) fn begin() -> Self {
        LazyLock::force(&IS_ARRANGED);
        RUNNING_TESTS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for RunningTest {
    fn drop(&mut self) {
        RUNNING_TESTS.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(super) fn running_tests() -> usize {
    RUNNING_TESTS.load(Ordering::Relaxed)
}

/// Adds a passing run of the current `#[test]`.
pub(super) fn add_pass(passed: &Report) {
    RESULTS.lock().add_pass(passed);
}

/// Adds the failure of the current `#[test]`. Its report is printed now if every test gets one.
pub(super) fn add_failure(failed: FailedTest) {
    // Only the harness knows whether a test was meant to fail, and then it hides the test's output.
    let is_own = !is_of_course(failed.report.run.job.case.test);
    if is_own && own_test::targets().iter().any(TestTarget::may_expect_failure) {
        return print!("{}", failed.text());
    }
    let failed = Arc::new(failed);
    let mut results = RESULTS.lock();
    results.add_failure(&failed);
    let is_first = results.first_failure().is_some_and(|first| Arc::ptr_eq(first, &failed));
    drop(results);

    if reports_each_test() {
        print!("{}", failed.text());
    } else if is_first && (!exit_hook::MAY_START_WORK || failed.function.is_none()) {
        failed.text();
    }
}

/// Returns true if each failing test prints its own report, which the harness shows as that test's output.
fn reports_each_test() -> bool {
    options::is_verbose() || options::is_read_by_program() || !*IS_ARRANGED
}

/// Prints one line for each problem so far, because a running test is about to end the process.
pub(super) fn list_earlier_failures() {
    let lines = RESULTS.try_lock().map_or(String::new(), |mut results| std::mem::take(&mut *results).error_lines());
    if !lines.is_empty() {
        report::to_stderr(&format!("\nProblems of other tests, with the commands that show them:\n{lines}\n"));
    }
}

fn close() {
    // A test that ends the process reports itself.
    if running_tests() > 0 {
        return list_earlier_failures();
    }
    // The exiting thread may have lost its thread-local data already.
    match exit_hook::MAY_START_WORK.then(|| std::thread::Builder::new().spawn(print_results)) {
        Some(Ok(thread)) => _ = thread.join(),
        _ => print_results(),
    }
}

fn print_results() {
    let Some(results) = RESULTS.try_lock() else { return };
    let Some(failed) = results.first_failure() else {
        let seeds = options::seeds().ok().filter(|_| variable("LAB_RUN").is_none());
        let notes = seeds.map_or(String::new(), |seeds| results.passing_notes(seeds));
        return report::to_stderr(&(results.warnings(options::is_verbose()) + &notes));
    };
    let advice = if is_of_course(failed.report.run.job.case.test) { advice() } else { String::new() };
    if reports_each_test() {
        return report::to_stderr(&(results.warnings(true) + &advice));
    }
    let text = format!("{advice}{}{}\n", results.before_report(), failed.text());
    // The pipe may be closed, as it is by `head`.
    let _ = std::io::stdout().write_all(text.as_bytes());
    let _ = std::io::stdout().flush();
}

/// Recommends `cargo lab watch` if the command has no filter, and says how to run the student's own tests, which cargo
/// skips after a failure.
fn advice() -> String {
    let filters = TestArguments::of_this_program().filters;
    let skips_own_tests = own_test::targets().iter().any(|target| {
        target.has_added_test && (filters.is_empty() || filters.iter().any(|filter| target.may_match(filter)))
    });
    filters.is_empty().then_some(WATCH).into_iter().chain(skips_own_tests.then_some(OWN_TESTS)).collect()
}
