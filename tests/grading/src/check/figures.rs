//! The figures of thrift, as a card names them. A finding has one of them as its `figure`.
//!
//! Boundary: names. `harness/thrift.rs` measures the figures.

pub(crate) const LEADERS: &str = "leaders in a run where no server failed and no link was cut";
pub(crate) const CALL_MS: &str = "ms from a call to its answer, in the mean, where several clients call at once";
pub(crate) const SNAPSHOTS: &str = "snapshots of one server for a hundred commands";
pub(crate) const DISK_BYTES: &str = "bytes written to one disk for each command";
