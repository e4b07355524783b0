//! Defines the phrases by which a failure report names an efficiency measure. `Finding::figure` holds one of them.
//!
//! `harness/soft_limits.rs` measures the figures.

#![allow(missing_docs, reason = "each text describes its figure")]

pub const LEADERS: &str = "leaders in a run where no server failed and no link was cut";
pub const CALL_MS: &str = "ms from a call to its answer, in the mean, where several clients call at once";
pub const SNAPSHOTS: &str = "snapshots of one server for a hundred commands";
pub const DISK_BYTES: &str = "bytes written to one disk for each command";
