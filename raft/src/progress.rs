//! Tracks each follower's replication progress on the leader (Figure 2, "Volatile state on leaders"), and decides when
//! the next request is due.
//!
//! `replication.rs` builds the requests.

use labsim::time::Instant;

use crate::extensions::{Flow, LossDetector};
use crate::message::{Index, ServerId};
use crate::read::ReadRounds;
use crate::replication::Request;
use crate::state::{Role, State};
use crate::view::PeerProgress;

/// A leader's view of one follower's log. Invariant: `matched < next`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Progress {
    /// Figure 2's `nextIndex`: the first entry that the follower is missing. This is an estimate, and may decrease.
    pub(crate) next: Index,
    /// Figure 2's `matchIndex`: the last entry that the follower is known to have stored.
    pub(crate) matched: Index,
    /// When the next heartbeat is due.
    pub(crate) heartbeat_due: Instant,
    /// When the leader last received a reply from the follower.
    pub(crate) heard_at: Instant,

    // Used by `extensions/` and for reads (§8).
    /// The requests in flight to the follower. Tracking them avoids resending entries while a reply is still expected.
    pub(crate) flow: Flow,
    pub(crate) loss_detector: LossDetector,
    pub(crate) reads: ReadRounds,
}

/// The kind of request that the leader should send to a follower next: an empty heartbeat, or one with entries.
pub(crate) enum Due {
    Heartbeat,
    /// A request with the entries starting at this index, which is the follower's next index, or a later one if some
    /// entries are already in flight.
    EntriesFrom(Index),
}

impl State {
    /// Adds and removes [`Progress`] records so that the leader has exactly one per peer. Called after winning an
    /// election and whenever the membership changes.
    ///
    /// A new leader knows nothing about its followers' logs. It assumes that they match its own, and backs up when a
    /// follower rejects a request.
    pub(crate) fn sync_progress(&mut self) {
        let peers = self.peers();
        let now = Instant::now();
        let new = Progress {
            next: self.log.last().index + 1,
            matched: 0,
            heartbeat_due: now, // Leaders.1: the first heartbeat is due upon election.
            heard_at: now,
            flow: Flow::default(),
            loss_detector: LossDetector::default(),
            reads: ReadRounds::default(),
        };
        let Role::Leader { progress } = &mut self.role else { return };
        *progress =
            peers.into_iter().map(|peer| (peer, progress.remove(&peer).unwrap_or_else(|| new.clone()))).collect();
    }
}

impl Progress {
    pub(crate) fn view((server, progress): (&ServerId, &Self)) -> PeerProgress {
        PeerProgress { server: *server, next: progress.next, matched: progress.matched }
    }

    /// Returns the time at which the leader should send this follower its next request: as soon as entries can be sent,
    /// or at the next heartbeat at the latest. A time in the past means that the request is due immediately, for
    /// example because a read is waiting for leadership confirmation.
    pub(crate) fn due_at(&self, leader: &State) -> Instant {
        if self.reads.is_waiting(leader.read_round) {
            return self.heard_at; // §8
        }
        self.entries_due_at(leader).map_or(self.heartbeat_due, |due| due.min(self.heartbeat_due))
    }

    /// Returns the time at which the leader may send this follower more entries. Returns `None` if there are no unsent
    /// entries, or if the leader must first get a reply.
    fn entries_due_at(&self, leader: &State) -> Option<Instant> {
        // Leaders.3: "If last log index ≥ nextIndex for a follower: send AppendEntries RPC".
        if leader.log.last().index < self.first_unsent() {
            return None;
        }
        // Extension: if nothing is in flight, this returns `heard_at`, which is in the past and so means "now".
        // Otherwise, it returns a slightly later time, or `None` if the leader must wait for a reply.
        self.flow.ready_at(self.heard_at, leader.tuning.limits.window)
    }

    /// Returns the index of the first entry to send, which is `next` or the index after the entries in flight.
    pub(crate) fn first_unsent(&self) -> Index {
        self.flow.last_in_flight().map_or(self.next, |last| last + 1)
    }

    /// Decides whether the request that the leader is about to send to the follower carries entries or is an empty
    /// heartbeat.
    pub(crate) fn what_is_due(&mut self, leader: &State, now: Instant) -> Due {
        if now >= self.heartbeat_due {
            self.flow.stop_waiting(); // Unacknowledged entries may be lost, so resend them if they are small.
        }
        if self.flow.is_sending_snapshot() || self.entries_due_at(leader).is_some_and(|due| due <= now) {
            Due::EntriesFrom(self.first_unsent())
        } else {
            Due::Heartbeat
        }
    }

    /// Records that `request` is being sent to the follower, and schedules the next heartbeat.
    pub(crate) fn note_request(&mut self, request: &Request, leader: &State, now: Instant) {
        if matches!(request, Request::Chunk(_)) {
            return; // Extension: a snapshot chunk does not restart the follower's election timer.
        }
        // Leaders.1: repeat heartbeats during idle periods. A heartbeat also resends unacknowledged entries, so do not
        // postpone it while an earlier request is still in flight.
        if now >= self.heartbeat_due || self.flow.is_idle() {
            self.heartbeat_due = now + leader.tuning.timeouts.heartbeat;
        }
        self.flow.note_request(request, self.next, leader.log.last().index, now); // Extension
        self.reads.note_request(leader.read_round); // §8
    }

    /// Records that the follower has all entries up to `stored`. Returns true if this advances its match index.
    pub(crate) fn advance(&mut self, stored: Index) -> bool {
        if stored <= self.matched {
            return false; // An earlier reply has already acknowledged these entries.
        }
        self.matched = stored;
        self.next = self.next.max(stored + 1);
        self.flow.note_success(stored); // Extension
        true
    }

    /// Moves the follower's next index back to `retry_at` after it rejected an AppendEntries whose prevLogIndex was
    /// `refused`. Returns false, leaving the next index unchanged, if the rejection is stale.
    pub(crate) fn back_up(&mut self, refused: Index, retry_at: Index) -> bool {
        // StaleReply: a rejection shows that `next` is wrong only if the request was based on its current value.
        if refused + 1 != self.next || refused <= self.matched {
            self.flow.note_gap(refused); // Extension: resend a batch that arrived out of order.
            return false;
        }
        self.next = retry_at.clamp(self.matched + 1, refused);
        self.flow.forget_in_flight(); // Extension: resume sending from `next`.
        true
    }
}
