//! Typed RPCs between nodes, over simulated links that can lose, delay and hold back messages.
//!
//! # Start here: how a reply is lost
//!
//! Read these four files in order:
//!
//! 1. `call.rs` takes a call through eight stages. The handler runs in stage 4, and stages 5 to 8 can each lose the
//!    reply, so a call may fail *even though its handler has run*.
//! 2. `unreliable.rs` makes the random choice for stage 6: an unreliable network drops one reply in ten.
//! 3. `packet.rs` defines `Packet::lose`, which records the loss and discards the reply.
//! 4. `route.rs` turns the loss into [`CallError::Lost`], the same error as for a lost request. It does not retry.
//!
//! The server never learns that its reply was lost. Its side of the call is in `delivery.rs`.
//!
//! # Making a call
//!
//! A [`Network`] connects nodes. A node provides a [`Service`] and holds a [`ClientEnd`] for each node that it calls.
//! Only bytes cross the network: arguments and replies are encoded, counted and decoded on the other side, so two nodes
//! never share a value. In a simulation, each request is handled by a new thread on the server.
//!
//! ```
//! use labrpc::{Network, Service};
//! use labsim::node::Node;
//!
//! let outcome = labsim::simulate(labsim::Config::seed(1), || {
//!     let (client, server) = (Node::new("client"), Node::new("server"));
//!     let network = Network::new();
//!     network.serve(server, Service::new().method("double", |n: u64| 2 * n));
//!
//!     let end = network.end(client, server);
//!     client.spawn("caller", move || end.call::<u64, u64>("double", &21)).join().unwrap()
//! });
//! assert_eq!(outcome.result.unwrap(), Ok(42));
//! ```
//!
//! # Network faults
//!
//! Four layers determine what happens to a message. A test can reconfigure any of them while it runs.
//!
//! - A *link* ([`labsim::links`]) connects two nodes in one direction. It can be cut or held (paused), and it can
//!   randomly drop, delay, duplicate and reorder messages.
//! - The *rules* reproduce MIT's original network and apply to every call on a [`Network`]. See
//!   [`set_reliable`](Network::set_reliable), [`set_long_delays`](Network::set_long_delays) and
//!   [`set_long_reordering`](Network::set_long_reordering).
//! - A *diversion* drops, delays or duplicates one specific message. See [`Network::divert`].
//! - An *arrival fault* is a user-defined function that can modify or drop any message. See [`Network::add_fault`].
//!
//! # Between processes
//!
//! Endpoints and services also work over [`tcp`].
//!
//! # What is left out
//!
//! The simulator does not model connections, flow control or partial messages: a message arrives whole or not at all.
//! Only [`tcp`] supports encryption and authentication. In a simulation, every node is trusted.
//!
//! # Source files
//!
//! Each file depends only on the files above it in this table.
//!
//! | file | contents |
//! |---|---|
//! | `error.rs`, `connection_error.rs` | errors for calls and TCP connections |
//! | `codec.rs` | the byte format of arguments and replies |
//! | `observe.rs` | a message as an observer sees it |
//! | `service.rs` | the methods that a server offers |
//! | `call_id.rs` | call IDs and per-call random streams |
//! | `arrival_faults.rs` | faults that modify or drop an arriving message |
//! | `unreliable.rs` | the delays and losses of an unreliable network |
//! | `cause.rs` | what can lose, delay or duplicate a message |
//! | `diversion.rs` | dropping, delaying or duplicating one specific message |
//! | `call_trace.rs` | the events recorded for a call |
//! | `no_reply.rs` | why and when a call fails |
//! | `network_state.rs` | a network's servers, settings and counters |
//! | `deadline.rs` | call timeouts |
//! | `packet.rs` | an encoded message in transit |
//! | `delivery.rs` | the threads that carry a request and run its handler |
//! | `call.rs` | one simulated call, from its request to its reply |
//! | `route.rs` | encoding a call's arguments and producing its result |
//! | `client_end.rs` | [`ClientEnd`], which programs use to make calls |
//! | `network.rs` | [`Network`], which tests use to connect nodes |
//! | `tcp/` | calls between real processes, which no lab needs |
//!
//! Boundary: this crate moves bytes between nodes and does not interpret the calls.

mod arrival_faults;
mod call;
mod call_id;
mod call_trace;
mod cause;
mod client_end;
mod codec;
mod connection_error;
mod deadline;
mod delivery;
mod diversion;
mod error;
mod network;
mod network_state;
mod no_reply;
mod observe;
mod packet;
mod route;
mod service;
pub mod tcp;
mod unreliable;

pub use arrival_faults::Arrival;
pub use client_end::ClientEnd;
pub use codec::{DecodeError, decode, encode, encode_into};
pub use diversion::Diversion;
pub use error::CallError;
pub use network::Network;
pub use network_state::Traffic;
pub use observe::{CallPhase, Message, ObservedMessage};
pub use service::{Responder, Service};
