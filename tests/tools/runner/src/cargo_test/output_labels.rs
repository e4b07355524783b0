//! Says which run the output of a `#[test]` comes from.
//!
//! The test runner shows everything that a failed test has printed, which includes the seeds that passed and the run
//! before shrinking. That text cannot be withdrawn, so it is labeled, and the output of the reported run follows it.

use std::sync::{LazyLock, Once};

use crate::report;
use crate::run::logger;
use crate::run::logger_detection::Logging;
use crate::run::{Report, SeedRange, once, variable};

/// True if the user has asked to see the output of all tests.
pub(super) fn is_uncaptured() -> bool {
    static IS_UNCAPTURED: LazyLock<bool> = LazyLock::new(|| {
        let has_flag = std::env::args().any(|word| ["--nocapture", "--no-capture", "--show-output"].contains(&&*word));
        has_flag || variable("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0")
    });
    *IS_UNCAPTURED
}

/// If output is not captured, names the `run` that begins now, and has its notes and log records printed too.
pub(super) fn announce(run: &str) {
    if !is_uncaptured() {
        return;
    }
    static INTRODUCED: Once = Once::new();
    INTRODUCED.call_once(|| {
        once::print_notes();
        println!("note: to check a disk, the tests start a copy of its server, whose printed lines also appear below");
        if let Logging::OwnLogger(logger) = logger::install() {
            println!("note: `log` records are not printed as notes because {logger} may install its own logger");
        }
    });
    println!("-- run {run}");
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

    let mut text = String::new();
    if let Some(seeds) = seeds.filter(|seeds| seeds.len() > 1 || is_shrunk || !lines.is_empty()) {
        let source = match seeds.len() {
            1 => format!("seed {}", seeds.first),
            _ => format!("seeds {} to {}", seeds.first, seeds.end - 1),
        };
        let source = if is_uncaptured() { "the runs named there" } else { &source };
        text += &format!("-- any output above is from {source}{}\n", if is_shrunk { ", before shrinking" } else { "" });
    }
    if !lines.is_empty() {
        text += &format!("-- output of the {} run:\n{lines}\n", if is_shrunk { "shrunk" } else { "reported" });
    }
    Preface { text, has_output: transcript.is_some() }
}
