//! Compacts the log with snapshots, as in §7 of the paper.

use bytes::Bytes;

use crate::event_loop::SentSnapshot;
use crate::message::{EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, ServerId};
use crate::state::State;

impl State {
    /// Durably replaces the log through `index` with the service's snapshot.
    pub(crate) fn take_snapshot(&mut self, index: Index, data: Bytes) {
        // The leader's snapshot may have been installed while the service was encoding its own.
        if index <= self.log().base().index {
            return;
        }
        assert!(index <= self.last_applied, "the service has not received entry {index} yet");
        let term = self.log().entry(index).term;
        self.storage.set_snapshot(EntryId { term, index }, data);
        self.storage.sync();
    }

    /// Handles a leader's InstallSnapshot RPC.
    pub(crate) fn answer_install_snapshot(&mut self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        // A snapshot that ends at or before the commit index adds nothing, and could roll the service back.
        if self.accept_leader(args.term) && args.last_included.index > self.commit_index {
            self.storage.set_snapshot(args.last_included, args.data);
            self.commit_index = args.last_included.index;
        }
        InstallSnapshotReply { term: self.term() }
    }

    /// Handles the reply to an InstallSnapshot. The commit index is unaffected, since it already covers the snapshot.
    pub(crate) fn handle_snapshot_reply(&mut self, peer: ServerId, sent: SentSnapshot, reply: &InstallSnapshotReply) {
        self.adopt_term(reply.term);
        if let Some(progress) = self.progress_in_term(peer, sent.term) {
            progress.record_accepted(sent.last);
        }
    }
}
