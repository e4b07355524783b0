//! One key-value server with versioned puts, and a lock on it: the solution of labs 1A and 1B.
//!
//! The network loses messages, so a client that gets no reply has to send its request again. The server may then
//! execute the request twice. Most servers prevent that with a table of the requests that they have seen. This server
//! needs no table: each key has a version, a put names the version that it expects, and a successful put raises the
//! version. So the second copy of a put is refused.
//!
//! The price is doubt. A clerk whose second try is refused cannot know whether its own first try has raised the
//! version, or another client's put. It returns [`PutError::Maybe`], and leaves the question to its caller. The lock
//! shows how a caller can settle it: it writes a value that nobody else writes, and reads the key again.
//!
//! | file | has |
//! |---|---|
//! | `interface.rs` | the calls of a client, and their results |
//! | `store.rs` | the keys, as plain data without locks or messages |
//! | `message.rs` | the two RPCs |
//! | `server.rs` | the store behind a lock, as a service |
//! | `clerk.rs` | the client, which repeats a request until it has a reply |
//! | `lock.rs` | a lock for clients on different machines |
//!
//! What is left out: the server has no disk and no replica, so it must not crash. The lock has no lease, so it stays
//! held if its holder crashes.
//!
//! Boundary: knows labsim and labrpc. Knows no Raft.

mod clerk;
mod interface;
mod lock;
mod message;
mod server;
mod store;

pub use clerk::Clerk;
pub use interface::{KeyValue, PutError, Version, Versioned};
pub use lock::Lock;
pub use server::Server;
pub use store::{Refusal, Store};

#[cfg(doctest)]
#[doc = include_str!("../docs/1a.md")]
struct Handout;
