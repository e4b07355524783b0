//! Tracks how much of a leader's log one follower has, and decides when to send that follower a request.

use labsim::time::Instant;

use crate::message::{Index, ServerId};
use crate::peer::HEARTBEAT_INTERVAL;
use crate::view::PeerProgress;

/// A leader's record of one follower.
///
/// The leader waits for one request with entries at a time, so commands that arrive in the meantime travel together. If
/// the reply has not come by the next heartbeat, the request counts as lost, and the heartbeat replaces it.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    next: Index,
    matched: Index,
    /// The last index of the outstanding entries or snapshot, if any.
    awaited: Option<Index>,
    heartbeat_due: Instant,
}

impl Progress {
    /// Creates the record for a new leader whose log ends at `last`. The first heartbeat is due immediately.
    pub(crate) fn new(last: Index, now: Instant) -> Self {
        Self { next: last + 1, matched: 0, awaited: None, heartbeat_due: now }
    }

    pub(crate) fn next(&self) -> Index {
        self.next
    }

    pub(crate) fn matched(&self) -> Index {
        self.matched
    }

    pub(crate) fn heartbeat_due(&self) -> Instant {
        self.heartbeat_due
    }

    /// Returns true if a leader whose log ends at `last` should send a request now.
    pub(crate) fn needs_request(&self, last: Index, now: Instant) -> bool {
        let is_behind = self.next <= last;
        self.heartbeat_due <= now || (is_behind && self.awaited.is_none())
    }

    /// Records a request that would bring the follower's log up to `last`.
    pub(crate) fn record_sent(&mut self, last: Index, now: Instant) {
        // An empty heartbeat must not delay the next command.
        self.awaited = (last >= self.next).then_some(last);
        self.heartbeat_due = now + HEARTBEAT_INTERVAL;
    }

    /// Records that the follower's log matches up to `last`. Replies can be reordered, so no index is ever lowered.
    pub(crate) fn record_accepted(&mut self, last: Index) {
        self.matched = self.matched.max(last);
        self.next = self.next.max(last + 1);
        // If the reply to an older request ended the wait, every resend would add another stream of requests.
        self.awaited.take_if(|awaited| *awaited <= last);
    }

    /// Records that the follower lacks the entry at `prev`, and suggests `retry_at` as the next index.
    pub(crate) fn record_rejected(&mut self, prev: Index, retry_at: Index) {
        let is_stale = prev + 1 != self.next || prev <= self.matched;
        if is_stale {
            return;
        }
        self.next = retry_at.clamp(self.matched + 1, prev);
        self.awaited = None;
    }

    pub(crate) fn view(&self, server: ServerId) -> PeerProgress {
        PeerProgress { server, next: self.next, matched: self.matched }
    }
}
