//! Features that a replica needs in a real deployment. The crate documentation describes each file.
//!
//! Boundary: an extension may change when a command is served and how much it costs, but never what the command does.

mod admission_hooks;
mod background_snapshots;
mod batched_reads;
mod configured_limits;
mod snapshot_policy;

pub(crate) use self::batched_reads::ReadQueue;
pub(crate) use self::configured_limits::Tuning;
pub(crate) use self::snapshot_policy::SnapshotPolicy;
