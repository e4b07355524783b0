//! Defines the labels of the efficiency measurements that have soft limits, such as disk bytes per command. A warning
//! prints the label after the measured number, and `Finding::figure` holds it.
//!
//! `harness/soft_limits.rs` takes the measurements.

#![allow(missing_docs, reason = "each text describes its figure")]

pub const LEADERS: &str = "leaders in a run where no server failed and no link was cut";
pub const CALL_MS: &str = "ms from a call to its answer, in the mean, where several clients call at once";
pub const SNAPSHOTS: &str = "snapshots of one server for a hundred commands";
pub const DISK_BYTES: &str = "bytes written to one disk for each command";
