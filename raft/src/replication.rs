//! How entries get from the leader's log into everybody's (§5.3), and when they
//! are committed (§5.4.2).
//!
//! Read from [`Raft::start`] on: a command is appended to the leader's log; the
//! replicator sends each peer what it lacks; the peer stores it; its
//! answer is judged, and what a majority has is committed.
//!
//! Boundary: AppendEntries. How a server came to lead is in `election.rs`; what
//! becomes of committed entries, in `apply.rs`.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Responder};
use labsim::time::Instant;

use crate::interface::StartError;
use crate::message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, ServerId, Term,
};
use crate::peer::Raft;
use crate::progress::{Batch, Progress};
use crate::state::{Role, State};
use crate::transfer::Piece;

/// What a follower is sent.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Append(AppendEntriesArgs),
    Install(InstallSnapshotArgs),
    Piece(Piece),
}

/// What a leader remembers of a request until it is answered.
#[derive(Clone, Copy)]
struct Sent {
    to: ServerId,
    term: Term,
    at: Instant,
    /// The round of reads that it belongs to.
    round: u64,
}

impl Raft {
    /// Appends a command to the log, if this server leads. Returns at once where the
    /// command will be *if* it is committed.
    ///
    /// It is committed when a service is told of this index with this term. Another
    /// term at this index means that it is lost. After a snapshot beyond this index
    /// only the service's own state can tell.
    ///
    /// It need not be on any disk when this returns: nothing was promised yet.
    ///
    /// A [`raft_config::Configuration`] begins a change of members (§6). One that does not fit
    /// the present members is refused as if this server did not lead.
    ///
    /// # Errors
    ///
    /// [`StartError::NotLeader`] and [`StartError::Killed`]: it was not taken,
    /// and will never be applied because of this call.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        self.with_state(|state| state.append_command(command))
    }

    /// Sends to the peers for as long as this server leads: at once when it is
    /// elected, when there is something new, and when idle for too long. Ends
    /// when this server is killed.
    pub(crate) fn run_replicator(self: &Arc<Self>) {
        while let Some(requests) = self.next_requests() {
            for (end, request, sent) in requests {
                self.send(&end, request, sent);
            }
        }
    }

    /// Waits until there is something to send. None if this server was killed.
    fn next_requests(&self) -> Option<Vec<(ClientEnd, Request, Sent)>> {
        let mut state = self.lock();
        while !state.killed {
            let (at, term, round) = (Instant::now(), state.current_term, state.read_round);
            state.sending_due = state.first_request_due();
            match state.sending_due {
                None => self.something_to_send.wait(&mut state),
                Some(moment) if moment > at => _ = self.something_to_send.wait_until(&mut state, moment),
                Some(_) => {
                    let requests = state.peers().into_iter().filter_map(|to| {
                        let request = state.next_request(to, at)?;
                        Some((self.end(&state, to), request, Sent { to, term, at, round }))
                    });
                    let requests = requests.collect();
                    state.check_invariants();
                    return Some(requests);
                }
            }
        }
        None
    }

    /// Does not wait for the answer, which may take seconds. A request without one is made up for by a heartbeat.
    fn send(self: &Arc<Self>, end: &ClientEnd, request: Request, sent: Sent) {
        let (raft, peer) = (Arc::clone(self), sent.to);
        match request {
            Request::Append(args) => {
                end.call_then(format_args!("append to {peer}"), "AppendEntries", args, move |args, reply| {
                    let Ok(reply @ AppendEntriesReply { success, .. }) = reply else { return };
                    raft.judge(sent, |state| {
                        state.notice_loss(peer, sent.term, sent.at, (!success).then_some(args.prev.index));
                        state.handle_append_reply(peer, args, &reply)
                    });
                });
            }
            Request::Install(args) => {
                end.call_then(format_args!("install on {peer}"), "InstallSnapshot", args, move |args, reply| {
                    let Ok(reply) = reply else { return };
                    raft.judge(sent, |state| state.handle_install_reply(peer, args, &reply));
                });
            }
            Request::Piece(piece) => {
                end.call_then(format_args!("piece to {peer}"), "SnapshotPiece", piece, move |piece, reply| {
                    let Ok(Some(received)) = reply else { return };
                    raft.with_state(|state| state.handle_piece_reply(peer, piece, received));
                });
            }
        }
    }

    /// Judges an answer. `body` says whether it has moved what is known of that peer's log.
    fn judge(&self, sent: Sent, body: impl FnOnce(&mut State) -> bool) {
        let is_heard = self.with_state(|state| {
            if body(state) {
                state.advance_commit_by_majority();
            }
            let heartbeat = state.timeouts.heartbeat;
            if let Some(progress) = state.progress_if_current(sent.to, sent.term) {
                progress.hear(sent.at, Instant::now(), heartbeat);
            }
            state.step_down_without_disk(sent.at);
            state.hear_round(sent.to, sent.term, sent.round)
        });
        if is_heard {
            self.leadership_confirmed.notify_all(); // Each read knows its own round.
        }
    }

    /// Answers a leader (Followers.1). What is in the answer is a promise.
    pub(crate) fn answer_append_entries(&self, args: &AppendEntriesArgs, responder: Responder<AppendEntriesReply>) {
        self.promise_then(|state| state.handle_append_entries(args), |reply| responder.send(reply));
    }
}

