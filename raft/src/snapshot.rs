//! Compacts the log, by replacing a prefix of it with a snapshot of the service's state (§7, Figure 13).
//!
//! If a follower needs entries that the leader has already discarded, the leader sends its snapshot instead.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::Responder;
use labsim::disk::Staged;
use labsim::time::Instant;

use crate::extensions::SnapshotData;
use crate::membership::SnapshotConfiguration;
use crate::message::{Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, ServerId};
use crate::peer::Raft;
use crate::progress::Progress;
use crate::replication::Request;
use crate::state::State;

/// A snapshot of the service's state, as the service encoded it.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) data: Bytes,
    /// A copy of `data` that is already written to the disk, if there is one. Saving the snapshot then only has to swap
    /// that copy in as the snapshot file.
    pub(crate) staged: Option<Staged>,
}

impl From<Bytes> for Snapshot {
    fn from(data: Bytes) -> Self {
        Self { data, staged: None }
    }
}

/// The entries and the snapshot that a new snapshot has replaced. Freeing them can be slow, so they are dropped after
/// the lock is released.
type Garbage = (Vec<Entry>, Snapshot);

impl Raft {
    /// Replaces the log up to and including `index` with `data`, the service's snapshot of its state at that index. The
    /// snapshot is on disk when this returns.
    ///
    /// A snapshot is ignored if this server has a newer one. A leader may also ignore
    /// [a few snapshots](raft_config::Limits::snapshots_skipped) while a follower catches up.
    ///
    /// # Panics
    ///
    /// Panics if the entry at `index` has not been sent to the service yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        if self.with_state(|state| state.skips_snapshot(index)) {
            return; // Extension
        }
        let snapshot = self.stage(data);
        self.persist(|state| state.take_snapshot(index, snapshot));
    }

    /// Returns the size on disk of the log entries that the service has received since the last snapshot. A service
    /// compares it with its snapshot limit after each command, and may hold its own lock during the call.
    ///
    /// Entries that the service has not received are excluded, since a snapshot cannot discard them yet. If they were
    /// counted, a service with a backlog would stay above its limit and take a snapshot after every command.
    pub fn state_bytes(&self) -> usize {
        let received = self.backlog.last_received();
        let state = self.lock();
        state.log_file.len_up_to(received).saturating_sub(state.log_file.len_up_to(state.log.base().index))
    }

    /// Writes a snapshot's bytes to the disk in advance and without the lock, so that a large snapshot does not block
    /// the log.
    pub(crate) fn stage(&self, data: Bytes) -> Snapshot {
        Snapshot { staged: Some(self.disk.stage(&[&data])), data }
    }

    /// Handles an InstallSnapshot RPC, and replies once the snapshot and the term are on disk (Followers.1).
    pub(crate) fn answer_install_snapshot(
        self: &Arc<Self>,
        args: InstallSnapshotArgs,
        responder: Responder<InstallSnapshotReply>,
    ) {
        match SnapshotData::of(&args) {
            SnapshotData::Inline(data) => self.persist_then(
                |state| state.handle_install_snapshot(&args, data.into(), SnapshotConfiguration::Initial),
                |reply| responder.send(reply),
            ),
            SnapshotData::SentInChunks => self.install_from_chunks(args, responder), // Extension
        }
    }
}

impl State {
    /// Replaces the log up to `index` with the service's snapshot.
    pub(crate) fn take_snapshot(&mut self, index: Index, snapshot: Snapshot) -> Option<Garbage> {
        let Self { me, last_applied, .. } = self;
        assert!(index <= *last_applied, "{me} took a snapshot at {index} but only applied up to {last_applied}");
        if index <= self.log.base().index {
            return None;
        }
        let last_included = self.log.id_at(index).expect("what was applied after the snapshot is in the log");
        Some(self.replace_prefix(last_included, snapshot))
    }

    /// Builds the request that sends the snapshot, or its next chunk, to a follower (Figure 13).
    pub(crate) fn snapshot_request(&self, progress: &mut Progress, now: Instant) -> Request {
        let last_included = self.log.base();
        let data = self.snapshot.data.clone();
        let args = InstallSnapshotArgs { term: self.current_term, leader: self.me, last_included, data };
        // Extension: a large snapshot is sent in chunks.
        self.chunk_request(&args, progress, now).unwrap_or(Request::Install(args))
    }

