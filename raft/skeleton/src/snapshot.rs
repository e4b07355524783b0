//! Log compaction: §7 of the paper, lab 2D.

use bytes::Bytes;

use crate::message::{Index, InstallSnapshotArgs, InstallSnapshotReply};
use crate::peer::Raft;

impl Raft {
    /// The service has written its state into `data`, after it has applied the entry at `index`: the log can
    /// forget the entries up to there. The snapshot is on disk when this returns. An older one than the
    /// server's own is ignored.
    ///
    /// # Panics
    ///
    /// If the service has not received the entry at `index` yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        let _ = (index, data);
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }

    /// The size of Raft's state: the bytes of its files without the snapshot. In part 3B your service may compare
    /// this size with `max_raft_state`. It works as it is, and the tests do not call it.
    ///
    /// It also counts entries that the service has not received yet, which no snapshot can drop. If your service
    /// makes too many snapshots when it has a backlog, leave those entries out.
    pub fn state_bytes(&self) -> usize {
        self.disk.files().iter().filter(|(name, _)| name != "snapshot").map(|(_, bytes)| bytes).sum()
    }

    /// Answers a leader.
    pub(crate) fn answer_install_snapshot(&self, args: &InstallSnapshotArgs) -> InstallSnapshotReply {
        let _ = args;
        panic!("2D: not implemented yet: raft/docs/2d.md")
    }
}
