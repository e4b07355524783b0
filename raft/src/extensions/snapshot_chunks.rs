//! Sends a large snapshot to a follower in chunks, one at a time, while heartbeats continue (Figure 13).
//!
//! The labs' InstallSnapshot request has no offset or configuration field. A snapshot that needs either is first
//! transferred with a separate RPC, and a final InstallSnapshot then tells the follower to install it. Chunks do not
//! change any persistent state, so the follower buffers them under a separate lock.
//!
//! An unanswered request is resent only after the follower has answered a later one, so the leader sends only
//! heartbeats to a follower that is down. The exception is a very small snapshot, which is resent with every heartbeat,
//! like a small batch of entries.
//!
//! See `snapshot.rs` for how a complete snapshot is installed.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Responder};
use labsim::thread;
use labsim::time::Instant;
use serde::{Deserialize, Serialize};

use super::pipelining::{Mode, RESENT_BYTES_MAX};
use crate::membership::SnapshotConfiguration;
use crate::message::{AppendEntriesArgs, EntryId, InstallSnapshotArgs, InstallSnapshotReply, ServerId, Term};
use crate::peer::Raft;
use crate::progress::Progress;
use crate::replication::Request;
use crate::state::State;

/// The name of the RPC that carries a chunk of a snapshot.
pub(super) const METHOD: &str = "SnapshotPiece";

/// The RPC request that carries one chunk of a snapshot to a follower.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotChunk {
    /// The term of the leader that sends the chunk. It is part of the snapshot's identity, since two leaders may encode
    /// the same state as different bytes.
    term: Term,
    last_included: EntryId,
    configuration: SnapshotConfiguration,
    offset: usize,
    data: Bytes,
    done: bool,
}

/// A follower's reply to a snapshot chunk.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum ChunkReply {
    /// The follower has ignored the chunk, because it is already receiving a newer snapshot.
    Outdated,
    /// The number of snapshot bytes that the follower has received so far.
    Received(usize),
}

/// Indicates whether the bytes of a snapshot are in the InstallSnapshot request or were sent ahead in chunks.
///
/// The labs prescribe the fields of [`InstallSnapshotArgs`], so this distinction has to be encoded in its `data` field.
/// Only `of` and `SENT_IN_CHUNKS` depend on the encoding.
pub(crate) enum SnapshotData {
    /// The snapshot's bytes are in the request itself. An inline snapshot is never empty.
    Inline(Bytes),
    /// The snapshot's bytes were sent ahead, and are in the follower's [`ChunkBuffer`].
    SentInChunks,
}

impl SnapshotData {
    const SENT_IN_CHUNKS: Bytes = Bytes::new();

    pub(crate) fn of(args: &InstallSnapshotArgs) -> Self {
        if args.data == Self::SENT_IN_CHUNKS { Self::SentInChunks } else { Self::Inline(args.data.clone()) }
    }
}

/// The leader's state for sending one snapshot to one follower. Once a chunk is sent, the transfer continues with this
/// snapshot, even if the leader takes a newer one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SnapshotSender {
    snapshot: InstallSnapshotArgs,
    configuration: SnapshotConfiguration,
    /// The number of snapshot bytes that the follower has acknowledged, which is where the next chunk begins.
    offset: usize,
    /// True if the follower has acknowledged all chunks of the snapshot, so that the next request tells it to install
    /// the snapshot.
    is_complete: bool,
    /// When the outstanding request was sent, or `None` if no request is in flight.
    sent_at: Option<Instant>,
}

