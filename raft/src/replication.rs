//! Replicates the leader's log entries to the followers (§5.3), and decides when they are committed (§5.4.2).
//!
//! Start reading at [`Raft::start`]: the leader appends a command to its log, the replicator sends each follower the
//! entries it is missing, the follower stores them and replies, and the leader commits what a majority has stored.
//!
//! See `election.rs` for how a server becomes the leader, and `apply.rs` for how committed entries are delivered.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Responder};
use labsim::time::Instant;

use crate::extensions::SnapshotChunk;
use crate::interface::StartError;
use crate::message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, ServerId, Term,
};
use crate::peer::Raft;
use crate::progress::{Due, Progress};
use crate::state::{Role, State};

/// A request from the leader to a follower.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Append(AppendEntriesArgs),
    Install(InstallSnapshotArgs),
    Chunk(SnapshotChunk),
}

/// The details of a sent request that a leader keeps in order to handle its reply.
#[derive(Clone, Copy)]
pub(crate) struct RequestInfo {
    pub(crate) to: ServerId,
    pub(crate) term: Term,
    pub(crate) at: Instant,
    pub(crate) read_round: u64,
}

impl Raft {
    /// Appends a command to the log if this server is the leader. Returns immediately with the index and term that the
    /// command will have *if* it is committed.
    ///
    /// The service knows that the command was committed when it receives an entry with this index and term. If the
    /// entry at this index has a different term, the command was lost. If the service instead receives a snapshot that
    /// covers this index, it must determine the outcome from its own state.
    ///
    /// The command may not be on disk yet when this returns.
    ///
    /// If the command is an encoded [`raft_config::Configuration`], it starts a membership change (§6).
    ///
    /// # Errors
    ///
    /// On error, the command was not appended, and this call will never cause it to be applied.
    ///
    /// - [`StartError::NotLeader`]: this server is not the leader or is transferring leadership, or the command is a
    ///   configuration that is not a valid change to the current membership.
    /// - [`StartError::Killed`]: this server was killed.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        self.with_state(|state| state.append_command(command))
    }

    /// Sends requests to the followers while this server is the leader: right after it is elected, when there are new
    /// entries, and when heartbeats are due. Returns when this server is killed.
    pub(crate) fn run_replicator(self: &Arc<Self>) {
        while let Some(requests) = self.wait_for_requests() {
            for (end, request, sent) in requests {
                self.send(&end, request, sent);
            }
            if self.extensions.check_quorum {
                self.with_state(State::step_down_without_quorum); // Extension
            }
        }
    }

    /// Waits until a request to some follower is due, and returns all due requests. Returns `None` if this server was
    /// killed.
    fn wait_for_requests(&self) -> Option<Vec<(ClientEnd, Request, RequestInfo)>> {
        let mut state = self.lock();
        while !state.killed {
            let at = Instant::now();
            let term = state.current_term;
            let read_round = state.read_round;
            // Record the planned wakeup time, so that `with_state` can wake this thread if a request is due sooner.
            state.sending_due = state.first_request_due();
            match state.sending_due {
                None => self.something_to_send.wait(&mut state),
                Some(moment) if moment > at => _ = self.something_to_send.wait_until(&mut state, moment),
                Some(_) => {
                    let requests = state.peers().into_iter().filter_map(|to| {
                        let request = state.next_request(to, at)?;
                        Some((self.end(&state, to), request, RequestInfo { to, term, at, read_round }))
                    });
                    let requests = requests.collect();
                    state.check_invariants();
                    return Some(requests);
                }
            }
        }
        None
    }

    /// Sends a request without waiting for the reply, which may take seconds. If no reply arrives, the request is
    /// retried with the next heartbeat.
    fn send(self: &Arc<Self>, end: &ClientEnd, request: Request, sent: RequestInfo) {
        let raft = Arc::clone(self);
        let peer = sent.to;
        match request {
            Request::Append(args) => {
                end.call_then(format_args!("append to {peer}"), "AppendEntries", args, move |args, reply| {
                    let Ok(reply) = reply else { return };
                    raft.on_reply(sent, |state| {
                        state.detect_lost_entries(sent, args, &reply); // Extension: handles damaged follower disks.
                        state.handle_append_reply(peer, args, &reply)
                    });
                });
            }
            Request::Install(args) => {
                end.call_then(format_args!("install on {peer}"), "InstallSnapshot", args, move |args, reply| {
                    let Ok(reply) = reply else { return };
                    raft.on_reply(sent, |state| state.handle_install_reply(peer, args, &reply));
                });
            }
            Request::Chunk(chunk) => raft.send_chunk(end, peer, chunk), // Extension
        }
    }

    /// Processes a follower's reply to the request `sent`, by running `handle` under the lock. If `handle` returns
    /// true, the follower's next or match index has moved, and the leader tries to advance its commit index.
    fn on_reply(&self, sent: RequestInfo, handle: impl FnOnce(&mut State) -> bool) {
        let concerns_reads = self.with_state(|state| {
            if handle(state) {
                state.advance_commit_by_majority();
            }
            state.note_reply(sent); // Extension: sets `heard_at`, and paces later requests.
            state.step_down_if_disk_hangs(sent.at); // Extension
            state.count_read_reply(sent.to, sent.term, sent.read_round) // §8
        });
        if concerns_reads {
            self.leadership_confirmed.notify_all();
        }
    }

    /// Handles an AppendEntries RPC, and replies once the entries and the term are on disk (Followers.1).
    pub(crate) fn answer_append_entries(&self, args: &AppendEntriesArgs, responder: Responder<AppendEntriesReply>) {
        self.persist_then(|state| state.handle_append_entries(args), |reply| responder.send(reply));
    }
}

