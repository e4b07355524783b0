//! Log compaction (§7): the service writes down its state, and the log forgets
//! how it got there.
//!
//! A follower that lacks entries which the leader has forgotten is sent the
//! leader's snapshot instead (`transfer.rs`). A large one is written to the disk before the lock is
//! taken, so entries go on meanwhile.
//!
//! Boundary: InstallSnapshot. Does not look into a snapshot.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::Responder;
use labsim::disk::Staged;
use labsim::thread;
use labsim::time::Instant;
use raft_config::Configuration;

use crate::message::{Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, ServerId};
use crate::peer::Raft;
use crate::progress::{Progress, RESENT_BYTES_MAX};
use crate::replication::Request;
use crate::state::{Role, State};
use crate::transfer::Piece;

/// What a service wrote of itself.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) data: Bytes,
    /// The same bytes, if they wait on the disk to become the snapshot's file.
    pub(crate) staged: Option<Staged>,
}

impl From<Bytes> for Snapshot {
    fn from(data: Bytes) -> Self {
        Self { data, staged: None }
    }
}

/// What a snapshot has replaced. To free it takes long, so that is done with the lock open.
type Replaced = (Vec<Entry>, Snapshot);

impl Raft {
    /// The service has written down its state as of the entry at `index`, the
    /// effect of that entry included. Entries up to there are forgotten. When this
    /// returns, it is on disk.
    ///
    /// An older snapshot than one that is known is ignored, and so are
    /// [a few](raft_config::Limits::snapshots_skipped) while a follower catches up.
    ///
    /// # Panics
    ///
    /// If the entry at `index` was not handed out to the service yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        if self.with_state(|state| state.skips_snapshot(index)) {
            return;
        }
        let snapshot = self.stage(data);
        self.promise(|state| state.take_snapshot(index, snapshot));
    }

    /// The bytes that the log takes on disk, from the snapshot up to the entry that the service is at. A service
    /// compares this size with its limit after each command, and may hold its own lock meanwhile.
    ///
    /// Later entries do not count, since no snapshot can drop them yet. Otherwise a service with a backlog would
    /// stay above its limit, and make a snapshot after every command.
    pub fn state_bytes(&self) -> usize {
        let (received, state) = (self.delivery.received(), self.lock());
        state.journal.len_up_to(received).saturating_sub(state.journal.len_up_to(state.log.base().index))
    }

    fn stage(&self, data: Bytes) -> Snapshot {
        Snapshot { staged: Some(self.disk.stage(&[&data])), data }
    }

    /// Answers a leader (Followers.1). What is in the answer is a promise.
    pub(crate) fn answer_install_snapshot(
        self: &Arc<Self>,
        args: InstallSnapshotArgs,
        responder: Responder<InstallSnapshotReply>,
    ) {
        let answer = |reply| responder.send(reply);
        if !args.data.is_empty() {
            let snapshot = args.data.clone().into();
            return self.promise_then(|state| state.handle_install_snapshot(&args, snapshot, None), answer);
        }
        // It has come in pieces. Without them there is no answer, since any would say that it is installed.
        self.with_state(|state| state.observe_term(args.term)); // AllServers.2
        let Some((data, configuration)) = self.gathered.lock().take(&args) else { return };
        let raft = Arc::clone(self);
        thread::spawn("install", move || {
            let snapshot = raft.stage(data);
            raft.promise_then(|state| state.handle_install_snapshot(&args, snapshot, configuration), answer);
        });
    }
}

impl State {
    /// True if the entries up to `index` stay for a follower that still needs them. Else it could get one snapshot
    /// after the other, each outdated when it has arrived.
    fn skips_snapshot(&mut self, index: Index) -> bool {
        let needs = |peer: &Progress| peer.first_unsent() <= index && !self.is_away(peer.heard_at, Instant::now());
        let skips = self.snapshots_skipped < self.limits.snapshots_skipped
            && matches!(&self.role, Role::Leader { progress } if progress.values().any(needs));
        self.snapshots_skipped = if skips { self.snapshots_skipped + 1 } else { 0 };
        skips
    }

    /// Replaces the log up to `index` by what the service made of it.
    pub(crate) fn take_snapshot(&mut self, index: Index, snapshot: Snapshot) -> Option<Replaced> {
        let Self { me, last_applied, .. } = self;
        assert!(index <= *last_applied, "{me} has a snapshot up to {index}, and has applied {last_applied}");
        if index <= self.log.base().index {
            return None;
        }
        let last_included = self.log.id_at(index).expect("what was applied after the snapshot is in the log");
        Some(self.replace_prefix(last_included, snapshot))
    }

    /// What is due to a follower that needs the snapshot: the next part of it, or a heartbeat that asks whether it is
    /// installed.
    pub(crate) fn request_of_transfer(&self, progress: &mut Progress, now: Instant) -> Request {
        progress.give_up();
        let is_away = self.is_away(progress.heard_at, now);
        progress.transfer.take_if(|transfer| transfer.goes_whole(RESENT_BYTES_MAX.min(self.limits.piece_bytes)));
        let transfer = progress.transfer.get_or_insert_with(|| self.new_transfer());
        transfer.renew(self.new_transfer(), is_away);
        if transfer.is_due() {
            transfer.next_request(self.current_term, self.me, self.limits.piece_bytes, now)
        } else {
            self.append_request(transfer.last_included, &[])
        }
    }

