//! Detects whether sandbox restrictions caused a submission to lose points that it would earn on the student's machine.
//!
//! When the sandbox denies a system call, the student's code may ignore the error or panic with a custom message, which
//! hides the cause. This module therefore repeats a few failed runs with the kernel configured to kill the worker on
//! any denied call. That technique cannot detect attempts to read files or environment variables. To find those, the
//! module searches the run's output first, and then the source code.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use plumbing::run_json::Class;
use starter::Files;

use crate::grade::Example;
use crate::program::Program;
use crate::sandbox::{Call, Finished};
use crate::sweep::Sweep;

const RUNS_MAX: usize = 6;
/// The time limit for one repeated run, which may hang.
const RUN_TIME_MAX: Duration = Duration::from_secs(15);
/// The finding codes of runs that the student's own code aborted.
const ABRUPT_ENDS: [&str; 2] = ["panic", "outside-world"];
/// Each denied action, with the phrases that appear when std prints the resulting error.
const ERRORS: [(&str, &[&str]); 3] = [
    (
        "access a file outside the submission",
        &["kind: PermissionDenied", "(os error 13)", "kind: NotFound", "(os error 2)"],
    ),
    ("read an environment variable", &[": NotPresent", "environment variable not found"]),
    ("make an unsupported system call", &["kind: Unsupported", "(os error 38)"]),
];
/// Source fragments that suggest that the code reads a file or an environment variable.
const READING: &[&str] = &[
    "fs::",
    "File::open",
    "OpenOptions",
    "env::var",
    "env::{",
    "temp_dir(",
    "home_dir(",
    "current_dir(",
    "read_dir(",
    "read_link(",
];

/// A sandbox denial that may have affected a submission's grade.
pub(crate) struct Denial {
    /// True if runs aborted after the denial, or if none of a part's runs passed. False if the program tolerates the
    /// denied call, in which case the runs may have failed because of a bug in the program.
    pub(crate) has_stopped: bool,
    /// An explanation for both the instructor and the student.
    pub(crate) note: String,
}

/// The state used while repeating a submission's runs to look for denials.
struct Search<'a, 'p> {
    program: &'a mut Program<'p>,
    /// A passing run, taken from a test that passed with every seed.
    passed: Option<Example>,
    deadline: Instant,
}

/// Looks for a sandbox denial in the failed runs of `sweep`, whose seeds start at `first_seed`. No runs are started
/// after the `deadline`.
pub(crate) fn find(
    program: &mut Program,
    sources: &Files,
    sweep: &Sweep,
    first_seed: u64,
    deadline: Instant,
) -> Result<Option<Denial>, String> {
    let tests = || sweep.parts.iter().flat_map(|part| &part.tests);
    let mut failures = Vec::from_iter(sweep.findings.iter().filter(|finding| finding.class != Class::Warning));
    failures.sort_by_key(|finding| !ABRUPT_ENDS.contains(&&*finding.code));
    let Some(first) = failures.first() else { return Ok(None) };
    let has_ended_itself = ABRUPT_ENDS.contains(&&*first.code);
    let has_failed_part = sweep.parts.iter().any(|part| part.tests.iter().all(|test| test.passed == 0));
    let has_stopped = has_ended_itself || has_failed_part || !sweep.hanging_tests.is_empty();

    let passed = tests().find(|test| test.passed > 0 && test.failed == 0).map(|test| Example {
        headline: String::new(),
        arguments: vec![test.name.clone(), "--seed".to_owned(), first_seed.to_string()],
    });
    let mut search = Search { program, passed, deadline };
    let mut harmless = None;
    // All panics share one finding code, but each test may hit a different panic, so also try a run from each test.
    let of_tests = tests().filter(|_| has_ended_itself).filter_map(|test| test.failure.as_ref());
    let mut seen = BTreeSet::new();
    let runs =
        failures.iter().map(|finding| &finding.example).chain(of_tests).filter(|run| seen.insert(&run.arguments));
    for run in runs.take(RUNS_MAX).take_while(|_| Instant::now() < deadline) {
        if let Some((attempt, continues)) = search.attempt_in(run)? {
            let note = format!(
                "In the failed run `{}`, the code tried to {attempt}, which the grader's sandbox does not allow. The \
                 run may pass outside the sandbox.",
                run.command()
            );
            if !continues {
                return Ok(Some(Denial { has_stopped, note }));
            }
            let note = format!(
                "The code tried to {attempt}, which the grader's sandbox does not allow. The same attempt also \
                 occurred in passing runs, so the failures may have a different cause."
            );
            harmless = Some(Denial { has_stopped: false, note });
        }
    }
    if harmless.is_some() {
        return Ok(harmless);
    }
    Ok(place_that_reads(sources).map(|place| Denial {
        // Source text is weak evidence, so hold back the grade only if the code aborted and no run passed.
        has_stopped: has_ended_itself && tests().all(|test| test.passed == 0),
        note: format!(
            "{place} appears to read a file or an environment variable that is unavailable in the grader's sandbox. \
             The failed runs may pass outside the sandbox."
        ),
    }))
}

