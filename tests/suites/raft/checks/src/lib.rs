//! The scripted tests and handout steps for lab 2 (Raft). Start reading at `part_2a.rs`.
//!
//! Each part has its own file. Each part's adversary and swarm tests are in the `grading` crate.
//!
//! Boundary: this crate only scripts the tests. The `watchers` crate checks Raft's rules while they run.

mod part_2a;
mod part_2b;
mod part_2c;
mod part_2d;
mod part_2e;
mod steps;

grading::register_lab! {
    tests: [part_2a::TESTS, part_2b::TESTS, part_2c::TESTS, part_2d::TESTS, part_2e::TESTS],
    steps: [steps::part_2a::STEPS, steps::part_2b::STEPS, steps::part_2c::STEPS, steps::part_2d::STEPS],
}
