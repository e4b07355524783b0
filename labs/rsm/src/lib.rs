//! A replicated state machine for any service, and a store with versioned puts that runs on it.
//!
//! ```text
//!   Clerk ── RPC ──> KvServer ── submit ──> Rsm ── start ──> Raft ──┐
//!                                            ^                      │ the log, on a majority
//!                                            └─ Store <── apply ────┘
//! ```
//!
//! | file | part | contents |
//! |---|---|---|
//! | `rsm.rs` | RSM | the replicated state machine, which the crate `replica` implements |
//! | `store.rs` | VKV | the store from the crate `versioned`, as a state machine |
//! | `message.rs`, `server.rs` | VKV | the RPCs and their handlers |
//! | `clerk.rs` | VKV | the client, which finds the leader and retries |
//!
//! # What is left out
//!
//! Gets go through the log, with no read optimization. The servers keep no per-client state, so the outcome of a
//! retried put may be unknown.

mod clerk;
mod message;
mod rsm;
mod server;
mod store;

pub use self::clerk::Clerk;
pub use self::rsm::Rsm;
pub use self::server::KvServer;