impl State {
    /// Leaders.2, its first half: a command from a client is appended. It is
    /// answered when the service has applied it, which is the service's part.
    pub(crate) fn append_command(&mut self, command: Bytes) -> Result<EntryId, StartError> {
        if self.killed {
            return Err(StartError::Killed);
        }
        if !self.is_leader() || !self.may_append(&command) {
            return Err(StartError::NotLeader);
        }
        Ok(self.append_own(command))
    }

    /// A leader adds an entry of its term.
    pub(crate) fn append_own(&mut self, command: Bytes) -> EntryId {
        let id = self.log.append(Entry { term: self.current_term, command });
        self.unsaved.note_log(id.index);
        self.read_configurations(id.index);
        id
    }

    /// When something is to be sent next. None while this server does not lead.
    pub(crate) fn first_request_due(&self) -> Option<Instant> {
        let Role::Leader { progress } = &self.role else { return None };
        progress.values().map(|progress| progress.due(self)).min()
    }

    /// True if the replicator would wake too late.
    pub(crate) fn is_sending_due_sooner(&self) -> bool {
        self.first_request_due().is_some_and(|due| self.sending_due.is_none_or(|known| due < known))
    }

    /// What is due to `peer` now. It counts as sent.
    pub(crate) fn next_request(&mut self, peer: ServerId, now: Instant) -> Option<Request> {
        let Role::Leader { progress } = &self.role else { return None };
        let mut progress = progress.get(&peer).filter(|progress| progress.due(self) <= now)?.clone();
        let was_idle = progress.in_flight.is_empty();
        let request = self.request_for(&mut progress, now);
        if !matches!(request, Request::Piece(_)) {
            progress.asked_round = self.read_round;
            if was_idle || now >= progress.heartbeat_due || progress.transfer.is_some() {
                progress.heartbeat_due = now + self.timeouts.heartbeat; // Leaders.1: repeated when idle.
            }
        }
        *self.progress_if_current(peer, self.current_term)? = progress;
        Some(request)
    }

    /// The entries that a follower lacks, or the snapshot if the first of them are only in there (§7), or else a
    /// heartbeat.
    fn request_for(&self, progress: &mut Progress, now: Instant) -> Request {
        if now >= progress.heartbeat_due && !progress.has_much_in_flight() {
            progress.give_up();
        }
        let (base, end) = (self.log.base(), self.log.last().index);
        let has_entries = progress.entries_due(end, self.limits.window).is_some_and(|due| due <= now);
        let next = if has_entries { progress.first_unsent() } else { progress.next };
        if progress.transfer.is_some() || has_entries && next <= base.index {
            return self.request_of_transfer(progress, now);
        }
        let prev = self.log.id_at(next - 1).unwrap_or(base);
        if !has_entries {
            return self.append_request(prev, &[]);
        }
        // Leaders.3: entries from next index on.
        let entries = self.log.batch_from(next, self.settings.batch_entries, self.limits.batch_bytes);
        let last = prev.index + entries.len() as Index;
        let (is_full, is_pipelined) = (last < end, next > progress.next);
        let bytes = entries.iter().map(|entry| entry.command.len()).sum();
        progress.in_flight.push_back(Batch { prev: prev.index, last, bytes, sent_at: now, is_full, is_pipelined });
        self.append_request(prev, entries)
    }

