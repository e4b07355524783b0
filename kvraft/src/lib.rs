//! A linearizable key-value service on Raft: lab parts 3A and 3B, and §8 of the paper.
//!
//! Every server keeps a copy of the same store. The server that receives a client's command appends it to the [`raft`]
//! log, and all servers execute the committed commands in log order. The receiving server replies once it has executed
//! that particular command. Despite crashes and lost messages, clients therefore see a single store that executes one
//! operation at a time: each call takes effect at some instant between its start and its end (linearizability, Herlihy
//! and Wing 1990).
//!
//! ```text
//!   Clerk ── Get, Write ──> KvServer ──> Replica ── start ──> Raft ──┐
//!                                           ^                        │ the log, on a majority
//!                                           └─── Store <── apply ────┘
//! ```
//!
//! # How a Put is processed
//!
//! 1. `Clerk::try_write` assigns the call a sequence number, and `Clerk::call_leader` sends it to each server in turn.
//! 2. `KvServer::write` turns the request into a command. `Replica::start` passes the command to `Raft::start` and
//!    registers the call in `PendingCalls`, under the index and term that Raft returned.
//! 3. On every server, `Replica::run_service` receives the committed command, and `Store::apply` executes it.
//! 4. On the server that accepted the command, `PendingCalls::answer` finds the call, and the reply is sent to the
//!    clerk.
//!
//! # Exactly once
//!
//! A [`Clerk`] that gets no reply cannot know whether its command was executed, so it sends the command again. As a
//! result, a command may appear in the log twice. Each clerk has a *session* and numbers its calls, and the store skips
//! any command whose sequence number it has already executed in that session (§8). The session table is part of the
//! store, so it is included in snapshots, and all servers have the same table at a given log index.
//!
//! A session is opened by a dedicated command, whose log index becomes the session id. This makes ids unique and
//! prevents a delayed request from reopening a session. The store keeps at most [`Settings::sessions_max`] sessions,
//! and evicts the least recently used one to make room. A write in an evicted session is not executed, and its clerk
//! returns [`Why::SessionExpired`].
//!
//! # What a client may conclude
//!
//! | Result | The command |
//! |---|---|
//! | `Ok` | was executed exactly once |
//! | [`ClerkError::NotExecuted`] | was not executed and never will be, unless the network duplicates requests |
//! | [`ClerkError::MaybeExecuted`] | was executed once, will be executed once, or will never be executed |
//!
//! A clerk without a [timeout](Clerk::with_patience) retries until a server either returns the result or rejects the
//! command as too large. To detect the second case, use [`Clerk::try_get`] or [`Clerk::try_write`], which return a
//! [`CallFailure`].
//!
//! # Reads
//!
//! A server must not answer a Get directly from its own store, because the server may be lagging or may have been
//! deposed. [`Reads::Log`] sends a Get through the log like a write. [`Reads::Index`] asks Raft to confirm that this
//! server is still the leader (`Raft::read_index`, §8), which requires neither a log entry nor a disk write. A new
//! leader that has not yet committed an entry sends the Get through the log.
//!
//! # Source files for parts 3A and 3B
//!
//! Read them in this order.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs` | the settings and the errors |
//! | `message.rs` | requests, replies, and the commands in the log |
//! | `clerk.rs` | the client, which finds the leader and retries |
//! | `server.rs` | the RPC handlers |
//! | the [`replica`] crate | submitting commands, applying the log, taking snapshots, and detecting duplicates |
//! | `store.rs` | the state machine: what a command does, and what a snapshot holds |
//!
//! # The extensions
//!
//! The files in `extensions/` are for real deployments with large stores and many clients. The labs do not require any
//! of them, and you can read them in any order.
//!
//! | File | Contents |
//! |---|---|
//! | `cow_map.rs` | a copy-on-write map, which the store shares with the thread that encodes a snapshot |
//! | `admission.rs` | a server's limits on the size of a command and on uncommitted bytes |
//! | `uncommitted_bytes_limit.rs` | the leader's count of uncommitted bytes, and the queue for large writes |
//! | `clerk_admission_check.rs` | the clerk's check that the leader has room for a command |
//! | `backoff.rs` | exponential backoff between a clerk's retries |
//! | `call_failure.rs` | a detailed error type that can report exceeded limits |
//!
//! # What is left out
//!
//! Servers do not redirect clerks to the leader. Sessions do not time out. Keys cannot be deleted. Values are strings,
//! and a Get copies the whole value.
//!
//! Boundary: uses replica, labrpc, labsim and the public interface of raft. Does not depend on any test.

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
