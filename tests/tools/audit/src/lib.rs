//! Tools for course maintainers, which mainly check that the lab tests catch bugs and grade fairly. Students should not
//! see them. Start with `catalog/mod.rs`.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`book`] | Builds the student and instructor editions of the manual |
//! | [`catalog`] | Plants known bugs in a copy of the solution, and checks that the tests find them |
//! | [`cli_testing`] | Runs commands for this package's tests |
//! | [`habits`] | Adds harmless habits to sample student programs, and measures the penalties |
//! | [`hostile`] | Defines deliberately misbehaving programs and their expected reports |
//! | [`mutants`] | Runs the tests on a random sample of mechanical changes to correct solutions |
//!
//! This package's tests cover the project as a whole: its commands, documentation, crate structure, and handling of
//! misbehaving programs.
//!
//! Boundary: this crate uses only the test framework's public API, and no other crate depends on it.

pub mod book;
pub mod catalog;
pub mod cli_testing;
pub mod habits;
pub mod hostile;
pub mod mutants;
