//! Grades a student's Raft and key-value service with the test suites of the labs.
//!
//! Modules depend on each other in one direction only, as the crates do. Each module knows those
//! above it in this table and none below.
//!
//! | module | is |
//! |---|---|
//! | [`linear`] | whether clients saw one store: a history and its verdict (a crate of its own) |
//! | [`student`] | the programs under test, which are compiled apart from the tests |
//! | [`topology`] | which nodes are the servers of which group, and their names |
//! | [`check`] | findings: the rule that is violated, the harm, and the text |
//! | [`model`] | a mirror of a log, and what a majority is |
//! | [`events`] | the events that a recorded run gets for Raft; the crate `story` reads them |
//! | [`watch`] | watchers that check every step of a run, and stop it at the first wrong one |
//! | [`testbed`] | groups of servers that run any program: links, crashes, clients, decisions and verdicts |
//! | `single_server` | one key-value server without Raft on a testbed: its clerks, its locks, and their faults |
//! | [`harness`] | a group of Raft servers on a testbed: leaders, agreement, and the key-value service |
//! | [`adversary`] | runs that look for the bug: scenarios, triggers, and a heal test |
//! | [`suites`] | the tests, and the registry of them |
//!
//! Boundary: knows a student's programs by the interface in [`student`], and Raft's types as they are handed out.

pub mod adversary;
pub mod check;
mod compat;
pub mod events;
pub mod harness;
pub mod model;
mod single_server;
pub mod student;
pub mod suites;
pub mod testbed;
pub mod topology;
pub mod watch;

pub use raft_interface;

#[cfg(test)]
labsim::interpose!();
