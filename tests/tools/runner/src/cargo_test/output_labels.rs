//! Says which run the output of a `#[test]` comes from.
//!
//! The test runner shows everything that a failed test has printed, which includes the seeds that passed and the run
//! before shrinking. That text cannot be withdrawn, so it is labeled, and the output of the reported run follows it.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{LazyLock, Once};

use crate::report;
use crate::run::logger;
use crate::run::logger_detection::Logging;
use crate::run::{Report, SeedRange, once, variable};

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

/// If output is not captured, names the `run` that begins now, and has its notes and log records printed too.
pub(super) fn announce(run: &str) {
    if !is_uncaptured() {
        return;
    }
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
    println!("-- run {run}");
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

/// Labels the output of the runs in this process, and adds the output of the reported run. `seeds` are the seeds that
/// have run. They are `None` if a saved run has failed, since saved runs come first.
pub(super) fn preface(reported: &Report, seeds: Option<SeedRange>) -> Preface {
    let is_shrunk = seeds.is_some() && reported.saved.is_some();
    if is_uncaptured() && !is_shrunk {
        return Preface { text: String::new(), has_output: true };
    }
    let transcript = report::transcript(reported);
    let lines = transcript.as_deref().unwrap_or_default();

    let source = seeds.map(|seeds| match seeds.len() {
        _ if is_uncaptured() => "the runs named there".to_owned(),
        1 => format!("seed {}", seeds.first),
        _ => format!("seeds {} to {}", seeds.first, seeds.end - 1),
    });
    let is_only_run = !is_shrunk && seeds.is_some_and(|seeds| seeds.len() == 1);
    let mut text = match source {
        Some(_) if is_only_run && transcript.is_some() => String::new(),
        Some(source) if is_shrunk => format!("-- any output above is from {source}, before shrinking\n"),
        Some(source) => format!("-- any output above is from {source}\n"),
        None => String::new(),
    };
    if !lines.is_empty() {
        let run = if is_shrunk { "shrunk" } else { "reported" };
        let repeats = if is_only_run { ", which repeats any lines above with their times and servers" } else { "" };
        text += &format!("-- output of the {run} run{repeats}:\n{lines}\n");
    }
    Preface { text, has_output: transcript.is_some() }
}
