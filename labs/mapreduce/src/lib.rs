//! MapReduce, based on Dean and Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters" (2004).
//!
//! A job has one map task per input and a fixed number of reduce tasks. Workers ask the coordinator for tasks and
//! exchange data through shared files. The coordinator cannot distinguish a dead worker from a slow one, so a task may
//! run several times, even concurrently. This is harmless for two reasons (§3.3): a file gets its final name only once
//! it is complete, and duplicate completion reports have no effect.
//!
//! | File | Contents | In the paper |
//! |---|---|---|
//! | `message.rs` | the two RPCs that workers send | |
//! | `coordinator.rs` | the state of each task | the master in §3.2 and §3.3 |
//! | `worker.rs` | map tasks and reduce tasks | §3.1, and the atomic commits in §3.3 |
//!
//! # What is left out
//!
//! The paper keeps intermediate files on the workers' own disks, so a crash also loses completed map tasks. Here all
//! files are shared. There are no pings, no locality (§3.4) and no backup tasks (§3.6). As in the paper, a crash of the
//! coordinator ends the job.

mod coordinator;
mod message;
mod worker;

pub use self::coordinator::Coordinator;
pub use self::worker::worker;
