//! Replicates the leader's log (§5.3), and sends snapshots to followers that are far behind (§7).
//!
//! The sender thread waits for a follower's reply before it sends more entries to that follower. Because the request or
//! the reply may be lost, the thread waits only until the next heartbeat is due. Each heartbeat carries the entries
//! that the follower is still missing.
//!
//! Elections are in `election.rs`.

use labsim::sync::Arc;
use labsim::time::Instant;
use labsim::{note, thread};

use crate::state::{Peer, Role, State};
use crate::types::{
    AppendEntriesArgs, AppendEntriesReply, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, Term,
};
use crate::{HEARTBEAT_INTERVAL, Raft};

/// A request from the leader to a follower: AppendEntries or InstallSnapshot.
#[derive(Debug)]
enum Message {
    Entries(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

/// A request that the leader has built and is about to send. It has the receiving peer, and a sequence number by which
/// its reply is recognized.
#[derive(Debug)]
struct Request {
    peer: usize,
    number: u64,
    message: Message,
}

impl State {
    /// Builds the requests that a leader has to send now. They go to followers that need a heartbeat (Leaders.1), and
    /// to followers that lack entries and from which no reply is awaited (Leaders.3).
    fn requests(&mut self) -> Vec<Request> {
        if self.role != Role::Leader {
            return Vec::new();
        }
        let (now, last) = (Instant::now(), self.log.last().index);
        let mut peers: Vec<usize> = self.others().collect();
        peers.retain(|peer| {
            let Peer { next, waits_for, due, .. } = self.peers[*peer];
            due <= now || (next <= last && waits_for.is_none())
        });
        peers.into_iter().map(|peer| self.request(peer, now)).collect()
    }

    /// Builds the next request to `peer`, and records it as sent.
    fn request(&mut self, peer: usize, now: Instant) -> Request {
        let (base, next) = (self.log.base(), self.peers[peer].next);
        let message = if next <= base.index {
            let data = self.snapshot.clone();
            Message::Snapshot(InstallSnapshotArgs { term: self.term, leader: self.me, last_included: base, data })
        } else {
            let term = self.log.term(next - 1).expect("nextIndex is at most one beyond the log");
            Message::Entries(AppendEntriesArgs {
                term: self.term,
                leader: self.me,
                prev: EntryId { term, index: next - 1 },
                entries: self.log.copy_from(next, self.settings.batch_entries.max(1)),
                leader_commit: self.commit_index,
            })
        };
        self.calls += 1;
        self.peers[peer].waits_for = Some(self.calls);
        self.peers[peer].due = now + HEARTBEAT_INTERVAL;
        Request { peer, number: self.calls, message }
    }

    /// Records that `peer` has stored the log up to `index`, and advances the commit index (Leaders.3).
    fn matched(&mut self, peer: usize, index: Index) -> bool {
        let peer = &mut self.peers[peer];
        peer.matched = peer.matched.max(index);
        peer.next = peer.next.max(peer.matched + 1);
        self.advance_commit();
        true
    }

    /// Moves a follower's next index back after it has refused an AppendEntries (Leaders.3). Skips all terms that the
    /// two logs cannot share (end of §5.3). Returns whether the index has moved.
    fn refused(&mut self, peer: usize, prev: EntryId, reply: &AppendEntriesReply) -> bool {
        if self.peers[peer].next != prev.index + 1 {
            return false; // The reply is stale: the next index has moved since the request.
        }
        let mut next = reply.retry_at;
        if reply.conflict != 0 {
            let common = self.log.last_up_to_term(prev.index, reply.conflict);
            let certain = self.log.term(common) == Some(reply.conflict);
            next = if certain { common + 1 } else { next.min(common + 1) };
        }
        let peer = &mut self.peers[peer];
        let next = next.min(prev.index).max(peer.matched + 1);
        std::mem::replace(&mut peer.next, next) != next
    }
}

impl Raft {
    /// Runs the sender thread, which waits until the leader has requests to send, and starts a thread for each.
    /// `Raft::start` cannot start those threads itself, because its caller may not be a thread of this node.
    pub(crate) fn send(self: &Arc<Self>) {
        loop {
            let mut state = self.state.lock();
            let requests = loop {
                if state.killed {
                    return;
                }
                let requests = state.requests();
                if !requests.is_empty() {
                    break requests;
                }
                self.changed.wait(&mut state);
            };
            drop(state);
            for request in requests {
                let raft = Arc::clone(self);
                thread::spawn(format!("append to S{}", request.peer), move || raft.exchange(request));
            }
        }
    }

    /// Sends one request to a follower, and handles its reply. If no reply comes, the next heartbeat tries again.
    fn exchange(&self, Request { peer, number, message }: Request) {
        let end = &self.ends[peer];
        match message {
            Message::Entries(args) => {
                let Ok(reply) = end.call::<_, AppendEntriesReply>("AppendEntries", &args) else { return };
                let reached = args.prev.index + args.entries.len() as Index;
                self.answered(peer, number, args.term, reply.term, |state| match reply.success {
                    true => state.matched(peer, reached),
                    false => state.refused(peer, args.prev, &reply),
                });
            }
            Message::Snapshot(args) => {
                let Ok(reply) = end.call::<_, InstallSnapshotReply>("InstallSnapshot", &args) else { return };
                let reached = args.last_included.index;
                self.answered(peer, number, args.term, reply.term, |state| state.matched(peer, reached));
            }
        }
    }

    /// Handles a follower's reply, and steps down if it has a higher term. If this server still leads the term
    /// `asked_in` of the request (StaleReply), it calls `learn` to update the follower's next and match index.
    fn answered(
        &self,
        peer: usize,
        number: u64,
        asked_in: Term,
        answered_in: Term,
        learn: impl FnOnce(&mut State) -> bool,
    ) {
        let mut state = self.state.lock();
        if state.killed {
            return;
        }
        state.see_term(answered_in);
        state.save();
        if state.role == Role::Leader && state.term == asked_in {
            let is_news = learn(&mut state);
            if is_news && state.peers[peer].waits_for == Some(number) {
                state.peers[peer].waits_for = None;
            }
            self.changed.notify_all();
        }
    }

    /// Handles an AppendEntries RPC (Figure 2). A leader of an earlier term is refused (AppendEntries.1). A candidate
    /// follows the leader of its own term (Candidates.3).
    pub(crate) fn append_entries(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let mut state = self.state.lock();
        let state = &mut *state;
        let refusal = |term| AppendEntriesReply { term, ..AppendEntriesReply::default() };
        if state.killed || args.term < state.term {
            return refusal(state.term);
        }
        state.see_term(args.term);
        state.follow();

        // AppendEntries.5: after a success, commit no further than the last entry of this request.
        let reply = match state.take_entries(&args) {
            Ok(()) => {
                let reaches = args.prev.index + args.entries.len() as Index;
                state.commit_index = state.commit_index.max(args.leader_commit.min(reaches));
                AppendEntriesReply { success: true, ..refusal(state.term) }
            }
            Err((retry_at, conflict)) => AppendEntriesReply { retry_at, conflict, ..refusal(state.term) },
        };
        state.save();
        state.reset_election_deadline();
        self.changed.notify_all();
        reply
    }

    /// InstallSnapshot RPC, receiver implementation (Figure 13). A leader of an earlier term is refused
    /// (InstallSnapshot.1). The snapshot comes in one piece, and replaces the old one (InstallSnapshot.5).
    pub(crate) fn install_snapshot(&self, args: InstallSnapshotArgs) -> InstallSnapshotReply {
        let mut state = self.state.lock();
        if state.killed || args.term < state.term {
            return InstallSnapshotReply { term: state.term };
        }
        state.see_term(args.term);
        state.follow();
        // A snapshot of entries that are committed here already would take the service back in time.
        if args.last_included.index > state.commit_index {
            note!("snapshot", "{} takes one up to {}", state.me, args.last_included.index);
            state.log.start_after(args.last_included);
            state.snapshot = args.data;
            state.commit_index = args.last_included.index;
            state.touch();
        }
        state.save();
        state.reset_election_deadline();
        self.changed.notify_all();
        InstallSnapshotReply { term: state.term }
    }
}

impl State {
    /// Stores the entries of an AppendEntries request. If the logs do not match, returns the index to retry from, and
    /// the conflicting term (0 if there is none).
    fn take_entries(&mut self, args: &AppendEntriesArgs) -> Result<(), (Index, Term)> {
        let (prev, base) = (args.prev, self.log.base().index);
        // AppendEntries.2: the log must have the entry at `prev`. The entries in the snapshot are
        // committed, so the leader has them too.
        if prev.index >= base {
            match self.log.term(prev.index) {
                Some(term) if term == prev.term => {}
                Some(term) => return Err((self.log.first_in_doubt(prev, self.commit_index), term)),
                None => return Err((self.log.last().index + 1, 0)),
            }
        }
        // AppendEntries.3, AppendEntries.4: cut the log at the first conflict, and append what is new.
        for (entry, index) in args.entries.iter().zip(prev.index + 1..) {
            if index <= base || self.log.term(index) == Some(entry.term) {
                continue;
            }
            if self.log.term(index).is_some() {
                self.log.truncate(index);
            }
            self.log.push(entry.clone());
            self.touch();
        }
        Ok(())
    }
}
