//! Checks the rules of Raft on each view, message and sync of a run, and records what the servers do.
//!
//! Each module depends only on the modules above it in this table.
//!
//! | module | is |
//! |---|---|
//! | [`student`] | the programs under test, which are compiled apart from the tests |
//! | [`measurement_labels`] | the names of the figures that have soft limits |
//! | [`model`] | a mirror of a log, and what a majority is |
//! | [`events`] | the events that a recorded run gets for Raft; the crate `story` reads them |
//! | [`watch`] | watchers that check every step of a run, and stop it at the first wrong one |
//!
//! Boundary: knows a student's programs by the interface in [`student`], and Raft's types as they are handed out. Knows no test.

mod compat;
pub mod events;
#[cfg(test)]
mod idle_student;
pub mod measurement_labels;
pub mod model;
pub mod student;
pub mod watch;

#[cfg(test)]
labsim::interpose!();
