//! Measures the tests of 2A to 2D with mistakes that nobody chose: a random sample of the mutants that cargo-mutants
//! lists for the Raft in `tests/suites/raft/solutions/handout`.
//!
//! A *mutant* is that Raft with one small mechanical change, such as `<` in place of `<=`. A mutant *survives* if it
//! passes a graded run without a warning.
//!
//! Boundary: knows the list of mutants, builds and runs. Knows no mutant, and does not need cargo-mutants.

mod list;
mod trial;

pub use self::list::{FILE, Mutant, MutantList, Verdict};
pub use self::trial::{Grader, stand_in};
