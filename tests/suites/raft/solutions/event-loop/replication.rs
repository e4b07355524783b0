//! Replicates and commits the log, as in §5.3 and §5.4.2 of the paper.

use bytes::Bytes;
use labsim::time::Instant;

use crate::event_loop::SentEntries;
use crate::interface::StartError;
use crate::message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, ServerId, Term,
};
use crate::progress::Progress;
use crate::state::{Role, State};

impl State {
    /// Appends a command to a leader's log. The next tick sends it.
    pub(crate) fn start(&mut self, command: Bytes) -> Result<EntryId, StartError> {
        if !self.is_leader() {
            return Err(StartError::NotLeader);
        }
        let entry = Entry { term: self.term(), command };
        self.storage.append(&[entry]);
        // The leader's own copy counts toward a majority, so it must be durable.
        self.storage.sync();
        // A leader without peers has no reply to wait for.
        self.advance_commit_index();
        Ok(self.log().last())
    }

    /// On a leader, sends a request to each follower that is due for a heartbeat or ready for more entries.
    pub(crate) fn replicate(&mut self, now: Instant) {
        let Role::Leader { followers } = &mut self.role else { return };
        let term = self.storage.term();
        let leader = self.me;
        let log = self.storage.log();
        for (&peer, progress) in followers {
            if !progress.needs_request(log.last().index, now) {
                continue;
            }
            if let Some(prev) = log.id_at(progress.next() - 1) {
                let missing = log.entries_after(prev.index);
                let entries: Vec<Entry> = missing.iter().take(self.settings.batch_entries).cloned().collect();
                progress.record_sent(prev.index + entries.len() as Index, now);
                let args = AppendEntriesArgs { term, leader, prev, entries, leader_commit: self.commit_index };
                self.network.append_entries(peer, args);
            } else {
                // The entries that the follower needs have been compacted.
                let last_included = log.base();
                let data = self.storage.snapshot().clone();
                progress.record_sent(last_included.index, now);
                self.network.install_snapshot(peer, InstallSnapshotArgs { term, leader, last_included, data });
            }
        }
    }

    /// Handles a leader's AppendEntries RPC.
    pub(crate) fn answer_append_entries(&mut self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        if !self.accept_leader(args.term) {
            return AppendEntriesReply { term: self.term(), success: false, retry_at: 0 };
        }
        if !self.log().agrees_with(args.prev) {
            let retry_at = self.log().retry_index(args.prev.index);
            return AppendEntriesReply { term: self.term(), success: false, retry_at };
        }
        self.merge_entries(args.prev.index, &args.entries);
        // Entries beyond this request may have come from another leader, so they cannot be committed yet.
        let last_new = args.prev.index + args.entries.len() as Index;
        self.commit_index = self.commit_index.max(args.leader_commit.min(last_new));
        AppendEntriesReply { term: self.term(), success: true, retry_at: 0 }
    }

    /// Stores the `entries` that follow `prev`. The log is truncated only at a conflict, because a delayed request must
    /// not remove entries that the leader has already counted.
    fn merge_entries(&mut self, prev: Index, entries: &[Entry]) {
        let ids = entries.iter().zip(prev + 1..).map(|(entry, index)| EntryId { term: entry.term, index });
        let known = ids.take_while(|&id| self.log().agrees_with(id)).count();
        if known < entries.len() {
            self.storage.truncate_after(prev + known as Index);
            self.storage.append(&entries[known..]);
        }
    }

    /// Handles the reply to an AppendEntries.
    pub(crate) fn handle_append_reply(&mut self, peer: ServerId, sent: SentEntries, reply: &AppendEntriesReply) {
        self.adopt_term(reply.term);
        let Some(progress) = self.progress_in_term(peer, sent.term) else { return };
        if reply.success {
            progress.record_accepted(sent.last);
            self.advance_commit_index();
        } else {
            progress.record_rejected(sent.prev, reply.retry_at);
        }
    }

    /// Returns the record of `peer` if this server is still the leader of `term`. A reply from an earlier term proves
    /// nothing, because another leader may have changed the follower's log since.
    pub(crate) fn progress_in_term(&mut self, peer: ServerId, term: Term) -> Option<&mut Progress> {
        match &mut self.role {
            Role::Leader { followers } if term == self.storage.term() => followers.get_mut(&peer),
            _ => None,
        }
    }

    /// On a leader, commits the entries that a majority has stored.
    fn advance_commit_index(&mut self) {
        let Role::Leader { followers } = &self.role else { return };
        let mut stored: Vec<Index> = followers.values().map(Progress::matched).collect();
        stored.push(self.log().last().index);
        stored.sort_unstable();
        let index = stored[stored.len() - self.network.majority()];
        // An entry from an earlier term can still be overwritten, even if a majority has it (Figure 8).
        if self.log().contains(EntryId { term: self.term(), index }) {
            self.commit_index = self.commit_index.max(index);
        }
    }
}
