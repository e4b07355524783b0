//! Collects the tests that need `interpose!`, which replaces std's clocks and threads for a whole program.

mod common;
mod nested;
mod outside;
mod random_programs;

labsim::interpose!();