    /// Installs a leader's snapshot unless it is outdated (Figure 13, InstallSnapshot RPC, receiver implementation).
    pub(crate) fn handle_install_snapshot(
        &mut self,
        args: &InstallSnapshotArgs,
        snapshot: Snapshot,
        configuration: SnapshotConfiguration,
    ) -> InstallSnapshotReply {
        self.observe_term(args.term); // AllServers.2

        // InstallSnapshot.1: reject a leader from an earlier term. The reply tells it the current term.
        if args.term < self.current_term {
            return InstallSnapshotReply { term: self.current_term };
        }
        self.follow(args.leader); // Candidates.3, Followers.2

        // Not in Figure 13: ignore a snapshot that does not extend past the commit index. Installing it could roll back
        // the service's state.
        if args.last_included.index > self.commit_index {
            self.replace_prefix(args.last_included, snapshot);
            self.restore_configurations(configuration); // §6, Membership.7
            // InstallSnapshot.8: the applier will notice that `last_applied` is behind the log's base and deliver the
            // snapshot, in order with the commands. Figure 13 skips this step if the log contains the snapshot's last
            // entry, since the service could apply the entries instead. This implementation discards those entries, so
            // it always delivers the snapshot.
            self.advance_commit(args.last_included.index);
        }
        InstallSnapshotReply { term: self.current_term }
    }

    /// Replaces the log up to `last_included` with `snapshot`. Returns the discarded entries and the old snapshot.
    fn replace_prefix(&mut self, last_included: EntryId, snapshot: Snapshot) -> Garbage {
        // InstallSnapshot.6, InstallSnapshot.7: if the log contains the snapshot's last entry, keep the entries that
        // follow it. Otherwise, discard the entire log.
        let entries = self.log.compact(last_included);
        self.unsaved.snapshot = true;
        (entries, std::mem::replace(&mut self.snapshot, snapshot)) // InstallSnapshot.5: the old snapshot is discarded.
    }

