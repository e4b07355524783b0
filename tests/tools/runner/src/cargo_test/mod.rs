//! Runs a lab test as a `#[test]`. The test's saved runs (`.run` files) are replayed first, and then the test runs with
//! a few seeds.
//!
//! By default, a failing test prints nothing. When the test program exits, it prints a report for the problem to fix
//! first, and one line for each other problem. Windows has no exit hook, so there the tests report as they finish.
//!
//! | File | Purpose |
//! |---|---|
//! | `options.rs` | Reads the `LAB_` variables and the flags of the test harness |
//! | `execution.rs` | Runs one test, in a worker process or in this one |
//! | `crash_reporter.rs` | Names the current run if this process dies |
//! | `failure_list.rs` | Lists the failures so far if this process ends before its report |
//! | `results.rs` | Collects the results of all tests, and ranks their problems |
//! | `closing.rs`, `exit_hook.rs` | Print the results when the test program exits |
//! | `running_reports.rs` | Prints the results while the tests run, on systems without an exit hook |
//! | `failure_report.rs`, `stub_notice.rs` | Prepare the text for one failed test or one warning |
//!
//! Boundary: This module relies on `run` to execute tests and on `report` to format their results.

mod closing;
mod crash_reporter;
mod execution;
mod exit_hook;
mod failure_list;
mod failure_report;
mod options;
mod results;
mod running_reports;
mod stub_notice;

use std::process::ExitCode;
use std::sync::{LazyLock, Once};

use course_config::TestList;
use grading::suites::{self, LabTest, Registry};

use self::execution::Execution;
use self::failure_report::FailedTest;
use crate::debug::latest_failure;
use crate::report::{self, Style};
use crate::run::own_test::{FIND, OwnTest};
use crate::run::pool::AS_WORKER;
use crate::run::sources::{self, Difference};
use crate::run::{Hangs, SeedRange, known_failures, variable};
use crate::worker;

/// The seeds with which `cargo test` runs each test, unless `LAB_SEEDS` or `LAB_SEED` is set.
pub const CARGO_TEST_SEEDS: SeedRange = SeedRange { first: 0, end: 3 };

/// The endless loops and floods that the tests of this program have found.
static HANGS: LazyLock<Hangs> = LazyLock::new(Hangs::default);

/// Runs a lab test as a `#[test]`, with a few seeds.
///
/// `LAB_SEED` selects one seed, and `LAB_SEEDS` selects several (`20`, or `100..200`). If `LAB_RUN` names a `.run`
/// file of this test, that run is replayed instead. `LAB_ONLY` selects one scenario of an adversary test, and
/// `LAB_SHRINK=0` turns off shrinking. Warnings are printed, but fail the test only with `LAB_STRICT=1`.
/// `LAB_VERBOSE=1` prints a report for every failing test, with all notes.
///
/// # Panics
///
/// If the test fails under any seed. The test program prints a report when it ends.
pub fn cargo_test(name: &str) {
    match (suites::find(name), suites::part_of_compiled(name)) {
        (Some(test), _) => {
            assert_part_is_listed(test);
            run_test(test);
        }
        (None, Some(part)) => {
            suites::check_course().unwrap_or_else(|error| panic!("{error}"));
            panic!("{name} cannot run because this workspace has no part {part}; remove its #[test]")
        }
        (None, None) => panic!(
            "this workspace has no test named {name}; run `cargo lab list` to see the tests, or `cargo lab generate` \
             to regenerate their #[test] functions"
        ),
    }
}

/// Panics if another test of the same part has no `#[test]`, since `cargo test` would pass the part without it.
fn assert_part_is_listed(test: &LabTest) {
    static UNLISTED: LazyLock<Vec<&LabTest>> = LazyLock::new(|| {
        let Some(list) = sources::root().and_then(|root| TestList::read(&root)) else { return Vec::new() };
        let listed = Vec::from_iter(list.names());
        Registry::labs().with_steps().filter(|test| !listed.contains(&test.name)).collect()
    });
    if std::env::var_os(AS_WORKER).is_none()
        && let Some(LabTest { name, .. }) = UNLISTED.iter().find(|other| other.part == test.part)
    {
        panic!("{name} cannot run because {} lacks it; add its line, or run `cargo lab generate`", TestList::FILE);
    }
}

/// Runs a test of your own as a `#[test]`, with the same `LAB_` environment variables and reports as [`cargo_test`].
/// Its seeds run in this process.
pub fn cargo_test_of(test: &'static LabTest) {
    // `cargo lab` may have started this program, for this test or for another one.
    match (variable(FIND), OwnTest::current()) {
        (None, None) => run_test(test),
        (Some(name), _) if name == test.name => {
            report::to_stderr(&format!("\n{FIND} {}\n", options::test_function().unwrap_or(name)));
            labsim::exit(0);
        }
        (_, Some(own)) if own.name == test.name => crate::cli::main_in_own_test(test),
        _ => {}
    }
}

fn run_test(test: &'static LabTest) {
    if let Some(name) = variable(AS_WORKER) {
        if name != test.name {
            return; // One `#[test]` may run several lab tests.
        }
        let status = worker::serve(&Registry { parts: &[], tests: vec![test] });
        labsim::exit(i32::from(status != ExitCode::SUCCESS));
    }
    check_workspace();
    let _running = closing::RunningTest::begin();
    let mut execution = Execution::start(test, options::may_cut_short().then(|| HANGS.clone()));
    let Some(report) = execution.first_failure().unwrap_or_else(|error| panic!("{error}")) else { return };
    latest_failure::record(&report);
    if is_of_course(test) {
        known_failures::add(&report);
    }

    let failed = FailedTest::new(report, execution.is_in_process());
    if failed.is_in_process && failed.report.run.process.must_exit() {
        execution::end_process(&failed.prepared().text);
    }
    drop(execution);
    closing::add_failure(failed);
    // A panic message would add a section for this test to the harness's list of failures.
    std::panic::resume_unwind(Box::new("see the report"))
}

/// Panics if the tests cannot run in this workspace, and prints the warnings about its sources once.
fn check_workspace() {
    suites::check_course().unwrap_or_else(|error| panic!("{error}"));
    // Reject only edits that cargo missed and will never compile. A file saved during the build is compiled next time.
    static MISSED: LazyLock<Option<Difference>> =
        LazyLock::new(|| sources::difference().filter(Difference::is_missed_by_cargo));
    if let Some(missed) = &*MISSED {
        panic!("{}", missed.refusal_of_tests());
    }
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        report::to_stderr(&report::dependency_warnings());
        report::to_stderr(&report::std_use_warnings(Style::for_stderr(false)));
    });
}

/// Returns true for a test or a step of the course, and false for a test of the student's own.
fn is_of_course(test: &LabTest) -> bool {
    suites::find(test.name).is_some_and(|registered| std::ptr::eq(registered, test))
}
