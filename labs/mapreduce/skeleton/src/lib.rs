//! MapReduce, which you write in lab MR. Start with the lab's `README.md`.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | the requests and replies, which you design |
//! | `coordinator.rs` | the coordinator, which assigns tasks |
//! | `worker.rs` | the worker, which runs them |
//!
//! The shared files, the job and the encoding of pairs are provided in `labs/mapreduce/interface/src/lib.rs`.

#![allow(dead_code, unused_imports, unused_variables)] // Remove this line once you have implemented the stubs.

mod coordinator;
mod message;
mod worker;

pub use self::coordinator::Coordinator;
pub use self::worker::worker;
