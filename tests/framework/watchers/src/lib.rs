//! Checks every view, message and disk sync in a run against Raft's rules, and records what the servers do.
//!
//! Read `watch/mod.rs` first, which lists the checks. Each module depends only on the modules above it in this table.
//!
//! | module | contents |
//! |---|---|
//! | [`student`] | the interface to the programs under test, which are compiled separately from the tests |
//! | [`measurement_labels`] | the labels of the measurements that have soft limits |
//! | [`model`] | a copy of a server's log, and majority calculations |
//! | [`events`] | the Raft-specific events of a recorded run, which the `story` crate reads |
//! | [`watch`] | watchers that check every event and stop the run at the first violation |
//!
//! Boundary: this crate accesses student code only through the interface in [`student`], and uses Raft's types as the
//! skeleton defines them. It does not depend on any test.

pub mod events;
#[cfg(test)]
mod idle_student;
pub mod measurement_labels;
pub mod model;
pub mod student;
pub mod watch;

#[cfg(test)]
labsim::interpose!();
