//! A linearizable key-value service on Raft: lab parts 3A and 3B, and §8 of the paper.
//!
//! Every server keeps a copy of the same store. A server appends a client's command to the log of its [`raft`] peer,
//! every server executes the committed commands in the order of the log, and the server that took the command replies
//! when it has executed that very command. So the clients see one store that does one thing at a time, whichever
//! servers crash and whatever the network loses: each call takes effect at one moment between its start and its end
//! (linearizability, Herlihy and Wing 1990).
//!
//! ```text
//!   Clerk ── Get, Write ──> KvServer ──> Replica ── start ──> Raft ──┐
//!                                           ^                        │ the log, on a majority
//!                                           └─── Store <── apply ────┘
//! ```
//!
//! # The way of one Put
//!
//! 1. `Clerk::try_write` numbers the call, and `Clerk::call_leader` sends it to one server after the other.
//! 2. `KvServer::write` makes a command of the request. `Replica::start` passes the command to `Raft::start`, and
//!    leaves the call in `PendingCalls`, under the index and the term that Raft has returned.
//! 3. On every server, `Replica::run_service` receives the committed command, and `Store::apply` executes it.
//! 4. On the server that took the command, `PendingCalls::answer` finds the call, and the reply goes to the clerk.
//!
//! # Exactly once
//!
//! A [`Clerk`] that gets no reply cannot know whether its command was executed, and sends it again. So a command may be
//! in the log twice. Each clerk has a *session* and numbers its calls, and the store skips a command whose number it
//! has already executed in that session (§8). The table of sessions is part of the store: all servers have the same
//! table at the same index of the log, and a snapshot contains it.
//!
//! A session is opened by a command of its own, and is named after the index of that command. So no two sessions have
//! the same name, and a request that arrives late cannot open a session again. The store keeps at most
//! [`Settings::sessions_max`] sessions, and evicts the least recently used session to make room. A write in an evicted
//! session is not executed, and its clerk returns [`Why::SessionExpired`].
//!
//! # What a client may conclude
//!
//! | result | the command |
//! |---|---|
//! | `Ok` | was executed exactly once |
//! | [`ClerkError::NotExecuted`] | was not executed and never will be, unless the network duplicates requests |
//! | [`ClerkError::MaybeExecuted`] | was executed once, will be executed once, or will never be executed |
//!
//! A clerk without a [timeout](Clerk::with_patience) tries until a server gives it the result, or refuses the command
//! as too large. [`Clerk::try_get`] and [`Clerk::try_write`] return a [`CallFailure`], which names that cause.
//!
//! # Reads
//!
//! A server must not answer a Get from its own store, since it may lag behind or may have been deposed.
//! [`Reads::Log`] sends a Get through the log like a write. [`Reads::Index`] has Raft confirm that this server still
//! leads (`Raft::read_index`, §8), which needs no entry and no disk. A new leader that has not committed an entry yet
//! sends the Get through the log.
//!
//! # The files of parts 3A and 3B
//!
//! Read them in this order.
//!
//! | file | contains |
//! |---|---|
//! | `interface.rs` | the settings and the errors |
//! | `message.rs` | requests, replies, and the commands in the log |
//! | `clerk.rs` | the client, which finds the leader and retries |
//! | `server.rs` | the RPC handlers |
//! | the crate [`replica`] | a replicated state machine: submit a command, apply the log, make snapshots; and the table that detects duplicate commands |
//! | `store.rs` | the state machine: what a command does, and what a snapshot holds |
//!
//! # The extensions
//!
//! The files in `extensions/` serve real machines, with large stores and many clients. The labs ask for none of them,
//! and you can read them in any order.
//!
//! | file | contains |
//! |---|---|
//! | `cow_map.rs` | a copy-on-write map, which the store shares with the thread that encodes a snapshot |
//! | `admission.rs` | a server's limits on the size of a command and on uncommitted bytes |
//! | `uncommitted_bytes_limit.rs` | the leader's account of uncommitted bytes, and the queue for large writes |
//! | `clerk_admission_check.rs` | a clerk's question whether the leader has room for a command |
//! | `backoff.rs` | a clerk's growing pauses between tries |
//! | `call_failure.rs` | an error that says when a limit has ended a call |
//!
//! # What is left out
//!
//! A server does not tell a clerk who leads. Sessions do not expire with time. Keys cannot be deleted. Values are
//! strings, and a Get copies the whole value.
//!
//! Boundary: uses the public interface of raft, and replica, labrpc and labsim. Knows no test.

mod clerk;
mod extensions;
mod interface;
mod message;
mod server;
mod store;

pub use clerk::Clerk;
pub use extensions::{CallFailure, Cause};
pub use interface::{ClerkError, Reads, Settings, Why};
pub use message::{Command, Refusal, Request, Write, WriteOutcome};
pub use replica::{ANSWER_TIMEOUT, Freshness, Machine, Replica, SessionId, Sessions, SubmitError};
pub use server::KvServer;
pub use store::{Answer, Store};

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
