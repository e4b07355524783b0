//! A key-value store without a leader, which you write in lab PX. Begin with `README.md` beside this folder.
//!
//! | file | is |
//! |---|---|
//! | `acceptor.rs` | the server |
//! | `clerk.rs` | the client, which is the proposer |
//!
//! The messages are given, in `labs/paxos/interface/src/message.rs`.

#![allow(dead_code, unused_imports, unused_variables)] // Not all that is given is used yet. Take this out when it is.

mod acceptor;
mod clerk;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
