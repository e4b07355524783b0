//! The Raft library that you implement in labs 2A to 2D. Start with this crate's `README.md`. The `docs` folder
//! contains the handout for each part.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs`, `message.rs`, `view.rs`, `publish.rs` | Provided types that services, peers and tests use |
//! | `state.rs` | A server's state, with the first few fields from Figure 2. Add more as you need them |
//! | `peer.rs` | The [`Raft`] type, with its lock and its constructor |
//! | `election.rs`, `replication.rs`, `snapshot.rs` | Start here: stubs that panic with `not implemented yet` |
//! | `read.rs` | An optional optimization for part 3A. You can leave it unchanged |

#![allow(dead_code, unused_imports)] // Remove this line once you use all of the provided code.

mod election;
mod interface;
mod message;
mod peer;
mod publish;
mod read;
mod replication;
mod snapshot;
mod state;
mod view;

pub use bytes::Bytes;
pub use interface::{ApplyMsg, ReadError, Settings, StartError};
pub use message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Term,
};
pub use peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL, Raft};
pub use publish::StateView;
pub use view::{PeerProgress, RoleName, Shown, View};

#[cfg(doctest)]
#[doc = include_str!("../docs/interface.md")]
struct InterfacePage;

#[cfg(doctest)]
#[doc = include_str!("../docs/working.md")]
struct WorkingPage;
