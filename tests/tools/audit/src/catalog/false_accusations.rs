//! Checks that a program whose bug violates no safety rule is never accused of violating one.
//!
//! The other checks for false reports use correct programs. Some false reports need a flawed one, because they blame the
//! effect of a harmless flaw on a serious bug.

use std::ops::ControlFlow;
use std::path::Path;

use super::Bug;
use super::detection_trial::setting;
use ::tests::check::Class;
use ::tests::run::{Job, Jobs, supervise_runs};
use ::tests::suites;
use ::tests::watch::Strictness;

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
    let jobs: Jobs = tests.into_iter().flat_map(|test| (0..seeds).map(move |seed| Job { test, seed })).collect();
    let mut findings = Vec::new();
    supervise_runs(
        &jobs,
        &setting(program, workers),
        Strictness::Lenient,
        |_, _| {},
        |run| {
            let violation = run.finding.as_ref().filter(|finding| finding.class() == Class::Safety);
            findings.extend(violation.map(|finding| format!("{} in {}", finding.definition(), run.result.arguments())));
            ControlFlow::Continue(())
        },
    )?;
    Ok(findings)
}
