//! Results as text and JSON.
//!
//! Boundary: turns results into lines. Runs nothing and decides nothing.

mod card;
mod history;
mod json;
mod line;
mod recorded;
mod small;
mod text;
mod told;

pub use self::card::{Card, Tally};
pub use self::history::write_history;
pub use self::json::{run_line, summary_line, test_line};
pub use self::line::{RunLine, Verdict, micros};
pub(crate) use self::recorded::write_page_of_error;
pub use self::recorded::{file_of, keep_page, page_of, write_page, write_page_of, write_record};
pub use self::small::passed;
pub(crate) use self::text::seconds;
pub use self::text::{announce, failure, to_stderr};
#[expect(deprecated, reason = "programs may use it")]
pub use self::told::are_alike;
pub use self::told::{Told, notices, way_to_fail};