impl Search<'_, '_> {
    /// Returns the denied action that the failed `run` attempted, and whether the code is known to continue after it.
    fn attempt_in(&mut self, run: &Example) -> Result<Option<(String, bool)>, String> {
        let done = self.repeat(run, None)?;
        if !done.has_made_watched_call() {
            return Ok(printed_error(&done).map(|attempt| (attempt.to_owned(), false)));
        }
        let mut calls = Vec::new();
        for call in Call::ALL {
            if self.repeat(run, Some(call))?.has_made_watched_call() {
                calls.push(call);
            }
        }
        let words = calls.iter().map(|call| match call {
            Call::WriteFile => "write a file",
            Call::Socket => "open a socket",
            Call::Process => "start a process",
        });
        // The deadline may have passed before the kind of call was identified.
        let attempt =
            if calls.is_empty() { "access the host system".to_owned() } else { Vec::from_iter(words).join(" and to ") };
        Ok(Some((attempt, !calls.is_empty() && self.continues_after(&calls, run)?)))
    }

    /// Returns true if a passing run also makes these calls, and the `failed` run prints no sandbox error.
    fn continues_after(&mut self, calls: &[Call], failed: &Example) -> Result<bool, String> {
        let Some(passed) = self.passed.clone() else { return Ok(false) };
        for call in calls {
            if !self.repeat(&passed, Some(*call))?.has_made_watched_call() {
                return Ok(false);
            }
        }
        let done = self.program.run_unsupervised(&failed.with_verb("replay"), self.end_of_run())?;
        Ok(printed_error(&done).is_none())
    }

    fn repeat(&mut self, run: &Example, watched: Option<Call>) -> Result<Finished, String> {
        self.program.run_watched(watched, &run.with_verb("replay"), self.end_of_run())
    }

    fn end_of_run(&self) -> Instant {
        self.deadline.min(Instant::now() + RUN_TIME_MAX)
    }
}

/// Returns the denied action, if the run printed an error that the sandbox can cause.
fn printed_error(done: &Finished) -> Option<&'static str> {
    error_in(&format!("{} {}", String::from_utf8_lossy(&done.stdout), done.stderr))
}

fn error_in(printed: &str) -> Option<&'static str> {
    // Undo the report's line wrapping.
    let printed = Vec::from_iter(printed.split_whitespace()).join(" ");
    // Ignore `Custom` errors, which come from a lab's simulated files and not from the operating system.
    let printed = printed.replace("Custom { kind:", "");
    ERRORS.iter().find(|(_, words)| words.iter().any(|words| printed.contains(words))).map(|(attempt, _)| *attempt)
}

/// Returns the first location, such as `raft/src/lib.rs:7`, that appears to read a file or an environment variable.
fn place_that_reads(sources: &Files) -> Option<String> {
    let mut files = sources.iter().filter(|(path, _)| path.extension().is_some_and(|ending| ending == "rs"));
    files.find_map(|(path, bytes)| {
        let reads =
            |line: &str| !line.trim_start().starts_with("//") && READING.iter().any(|words| line.contains(words));
        let position = String::from_utf8_lossy(bytes).lines().position(reads)?;
        Some(format!("{}:{}", path.display(), position + 1))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_is_found_as_a_function_and_as_a_method_of_a_path() {
        let place =
            |line: &str| place_that_reads(&[("raft/src/lib.rs".into(), format!("\n{line}").into_bytes())].into());
        for line in ["std::fs::metadata(name)", "folder.read_dir()", "std::env::temp_dir().exists()", "env::var(name)"]
        {
            assert_eq!(place(line).as_deref(), Some("raft/src/lib.rs:2"), "{line}");
        }
        assert_eq!([place("disk.read(name)"), place("// std::fs::read")], [None, None]);
    }

    #[test]
    fn only_an_error_of_the_operating_system_is_blamed_on_the_sandbox() {
        use std::io::{Error, ErrorKind};
        let simulated = Error::new(ErrorKind::NotFound, "there is no file in-0");
        assert_eq!(error_in(&format!("{simulated} {simulated:?} {simulated:#?}")), None);
        assert!(error_in(&format!("{:?}", Error::from_raw_os_error(2))).is_some());
    }
}
