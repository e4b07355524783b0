//! One key-value server with versioned puts, and its clerk. It is the solution of part 1A, and keeps the configurations
//! of lab 4.
//!
//! The network loses messages, so a client that gets no reply has to send its request again. The server may then
//! execute the request twice. Most servers prevent that with a table of the requests that they have seen. This server
//! needs no table: each key has a version, a put names the version that it expects, and a successful put raises the
//! version. So the second copy of a put is refused.
//!
//! The price is doubt. A clerk whose second try is refused cannot know whether its own first try has raised the
//! version, or another client's put. It returns [`PutError::Maybe`], and leaves the question to its caller.
//!
//! | file | has |
//! |---|---|
//! | `interface.rs` | the calls of a client, and their results |
//! | `store.rs` | the keys, as plain data without locks or messages |
//! | `message.rs` | the two RPCs |
//! | `server.rs` | the store behind a lock, as a service |
//! | `clerk.rs` | the client, which repeats a request until it has a reply |
//!
//! What is left out: the server has no disk and no replica, so it must not crash.
//!
//! Boundary: knows labsim and labrpc. Knows no Raft.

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
