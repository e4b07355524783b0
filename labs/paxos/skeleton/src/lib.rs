//! A leaderless key-value store, which you write in lab PX. Start with this crate's `README.md`.
//!
//! | file | contents |
//! |---|---|
//! | `acceptor.rs` | the server |
//! | `clerk.rs` | the client, which is the proposer |
//!
//! The message types are provided in `labs/paxos/interface/src/message.rs`.

#![allow(dead_code, unused_imports, unused_variables)] // Remove this line once you use all the provided code.

mod acceptor;
mod clerk;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
