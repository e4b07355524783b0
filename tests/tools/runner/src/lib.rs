//! Runs the lab tests and reports their results. Start with `run/mod.rs`, which explains how a test is executed.
//!
//! Each module depends only on the modules above it in this table.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`units`] | Formats times and sizes |
//! | [`run`] | Runs one test with a given seed, or many tests in a pool of worker processes |
//! | [`report`] | Formats results as text, JSON and HTML |
//! | [`worker`] | Handles the requests that a pool sends to a worker process |
//! | [`cli`] | Implements the `lab` command |
//! | [`cargo_test`] | Runs a lab test as a `#[test]` |
//!
//! `cargo test 2a` and `cargo lab run 2a` run the same tests from the same registry. `cargo test` runs a few seeds
//! sequentially, which suits editors and debuggers. `cargo lab run` runs many seeds in parallel.
//!
//! Boundary: This crate accesses tests only through the registry, and does not check any Raft rules itself.

pub mod cargo_test;
pub mod cli;
mod debug;
pub mod report;
pub mod run;
pub mod units;
pub mod worker;

#[cfg(test)]
use {kv_tests as _, raft_tests as _, single_tests as _};