impl State {
    /// Appends a client's command to the log if this server is the leader (first half of Leaders.2). The service does
    /// the second half, and replies to the client after it applies the command.
    pub(crate) fn append_command(&mut self, command: Bytes) -> Result<EntryId, StartError> {
        if self.killed {
            return Err(StartError::Killed);
        }
        if !self.is_leader() {
            return Err(StartError::NotLeader);
        }
        if self.is_transferring_leadership() || !self.may_append(&command) {
            return Err(StartError::NotLeader); // Extension, §6
        }
        Ok(self.append_own(command))
    }

    /// Appends `command` to this leader's log as an entry of the current term. The threads that save and replicate
    /// entries wake when the lock is released.
    pub(crate) fn append_own(&mut self, command: Bytes) -> EntryId {
        let id = self.log.append(Entry { term: self.current_term, command });
        self.unsaved.note_log(id.index);
        self.read_configurations(id.index); // §6
        id
    }

    /// Returns when the next request to any follower is due, or `None` if this server is not the leader.
    pub(crate) fn first_request_due(&self) -> Option<Instant> {
        let Role::Leader { progress } = &self.role else { return None };
        progress.values().map(|progress| progress.due_at(self)).min()
    }

    /// Returns true if the replicator thread must be woken because a request is due before its scheduled wakeup.
    pub(crate) fn is_sending_due_sooner(&self) -> bool {
        self.first_request_due().is_some_and(|due| self.sending_due.is_none_or(|known| due < known))
    }

    /// Returns the request to send to `peer` now, if one is due, and records it as sent.
    pub(crate) fn next_request(&mut self, peer: ServerId, now: Instant) -> Option<Request> {
        let Role::Leader { progress } = &self.role else { return None };
        // Work on a copy and write it back below, because building the request borrows the whole state.
        let mut progress = progress.get(&peer).filter(|progress| progress.due_at(self) <= now)?.clone();
        let request = match progress.what_is_due(self, now) {
            // Leaders.1: a heartbeat is an AppendEntries without entries.
            Due::Heartbeat => self.append_request(progress.next, &[]),
            // The first entry that the follower needs has been compacted, so send the snapshot (§7).
            Due::EntriesFrom(first) if first <= self.log.base().index => self.snapshot_request(&mut progress, now),
            // Leaders.3: send entries starting at the follower's next index.
            Due::EntriesFrom(first) => {
                let batch = self.log.batch_from(first, self.tuning.batch_entries, self.tuning.limits.batch_bytes);
                self.append_request(first, batch)
            }
        };
        progress.note_request(&request, self, now);
        *self.progress_if_current(peer, self.current_term)? = progress;
        Some(request)
    }

    /// Builds an AppendEntries request with `entries`, which begin at index `first`. If the entry before `first` is
    /// compacted, the snapshot's last entry serves as prevLogIndex and prevLogTerm. That happens only for heartbeats.
    fn append_request(&self, first: Index, entries: &[Entry]) -> Request {
        Request::Append(AppendEntriesArgs {
            term: self.current_term,
            leader: self.me,
            prev: self.log.id_at(first - 1).unwrap_or(self.log.base()),
            entries: entries.to_vec(),
            leader_commit: self.commit_index,
        })
    }

