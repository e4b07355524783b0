//! A replicated state machine and a store that runs on it, which you write in parts RSM and VKV. Start with this
//! crate's `README.md`.
//!
//! | file | contents |
//! |---|---|
//! | `rsm.rs` | RSM: the replicated state machine |
//! | `store.rs` | VKV: the keys and values, as a state machine |
//! | `message.rs` | VKV: the requests, which you design |
//! | `server.rs` | VKV: the RPC handlers |
//! | `clerk.rs` | VKV: the client |
//!
//! The provided types are in `labs/rsm/interface/src`.

#![allow(dead_code, unused_imports, unused_variables)] // Remove this line once you use all the provided code.

mod clerk;
mod message;
mod rsm;
mod server;
mod store;

pub use self::clerk::Clerk;
pub use self::rsm::Rsm;
pub use self::server::KvServer;