impl State {
    /// Returns the next request for sending `snapshot` to a follower in chunks, or `None` if the caller should send it
    /// whole in one InstallSnapshot. If an earlier request is still unanswered, returns a heartbeat instead, whose
    /// reply shows whether the snapshot is installed.
    pub(crate) fn chunk_request(
        &self,
        snapshot: &InstallSnapshotArgs,
        progress: &mut Progress,
        now: Instant,
    ) -> Option<Request> {
        let chunk_bytes = self.tuning.limits.piece_bytes;
        let configuration = self.configuration_at(snapshot.last_included.index);
        let snapshot = snapshot.clone();
        let newest = SnapshotSender { snapshot, configuration, offset: 0, is_complete: false, sent_at: None };
        progress.flow.forget_in_flight();
        // Prefer the transfer in progress, unless its snapshot is small enough that starting over is cheap.
        let mut sender = match std::mem::take(&mut progress.flow.mode) {
            Mode::Snapshot(sender) if !sender.fits_inline(RESENT_BYTES_MAX.min(chunk_bytes)) => {
                sender.renewed(newest, self.is_unresponsive(progress.heard_at, now))
            }
            _ => newest,
        };
        let request = if sender.is_due() {
            sender.next_request(chunk_bytes, now)
        } else {
            let InstallSnapshotArgs { term, leader, last_included: prev, .. } = sender.snapshot;
            let leader_commit = self.commit_index;
            Some(Request::Append(AppendEntriesArgs { term, leader, prev, entries: Vec::new(), leader_commit }))
        };
        progress.flow.mode = Mode::Snapshot(sender);
        request
    }
}

impl SnapshotSender {
    pub(super) fn last_included(&self) -> EntryId {
        self.snapshot.last_included
    }

    /// Returns true if the next request of the snapshot transfer may be sent, because none is in flight.
    pub(super) fn is_due(&self) -> bool {
        self.sent_at.is_none()
    }

    /// Returns true if the snapshot is at most `bytes_max` bytes long and can be sent in a single InstallSnapshot. That
    /// request has no configuration field, so the snapshot must have the initial configuration.
    fn fits_inline(&self, bytes_max: usize) -> bool {
        self.configuration == SnapshotConfiguration::Initial && (1..=bytes_max).contains(&self.snapshot.data.len())
    }

    /// Chooses between continuing this transfer and starting over with the leader's `newest` snapshot.
    ///
    /// The leader switches if this transfer has not begun, since no progress is lost. It also switches if the follower
    /// is unresponsive, so that the old snapshot can be freed.
    fn renewed(self, newest: Self, is_unresponsive: bool) -> Self {
        let has_begun = self.offset > 0 || self.is_complete || !self.is_due();
        if newest.last_included() != self.last_included() && (is_unresponsive || !has_begun) {
            Self { sent_at: self.sent_at, ..newest }
        } else {
            self
        }
    }

    /// Returns the next request of the snapshot transfer, and marks it as sent. Returns `None` if no chunks are needed.
    fn next_request(&mut self, chunk_bytes: usize, now: Instant) -> Option<Request> {
        self.sent_at = Some(now);
        if self.fits_inline(chunk_bytes) {
            return None;
        }
        let InstallSnapshotArgs { term, leader, last_included, ref data } = self.snapshot;
        // Once all chunks are acknowledged, ask the follower to install the snapshot. Clearing the flag means that a
        // retry first sends an empty chunk, to check that the follower still has the data.
        if self.is_complete {
            self.is_complete = false;
            let data = SnapshotData::SENT_IN_CHUNKS;
            return Some(Request::Install(InstallSnapshotArgs { term, leader, last_included, data }));
        }
        let offset = self.offset;
        let end = data.len().min(self.offset.saturating_add(chunk_bytes));
        let configuration = self.configuration.clone();
        let done = end == data.len();
        let data = data.slice(offset..end);
        Some(Request::Chunk(SnapshotChunk { term, last_included, configuration, offset, data, done }))
    }

    /// Allows the outstanding snapshot request to be resent if the follower has answered a later request. `sent_at` is
    /// the time at which the answered request was sent.
    pub(super) fn note_reply(&mut self, sent_at: Instant) {
        self.sent_at.take_if(|own| *own < sent_at);
    }

