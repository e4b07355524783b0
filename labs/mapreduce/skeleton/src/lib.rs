//! MapReduce, which you write in lab MR. Begin with `README.md` beside this folder.
//!
//! | file | is |
//! |---|---|
//! | `message.rs` | the requests and replies, which you design |
//! | `coordinator.rs` | the coordinator, which hands out tasks |
//! | `worker.rs` | the worker, which runs them |
//!
//! The shared files, the job and the format of pairs are given, in `labs/mapreduce/interface/src/lib.rs`.

#![allow(dead_code, unused_imports, unused_variables)] // Not all that is given is used yet. Take this out when it is.

mod coordinator;
mod message;
mod worker;

pub use self::coordinator::Coordinator;
pub use self::worker::worker;
