//! Implements a minimal key-value service, written only from the handouts of labs 3A and 3B.
//!
//! Each call becomes a command in Raft's log (`server.rs`), and a single thread executes the committed commands
//! (`store.rs`). A clerk tries each server in turn until it gets an answer (`clerk.rs`).
//!
//! The handouts' optional features are omitted: clerk sessions never expire, a clerk retries without a time limit, and
//! every get goes through the log.
//!
//! Boundary: this crate uses only Raft's public interface.

mod clerk;
mod interface;
mod server;
mod store;

pub use clerk::Clerk;
pub use interface::{ClerkError, Reads, Settings, Why};
pub use server::KvServer;
