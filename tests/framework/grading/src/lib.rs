//! Runs groups of Raft servers on a testbed, sets an adversary on them, and has the registry of all labs.
//!
//! Each module depends only on the modules above it in this table.
//!
//! | module | is |
//! |---|---|
//! | [`harness`] | a group of Raft servers on a testbed: leaders, agreement, and the key-value service |
//! | [`adversary`] | runs that look for the bug: scenarios, triggers, and a heal test |
//! | [`suites`] | the registry, in which each lab registers its tests with [`register_lab!`] |
//!
//! The other modules are those of the crates `testbed` and `watchers`. The registry lies here, and not in the testbed,
//! because the body of a [`LabTest`](suites::LabTest) takes a Raft group, which may be empty.
//!
//! Boundary: knows a student's programs by the interface in [`student`]. Knows no scripted test.

pub mod adversary;
mod compat;
pub mod harness;
#[cfg(test)]
#[path = "../../watchers/src/idle_student.rs"]
mod idle_student;
pub mod suites;

#[doc(hidden)]
pub use linkme;
pub use testbed::{check, topology};
pub use watchers::{events, measurement_labels, model, student, watch};
pub use {raft_interface, testbed};

#[cfg(test)]
labsim::interpose!();
