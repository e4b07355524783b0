//! A replicated state machine on Raft, for any service (§2 and §8 of the paper).
//!
//! A service describes its state and its commands as a [`Machine`]. A [`Replica`] passes commands to Raft, applies the
//! committed commands to the machine in the order of the log, and gives each answer to the call that has submitted the
//! command. It also makes snapshots, and restores them. The solutions of labs 3 and 4 are both built on it.
//!
//! ```text
//!   RPC handler ── submit ──> Replica ── start ──> Raft ──┐
//!                                ^                        │ the log, on a majority
//!                                └── Machine <── apply ───┘
//! ```
//!
//! | file | contains |
//! |---|---|
//! | `replica.rs` | the replica: submit a command, apply the log, make snapshots |
//! | `pending_calls.rs` | the table that matches applied commands with waiting calls |
//! | `sessions.rs` | a table that detects duplicate commands, for a machine to keep in its state |
//!
//! The files in `extensions/` serve real machines, and the labs ask for none of them.
//!
//! | file | contains |
//! |---|---|
//! | `configured_limits.rs` | the limits and timeouts that a real cluster sets |
//! | `batched_reads.rs` | a thread that confirms the leadership once for many reads |
//! | `snapshot_policy.rs` | the rule that lets the log of a large machine grow longer |
//! | `background_snapshots.rs` | a thread that encodes a snapshot while commands go on |
//! | `admission_hooks.rs` | what a server needs to limit its uncommitted commands |
//!
//! What is left out: a replica does not tell who leads. A leader that was cut off gives a call up only after
//! [`ANSWER_TIMEOUT`]. A snapshot is restored while the lock is held.
//!
//! Boundary: uses the public interface of raft, and labrpc and labsim. Knows no service and no test.

mod extensions;
mod pending_calls;
mod replica;
mod sessions;

#[doc(hidden)]
pub use pending_calls::{Callback, LogPosition};
pub use replica::{ANSWER_TIMEOUT, Machine, Replica, SubmitError};
pub use sessions::{Freshness, SessionId, Sessions};
