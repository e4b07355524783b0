//! Implements a minimal key-value service, written only from the handouts of labs 3A and 3B.
//!
//! A call becomes a command in Raft's log (`server.rs`), and one thread carries out the commands that come out of the
//! log (`store.rs`). A clerk asks one server after the other until it has an answer (`clerk.rs`).
//!
//! What the handouts call optional is left out: no clerk is ever forgotten, a clerk's patience is ignored, and every
//! get goes through the log.
//!
//! Boundary: knows Raft by its interface only.

mod clerk;
mod interface;
mod server;
mod store;

pub use clerk::Clerk;
pub use interface::{ClerkError, Reads, Settings, Why};
pub use server::KvServer;
