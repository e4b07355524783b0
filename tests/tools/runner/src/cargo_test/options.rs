//! Reads the `LAB_` environment variables, and the flags of Rust's test harness.

use std::sync::Once;

use grading::suites::LabTest;

use super::CARGO_TEST_SEEDS;
use crate::report;
use crate::run::{Saved, SeedRange, TestCase, parse_seed, variable};

/// Returns the name of the current `#[test]`. Rust's test harness gives the thread that name.
pub(super) fn test_function() -> Option<String> {
    std::thread::current().name().filter(|name| *name != "main").map(str::to_owned)
}

/// Returns the seeds in `LAB_SEED` or `LAB_SEEDS`, or the default seeds.
pub(super) fn seeds() -> Result<SeedRange, String> {
    match (variable("LAB_SEED"), variable("LAB_SEEDS")) {
        // `LAB_SEED` takes precedence, so that the command in a report works even if `LAB_SEEDS` is exported.
        (Some(seed), seeds) => {
            static NOTED: Once = Once::new();
            if seeds.is_some() {
                NOTED.call_once(|| report::to_stderr("note: LAB_SEEDS is ignored because LAB_SEED is set\n"));
            }
            parse_seed(&seed).map(SeedRange::only).map_err(|error| format!("LAB_SEED: {error}"))
        }
        (None, Some(seeds)) => seeds.parse().map_err(|error| format!("LAB_SEEDS: {error}")),
        (None, None) => Ok(CARGO_TEST_SEEDS),
    }
}

/// Returns the test case to run: all of `test`, or only one scenario of an adversary test if the variable `LAB_ONLY`
/// gives its number.
pub(super) fn case(test: &'static LabTest) -> Result<TestCase, String> {
    let number = |value: String| value.trim().parse().map_err(|_| format!("`{value}` is not a number"));
    let scenario = variable("LAB_ONLY").map(number).transpose();
    scenario.and_then(|scenario| TestCase::new(test, scenario)).map_err(|error| format!("LAB_ONLY: {error}"))
}

/// Returns the saved run in `LAB_RUN`, unless it is a run of another test than `case`.
pub(super) fn saved_run(case: TestCase) -> Result<Option<Saved>, String> {
    let Some(path) = variable("LAB_RUN") else { return Ok(None) };
    let saved = Saved::read(&path).map_err(|error| format!("LAB_RUN: {error}"))?;
    if saved.belongs_to(case) {
        return Ok(Some(saved));
    }
    static NOTED: Once = Once::new();
    NOTED.call_once(|| {
        let owner = saved.file.test.replace(" --only ", ", scenario ");
        report::to_stderr(&format!("note: LAB_RUN is a saved run of {owner}, so other tests run their seeds\n"));
    });
    Ok(None)
}

/// Returns true if a run may be cut short at a known hang. A single seed and output for a program need full results.
pub(super) fn may_cut_short() -> bool {
    seeds().is_ok_and(|seeds| seeds.len() > 1) && !is_read_by_program()
}

pub(super) fn is_verbose() -> bool {
    variable("LAB_VERBOSE").is_some_and(|value| value != "0")
}

/// Returns true if code coverage is being measured. A worker would be killed before it could write its coverage data.
pub(super) fn measures_coverage() -> bool {
    variable("LLVM_PROFILE_FILE").is_some()
}

/// Returns false if the user has turned off the wall-clock limits. A worker process would still have a time limit.
pub(super) fn has_watchdog() -> bool {
    variable("LAB_WATCHDOG").is_none_or(|value| value != "off")
}

/// Returns true if the harness prints JSON or JUnit for a program, such as an editor, that shows each test's output.
pub(super) fn is_read_by_program() -> bool {
    let line = Vec::from_iter(std::env::args_os().map(|word| word.to_string_lossy().into_owned())).join("=");
    line.contains("--format=json") || line.contains("--format=junit")
}
