//! An alternative MapReduce solution that follows the paper more closely than the handout. It must receive
//! a full score.
//!
//! Workers have IDs and send heartbeats, so there is no per-task timeout. Workers write only to private
//! files. The coordinator records the names of map outputs and renames reduce outputs. A request for a task
//! blocks until one is available.

mod coordinator;
mod message;
mod worker;

pub use self::coordinator::Coordinator;
pub use self::worker::worker;
