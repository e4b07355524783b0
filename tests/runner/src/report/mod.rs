//! Results as text and JSON.
//!
//! | file | has |
//! |---|---|
//! | `line.rs`, `json.rs` | a run, and the summary of many runs, as JSON |
//! | `card.rs`, `points.rs` | the table of tests, and what findings cost |
//! | `mistakes.rs` | the findings of many runs, grouped by mistake |
//! | `screen.rs` | the report of one run that fits a screen |
//! | `diagnostic.rs`, `excerpt.rs` | the form of rustc's messages, and the source lines in them |
//! | `text.rs`, `small.rs`, `told.rs` | the long reports of `--verbose` |
//! | `recorded.rs`, `history.rs` | pages and records |
//!
//! Boundary: turns results into lines. Runs nothing and decides nothing.

mod card;
mod diagnostic;
mod excerpt;
mod history;
mod json;
mod line;
mod mistakes;
mod points;
mod recorded;
mod screen;
mod small;
mod text;
mod told;

pub use self::card::{Card, Tally};
pub(crate) use self::diagnostic::Style;
pub use self::history::write_history;
pub(crate) use self::json::sweep_summary;
pub use self::json::{summary_line, test_line};
pub use self::line::{RunLine, RunSummary, Verdict, micros};
pub(crate) use self::mistakes::{Mistakes, repeated, warnings};
pub use self::points::PartPoints;
pub(crate) use self::recorded::{
    USUAL_FOLDER, lab_folder, store_page, write_page_of_error, write_run_page, write_run_record,
};
pub use self::recorded::{file_of, page_of, write_page_of};
pub(crate) use self::screen::whole;
pub(crate) use self::small::file_verdict;
pub use self::text::{announce, to_stderr};
pub(crate) use self::text::{long_report, seconds};
pub use self::told::{ReportDeduplicator, notices};
#[expect(deprecated, reason = "programs may use it")]
pub use crate::compat::are_alike;
pub use crate::compat::{failure, keep_page, passed, run_line, way_to_fail, write_page, write_record};
