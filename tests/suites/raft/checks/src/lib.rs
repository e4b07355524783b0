//! The scripted tests of lab 2, and the steps of its handouts.
//!
//! Each part has a file. The adversary and the swarm test of each part are in the crate `grading`.
//!
//! Boundary: says what happens in a test. The crate `watchers` judges the rules meanwhile.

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
