//! Runs lab tests in the process of a project test.

use grading::suites::LabTest;
use grading::watch::Strictness;
use labsim::record::Record;
use runner::run::{self, Job, Mode, Outcome, Report, Run};

/// Simulates `test`. Warnings do not fail the run.
pub(crate) fn run_once(test: &'static LabTest, seed: u64) -> Run {
    Run::once(Job::new(test, seed), Mode::Simulated)
}

/// Simulates `test`, and records its events.
pub(crate) fn run_recorded(test: &'static LabTest, seed: u64) -> (Report, Record) {
    run::record(Job::new(test, seed), None)
}

/// Simulates `test`, and returns the reason unless the run passes without a warning.
pub(crate) fn strict_failure(test: &'static LabTest, seed: u64) -> Option<String> {
    let run = Run::once(Job { strictness: Strictness::Strict, ..Job::new(test, seed) }, Mode::Simulated);
    match run.outcome {
        Outcome::Failed(failure) => Some(failure.finding.message()),
        Outcome::Unknown(why) => Some(why),
        Outcome::Passed | Outcome::Excused(_) => None,
    }
}