    /// Handles a follower's reply to the InstallSnapshot request `asked`. Returns true if its match index advanced.
    pub(crate) fn handle_install_reply(
        &mut self,
        from: ServerId,
        asked: &InstallSnapshotArgs,
        reply: &InstallSnapshotReply,
    ) -> bool {
        self.observe_term(reply.term); // AllServers.2
        let progress = self.progress_if_current(from, asked.term);
        progress.is_some_and(|progress| progress.advance(asked.last_included.index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interface::ApplyMsg;
    use crate::message::Term;
    use crate::testing::entries_of;
    use crate::testing::{A, leader_of, server, stored};

    fn install(term: Term, last: (Term, Index)) -> InstallSnapshotArgs {
        let last_included = EntryId { term: last.0, index: last.1 };
        InstallSnapshotArgs { term, leader: A, last_included, data: Bytes::from(vec![9]) }
    }

    /// A follower ignores an outdated snapshot and installs a newer one. It keeps its later entries only if its log has
    /// the snapshot's last entry (InstallSnapshot.1, .5, .6, .7).
    #[test]
    fn the_receivers_rules_2d() {
        // Columns: request's term and last included entry -> resulting base, last entry and commit index.
        let rows = [
            (2, (2, 3), (0, 0), (2, 4), 1), // The request's term is stale.
            (3, (1, 1), (0, 0), (2, 4), 1), // The snapshot does not extend past this server's commit index.
            (3, (1, 2), (1, 2), (2, 4), 2), // The entries after the snapshot are kept.
            (3, (2, 4), (2, 4), (2, 4), 4),
            (3, (3, 3), (3, 3), (3, 3), 3), // The log conflicts with the snapshot and is discarded.
            (3, (3, 9), (3, 9), (3, 9), 9),
        ];
        for (term, last, base_after, last_after, commit_after) in rows {
            let mut state = server(3, None);
            state.log.merge(0, &entries_of(&[1, 1, 2, 2]));
            (state.commit_index, state.last_applied) = (1, 1);
            let before = state.election_deadline;
            assert_eq!(
                state
                    .handle_install_snapshot(&install(term, last), Bytes::new().into(), SnapshotConfiguration::Initial)
                    .term,
                3
            );
            let (base, end) = (state.log.base(), state.log.last());
            assert_eq!(((base.term, base.index), (end.term, end.index)), (base_after, last_after), "{last:?}");
            assert_eq!(state.commit_index, commit_after, "{last:?}");
            assert_eq!(state.unsaved.snapshot, base_after != (0, 0), "{last:?}");
            assert_eq!(state.election_deadline != before, term == 3, "{last:?}: the leader was heard");
            state.check_invariants();

            // InstallSnapshot.8: the service receives the snapshot only if it advances the service's state.
            let delivered: Vec<Index> = state.take_unapplied().iter().map(ApplyMsg::index).collect();
            let is_news = commit_after > 1;
            assert_eq!(delivered, if is_news { vec![commit_after] } else { vec![] }, "{last:?}");
        }
    }

    #[test]
    fn an_older_snapshot_changes_nothing_2d() {
        let mut state = server(3, None);
        state.log.merge(0, &entries_of(&[1, 1, 2, 2]));
        (state.commit_index, state.last_applied) = (4, 4);
        state.take_snapshot(3, Bytes::from(vec![3]).into());
        let after = (state.log.clone(), state.snapshot.data.clone());
        state.unsaved.snapshot = false;
        for older in [1, 3] {
            state.take_snapshot(older, Bytes::from(vec![1]).into());
            assert_eq!((&state.log, &state.snapshot.data), (&after.0, &after.1));
            assert!(!state.unsaved.snapshot);
        }
    }

    /// A leader ignores the reply to an InstallSnapshot that it sent in an earlier term, even if the reply carries its
    /// current term (StaleReply).
    #[test]
    fn a_stale_snapshot_reply_is_ignored_2d() {
        let mut leader = leader_of(3, &[1, 1, 1, 1]);
        (leader.commit_index, leader.last_applied) = (4, 4);
        leader.take_snapshot(4, Bytes::from(vec![4]).into());
        let before = stored(&mut leader, A, 0);
        let asked = install(leader.current_term - 1, (1, 4));
        let reply = InstallSnapshotReply { term: leader.current_term };
        assert!(!leader.handle_install_reply(A, &asked, &reply));
        let crate::state::Role::Leader { progress } = &leader.role else { panic!("it leads") };
        assert_eq!(progress[&A], before);
    }

    /// A leader steps down when an InstallSnapshot request or reply carries a higher term (AllServers.2).
    #[test]
    fn a_snapshot_message_with_a_higher_term_deposes_the_leader_2d() {
        let mut leader = leader_of(3, &[1]);
        leader.handle_install_snapshot(&install(9, (1, 1)), Bytes::new().into(), SnapshotConfiguration::Initial);
        assert_eq!((leader.is_leader(), leader.current_term), (false, 9));
        let mut leader = leader_of(3, &[1]);
        let asked = install(leader.current_term, (1, 1));
        leader.handle_install_reply(A, &asked, &InstallSnapshotReply { term: 9 });
        assert_eq!((leader.is_leader(), leader.current_term), (false, 9));
    }

    /// A leader sends its snapshot only to a follower that needs compacted entries, and the reply advances that
    /// follower's indexes. Other followers get entries.
    #[test]
    fn the_snapshot_is_sent_only_to_followers_that_need_it_2d() {
        for next in 1..=5 {
            let mut leader = leader_of(3, &[1, 1, 1, 1]);
            (leader.commit_index, leader.last_applied) = (4, 4);
            leader.take_snapshot(2, Bytes::from(vec![2]).into());
            stored(&mut leader, A, next - 1);
            let Some(request) = leader.next_request(A, Instant::now()) else { panic!("the first is due at once") };
            match request {
                Request::Install(asked) => {
                    assert!(next <= 2, "next {next}");
                    assert_eq!((asked.last_included.index, &asked.data[..]), (2, &[2][..]));
                    let reply = InstallSnapshotReply { term: leader.current_term };
                    assert!(leader.handle_install_reply(A, &asked, &reply));
                    assert!(!leader.handle_install_reply(A, &asked, &reply), "it says nothing new");
                }
                Request::Chunk(chunk) => panic!("it fits in one message: {chunk:?}"),
                Request::Append(asked) => {
                    assert!(next >= 3, "next {next}");
                    assert_eq!((asked.prev.index, asked.entries.len()), (next - 1, 5 - next as usize));
                }
            }
        }
    }
}
