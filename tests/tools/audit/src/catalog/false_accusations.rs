//! Checks that a program whose bug violates no safety rule is never accused of violating one.
//!
//! The other checks for false reports use correct programs. Some false reports need a flawed one, because they blame the
//! effect of a harmless flaw on a serious bug.

use std::ops::ControlFlow;
use std::path::Path;

use super::Bug;
use super::detection_trial::sweep;
use ::tests::check::Class;
use ::tests::suites;
use grading::watch::Strictness;

/// The tests that combine all kinds of faults.
const TESTS: [&str; 2] = ["swarm_2d", "adversary_2d"];

impl Bug {
    /// Returns true if this bug is known to violate no safety rule.
    pub fn is_safe(&self) -> bool {
        include_str!("../../../../suites/raft/bugs/safe.txt").lines().any(|name| name == self.name)
    }
}

/// Runs the `lab` binary `program` with `seeds` seeds of each of the `TESTS`, and describes each safety violation that it
/// reports.
///
/// # Errors
///
/// If the runs cannot be started.
pub fn safety_findings(program: &Path, seeds: u64, workers: usize) -> Result<Vec<String>, String> {
    let tests = TESTS.map(|name| suites::find(name).expect("the course has part 2D"));
    let runs = tests.into_iter().flat_map(|test| (0..seeds).map(move |seed| (test, seed)));
    let mut findings = Vec::new();
    sweep(program, workers, runs, Strictness::Lenient, |run| {
        let violation = run.finding().filter(|finding| finding.class() == Class::Safety);
        findings.extend(violation.map(|finding| format!("{} in {}", finding.definition(), run.job)));
        ControlFlow::Continue(())
    })?;
    Ok(findings)
}
