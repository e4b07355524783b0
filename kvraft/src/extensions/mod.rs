//! What a service on real machines needs beyond parts 3A and 3B. The crate's documentation lists the files.
//!
//! Boundary: an extension changes how fast a call is served and what it costs, and never the effect of a command.

mod background_snapshots;
mod batched_reads;
mod cow_map;
mod snapshot_policy;
mod tuning;

pub(crate) use self::batched_reads::ReadQueue;
pub(crate) use self::cow_map::CowMap;
pub(crate) use self::snapshot_policy::SnapshotPolicy;
pub(crate) use self::tuning::Tuning;