    pub(crate) fn append_request(&self, prev: EntryId, entries: &[Entry]) -> Request {
        Request::Append(AppendEntriesArgs {
            term: self.current_term,
            leader: self.me,
            prev,
            entries: entries.to_vec(),
            leader_commit: self.commit_index,
        })
    }

    /// AppendEntries RPC, receiver implementation (Figure 2).
    pub(crate) fn handle_append_entries(&mut self, args: &AppendEntriesArgs) -> AppendEntriesReply {
        self.observe_term(args.term); // AllServers.2

        // AppendEntries.1: a leader of a term that is over learns so.
        if args.term < self.current_term {
            return AppendEntriesReply { term: self.current_term, success: false, retry_at: 0 };
        }
        self.follow(args.leader); // Candidates.3, Followers.2

        // AppendEntries.2: without the entry before them, new ones leave a gap.
        if !self.log.contains(args.prev) {
            let retry_at = self.first_index_to_retry(args.prev.index);
            return AppendEntriesReply { term: self.current_term, success: false, retry_at };
        }

        // AppendEntries.3, AppendEntries.4: our tail goes at the first conflict,
        // not before: an old request that comes late must not erase what a newer
        // one has added.
        if let Some(first) = self.log.merge(args.prev.index, &args.entries) {
            assert!(first > self.commit_index, "{} replaces entry {first}, which is committed", self.me);
            self.unsaved.note_log(first);
            self.read_configurations(first);
        }

        // AppendEntries.5: up to the last entry that this request vouches for.
        // Whatever we have beyond it may be from a leader that lost.
        let last_new = args.prev.index + args.entries.len() as Index;
        self.advance_commit(args.leader_commit.min(last_new));
        AppendEntriesReply { term: self.current_term, success: true, retry_at: 0 }
    }

    /// Where a leader should go on if we do not have its entry at `refused`. It
    /// need not try the other entries of that term: they are of a leader that
    /// lost, and mostly all or none of them are wrong (§5.3, at its end).
    fn first_index_to_retry(&self, refused: Index) -> Index {
        let last = self.log.last().index;
        if refused > last { last + 1 } else { self.log.first_of_term_at(refused) }
    }

    /// Learns from an answer of `from` to the request `asked`, and returns whether
    /// there was something to learn.
    pub(crate) fn handle_append_reply(
        &mut self,
        from: ServerId,
        asked: &AppendEntriesArgs,
        reply: &AppendEntriesReply,
    ) -> bool {
        self.observe_term(reply.term); // AllServers.2
        let Some(progress) = self.progress_if_current(from, asked.term) else { return false };

        // Leaders.3: success moves both indexes, a refusal moves the guess back.
        if reply.success {
            progress.advance(asked.prev.index + asked.entries.len() as Index)
        } else {
            progress.back_up(asked.prev.index, reply.retry_at)
        }
    }

    /// What is known of `from`, if its answer still counts.
    ///
    /// The lock was open while the question was on its way. The answer counts only
    /// if this server still leads the very term that it asked in (StaleReply).
    pub(crate) fn progress_if_current(&mut self, from: ServerId, asked: Term) -> Option<&mut Progress> {
        if asked != self.current_term {
            return None;
        }
        let Role::Leader { progress } = &mut self.role else { return None };
        progress.get_mut(&from)
    }

    /// What a majority has stored is committed, if it is of our own term. An older
    /// entry that a majority has may still be replaced (Figure 8); it is committed
    /// when a later one of our term is, and with it.
    pub(crate) fn advance_commit_by_majority(&mut self) {
        if !self.is_leader() {
            return;
        }
        let by_majority = self.by_majority(|server| self.stored_on(server));
        // Leaders.4.
        if self.log.term_at(by_majority) == Some(self.current_term) {
            self.advance_commit(by_majority);
        }
        self.advance_membership();
    }

    /// How much of a leader's log is known to be on the disk of a member. For its own, its candidacy has saved all
    /// that it had before.
    pub(crate) fn stored_on(&self, server: ServerId) -> Index {
        match &self.role {
            Role::Leader { progress } if server != self.me => progress.get(&server).map_or(0, |peer| peer.matched),
            _ => self.last_saved.index,
        }
    }

    /// What is committed stays so: the index never moves back.
    pub(crate) fn advance_commit(&mut self, index: Index) {
        self.commit_index = self.commit_index.max(index);
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod traffic_tests;
