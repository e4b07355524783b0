//! A key-value server with versioned puts, and a lock built on top of it: the solution to labs 1A and 1B.
//!
//! The server and its clerk are in the [`versioned`] crate, because lab 4 also uses them. Read that crate first.
//!
//! A put returns [`PutError::Maybe`] when its outcome is unknown. The lock in `lock.rs` shows how a caller can find out
//! what happened: it writes a value that no other client writes, and then reads the key back.
//!
//! What is left out: the lock has no lease, so it stays held if its holder crashes.
//!
//! Boundary: uses labsim and versioned. Does not depend on Raft.

mod lock;

pub use lock::Lock;
pub use versioned::{Clerk, KeyValue, PutError, Refusal, Server, Store, Version, Versioned};

#[cfg(doctest)]
#[doc = include_str!("../docs/1a.md")]
struct Handout;
