//! How a snapshot gets to a follower: in pieces, one at a time, while heartbeats go on (Figure 13).
//!
//! The labs' InstallSnapshot has no offset and no configuration. So a snapshot that needs either goes ahead as
//! `SnapshotPiece` calls, and then an InstallSnapshot without data has it installed. Pieces promise nothing, and the
//! follower gathers them under a lock of their own.
//!
//! Nothing is sent again while it may be under way: only when a request that left later is answered first. So a
//! follower that is down gets nothing but heartbeats. Only a tiny snapshot goes with each of those, as a few entries do.
//!
//! Boundary: bytes and offsets. What a whole snapshot does is in `snapshot.rs`.

use bytes::Bytes;
use labsim::time::Instant;
use raft_config::Configuration;
use serde::{Deserialize, Serialize};

use crate::message::{EntryId, InstallSnapshotArgs, ServerId, Term};
use crate::replication::Request;
use crate::state::State;

/// A part of a snapshot. The answer is how many of its bytes the follower has.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    /// Two leaders may have other bytes for the same entries.
    pub(crate) term: Term,
    last_included: EntryId,
    configuration: Option<Configuration>,
    offset: usize,
    data: Bytes,
    done: bool,
}

/// A snapshot on its way. Once a piece has arrived it stays the same, even if the leader makes a newer one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Transfer {
    pub(crate) last_included: EntryId,
    configuration: Option<Configuration>,
    data: Bytes,
    /// The follower has the bytes before this one.
    offset: usize,
    /// It has just said that it has all.
    is_gathered: bool,
    /// When the request left that has no answer yet.
    sent_at: Option<Instant>,
}

impl State {
    pub(crate) fn new_transfer(&self) -> Transfer {
        let (last_included, data) = (self.log.base(), self.snapshot.data.clone());
        let configuration = self.configuration_at(last_included.index);
        Transfer { last_included, configuration, data, offset: 0, is_gathered: false, sent_at: None }
    }
}

impl Transfer {
    pub(crate) fn is_due(&self) -> bool {
        self.sent_at.is_none()
    }

    /// True if an InstallSnapshot of that size says all.
    pub(crate) fn goes_whole(&self, bytes_max: usize) -> bool {
        self.configuration.is_none() && (1..=bytes_max).contains(&self.data.len())
    }

    /// Changes to the newest snapshot if that loses nothing. For a follower that is away, no old one is kept in memory.
    pub(crate) fn renew(&mut self, newest: Self, is_away: bool) {
        let has_begun = self.offset > 0 || self.is_gathered || !self.is_due();
        if newest.last_included != self.last_included && (is_away || !has_begun) {
            *self = Self { sent_at: self.sent_at, ..newest };
        }
    }

    /// The next request, which counts as sent.
    pub(crate) fn next_request(&mut self, term: Term, leader: ServerId, piece_bytes: usize, now: Instant) -> Request {
        let Self { last_included, offset, .. } = *self;
        self.sent_at = Some(now);
        let install = |data| Request::Install(InstallSnapshotArgs { term, leader, last_included, data });
        if self.goes_whole(piece_bytes) {
            return install(self.data.clone());
        }
        // If this is not answered, an empty piece asks whether the follower still has all.
        if std::mem::take(&mut self.is_gathered) {
            return install(Bytes::new());
        }
        let end = self.data.len().min(offset.saturating_add(piece_bytes));
        let (configuration, data) = (self.configuration.clone(), self.data.slice(offset..end));
        Request::Piece(Piece { term, last_included, configuration, offset, data, done: end == self.data.len() })
    }

    /// The follower has answered a request that left at `sent_at`.
    pub(crate) fn hear(&mut self, sent_at: Instant) {
        self.sent_at.take_if(|own| *own < sent_at);
    }

    /// The follower has answered a piece.
    pub(crate) fn handle_reply(&mut self, asked: &Piece, received: usize) {
        // StaleReply: it must be the answer to the piece that is on its way.
        if (asked.last_included, asked.offset) == (self.last_included, self.offset) {
            (self.offset, self.sent_at) = (received.min(self.data.len()), None);
            self.is_gathered = received == self.data.len();
        }
    }
}

/// The pieces that a follower has, of the newest snapshot that it was sent.
#[derive(Default)]
pub(crate) struct Gathered {
    of: (Term, EntryId),
    configuration: Option<Configuration>,
    data: Vec<u8>,
    /// The length of `data`, also after that was taken to be installed.
    received: usize,
    is_whole: bool,
}

impl Gathered {
    /// Returns how many bytes of that snapshot are here; None if it is outdated.
    pub(crate) fn add(&mut self, piece: Piece) -> Option<usize> {
        let of = (piece.term, piece.last_included);
        if of > self.of {
            // InstallSnapshot.2: a new one begins, and a part of an older one is discarded.
            *self = Self { of, configuration: piece.configuration, ..Self::default() };
        }
        if (of, piece.offset, piece.offset) == (self.of, self.received, self.data.len()) {
            self.data.extend_from_slice(&piece.data); // InstallSnapshot.3: at its offset.
            self.received = self.data.len();
            self.is_whole = piece.done; // InstallSnapshot.4: else more pieces come.
        }
        (of == self.of).then_some(self.received)
    }

    /// The snapshot that `args` stands for. None if it is being installed already, or a restart has lost it.
    pub(crate) fn take(&mut self, args: &InstallSnapshotArgs) -> Option<(Bytes, Option<Configuration>)> {
        let is_here = self.of == (args.term, args.last_included) && std::mem::take(&mut self.is_whole);
        is_here.then(|| (std::mem::take(&mut self.data).into(), self.configuration.clone()))
    }
}
