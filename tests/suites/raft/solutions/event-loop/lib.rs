//! Raft as an event loop: one thread owns the state of a server and takes every input from a channel.
//!
//! | File | Contents |
//! |---|---|
//! | `interface.rs`, `message.rs`, `view.rs`, `publish.rs` | The types that services, peers and tests use |
//! | `peer.rs`, `read.rs` | The [`Raft`] handle, which turns calls and requests into events |
//! | `event_loop.rs` | The events, and the thread that handles them |
//! | `state.rs`, `progress.rs` | A server's state, and a leader's record of each follower |
//! | `election.rs`, `replication.rs`, `snapshot.rs` | The rules of Figures 2 and 13 |
//! | `log.rs`, `storage.rs` | The log, and the files that hold the persistent state |
//! | `network.rs`, `applier.rs` | Output to the peers and to the service, which never blocks the loop |

mod applier;
mod election;
mod event_loop;
mod interface;
mod log;
mod message;
mod network;
mod peer;
mod progress;
mod publish;
mod read;
mod replication;
mod snapshot;
mod state;
mod storage;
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
