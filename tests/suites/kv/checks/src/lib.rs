//! The scripted tests of lab 3, the key-value service on Raft, and the steps of its handouts.
//!
//! Each part has a file, and `workload.rs` has the clients that most tests share. The adversary and the swarm test of each
//! part are in the crate `grading`.
//!
//! Boundary: says what happens in a test. The harness records the clients' calls, and judges their history.

mod part_3a;
mod part_3b;
mod steps;
mod workload;

grading::register_lab! {
    tests: [part_3a::TESTS, part_3b::TESTS],
    steps: [steps::part_3a::STEPS, steps::part_3b::STEPS],
}
