//! Runs the tests of the labs, and reports the results.
//!
//! Each module knows those above it in this table and none below; only [`run`] and [`report`] know each other.
//!
//! | module | is |
//! |---|---|
//! | [`run`] | a test under a seed, and many runs at once, in worker processes |
//! | [`report`] | results as text and JSON |
//! | `compat` | the functions that take and return a [`RunResult`](run::RunResult), as views of a [`Run`](run::Run) |
//! | [`cli`] | the `lab` command |
//!
//! `cargo test 2a` and `cargo lab run 2a` run the same tests from the same registry: the first one
//! by one, for editors and debuggers, with few seeds; the second with many seeds at a time.
//!
//! Boundary: knows tests by their registry, and no rule of Raft.

pub mod cli;
mod compat;
pub mod report;
pub mod run;

/// The tests of this crate run the solution.
#[cfg(test)]
#[path = "../../src/student.rs"]
mod own_student;
#[cfg(test)]
#[allow(clippy::single_component_path_imports, reason = "student.rs is compiled elsewhere too")]
mod programs {
    pub(crate) use {grading, kvraft, raft};
}
#[cfg(test)]
labsim::interpose!();
