//! Typed RPCs between nodes, over simulated links that can lose, delay and hold back messages.
//!
//! A [`Network`] connects nodes. A node offers a [`Service`], and holds a [`ClientEnd`] for each node that it calls.
//! Only bytes cross: arguments and replies are encoded, counted, and decoded on the other side, so nothing is ever
//! shared between two machines. In a simulation each request has a new thread of the serving node.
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
//! # What can go wrong on the way
//!
//! Four layers decide what happens to a message, and a test can change each while the simulation runs.
//!
//! - The *links* of [`labsim::links`] are the wires. Each direction between two nodes can be cut or held, and can lose,
//!   delay, duplicate and reorder messages.
//! - The *rules* of the course's network apply to every call of a [`Network`]:
//!   [`set_reliable`](Network::set_reliable), [`set_long_delays`](Network::set_long_delays) and
//!   [`set_long_reordering`](Network::set_long_reordering).
//! - A *diversion* loses, delays or duplicates one chosen message: [`Network::divert`].
//! - A *fault on arrival* is a function of your own, which may change or drop each message: [`Network::add_fault`].
//!
//! A call may return an error *although its handler has taken effect*. README.md follows a call through its eight
//! stages, and `call.rs` has the same numbers.
//!
//! # Between processes
//!
//! Ends and services also work over [`tcp`].
//!
//! # What is left out
//!
//! A simulation has no connections, flow control or partial messages: a message arrives whole or not at all. Only
//! [`tcp`] has encryption and authentication; in a simulation every node is trusted.
//!
//! # The files
//!
//! Each file uses only the files above it in this table. To see how a call works, read `call.rs`.
//!
//! | file | contents |
//! |---|---|
//! | `error.rs`, `connection_error.rs` | why a call, or a TCP connection, has failed |
//! | `codec.rs` | the byte format of arguments and replies |
//! | `observe.rs` | a message as an observer sees it |
//! | `service.rs` | the methods that a server offers |
//! | `call_id.rs` | the identity of a call, and its random streams |
//! | `arrival_faults.rs` | the faults that change or drop an arriving message |
//! | `diversion.rs` | the loss, delay or duplicate of one chosen message |
//! | `unreliable.rs` | the delays and losses of an unreliable network |
//! | `call_trace.rs` | the events that a call adds to the record of a run |
//! | `network_state.rs` | the servers, switches and counts of a network |
//! | `deadline.rs` | the waits of a call that has a time-out |
//! | `packet.rs` | an encoded message, which arrives or is lost |
//! | `delivery.rs` | the threads that carry a request and run its handler |
//! | `call.rs` | one simulated call, from its request to its reply |
//! | `route.rs` | the encoding and decoding around that call |
//! | `client_end.rs` | [`ClientEnd`], with which a program makes calls |
//! | `network.rs` | [`Network`], with which a test connects nodes |
//! | `tcp/` | calls between real processes, which no lab needs |
//! | `compat.rs` | former names |
//!
//! Boundary: moves bytes between nodes. Does not know what the calls mean.

mod arrival_faults;
mod call;
mod call_id;
mod call_trace;
mod client_end;
mod codec;
mod compat;
mod connection_error;
mod deadline;
mod delivery;
mod diversion;
mod error;
mod network;
mod network_state;
mod observe;
mod packet;
mod route;
mod service;
pub mod tcp;
mod unreliable;

pub use arrival_faults::Arrival;
pub use client_end::ClientEnd;
pub use codec::{DecodeError, decode, encode, encode_into};
pub use compat::*;
pub use diversion::Diversion;
pub use error::CallError;
pub use network::Network;
pub use network_state::Traffic;
pub use observe::{CallPhase, Message, ObservedMessage};
pub use service::{Responder, Service};
