//! The scripted tests and handout steps for lab 3, the key-value service built on Raft. Start with `part_3a.rs`.
//!
//! Each part has its own file, and `workload.rs` defines the client workload that most tests share. Each part's
//! adversary and swarm tests are in the `grading` crate.
//!
//! Boundary: this crate only scripts the tests. The harness records the clients' calls and checks the resulting
//! history.

mod part_3a;
mod part_3b;
mod steps;
mod workload;

grading::register_lab! {
    tests: [part_3a::TESTS, part_3b::TESTS],
    steps: [steps::part_3a::STEPS, steps::part_3b::STEPS],
}
