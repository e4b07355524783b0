//! What a leader knows of one follower, and when it sends there: batches and pipelining (§10.2.2 of Ongaro's thesis).
//!
//! An entry leaves at once if nothing is on its way. Else it waits for the answer, and goes with all that came
//! meanwhile: so batches grow with the load. If answers take long, further requests follow without one, spread evenly
//! over a round trip, and at most a *window* of them. What has no answer after a heartbeat interval is sent again.
//! If that is much, it may only be slow: then an empty heartbeat goes first, whose answer shows that it is lost.
//!
//! Boundary: indexes and moments. The messages are made in `replication.rs`.

use std::collections::VecDeque;

use labsim::note;
use labsim::time::{Duration, Instant};

use crate::message::{Index, ServerId, Term};
use crate::state::State;
use crate::transfer::Transfer;
use crate::view::PeerProgress;

/// A request that is not full follows another one no sooner: to wait for so quick an answer costs less than a message.
const GAP_MIN: Duration = Duration::from_millis(3);

/// More bytes than these are not sent again on suspicion: on a slow link the copies would crowd out all else.
pub(crate) const RESENT_BYTES_MAX: usize = 32 << 10;
/// A follower or a disk is taken to be away after this many election timeouts without an answer.
const AWAY_TIMEOUTS: u32 = 10;
/// After this many, a follower is believed that it has lost entries.
const DENIALS_MAX: u32 = 5;

/// A leader's view of one follower's log. Invariant: `matched < next`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Progress {
    /// Figure 2's `nextIndex`: the first entry that it lacks. A guess; may move back.
    pub(crate) next: Index,
    /// Figure 2's `matchIndex`: the last entry known to be stored. Never moves back while disks keep it.
    pub(crate) matched: Index,
    /// The requests that are on their way with the entries from `next` on, in order.
    pub(crate) in_flight: VecDeque<Batch>,
    /// The last news was a success. Until then `next` is a guess, and one request at a time tries it.
    is_flowing: bool,
    /// The snapshot that it gets instead of entries.
    pub(crate) transfer: Option<Transfer>,
    /// When the next heartbeat is due, if nothing is sent before.
    pub(crate) heartbeat_due: Instant,
    /// When its last answer came, and how long that took.
    pub(crate) heard_at: Instant,
    round_trip: Duration,
    /// How often in a row it has refused what it had stored before.
    denials: u32,
    /// The round of reads in which it was last sent something; see `read.rs`.
    pub(crate) asked_round: u64,
    /// The last round in which it has answered.
    pub(crate) heard_round: u64,
}

/// The entries after `prev` up to `last`, on their way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Batch {
    pub(crate) prev: Index,
    pub(crate) last: Index,
    pub(crate) bytes: usize,
    pub(crate) sent_at: Instant,
    /// More entries were waiting than it could take.
    pub(crate) is_full: bool,
    /// It left before the one before it was answered.
    pub(crate) is_pipelined: bool,
}

impl State {
    /// True if that has been silent for long.
    pub(crate) fn is_away(&self, since: Instant, now: Instant) -> bool {
        now > since + AWAY_TIMEOUTS * self.timeouts.election.end
    }

    /// Not in the paper, whose disks lose nothing: a follower that has lost the end of its log gets it again.
    /// `refused` is the entry that it lacked, by its answer to a request of `term` that left at `sent_at`.
    pub(crate) fn notice_loss(&mut self, peer: ServerId, term: Term, sent_at: Instant, refused: Option<Index>) {
        // An older request may have come before the entries.
        let Some(progress) = self.progress_if_current(peer, term).filter(|own| sent_at > own.heard_at) else { return };
        progress.denials =
            if refused.is_some_and(|index| index <= progress.matched) { progress.denials + 1 } else { 0 };
        if progress.denials == DENIALS_MAX {
            note!("log", "{peer} had stored entry {}, and has lost it: check its disk", progress.matched);
            progress.matched = 0;
        }
    }

