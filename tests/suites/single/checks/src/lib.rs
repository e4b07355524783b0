//! The tests for lab 1: a single key-value server with versioned puts, and a lock built on it. Start with `part_1a.rs`.
//!
//! | File | Contents |
//! |---|---|
//! | `student.rs` | The interface that the tests use to run a student's code |
//! | `server/` | The harness that runs the server and its clients, injects faults, and checks each call |
//! | `part_1a.rs`, `part_1b.rs` | The tests |
//! | `steps.rs` | The handout steps |
//!
//! Boundary: this crate builds on the testbed, and accesses a student's code only through the interface in [`student`].
//! It does not use Raft.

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
