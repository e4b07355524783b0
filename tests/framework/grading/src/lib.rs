//! Runs groups of Raft servers on a testbed, tests them against an adversary, and provides the registry of all labs.
//!
//! Read `harness/mod.rs` first. Each module depends only on the modules above it in this table.
//!
//! | module | contents |
//! |---|---|
//! | [`harness`] | a group of Raft servers on a testbed: leaders, agreement, and the key-value service |
//! | [`adversary`] | randomized fault injection: scenarios, triggers, and the final recovery check |
//! | [`suites`] | the registry, in which each lab registers its tests with [`register_lab!`] |
//!
//! The other modules are re-exported from the `testbed` and `watchers` crates. The registry is defined here rather than
//! in `testbed` because the body of a [`LabTest`](suites::LabTest) takes a Raft group, which may be empty.
//!
//! Boundary: this crate accesses student code only through the interface in [`student`], and does not depend on any
//! scripted test.

pub mod adversary;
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
