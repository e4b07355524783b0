//! A key-value service on Raft, which you implement in labs 3A and 3B. Start with this crate's `README.md`. The `docs`
//! folder contains the handout for each part.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs` | Provided settings and error types |
//! | `clerk.rs` | The client, which you implement |
//! | `server.rs` | The server, which you implement |

#![allow(dead_code)] // Remove this line once you use all of the provided code.

mod clerk;
mod interface;
mod server;

pub use clerk::Clerk;
pub use interface::{ClerkError, Reads, Settings, Why};
pub use server::KvServer;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
