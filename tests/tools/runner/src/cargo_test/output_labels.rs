//! Labels the output of a `#[test]` with the run that produced it.
//!
//! Rust's test harness shows everything that a failed test printed, including the output of passing seeds and of the
//! failing run before it was shrunk. That text cannot be removed, so each run is preceded by a label, and the output of
//! the reported run comes last.
//!
//! A label must be printed before its run starts, and stable Rust cannot inspect captured output to see whether labels
//! are needed. To avoid clutter, they are omitted unless the student's source code contains a printing macro such as
//! `println!`.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{LazyLock, Once};

use grading::suites::{self, LabTest};

use crate::report;
use crate::run::logger;
use crate::run::logger_detection::Logging;
use crate::run::{Report, once, sources, variable};

/// The macros whose output the test runner captures.
const PRINT_MACROS: [&str; 5] = ["print", "println", "eprint", "eprintln", "dbg"];

/// True if the test runner shows output as it is printed.
pub(super) fn is_live() -> bool {
    has_flag("--nocapture")
        || has_flag("--no-capture")
        || variable("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0")
}

/// True if the user has asked to see the output of all tests, either live or at the end.
pub(super) fn is_uncaptured() -> bool {
    static IS_UNCAPTURED: LazyLock<bool> = LazyLock::new(|| is_live() || has_flag("--show-output"));
    *IS_UNCAPTURED
}

fn has_flag(flag: &str) -> bool {
    std::env::args().any(|word| word == flag)
}

/// True if the runs of `test` get labels. The source code of a user's own test is unknown, so that test may print.
fn is_labeled(test: &LabTest) -> bool {
    static MAY_PRINT: LazyLock<bool> = LazyLock::new(|| {
        let has_own_logger = matches!(logger::install(), Logging::OwnLogger(_));
        has_own_logger || student_sources_print()
    });
    is_uncaptured() || suites::find(test.name).is_none() || *MAY_PRINT
}

/// True if a source file in the crates of the course's parts contains a macro that prints, or cannot be read.
fn student_sources_print() -> bool {
    let folders = Vec::from_iter(suites::course().parts.iter().map(|part| format!("{}/src/", part.package)));
    let mut paths = sources::listed_files().filter(|path| folders.iter().any(|folder| path.starts_with(folder)));
    paths.any(|path| sources::compiled_file(path).is_none_or(|bytes| has_print_macro(&String::from_utf8_lossy(&bytes))))
}

fn has_print_macro(source: &str) -> bool {
    let code = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    let mut words = code.flat_map(|line| line.split(|char: char| !char.is_alphanumeric() && char != '_'));
    words.any(|word| PRINT_MACROS.contains(&word))
}

/// Labels the output of the `run` of `test` that begins now.
pub(super) fn announce(test: &LabTest, run: &str) {
    if is_uncaptured() {
        introduce_uncaptured_output();
    }
    if is_labeled(test) {
        println!("-- run {run}");
    }
}

/// Has notes and log records printed too, and says once what the output will lack or mix.
fn introduce_uncaptured_output() {
    static INTRODUCED: Once = Once::new();
    INTRODUCED.call_once(|| {
        once::print_notes();
        if let Logging::OwnLogger(logger) = logger::install() {
            println!("note: `log` records are not printed as notes because {logger} may install its own logger");
        }
    });
    static WARNED: Once = Once::new();
    if RUNNING_TESTS.load(Ordering::Relaxed) > 1 && is_live() {
        WARNED.call_once(|| println!("note: parallel tests mix their output; run one test, or add --test-threads=1"));
    }
}

static RUNNING_TESTS: AtomicUsize = AtomicUsize::new(0);

/// Counts a test as running until this value is dropped.
pub(super) struct RunningTest(());

impl RunningTest {
    pub(super) fn begin() -> Self {
        RUNNING_TESTS.fetch_add(1, Ordering::Relaxed);
        Self(())
    }
}

impl Drop for RunningTest {
    fn drop(&mut self) {
        RUNNING_TESTS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The text that precedes a report.
pub(super) struct Preface {
    pub(super) text: String,
    /// True if the whole output of the reported run is directly above the report.
    pub(super) has_output: bool,
}

/// Returns the output of the reported run, under a label that separates it from the output of earlier runs.
pub(super) fn preface(reported: &Report, is_shrunk: bool) -> Preface {
    if is_uncaptured() && !is_shrunk {
        return Preface { text: String::new(), has_output: true };
    }
    let transcript = report::transcript(reported);
    let lines = transcript.as_deref().unwrap_or_default();
    let text = match (lines.is_empty(), is_shrunk) {
        (false, true) => format!("-- output of the shrunk run:\n{lines}\n"),
        (false, false) => format!("-- output of the reported run, with times and servers:\n{lines}\n"),
        (true, true) if is_labeled(reported.run.job.case.test) => "-- report of the shrunk run:\n".to_owned(),
        (true, _) => String::new(),
    };
    Preface { text, has_output: transcript.is_some() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_that_can_print_needs_labels() {
        for source in ["println!(\"won\");", "let term = std::dbg! (term);", "use std::eprintln as trace;"] {
            assert!(has_print_macro(source), "{source}");
        }
        for source in ["  // println!(\"won\");", "fn print_log(fingerprint: u64) {}", "log::debug!(\"won\");"] {
            assert!(!has_print_macro(source), "{source}");
        }
    }
}
