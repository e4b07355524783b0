//! Tests that `cargo test` waits in full for an endless loop only as often as its report requires.
//!
//! Only the course's own tests are cut short, so this program runs three of them on a Raft whose constructor never
//! returns. It must not use the crates `course` and `tests`, which would register the reference Raft too.

// Other systems measure the limit on such a loop in wall time, so a busy machine gives every run the full wait there.
#![cfg(target_os = "linux")]

#[path = "../src/cli_testing.rs"]
pub mod cli_testing;
#[path = "../../../framework/watchers/src/idle_student.rs"]
mod idle_student;

use grading::student;
use raft_tests as _;

use self::cli_testing::Cli;

/// The environment variable that makes each of the course's `#[test]`s below run its lab test.
const ENABLED: &str = "HANGS_UNDER_CARGO";

fn play(name: &str) {
    if std::env::var_os(ENABLED).is_some() {
        idle_student::ON_START.get_or_init(|| loop_forever);
        runner::cargo_test::cargo_test(name);
    }
}

fn loop_forever() {
    while std::hint::black_box(true) {}
}

/// Runs first, because libtest sorts by name.
#[test]
fn adversary_2a() {
    play("adversary_2a");
}

/// Comes first in the course, so its failure is the one to report.
#[test]
fn initial_election_2a() {
    play("initial_election_2a");
}

#[test]
fn reelection_2a() {
    play("reelection_2a");
}

/// Runs the three lab tests in turn with `seeds`, and returns the list of problems and the report that follows it.
fn run_tests(seeds: &str) -> (String, String) {
    let cli = Cli::new(std::env::current_exe().unwrap(), env!("CARGO_TARGET_TMPDIR"));
    let cli = cli.with(ENABLED, "1").with("LAB_STALL_LIMIT_MS", "500").with("LAB_VERBOSE", "");
    let stdout = cli.with("LAB_SEEDS", seeds).run("_2a --test-threads=1").stdout;
    assert!(stdout.contains("0 passed; 3 failed"), "{stdout}");
    let (problems, report) = stdout.split_once("error[busy-loop]: ").unwrap_or_else(|| panic!("{stdout}"));
    (problems.to_owned(), report.to_owned())
}

#[test]
#[ignore = "waits for real timeouts"]
fn later_tests_are_cut_short_and_the_report_is_that_of_a_single_seed() {
    let (problems, full_report) = run_tests("1");
    assert!(!problems.contains("cut-short"), "{problems}");
    assert!(full_report.contains("= run: initial_election_2a, seed 0"), "{full_report}");

    let (problems, report) = run_tests("3");
    let line = problems.lines().find(|line| line.contains("error[cut-short] at "));
    assert!(line.is_some_and(|line| line.contains(" in reelection_2a: LAB_SEED=0 cargo test ")), "{problems}");
    assert_eq!(report, full_report);
}
