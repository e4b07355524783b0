//! One key-value server with versioned puts, and a lock on it: the solution of labs 1A and 1B.
//!
//! The server and its clerk are in the crate [`versioned`], since lab 4 uses them too. Read that crate first.
//!
//! A put may end in doubt, with [`PutError::Maybe`]. The lock in `lock.rs` shows how a caller can settle the doubt: it
//! writes a value that nobody else writes, and reads the key again.
//!
//! What is left out: the lock has no lease, so it stays held if its holder crashes.
//!
//! Boundary: knows labsim and versioned. Knows no Raft.

mod lock;

pub use lock::Lock;
pub use versioned::{Clerk, KeyValue, PutError, Refusal, Server, Store, Version, Versioned};

#[cfg(doctest)]
#[doc = include_str!("../docs/1a.md")]
struct Handout;