    /// InstallSnapshot RPC, receiver implementation (Figure 13).
    pub(crate) fn handle_install_snapshot(
        &mut self,
        args: &InstallSnapshotArgs,
        snapshot: Snapshot,
        configuration: Option<Configuration>,
    ) -> InstallSnapshotReply {
        self.observe_term(args.term); // AllServers.2

        // InstallSnapshot.1: a leader of a term that is over learns so.
        if args.term < self.current_term {
            return InstallSnapshotReply { term: self.current_term };
        }
        self.follow(args.leader); // Candidates.3, Followers.2

        // Not in Figure 13: a snapshot of nothing but what is known to be committed
        // here is dropped. The service must not go back in time.
        if args.last_included.index > self.commit_index {
            self.replace_prefix(args.last_included, snapshot);
            self.restore_configurations(configuration); // Membership.7
            // InstallSnapshot.8: the service is reset. The figure stops before that
            // if entries follow, for the service could apply those that led here.
            // They are dropped, so it takes the snapshot in either case. There is
            // one applier, and it sees that it is behind the log's base: what it
            // tells of commands and of snapshots is in order.
            self.advance_commit(args.last_included.index);
        }
        InstallSnapshotReply { term: self.current_term }
    }

    fn replace_prefix(&mut self, last_included: EntryId, snapshot: Snapshot) -> Replaced {
        // InstallSnapshot.6, InstallSnapshot.7: entries that follow it stay, if the
        // log has the one that it ends with; otherwise none does.
        let entries = self.log.compact(last_included);
        self.unsaved.snapshot = true;
        (entries, std::mem::replace(&mut self.snapshot, snapshot)) // InstallSnapshot.5: the one before is discarded.
    }

    pub(crate) fn handle_piece_reply(&mut self, from: ServerId, asked: &Piece, received: usize) {
        if let Some(Progress { transfer: Some(transfer), .. }) = self.progress_if_current(from, asked.term) {
            transfer.handle_reply(asked, received);
        }
    }

    /// Learns from an answer to a snapshot, and returns whether there was
    /// something to learn.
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

    /// InstallSnapshot.1, .5, .6, .7 on a log with entries of terms 1, 1, 2, 2, of
    /// which the first is committed and applied.
    #[test]
    fn the_receivers_rules_2d() {
        // term, last -> base, last entry, commit
        let rows = [
            (2, (2, 3), (0, 0), (2, 4), 1), // A term that is over.
            (3, (1, 1), (0, 0), (2, 4), 1), // Nothing new.
            (3, (1, 2), (1, 2), (2, 4), 2), // Entries that follow it stay.
            (3, (2, 4), (2, 4), (2, 4), 4),
            (3, (3, 3), (3, 3), (3, 3), 3), // Another entry is there: nothing stays.
            (3, (3, 9), (3, 9), (3, 9), 9),
        ];
        for (term, last, base_after, last_after, commit_after) in rows {
            let mut state = server(3, None);
            state.log.merge(0, &entries_of(&[1, 1, 2, 2]));
            (state.commit_index, state.last_applied) = (1, 1);
            let before = state.election_deadline;
            assert_eq!(state.handle_install_snapshot(&install(term, last), Bytes::new().into(), None).term, 3);
            let (base, end) = (state.log.base(), state.log.last());
            assert_eq!(((base.term, base.index), (end.term, end.index)), (base_after, last_after), "{last:?}");
            assert_eq!(state.commit_index, commit_after, "{last:?}");
            assert_eq!(state.unsaved.snapshot, base_after != (0, 0), "{last:?}");
            assert_eq!(state.election_deadline != before, term == 3, "{last:?}: the leader was heard");
            state.check_invariants();

            // InstallSnapshot.8: the service is told, and told in order.
            let told: Vec<Index> = state.take_unapplied().iter().map(ApplyMsg::index).collect();
            let is_news = commit_after > 1;
            assert_eq!(told, if is_news { vec![commit_after] } else { vec![] }, "{last:?}");
        }
    }

    #[test]
    fn a_few_snapshots_wait_for_a_follower_2d() {
        let mut leader = leader_of(3, &[1, 1, 1, 1]);
        leader.timeouts.election.end *= 1000;
        leader.limits.snapshots_skipped = 2;
        stored(&mut leader, A, 2);
        assert_eq!([2, 3, 4, 4].map(|index| leader.skips_snapshot(index)), [false, true, true, false]);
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

    /// StaleReply: the follower refused it in a later term. That this server leads
    /// that term by now does not make it an answer.
    #[test]
    fn a_late_answer_to_a_snapshot_moves_nothing_2d() {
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

    /// AllServers.2: also where a snapshot brings the term, or its answer.
    #[test]
    fn a_snapshot_of_a_higher_term_deposes_2d() {
        let mut leader = leader_of(3, &[1]);
        leader.handle_install_snapshot(&install(9, (1, 1)), Bytes::new().into(), None);
        assert_eq!((leader.is_leader(), leader.current_term), (false, 9));
        let mut leader = leader_of(3, &[1]);
        let asked = install(leader.current_term, (1, 1));
        leader.handle_install_reply(A, &asked, &InstallSnapshotReply { term: 9 });
        assert_eq!((leader.is_leader(), leader.current_term), (false, 9));
    }

    /// A follower that is behind the base gets the snapshot, and its answer moves
    /// both indexes; one that is not gets entries.
    #[test]
    fn the_snapshot_is_for_those_who_lack_what_is_in_it_2d() {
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
                Request::Piece(piece) => panic!("it fits in one message: {piece:?}"),
                Request::Append(asked) => {
                    assert!(next >= 3, "next {next}");
                    assert_eq!((asked.prev.index, asked.entries.len()), (next - 1, 5 - next as usize));
                }
            }
        }
    }
}
