//! Batches and pipelining: when a leader sends entries to a follower (§10.2.2 of the thesis).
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

use super::chunks::SnapshotSender;
use crate::message::Index;
use crate::replication::{Request, RequestInfo};
use crate::state::State;

/// The minimum delay before the next batch, after a batch that was not full. Waiting so briefly for the reply costs
/// less than another message.
const GAP_MIN: Duration = Duration::from_millis(3);

/// More bytes are not sent again on mere suspicion of a loss: on a slow link the copies would crowd out everything.
pub(super) const RESENT_BYTES_MAX: usize = 32 << 10;

/// The traffic from a leader to one follower.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Flow {
    pub(super) mode: Mode,
    /// The batches that are on their way, in order. The first batch begins at the follower's next index.
    in_flight: VecDeque<Batch>,
    /// How long the follower's last reply took.
    round_trip: Duration,
}

/// How a leader sends to a follower.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Mode {
    /// The next index is a guess, and one batch at a time tries it.
    #[default]
    Probing,
    /// The last batch with a reply was stored, so several batches may be on their way.
    Streaming,
    /// The follower gets a snapshot instead of entries.
    Snapshot(SnapshotSender),
}

/// The entries after `prev` up to `last`, on their way to a follower.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Batch {
    prev: Index,
    last: Index,
    bytes: usize,
    sent_at: Instant,
    /// More entries were waiting than fit into this batch.
    is_full: bool,
    /// This batch left while an earlier batch had no reply.
    is_pipelined: bool,
}

impl State {
    /// A follower has replied, and the reply is handled. Notes the time, and draws conclusions about earlier requests.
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
    /// True if no entries are on their way.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    pub(crate) fn is_sending_snapshot(&self) -> bool {
        matches!(self.mode, Mode::Snapshot(_))
    }

    /// The last entry that is on its way, if any.
    pub(crate) fn last_in_flight(&self) -> Option<Index> {
        self.in_flight.back().map(|newest| newest.last)
    }

    /// When the next batch or the next part of a snapshot may leave. None if a reply has to come first. `at_once` is a
    /// moment in the past.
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

    /// A heartbeat is due. The batches without a reply are taken for lost, unless they are too large to repeat.
    pub(crate) fn stop_waiting(&mut self) {
        if self.in_flight.iter().map(|batch| batch.bytes).sum::<usize>() <= RESENT_BYTES_MAX {
            self.forget_in_flight();
        }
    }

    /// A request leaves for a follower whose next index is `next`. The leader's log ends at `log_end`.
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

    /// The follower has stored all entries up to `stored`.
    pub(crate) fn note_success(&mut self, stored: Index) {
        self.in_flight.retain(|batch| batch.last > stored);
        if !matches!(&self.mode, Mode::Snapshot(sender) if sender.last_included().index > stored) {
            self.mode = Mode::Streaming;
        }
    }

    /// The follower has refused the entries after `refused`, which is not the entry before its next index. If these
    /// entries were pipelined, they have overtaken the batch before them, or that batch is lost. They are sent again
    /// when that batch has its reply.
    pub(crate) fn note_gap(&mut self, refused: Index) {
        if let Some(slot) = self.in_flight.iter().position(|batch| batch.is_pipelined && batch.prev == refused) {
            self.in_flight.truncate(slot);
            self.mode = Mode::Probing;
        }
    }

    /// Takes all batches that are on their way for lost.
    pub(crate) fn forget_in_flight(&mut self) {
        if !self.in_flight.is_empty() {
            self.in_flight.clear();
            self.mode = Mode::Probing;
        }
    }
}
