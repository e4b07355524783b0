//! Compacts the log with snapshots, as in §7 of the paper. You write this in lab 2D.

use bytes::Bytes;

use crate::message::{Index, InstallSnapshotArgs, InstallSnapshotReply};
use crate::peer::Raft;

impl Raft {
    /// Stores `data` as the snapshot of the service after it applied entry `index`, and discards the log up to there.
    /// The snapshot is on disk when this returns. A snapshot that is older than the server's own is ignored.
    ///
    /// # Panics
    ///
    /// If the service has not received the entry at `index` yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        let _ = (index, data);
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }

    /// Returns the size in bytes of Raft's files on disk, without the snapshot. In lab 3B your service may compare it
    /// with `max_raft_state` to decide when to take a snapshot. You need not change this function, and the tests do not
    /// call it.
    ///
    /// It also counts entries that the service has not received yet, which no snapshot can drop. If your service
    /// makes too many snapshots when it has a backlog, leave those entries out.
    pub fn state_bytes(&self) -> usize {
        self.disk.files().iter().filter(|(name, _)| name != "snapshot").map(|(_, bytes)| bytes).sum()
    }

    /// Handles a leader's InstallSnapshot RPC.
    pub(crate) fn answer_install_snapshot(&self, args: &InstallSnapshotArgs) -> InstallSnapshotReply {
        let _ = args;
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }
}
