//! A single key-value server with versioned puts, and its clerk. This crate is the solution to part 1A, and also serves
//! as the configuration store in lab 4.
//!
//! The network can lose messages, so a client that gets no reply has to resend its request. The server might then
//! execute the request twice. Most servers prevent this by keeping a table of the requests they have seen. This server
//! needs no such table: each key has a version, a put specifies the version it expects, and a successful put increments
//! the version. A duplicate put is therefore rejected.
//!
//! The trade-off is that a put's outcome can be unknown. If a retry is rejected, the clerk cannot tell whether the
//! version was incremented by its own first attempt or by another client's put. It returns [`PutError::Maybe`] and lets
//! the caller decide what to do.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs` | the client operations and their result types |
//! | `store.rs` | the keys, as plain data without locks or messages |
//! | `message.rs` | the two RPCs |
//! | `server.rs` | the RPC service, which keeps the store behind a lock |
//! | `clerk.rs` | the client, which resends a request until it gets a reply |
//!
//! What is left out: the server is neither persistent nor replicated, so it must not crash.
//!
//! Boundary: uses labsim and labrpc. Does not depend on Raft.

mod clerk;
mod interface;
mod message;
mod server;
mod store;

pub use clerk::Clerk;
pub use interface::{KeyValue, PutError, Version, Versioned};
#[doc(hidden)]
pub use message::PutArgs;
pub use server::Server;
pub use store::{Refusal, Store};
