//! Decides when a leader sends entries to a follower, using batches and pipelining (§10.2.2 of the thesis).
//!
//! An entry leaves at once if no request is on its way. Otherwise the entry waits for the reply, and then leaves with
//! all entries that came meanwhile, so batches grow with the load. If replies take long, further batches follow without
//! a reply. They are spread evenly over a round trip, and at most a *window* of them are on their way.
//!
//! Entries without a reply after a heartbeat interval are sent again. If they are many bytes, the link may only be
//! slow. Then an empty heartbeat goes first, and the reply to that heartbeat shows that the entries are lost.
//!
//! `next` and `matched` are moved in `progress.rs`.

use std::collections::VecDeque;

use labsim::time::{Duration, Instant};

use super::snapshot_chunks::SnapshotSender;
use crate::message::Index;
use crate::replication::{Request, RequestInfo};
use crate::state::State;

/// How long a leader at least waits for the reply to a batch of entries before it sends the same follower another. It
/// applies only if the batch was not full: a short wait costs less than another message.
const GAP_MIN: Duration = Duration::from_millis(3);

/// The most bytes that a leader resends to a follower merely because no reply has come. With more, it waits for proof
/// that they are lost, since resending could saturate a slow link.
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

/// The way in which a leader currently replicates to a follower, by probing, by streaming or by snapshot.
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
    /// True if the batch reached the size limit of one request, so that further entries were left to send.
    is_full: bool,
    /// True if this batch of entries was sent without waiting for the follower to acknowledge the previous batch.
    is_pipelined: bool,
}

impl State {
    /// Updates the leader's timing data for a follower after its reply to the request `sent` was handled. Unanswered
    /// batches count as lost if the oldest left a heartbeat interval or more before that request.
    pub(crate) fn note_reply(&mut self, sent: RequestInfo) {
        let heartbeat = self.tuning.timeouts.heartbeat;
        let Some(progress) = self.progress_if_current(sent.to, sent.term) else { return };
        progress.heard_at = Instant::now();
        let flow = &mut progress.flow;
        flow.round_trip = progress.heard_at - sent.at;
        match flow.in_flight.front().map(|oldest| oldest.sent_at + heartbeat) {
            // A much later request has its reply, so the oldest batch is lost.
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
    /// reply must arrive first. `window` is the most batches in flight. To say "now" it returns `at_once`, which must
    /// be a past instant.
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
    /// if they exceed `RESENT_BYTES_MAX`, since the link may only be slow.
    pub(crate) fn stop_waiting(&mut self) {
        if self.in_flight.iter().map(|batch| batch.bytes).sum::<usize>() <= RESENT_BYTES_MAX {
            self.forget_in_flight();
        }
    }

    /// Records that the entries of `request`, if it has any, are on their way to the follower. `next` is the follower's
    /// next index, and `log_end` is the last index of the leader's log.
    pub(crate) fn note_request(&mut self, request: &Request, next: Index, log_end: Index, now: Instant) {
        if let Request::Append(args) = request
            && !args.entries.is_empty()
        {
            let (prev, last) = (args.prev.index, args.prev.index + args.entries.len() as Index);
            let bytes = args.entries.iter().map(|entry| entry.command.len()).sum();
            let (is_full, is_pipelined) = (last < log_end, prev >= next);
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

    /// Handles a follower's refusal of a batch that arrived before the preceding batch, which is late or lost.
    /// `refused` is the refused request's prevLogIndex, which does not directly precede the follower's next index. The
    /// batch is sent again once the preceding one has a reply.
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