    /// Checks a leader's request against the log, and stores its entries (Figure 2, AppendEntries RPC, receiver
    /// implementation).
    pub(crate) fn handle_append_entries(&mut self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        self.observe_term(args.term); // AllServers.2

        // AppendEntries.1: reject a leader from an earlier term. The reply tells it the current term.
        if args.term < self.current_term {
            return AppendEntriesReply { term: self.current_term, success: false, retry_at: 0 };
        }
        self.follow(args.leader); // Candidates.3, Followers.2

        // AppendEntries.2: reject the new entries unless the log contains the entry that precedes them.
        if !self.log.contains(args.prev) {
            let retry_at = self.first_index_to_retry(args.prev.index);
            return AppendEntriesReply { term: self.current_term, success: false, retry_at };
        }

        // AppendEntries.3, AppendEntries.4: truncate the log only where it conflicts with the new entries. A delayed
        // request must not erase entries that a newer request has added.
        if let Some(first) = self.log.merge(args.prev.index, &args.entries) {
            assert!(first > self.commit_index, "{} replaces entry {first}, which is committed", self.me);
            self.unsaved.note_log(first);
            self.read_configurations(first); // §6
        }

        // AppendEntries.5: commit no further than the last entry of this request. Later entries in this log may be
        // from a deposed leader.
        let last_new = args.prev.index + args.entries.len() as Index;
        self.advance_commit(args.leader_commit.min(last_new));
        AppendEntriesReply { term: self.current_term, success: true, retry_at: 0 }
    }

    /// Returns the index from which the leader should retry after this follower rejects an AppendEntries whose
    /// prevLogIndex is `refused`. Skipping the whole conflicting term avoids one round trip per entry (end of §5.3).
    fn first_index_to_retry(&self, refused: Index) -> Index {
        let last = self.log.last().index;
        if refused > last { last + 1 } else { self.log.first_of_term_at(refused) }
    }

    /// Handles a follower's reply to the AppendEntries request `asked`. Returns true if its next or match index
    /// changed.
    pub(crate) fn handle_append_reply(
        &mut self,
        from: ServerId,
        asked: &AppendEntriesArgs,
        reply: &AppendEntriesReply,
    ) -> bool {
        self.observe_term(reply.term); // AllServers.2
        let Some(progress) = self.progress_if_current(from, asked.term) else { return false };

        // Leaders.3: on success, advance the next and match indexes. On rejection, move the next index back.
        if reply.success {
            progress.advance(asked.prev.index + asked.entries.len() as Index)
        } else {
            progress.back_up(asked.prev.index, reply.retry_at)
        }
    }

    /// Returns the leader's `Progress` for follower `from`, or `None` if the follower's reply is stale. `asked` is the
    /// term in which the request was sent.
    ///
    /// The lock was released while the request was in flight. The reply counts only if this server is still the leader
    /// in the same term (StaleReply).
    pub(crate) fn progress_if_current(&mut self, from: ServerId, asked: Term) -> Option<&mut Progress> {
        if asked != self.current_term {
            return None;
        }
        let Role::Leader { progress } = &mut self.role else { return None };
        progress.get_mut(&from)
    }

    /// Commits the entries that a majority has stored, provided that the last of them is from the current term.
    ///
    /// An entry from an earlier term can still be overwritten even if a majority has stored it (Figure 8), so it is
    /// committed only along with a later entry from the current term.
    pub(crate) fn advance_commit_by_majority(&mut self) {
        if !self.is_leader() {
            return;
        }
        let by_majority = self.majority_match_index();
        // Leaders.4.
        if self.log.term_at(by_majority) == Some(self.current_term) {
            self.advance_commit(by_majority);
        }
        self.advance_membership(); // §6
    }

    /// Returns the highest log index that this leader knows `server` has on disk. For a follower, this is its match
    /// index. For the leader itself, it is the index of the last synced entry.
    pub(crate) fn stored_on(&self, server: ServerId) -> Index {
        match &self.role {
            Role::Leader { progress } if server != self.me => progress.get(&server).map_or(0, |peer| peer.matched),
            _ => self.last_saved.index,
        }
    }

    /// Raises the commit index to `index`, and never lowers it. The applier thread wakes when the lock is released.
    pub(crate) fn advance_commit(&mut self, index: Index) {
        self.commit_index = self.commit_index.max(index);
    }
}

#[cfg(test)]
mod tests;
