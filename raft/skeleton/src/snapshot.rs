//! Compacts the log with snapshots, as in §7 of the paper. You write this in lab 2D.

use bytes::Bytes;

use crate::message::{Index, InstallSnapshotArgs, InstallSnapshotReply};
use crate::peer::Raft;

impl Raft {
    /// Stores `data`, a snapshot of the service's state as of entry `index`, and discards the log through that entry.
    /// The snapshot is on disk when this returns. The call is ignored if the server's snapshot already covers `index`.
    ///
    /// # Panics
    ///
    /// Panics if the service has not received the entry at `index` yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        let _ = (index, data);
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }

    /// Returns the size in bytes of Raft's files on disk, without the snapshot. In lab 3B your service may compare it
    /// with `max_raft_state` to decide when to take a snapshot. You need not change this function, and the tests do not
    /// call it.
    ///
    /// The size includes entries that the service has not received yet, which a snapshot cannot discard. If your
    /// service takes too many snapshots when it has a backlog, exclude those entries.
    pub fn state_bytes(&self) -> usize {
        self.disk.files().iter().filter(|(name, _)| name != "snapshot").map(|(_, bytes)| bytes).sum()
    }

    /// Handles a leader's InstallSnapshot RPC.
    pub(crate) fn answer_install_snapshot(&self, args: &InstallSnapshotArgs) -> InstallSnapshotReply {
        let _ = args;
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }
}
