//! The bug catalog: plants typical student bugs in a copy of the solution to check that the tests find them.
//!
//! A test suite that never fails proves nothing. Each bug in the catalog is therefore applied to a copy of the
//! solution, which is then graded like a student's submission. The solution itself contains no trace of these bugs.
//! Each one is a file in its lab's `bugs` folder, consisting of a description and source edits.
//!
//! The solution's assertions are also removed from the copy (`tests/suites/raft/bugs/assertions.edit`), because a
//! student's Raft would not contain them and the goal is to measure only the tests.
//!
//! Boundary: this module handles files, builds and runs. It contains nothing specific to any one bug.

mod alternative_solutions;
mod bug;
mod bug_set;
mod comment_matching;
mod declarations;
mod detection_trial;
mod edit;
mod false_accusations;
mod faulty_functions;
mod function_variants;
mod harm_measurement;
pub(crate) mod header_parser;
mod lost_points;
mod report_accuracy;
mod result_table;
mod scratch_copy;
mod shrink_measurement;
mod story_claims;
pub mod switch;
mod test_yield;

pub(crate) use self::alternative_solutions::{replaced_by, substitute};
pub use self::bug::{Bug, add_edits, load, load_alternative, load_hard};
pub use self::bug_set::BugSet;
pub use self::detection_trial::{Block, Detection, block_seeds, first_finding, run_block};
pub use self::edit::Edit;
pub use self::false_accusations::safety_findings;
pub(crate) use self::faulty_functions::in_same_function;
pub use self::faulty_functions::is_in_faulty_function;
pub use self::function_variants::COPY_MARK;
pub use self::harm_measurement::ShownHarm;
pub use self::lost_points::Harm;
pub use self::report_accuracy::{Accuracy, MeasuredReport, false_story_lines};
pub use self::result_table::{HEADING, Row, block_line};
pub use self::scratch_copy::{Assertions, ScratchCopy, make_edits, workspace_files};
pub use self::shrink_measurement::Shrunk;
pub use self::test_yield::{TestTrial, TestYield};

/// The path of the edit file that removes the solution's own assertions before a bug is tested.
pub const ASSERTIONS: &str = "tests/suites/raft/bugs/assertions.edit";
