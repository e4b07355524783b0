//! A key-value service on Raft, which you write in labs 3A and 3B. Begin with `README.md` beside this folder; `docs`
//! has a page for each lab part.
//!
//! | file | is |
//! |---|---|
//! | `interface.rs` | given: settings and errors |
//! | `clerk.rs` | where to begin: the client |
//! | `server.rs` | where to begin: the server |

#![allow(dead_code)] // Not all that is given is used yet. Take this out when it is.

mod clerk;
mod interface;
mod server;

pub use clerk::Clerk;
pub use interface::{ClerkError, Reads, Settings, Why};
pub use server::KvServer;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
