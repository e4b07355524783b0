//! A replicated state machine on Raft, for any service (§2 and §8 of the paper).
//!
//! A service defines its state and commands by implementing [`Machine`]. A [`Replica`] passes commands to Raft, applies
//! the committed commands to the state machine in log order, and returns each answer to the call that submitted the
//! command. It also takes and restores snapshots. The solutions to labs 3 and 4 are both built on this crate.
//!
//! ```text
//!   RPC handler ── submit ──> Replica ── start ──> Raft ──┐
//!                                ^                        │ the log, on a majority
//!                                └── Machine <── apply ───┘
//! ```
//!
//! | File | Contents |
//! |---|---|
//! | `replica.rs` | the replica, which submits commands, applies the log and takes snapshots |
//! | `pending_calls.rs` | the table that matches applied commands with waiting calls |
//! | `sessions.rs` | a table that a state machine can use to detect duplicate commands |
//!
//! The files in `extensions/` are for real deployments. The labs do not require any of them.
//!
//! | File | Contents |
//! |---|---|
//! | `configured_limits.rs` | the limits and timeouts that a real cluster sets |
//! | `batched_reads.rs` | a thread that serves many reads with one leadership check |
//! | `snapshot_policy.rs` | the snapshot threshold, which grows with the size of the state machine |
//! | `background_snapshots.rs` | a thread that encodes a snapshot without blocking commands |
//! | `admission_hooks.rs` | hooks that let a server limit its uncommitted commands |
//!
//! What is left out: a replica does not report which server is the leader. A partitioned leader gives up on a call only
//! after [`ANSWER_TIMEOUT`]. Snapshots are restored while the lock is held.
//!
//! Boundary: uses labrpc, labsim and the public interface of raft. Does not depend on any service or test.

mod extensions;
mod pending_calls;
mod replica;
mod sessions;

#[doc(hidden)]
pub use pending_calls::{Callback, LogPosition};
pub use replica::{ANSWER_TIMEOUT, Machine, Replica, SubmitError};
pub use sessions::{Freshness, SessionId, Sessions};
