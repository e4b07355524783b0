//! Runs the tests of the labs, and reports the results.
//!
//! Each module depends only on the modules above it in this table.
//!
//! | module | job |
//! |---|---|
//! | `units` | formats times and sizes |
//! | [`run`] | runs a test under a seed, and many tests in a pool of worker processes |
//! | [`report`] | turns results into text, JSON and pages |
//! | [`worker`] | carries out the requests of a pool |
//! | [`cargo_test`] | runs a lab test as a `#[test]` |
//! | [`cli`] | is the `lab` command |
//! | `compat` | keeps the types and functions of earlier releases, as views of the modules above |
//!
//! `cargo test 2a` and `cargo lab run 2a` run the same tests from the same registry. The first command runs few seeds,
//! one by one, for editors and debuggers. The second runs many seeds at a time.
//!
//! Boundary: knows tests by their registry, and no rule of Raft.

pub mod cargo_test;
pub mod cli;
#[doc(hidden)]
pub mod compat;
mod debug;
pub mod report;
pub mod run;
mod units;
pub mod worker;

#[cfg(test)]
use {kv_tests as _, raft_tests as _, single_tests as _};
