//! Tracks what a leader knows of each follower's log (Figure 2, "Volatile state on leaders"), and when the next request
//! is due.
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
    /// Figure 2's `nextIndex`: the first entry that the follower lacks. It is a guess, and may move back.
    pub(crate) next: Index,
    /// Figure 2's `matchIndex`: the last entry that the follower is known to have stored.
    pub(crate) matched: Index,
    /// When the next heartbeat is due.
    pub(crate) heartbeat_due: Instant,
    /// When the follower's last reply came.
    pub(crate) heard_at: Instant,

    // For `extensions/` and §8.
    /// The requests in flight to the follower. They are tracked so that no entry is resent while a reply may still
    /// come.
    pub(crate) flow: Flow,
    pub(crate) loss_detector: LossDetector,
    pub(crate) reads: ReadRounds,
}

/// Says whether the leader's next request to a follower is an empty heartbeat or carries entries.
pub(crate) enum Due {
    Heartbeat,
    /// The request carries the entries from this log index on. It is the follower's next index, or a later one if some
    /// entries are already in flight.
    EntriesFrom(Index),
}

impl State {
    /// Adds and removes [`Progress`] records so that a leader has one per peer. It runs on election and when the
    /// members change.
    ///
    /// A new leader knows nothing of its followers. It guesses that they have all of its entries, and their refusals
    /// correct the guess.
    pub(crate) fn sync_progress(&mut self) {
        let (peers, now) = (self.peers(), Instant::now());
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
    /// or else at the next heartbeat. A time in the past means at once, as when a read waits to confirm the leadership.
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
        // Extension: `heard_at`, so at once, if nothing is on its way. Otherwise a little later, or None until a reply.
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
            self.flow.stop_waiting(); // Entries without a reply may be lost, so they go again with the heartbeat.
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
            return; // Extension: a chunk of a snapshot does not restart the follower's election timer.
        }
        // Leaders.1: heartbeats are repeated during idle periods. A heartbeat also repeats the entries that have no
        // reply, so it is not put off while an earlier request is still on its way.
        if now >= self.heartbeat_due || self.flow.is_idle() {
            self.heartbeat_due = now + leader.tuning.timeouts.heartbeat;
        }
        self.flow.note_request(request, self.next, leader.log.last().index, now); // Extension
        self.reads.note_request(leader.read_round); // §8
    }

    /// Records that the follower has all entries up to `stored`. Returns true if this advances its match index.
    pub(crate) fn advance(&mut self, stored: Index) -> bool {
        if stored <= self.matched {
            return false; // The reply to a later request has come first.
        }
        self.matched = stored;
        self.next = self.next.max(stored + 1);
        self.flow.note_success(stored); // Extension
        true
    }

    /// Handles a follower's refusal of an AppendEntries whose prevLogIndex was `refused`, by moving its next index back
    /// to `retry_at`. Returns false, and leaves the next index as it is, if the refusal is stale.
    pub(crate) fn back_up(&mut self, refused: Index, retry_at: Index) -> bool {
        // StaleReply: only the refusal of the present guess says that the guess is wrong.
        if refused + 1 != self.next || refused <= self.matched {
            self.flow.note_gap(refused); // Extension: entries that overtook earlier entries are sent again.
            return false;
        }
        self.next = retry_at.clamp(self.matched + 1, refused);
        self.flow.forget_in_flight(); // Extension: sending begins again at `next`.
        true
    }
}
