//! A second MapReduce, which is closer to the paper than to the handout. The tests must give it all points.
//!
//! Workers have ids and send heartbeats, and a task has no time-out of its own. A worker writes only private files. The
//! coordinator remembers the files of map tasks, and renames those of reduce tasks. Its handler blocks until there is work.

mod coordinator;
mod message;
mod worker;

pub use self::coordinator::Coordinator;
pub use self::worker::worker;
