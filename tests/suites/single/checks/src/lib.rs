//! The tests of lab 1: one key-value server with versioned puts, and a lock on it.
//!
//! | file | has |
//! |---|---|
//! | `student.rs` | the interface through which the tests reach the programs |
//! | `server/` | the server of a run, its clients and their faults, and the checks of their calls |
//! | `part_1a.rs`, `part_1b.rs` | the tests |
//! | `steps.rs` | the steps of the handouts |
//!
//! Boundary: knows the testbed, and a student's programs by the interface in [`student`]. Knows no Raft.

mod part_1a;
mod part_1b;
mod server;
mod steps;
pub mod student;

grading::register_lab! {
    tests: [part_1a::TESTS, part_1b::TESTS],
    steps: [steps::STEPS],
    rules: include_str!("../../docs/rules.md"),
}
