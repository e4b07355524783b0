//! Runs TiKV's unchanged `raft` crate (raft-rs 0.7) behind the interface of lab 2.
//!
//! `.ci/raft-rs` copies this folder to `raft/src` in a scratch workspace, and adds the skeleton's `interface.rs`, `publish.rs`,
//! `read.rs` and `view.rs`. `README.md` explains the design.
//!
//! | File | Purpose |
//! |---|---|
//! | `peer.rs` | Provides the lab's `Raft`, and its threads. Read it first |
//! | `state.rs` | Passes one event to the library, saves what has changed, and builds the view |
//! | `rpc.rs`, `message.rs` | Carry the library's one-way messages in the lab's RPCs |
//! | `store.rs` | Implements the library's `Storage` on the lab's disk |

mod interface;
mod message;
mod peer;
mod publish;
mod read;
mod rpc;
mod state;
mod store;
mod view;

pub use bytes::Bytes;
pub use interface::{ApplyMsg, ReadError, Settings, StartError};
pub use message::*;
pub use peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL, Raft};
pub use publish::StateView;
pub use view::{PeerProgress, RoleName, Shown, View};
