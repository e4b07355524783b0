//! Adds the features that a replica needs on real machines. The crate docs list the files.
//!
//! Boundary: an extension changes when a command is served and what it costs, and never the effect of the command.

mod admission_hooks;
mod background_snapshots;
mod batched_reads;
mod configured_limits;
mod snapshot_policy;

pub(crate) use self::batched_reads::ReadQueue;
pub(crate) use self::configured_limits::Tuning;
pub(crate) use self::snapshot_policy::SnapshotPolicy;