    /// A new leader knows nothing of its followers. It guesses that they have all that it has, and is told
    /// otherwise (Figure 2, "Volatile state on leaders").
    pub(crate) fn new_progress(&self) -> Progress {
        let now = Instant::now();
        Progress {
            next: self.log.last().index + 1,
            matched: 0,
            in_flight: VecDeque::new(),
            is_flowing: false,
            transfer: None,
            heartbeat_due: now, // Leaders.1: the first one is due upon election.
            heard_at: now,
            round_trip: Duration::ZERO,
            denials: 0,
            asked_round: 0,
            heard_round: 0,
        }
    }
}

impl Progress {
    /// How a view has it.
    pub(crate) fn show((server, progress): (&ServerId, &Self)) -> PeerProgress {
        PeerProgress { server: *server, next: progress.next, matched: progress.matched }
    }

    /// When the next request is due. A moment in the past means at once.
    pub(crate) fn due(&self, leader: &State) -> Instant {
        if self.is_wanted(leader.read_round) || self.transfer.as_ref().is_some_and(Transfer::is_due) {
            return self.heard_at;
        }
        let entries_due = self.entries_due(leader.log.last().index, leader.limits.window);
        entries_due.map_or(self.heartbeat_due, |due| due.min(self.heartbeat_due))
    }

    /// When entries may leave that are not on their way yet, of a log that ends at `last`.
    pub(crate) fn entries_due(&self, last: Index, window: usize) -> Option<Instant> {
        if self.first_unsent() > last || self.transfer.is_some() {
            return None;
        }
        let Some(newest) = self.in_flight.back() else { return Some(self.heard_at) };
        let gap = || if newest.is_full { Duration::ZERO } else { GAP_MIN.max(self.round_trip / window as u32) };
        (self.is_flowing && self.in_flight.len() < window).then(|| newest.sent_at + gap())
    }

    pub(crate) fn first_unsent(&self) -> Index {
        self.in_flight.back().map_or(self.next, |newest| newest.last + 1)
    }

    /// Whether a read of `round` waits for its answer, and it was not asked yet. One round
    /// at a time: what comes meanwhile goes with the next.
    fn is_wanted(&self, round: u64) -> bool {
        self.asked_round < round && self.asked_round == self.heard_round
    }

    pub(crate) fn has_much_in_flight(&self) -> bool {
        self.in_flight.iter().map(|batch| batch.bytes).sum::<usize>() > RESENT_BYTES_MAX
    }

    /// Takes all that is on its way for lost.
    pub(crate) fn give_up(&mut self) {
        self.is_flowing &= self.in_flight.is_empty();
        self.in_flight.clear();
    }

    /// A request that left at `sent_at` was answered, and the answer was judged.
    pub(crate) fn hear(&mut self, sent_at: Instant, now: Instant, heartbeat: Duration) {
        (self.heard_at, self.round_trip) = (now, now - sent_at);
        match self.in_flight.front().map(|oldest| oldest.sent_at + heartbeat) {
            Some(overdue) if overdue <= sent_at => self.give_up(),
            Some(overdue) => self.heartbeat_due = self.heartbeat_due.max(overdue),
            None => {}
        }
        if let Some(transfer) = &mut self.transfer {
            transfer.hear(sent_at);
        }
    }

    /// The follower has all entries up to `stored`. Returns whether that is news.
    pub(crate) fn advance(&mut self, stored: Index) -> bool {
        if stored <= self.matched {
            return false; // It answered a later request before.
        }
        self.matched = stored;
        self.next = self.next.max(stored + 1);
        self.in_flight.retain(|batch| batch.last > stored);
        self.transfer.take_if(|transfer| transfer.last_included.index <= stored);
        self.is_flowing = true;
        true
    }

    /// The follower does not have the entry at `refused`, and proposes to try at
    /// `retry_at`. Returns whether that is news.
    pub(crate) fn back_up(&mut self, refused: Index, retry_at: Index) -> bool {
        // StaleReply, too: it must be the answer to what we guess at present.
        if refused + 1 != self.next || refused <= self.matched {
            // A request has overtaken the one before it, or that is lost. It goes again when that one is answered.
            if let Some(slot) = self.in_flight.iter().position(|batch| batch.is_pipelined && batch.prev == refused) {
                self.in_flight.truncate(slot);
                self.is_flowing = false;
            }
            return false;
        }
        self.next = retry_at.clamp(self.matched + 1, refused);
        self.give_up();
        true
    }
}
