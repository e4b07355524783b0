//! Defines the steps of the key-value handouts, with one file for each part.
//!
//! Students design their own messages and commands, so a step uses only the clerk's interface, the network and Raft. It
//! never counts a clerk's requests or a log's entries, because a clerk may register a session or call several servers
//! concurrently, and a get may not need a log entry.

mod cluster;
pub(crate) mod part_3a;
pub(crate) mod part_3b;