    fn handle_chunk_reply(&mut self, asked: &SnapshotChunk, received: usize) {
        // StaleReply: only the reply to the chunk that is in flight counts.
        if (asked.last_included, asked.offset) == (self.last_included(), self.offset) {
            let len = self.snapshot.data.len();
            (self.offset, self.is_complete, self.sent_at) = (received.min(len), received == len, None);
        }
    }
}

impl Raft {
    pub(crate) fn send_chunk(self: Arc<Self>, end: &ClientEnd, peer: ServerId, chunk: SnapshotChunk) {
        end.call_then(format_args!("piece to {peer}"), METHOD, chunk, move |chunk, reply| {
            let Ok(ChunkReply::Received(received)) = reply else { return };
            self.with_state(|state| {
                if let Some(progress) = state.progress_if_current(peer, chunk.term)
                    && let Mode::Snapshot(sender) = &mut progress.flow.mode
                {
                    sender.handle_chunk_reply(chunk, received);
                }
            });
        });
    }

    pub(super) fn answer_chunk(&self, chunk: SnapshotChunk, responder: Responder<ChunkReply>) {
        let reply = self.chunks.lock().add(chunk);
        responder.send(reply);
    }

    /// Handles the InstallSnapshot request that follows a snapshot's chunks, by installing the buffered snapshot. Sends
    /// no reply if the chunks are no longer buffered, since any reply would tell the leader that the snapshot is
    /// installed.
    pub(crate) fn install_from_chunks(
        self: &Arc<Self>,
        args: InstallSnapshotArgs,
        responder: Responder<InstallSnapshotReply>,
    ) {
        self.with_state(|state| state.observe_term(args.term)); // AllServers.2
        let Some((data, configuration)) = self.chunks.lock().take(&args) else { return };
        // Writing a large snapshot to disk is slow, so do it on a separate thread.
        let raft = Arc::clone(self);
        thread::spawn("install", move || {
            let snapshot = raft.stage(data);
            raft.persist_then(
                |state| state.handle_install_snapshot(&args, snapshot, configuration),
                |reply| responder.send(reply),
            );
        });
    }
}

/// A follower's buffer for the chunks of the newest snapshot that it is receiving.
#[derive(Default)]
pub(crate) struct ChunkBuffer {
    /// The identity of the buffered snapshot, which is the leader's term and the snapshot's last entry.
    snapshot_id: (Term, EntryId),
    configuration: SnapshotConfiguration,
    data: Vec<u8>,
    /// The number of snapshot bytes received so far. This equals `data.len()`, except that it keeps its value after
    /// `data` has been taken for installation.
    received: usize,
    is_complete: bool,
}

impl ChunkBuffer {
    fn add(&mut self, chunk: SnapshotChunk) -> ChunkReply {
        let snapshot_id = (chunk.term, chunk.last_included);
        if snapshot_id < self.snapshot_id {
            return ChunkReply::Outdated;
        }
        if snapshot_id > self.snapshot_id {
            // InstallSnapshot.2: start a new snapshot, discarding any chunks of an older one.
            *self = Self { snapshot_id, configuration: chunk.configuration, ..Self::default() };
        }
        if chunk.offset == self.received && chunk.offset == self.data.len() {
            self.data.extend_from_slice(&chunk.data); // InstallSnapshot.3: write the data at the given offset.
            self.received = self.data.len();
            self.is_complete = chunk.done; // InstallSnapshot.4: wait for more chunks unless `done` is set.
        }
        ChunkReply::Received(self.received)
    }

    /// Removes and returns the buffered snapshot that `args` refers to. Returns `None` if it is already being
    /// installed, or if its chunks were lost in a restart.
    fn take(&mut self, args: &InstallSnapshotArgs) -> Option<(Bytes, SnapshotConfiguration)> {
        if self.snapshot_id != (args.term, args.last_included) || !self.is_complete {
            return None;
        }
        self.is_complete = false;
        Some((std::mem::take(&mut self.data).into(), self.configuration.clone()))
    }
}
