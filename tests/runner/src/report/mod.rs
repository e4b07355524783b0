//! Turns test results into text, JSON and HTML pages.
//!
//! | file | job |
//! |---|---|
//! | `run_line.rs`, `json.rs` | a run, and the summary of many runs, as JSON |
//! | `card.rs`, `points.rs` | the table of tests, and what findings cost |
//! | `mistakes.rs` | the findings of many runs, grouped by mistake |
//! | `screen.rs` | the report of one run that fits a screen |
//! | `diagnostic.rs`, `excerpt.rs` | the form of rustc's messages, and the source lines in them |
//! | `verbose.rs`, `dedup.rs` | the long reports of `--verbose` |
//! | `shrink.rs` | what reports say about shrunk and saved runs |
//! | `run_page.rs`, `history_page.rs` | pages and recorded runs |
//!
//! Boundary: makes no run, and changes no verdict.

mod card;
mod dedup;
mod diagnostic;
mod excerpt;
mod history_page;
mod json;
mod mistakes;
mod points;
mod run_line;
mod run_page;
mod screen;
mod shrink;
mod verbose;

use std::io::Write;

pub use self::card::{Card, Tally};
pub use self::dedup::ReportDeduplicator;
pub(crate) use self::dedup::remarks;
pub(crate) use self::diagnostic::Style;
pub use self::history_page::write_history;
pub(crate) use self::json::sweep_summary;
pub use self::json::test_line;
pub(crate) use self::mistakes::{Mistakes, repeated, warnings};
pub use self::points::PartPoints;
pub use self::run_line::{RunLine, RunSummary, Verdict};
pub use self::run_page::write_page_of;
pub(crate) use self::run_page::{store_page, write_page_of_error, write_run_page, write_run_record};
pub(crate) use self::screen::full_report;
pub(crate) use self::shrink::file_verdict;
pub(crate) use self::verbose::long_report;

/// Prints the test and the seed to standard error as a run begins, so that they are known if it is killed.
pub fn announce(test: &str, seed: u64) {
    to_stderr(&format!("run {test} --seed {seed}\n"));
}

/// Prints on standard error, in one write. This bypasses the output capture of the test runner, and std's lock, which a
/// dead thread of a run may still hold.
pub fn to_stderr(text: &str) {
    #[cfg(unix)]
    let stderr = std::os::fd::AsFd::as_fd(&std::io::stderr()).try_clone_to_owned().map(std::fs::File::from);
    #[cfg(not(unix))]
    let stderr = std::io::Result::Ok(std::io::stderr());
    let _ = stderr.and_then(|mut stderr| stderr.write_all(text.as_bytes()));
}
