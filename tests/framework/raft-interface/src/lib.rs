//! Gives the tests their own copies of Raft's public types, which stay the same when a student changes Raft.
//!
//! The skeleton starts out with the same types, but students may add fields to theirs. `tests/src/student_adapter.rs`
//! converts between the two sets, so only that adapter has to be recompiled when a student changes one of the types.
//!
//! Boundary: this crate only defines types. Its modules are copies of files in `raft/src`. Read `message.rs` first.

mod interface;
mod message;
mod view;

use workspace_features as _;

pub use bytes::Bytes;
pub use interface::{ApplyMsg, ReadError, Settings, StartError};
pub use message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Term,
};
pub use view::{PeerProgress, RoleName, Shown, View};

/// Converts a server id to the number that the testbed uses to identify the server within its group.
impl From<ServerId> for u32 {
    fn from(server: ServerId) -> Self {
        server.0
    }
}
