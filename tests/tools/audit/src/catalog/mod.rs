//! Plants typical student mistakes in a copy of the solution, to check that the tests find them. This is the bug bank.
//!
//! Suites that are always green prove nothing. So each bug of the bank is put into a copy of the
//! solution, and the copy goes through the same graded run as a student's Raft. The solution itself
//! reads as if the bank did not exist: a bug is a file in its lab's folder `bugs`, an edit with its story.
//!
//! The solution's own assertions are also removed from a copy (`tests/suites/raft/bugs/assertions.edit`): a
//! student's Raft has none, and the bank measures the suites alone.
//!
//! Boundary: knows files, builds and runs. Knows no bug.

mod alternative_solutions;
mod bug;
mod detection_trial;
mod edit;
mod faulty_functions;
mod harm_measurement;
pub(crate) mod header_parser;
mod lost_points;
mod report_accuracy;
mod result_table;
mod scratch_copy;
mod shrink_measurement;
mod story_claims;
mod test_yield;

pub(crate) use self::alternative_solutions::substitute;
pub use self::bug::{Bug, load, load_alternative, load_hard};
pub use self::detection_trial::{Block, Detection, block_seeds, first_finding, run_block};
pub use self::edit::Edit;
pub use self::harm_measurement::ShownHarm;
pub use self::lost_points::Harm;
pub use self::report_accuracy::{Accuracy, MeasuredReport};
pub use self::result_table::{HEADING, Row, block_line};
pub use self::scratch_copy::{Assertions, ScratchCopy, make_edits};
pub use self::shrink_measurement::Shrunk;
pub use self::test_yield::{TestTrial, TestYield};

/// The path of the edit file that removes the solution's own assertions before a bug is tested.
pub const ASSERTIONS: &str = "tests/suites/raft/bugs/assertions.edit";
