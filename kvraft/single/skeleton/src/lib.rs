//! A key-value server with versioned puts, and a lock built on top of it. You write them in labs 1A and 1B. Start with
//! this crate's `README.md`; the handout for each part is in `docs`.
//!
//! | file | contents |
//! |---|---|
//! | `interface.rs` | provided: the client operations and their result types |
//! | `message.rs` | 1A: the requests and replies, which you design |
//! | `server.rs` | 1A: the server |
//! | `clerk.rs` | 1A: the client |
//! | `lock.rs` | 1B: the lock |

#![allow(dead_code, unused_imports)] // Remove this line once you use all the provided code.

mod clerk;
mod interface;
mod lock;
mod message;
mod server;

pub use clerk::Clerk;
pub use interface::{KeyValue, PutError, Version, Versioned};
pub use lock::Lock;
pub use server::Server;

#[cfg(doctest)]
#[doc = include_str!("../docs/1a.md")]
struct Handout;
