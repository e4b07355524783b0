//! Prints the results of all tests when the test program ends.
//!
//! A failing test cannot know whether an unfinished test will outrank it, so the problem to report is chosen at exit.
//! That also puts the report at the bottom of the screen, below the harness's list of failures.
//!
//! Windows has no exit hook, so there `running_reports.rs` reports the results while the tests run.

use std::io::Write;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use course_config::own_tests::TestTarget;
use parking_lot::Mutex;
use plumbing::test_arguments::TestArguments;

use super::failure_report::FailedTest;
use super::results::Results;
use super::{exit_hook, failure_list, is_of_course, options, running_reports};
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
    if *IS_ARRANGED {
        RESULTS.lock().add_pass(passed);
    } else {
        report::to_stderr(&running_reports::add_pass(&RESULTS, passed));
    }
}

/// Adds the failure of the current `#[test]`, and prints its report if that cannot wait until the end.
pub(super) fn add_failure(failed: FailedTest) {
    // Only the harness knows if this is a `#[should_panic]` test. Use `print!` so that it can hide the report if so.
    let is_own = !is_of_course(failed.report.run.job.case.test);
    if is_own && own_test::targets().iter().any(TestTarget::may_expect_failure) {
        return print!("{}", failed.prepared().text);
    }
    let failed = Arc::new(failed);
    let line = RESULTS.lock().add_failure(&failed);
    if *IS_ARRANGED {
        failure_list::add(&line)
    } else {
        report::to_stderr(&line)
    }

    if reports_each_test() {
        print!("{}", failed.prepared().text);
    } else if !*IS_ARRANGED {
        let failed = settle_first_failure().unwrap_or(failed);
        static LAST_REPORTED: Mutex<Option<&str>> = Mutex::new(None);
        if let Some(text) = running_reports::report_if_first(&RESULTS, &failed, &LAST_REPORTED) {
            print!("{}{text}", advice(&failed));
        }
    } else if failed.function.is_none() && RESULTS.lock().is_first(&failed) {
        // Prepare the report now: with no worker, the run is repeated in this process, which is unsafe during exit.
        failed.prepared();
    }
}

/// Repeats in full the runs that were cut short, until none of them ranks before the first failure. Their tests' other
/// seeds are not run, because each may take a full wait. Returns the last failure that this has found.
fn settle_first_failure() -> Option<Arc<FailedTest>> {
    let mut settled = None;
    loop {
        let Some(unsettled) = RESULTS.lock().take_unsettled() else { return settled };
        if let Some(failed) = unsettled.repeat_in_full().map(Arc::new) {
            RESULTS.lock().add_failure(&failed);
            settled = Some(failed);
        }
    }
}

/// Returns true if each failing test prints its own report, which the harness shows as that test's output.
fn reports_each_test() -> bool {
    options::is_verbose() || options::is_read_by_program()
}

fn close() {
    // If a test is still running, the process is exiting early. The test that ends it prints its own report.
    if running_tests() > 0 {
        return failure_list::print_now();
    }
    // Print from a new thread, because the exiting thread's thread-local variables may already have been destroyed.
    match std::thread::Builder::new().spawn(print_results) {
        Ok(thread) => _ = thread.join(),
        Err(_) => print_results(),
    }
}

fn print_results() {
    if !RESULTS.is_locked() && !reports_each_test() {
        settle_first_failure();
    }
    let Some(results) = RESULTS.try_lock() else { return };
    let Some(failed) = results.first_failure() else {
        let seeds = options::seeds().ok().filter(|_| variable("LAB_RUN").is_none());
        let notes = seeds.map_or(String::new(), |seeds| results.passing_notes(seeds));
        let warnings = if options::is_verbose() { results.all_warning_reports() } else { results.warning_report() };
        return report::to_stderr(&(warnings + &notes));
    };
    if reports_each_test() {
        failure_list::dismiss();
        return report::to_stderr(&(results.short_warnings() + &advice(failed)));
    }
    // Preparing the report takes seconds, during which the user may still press Ctrl-C.
    let prepared = failed.prepared();
    failure_list::dismiss();
    let text =
        format!("{}{}{}\n", advice(failed), results.before_report(prepared.leading, prepared.code), prepared.text);
    // Ignore errors, because the reader of a pipe, such as `head`, may have closed it.
    let _ = std::io::stdout().write_all(text.as_bytes());
    let _ = std::io::stdout().flush();
}

/// Recommends `cargo lab watch` if the command has no filter, and says how to run the student's own tests, which cargo
/// skips after a failure.
fn advice(failed: &FailedTest) -> String {
    if !is_of_course(failed.report.run.job.case.test) {
        return String::new();
    }
    let filters = TestArguments::of_this_program().filters;
    let skips_own_tests = own_test::targets().iter().any(|target| {
        target.has_added_test && (filters.is_empty() || filters.iter().any(|filter| target.may_match(filter)))
    });
    filters.is_empty().then_some(WATCH).into_iter().chain(skips_own_tests.then_some(OWN_TESTS)).collect()
}
