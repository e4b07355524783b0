//! Evaluates the graded tests against bugs that were not handpicked: a random sample of the mutants that cargo-mutants
//! generates for the solutions in the lab manifests. Reports and listings are also measured on mutants from a generator
//! of our own.
//!
//! A *mutant* is a correct solution with one small mechanical change, such as `<` in place of `<=`. A mutant *survives*
//! if it passes a graded run of that solution's parts without a warning.
//!
//! Boundary: this module reads the mutant lists, and builds and runs their entries. It contains nothing specific to any
//! one mutant, and does not need cargo-mutants to be installed.

mod diagnosis;
mod generated;
mod generator;
mod list;
mod listing;
mod trial;

pub use self::diagnosis::Diagnosis;
pub use self::generated::{Generated, Set};
pub use self::list::{Mutant, MutantList, Verdict};
pub use self::listing::{Drawn, Listing};
pub use self::trial::{Grader, stand_in};
