//! Decides when a leader sends entries to a follower, using batches and pipelining (§10.2.2 of the thesis).
//!
//! A new entry is sent immediately if no batch is in flight. Otherwise, it is held until the reply arrives and then
//! sent with all the entries appended in the meantime, so batches grow with the load. If replies are slow, the leader
//! sends more batches without waiting, spaced evenly over one round trip. The *window* limits how many are in flight.
//!
//! Entries that are still unacknowledged after a heartbeat interval are resent. If a lot of data is in flight, however,
//! the link may just be slow. In that case, the leader first sends an empty heartbeat, and treats the entries as lost
//! only if the heartbeat is answered before they are.
//!
//! `next` and `matched` are updated in `progress.rs`.

use std::collections::VecDeque;

use labsim::time::{Duration, Instant};

use super::snapshot_chunks::SnapshotSender;
use crate::message::Index;
use crate::replication::{Request, RequestInfo};
use crate::state::State;

/// The minimum time that a leader waits for a reply before sending the same follower another batch. It applies only if
/// the previous batch was not full, in which case a short wait is cheaper than an extra message.
const GAP_MIN: Duration = Duration::from_millis(3);

/// The maximum number of bytes that a leader resends to a follower just because a reply is overdue. Above this limit,
/// the leader waits for evidence that the data was lost, since resending it could saturate a slow link.
pub(super) const RESENT_BYTES_MAX: usize = 32 << 10;

/// The leader's flow-control state for one follower, which tracks the batches of entries in flight.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Flow {
    pub(super) mode: Mode,
    /// The batches of entries that were sent to the follower and are not acknowledged yet, oldest first. The first
    /// batch begins at the follower's next index.
    in_flight: VecDeque<Batch>,
    /// The round-trip time of the last request that the follower replied to.
    round_trip: Duration,
}

/// How the leader is currently replicating to a follower: by probing, by streaming or by sending a snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Mode {
    /// The leader does not know yet where the follower's log matches its own, so it sends one batch of entries and
    /// waits for the reply.
    #[default]
    Probing,
    /// The follower accepted the last batch that it replied to, so several batches may be in flight.
    Streaming,
    /// The leader is sending the follower a snapshot, because the entries that the follower needs are compacted.
    Snapshot(SnapshotSender),
}

/// A batch of entries in flight to a follower. It covers the indexes from `prev + 1` to `last`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Batch {
    prev: Index,
    last: Index,
    bytes: usize,
    sent_at: Instant,
    /// True if the batch reached the size limit for one request, leaving more entries to send.
    is_full: bool,
    /// True if this batch of entries was sent without waiting for the follower to acknowledge the previous batch.
    is_pipelined: bool,
}

impl State {
    /// Updates a follower's timing data after its reply to the request `sent` has been handled. The batches in flight
    /// are treated as lost if the oldest was sent at least one heartbeat interval before that request.
    pub(crate) fn note_reply(&mut self, sent: RequestInfo) {
        let heartbeat = self.tuning.timeouts.heartbeat;
        let Some(progress) = self.progress_if_current(sent.to, sent.term) else { return };
        progress.heard_at = Instant::now();
        let flow = &mut progress.flow;
        flow.round_trip = progress.heard_at - sent.at;
        match flow.in_flight.front().map(|oldest| oldest.sent_at + heartbeat) {
            // The follower has answered a much later request, so assume that the oldest batch was lost.
            Some(overdue) if overdue <= sent.at => flow.forget_in_flight(),
            Some(overdue) => progress.heartbeat_due = progress.heartbeat_due.max(overdue),
            None => {}
        }
        if let Mode::Snapshot(sender) = &mut flow.mode {
            sender.note_reply(sent.at);
        }
    }
}

impl Flow {
    /// Returns true if no entries are in flight to the follower.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    pub(crate) fn is_sending_snapshot(&self) -> bool {
        matches!(self.mode, Mode::Snapshot(_))
    }

    /// Returns the index of the last entry in flight to the follower, if any.
    pub(crate) fn last_in_flight(&self) -> Option<Index> {
        self.in_flight.back().map(|newest| newest.last)
    }

    /// Returns the time at which the leader may send this follower the next batch or snapshot chunk, or `None` if a
    /// reply must arrive first. If the leader may send immediately, returns `at_once`, which must be in the past.
    /// `window` is the maximum number of batches in flight.
    pub(crate) fn ready_at(&self, at_once: Instant, window: usize) -> Option<Instant> {
        match (&self.mode, self.in_flight.back()) {
            (Mode::Snapshot(sender), _) => sender.is_due().then_some(at_once),
            (_, None) => Some(at_once),
            (Mode::Streaming, Some(newest)) if self.in_flight.len() < window => {
                let gap = if newest.is_full { Duration::ZERO } else { GAP_MIN.max(self.round_trip / window as u32) };
                Some(newest.sent_at + gap)
            }
            (Mode::Streaming | Mode::Probing, Some(_)) => None,
        }
    }

    /// Gives up on the replies to the batches in flight, so that the next heartbeat resends their entries. Does nothing
    /// if they exceed `RESENT_BYTES_MAX`, since the link may just be slow.
    pub(crate) fn stop_waiting(&mut self) {
        if self.in_flight.iter().map(|batch| batch.bytes).sum::<usize>() <= RESENT_BYTES_MAX {
            self.forget_in_flight();
        }
    }

    /// Records that the entries of `request`, if it has any, are in flight to the follower. `next` is the follower's
    /// next index, and `log_end` is the last index of the leader's log.
    pub(crate) fn note_request(&mut self, request: &Request, next: Index, log_end: Index, now: Instant) {
        if let Request::Append(args) = request
            && !args.entries.is_empty()
        {
            let prev = args.prev.index;
            let last = args.prev.index + args.entries.len() as Index;
            let bytes = args.entries.iter().map(|entry| entry.command.len()).sum();
            let is_full = last < log_end;
            let is_pipelined = prev >= next;
            self.in_flight.push_back(Batch { prev, last, bytes, sent_at: now, is_full, is_pipelined });
        }
    }

    /// Records that the follower has stored all entries up to `stored`, so that they are no longer in flight.
    pub(crate) fn note_success(&mut self, stored: Index) {
        self.in_flight.retain(|batch| batch.last > stored);
        if !matches!(&self.mode, Mode::Snapshot(sender) if sender.last_included().index > stored) {
            self.mode = Mode::Streaming;
        }
    }

    /// Handles the rejection of a pipelined batch whose predecessor was delayed or lost. `refused` is the rejected
    /// request's prevLogIndex, which does not directly precede the follower's next index. The batch is resent once the
    /// follower has replied to its predecessor.
    pub(crate) fn note_gap(&mut self, refused: Index) {
        if let Some(slot) = self.in_flight.iter().position(|batch| batch.is_pipelined && batch.prev == refused) {
            self.in_flight.truncate(slot);
            self.mode = Mode::Probing;
        }
    }

    /// Treats all batches in flight as lost, and goes back to sending one batch at a time.
    pub(crate) fn forget_in_flight(&mut self) {
        if !self.in_flight.is_empty() {
            self.in_flight.clear();
            self.mode = Mode::Probing;
        }
    }
}
