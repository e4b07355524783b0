//! Evaluates the tests for parts 2A to 2D against bugs that were not handpicked: a random sample of the mutants that
//! cargo-mutants generates for the Raft in `tests/suites/raft/solutions/handout`.
//!
//! A *mutant* is that Raft with one small mechanical change, such as `<` in place of `<=`. A mutant *survives* if it
//! passes a graded run without a warning.
//!
//! Boundary: this module reads the mutant list, and builds and runs its entries. It contains nothing specific to any
//! one mutant, and does not need cargo-mutants to be installed.

mod list;
mod trial;

pub use self::list::{FILE, Mutant, MutantList, Verdict};
pub use self::trial::{Grader, stand_in};
