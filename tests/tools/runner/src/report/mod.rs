//! Formats test results as text, JSON and HTML pages.
//!
//! | File | Purpose |
//! |---|---|
//! | `run_json.rs`, `json.rs` | Format individual runs and sweep summaries as JSON |
//! | `card/`, `points.rs`, `part_safety.rs` | Build the report card and compute scores and penalties |
//! | `grouped_findings/` | Groups the findings of many runs by bug |
//! | `run_report.rs` | Formats the report for a single run |
//! | `run_facts.rs`, `extra_notes.rs` | Format a report's standard notes and the extra notes for `--verbose` |
//! | `own_output.rs` | Formats the printed output, log records and notes of the code under test |
//! | `test_command.rs` | Builds the `cargo test` commands that reproduce a run |
//! | `diagnostic.rs`, `source_excerpt.rs` | Render rustc-style diagnostics with source excerpts |
//! | `duplicate_reports.rs` | Avoids repeating reports and remarks that have already been printed |
//! | `test_description.rs`, `test_source.rs` | Describe a test, and find its declaration and doc comment |
//! | `handout_step.rs` | Describes handout steps |
//! | `harm.rs` | Formats the result of a harm search |
//! | `shrink.rs`, `saved_run.rs` | Describe shrunk and saved runs |
//! | `service_failures.rs` | Omits Raft details from reports about services |
//! | `scenario.rs` | Describes scenario files in reports and HTML pages |
//! | `std_use_warnings.rs` | Warns about uses of `std` that the simulator cannot intercept on this platform |
//! | `run_page.rs`, `history_page.rs` | Write HTML pages and event files |
//!
//! Boundary: This module never runs a test or changes a verdict.

mod card;
mod critical_section;
mod dependency_warnings;
mod diagnostic;
mod duplicate_reports;
mod extra_notes;
mod fitted_excerpt;
mod grouped_findings;
mod handout_step;
mod harm;
mod history_page;
mod json;
mod own_output;
mod part_safety;
mod points;
mod possible_causes;
mod run_facts;
mod run_json;
mod run_page;
mod run_report;
mod saved_run;
mod scenario;
mod service_failures;
mod shrink;
mod source_excerpt;
mod std_use_warnings;
mod test_command;
mod test_description;
mod test_source;

use std::io::Write;

pub(crate) use self::card::{Card, NO_VIEWS};
pub(crate) use self::dependency_warnings::dependency_warnings;
pub(crate) use self::diagnostic::Style;
pub(crate) use self::duplicate_reports::{ReportDeduplicator, remarks};
pub(crate) use self::grouped_findings::{Bugs, warnings};
pub(crate) use self::harm::{harm_line, harm_report};
pub(crate) use self::history_page::write_history;
pub(crate) use self::json::{ShardLabel, sweep_summary, test_line};
pub(crate) use self::own_output::transcript;
pub(crate) use self::points::PartPoints;
pub(crate) use self::possible_causes::explanation;
pub(crate) use self::run_facts::runs_of;
pub(crate) use self::run_json::{RunSummary, Verdict, WarningLine};
pub use self::run_page::write_run_page;
pub(crate) use self::run_page::{store_page, write_page_of, write_page_of_error, write_run_record};
pub(crate) use self::run_report::{full_report, guided_report, warning_report};
pub(crate) use self::saved_run::{file_verdict, file_verdict_in, recurrence};
pub(crate) use self::scenario::command as scenario_command;
pub(crate) use self::std_use_warnings::{std_use_reminder, std_use_warnings};
pub(crate) use self::test_command::{Runs, is_live, is_shrinking_wanted, is_uncaptured, run_name, test_command};
pub(crate) use self::test_description::test_description;
use crate::run::Run;

/// Prints the test and seed to standard error before a run, so that they are known even if the process is killed.
pub(crate) fn announce(test: &str, seed: u64) {
    to_stderr(&format!("run {test} --seed {seed}\n"));
}

/// Formats the line that announces a failure while its report is being prepared. Returns an empty string if the run did
/// not end cleanly, because such a run is not shrunk and its report follows quickly.
pub(crate) fn preparation_notice(run: &Run, name: &str) -> String {
    if !run.has_ended_cleanly() || run.was_stopped_early() {
        return String::new();
    }
    let code = run.finding().map_or("", |finding| finding.definition().name());
    format!("{name} failed with error[{code}]; preparing the report\n")
}

/// Prints to standard error in a single write. On Unix, this bypasses the test harness's output capture and std's
/// stderr lock, which a dead thread of a run may still hold.
pub(crate) fn to_stderr(text: &str) {
    #[cfg(unix)]
    let stderr = std::os::fd::AsFd::as_fd(&std::io::stderr()).try_clone_to_owned().map(std::fs::File::from);
    #[cfg(not(unix))]
    let stderr = std::io::Result::Ok(std::io::stderr());
    let _ = stderr.and_then(|mut stderr| stderr.write_all(text.as_bytes()));
}
