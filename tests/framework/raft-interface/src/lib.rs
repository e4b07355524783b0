//! Gives the tests their own copies of Raft's public types, which stay the same when a student changes Raft.
//!
//! They are those that a student's Raft begins with, and a student may add fields there. So the tests have their own:
//! `tests/src/student_adapter.rs` translates, and is all that is compiled anew when a type of Raft has changed.
//!
//! Boundary: types. The files are copies of Raft's.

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

/// The testbed knows a server by its number in its group.
impl From<ServerId> for u32 {
    fn from(server: ServerId) -> Self {
        server.0
    }
}
