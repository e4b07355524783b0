//! Tracks a leader's progress with each follower, and decides what to send to it (§5.3).
//!
//! The leader either *streams* to a peer or *probes* it. While streaming, it sends new entries immediately, with a few
//! requests in flight. After a rejection or a lost message, it probes with one request at a time to find where the logs
//! match, and resumes streaming after the first success. Each probe starts a new *epoch* for that peer. A successful
//! reply always counts, but a rejection or loss from an earlier epoch is ignored.
//!
//! Heartbeats carry no entries and never wait for earlier replies. They detect when a peer is reachable again, and they
//! deliver the commit index when there is nothing else to send.
//!
//! Terms are compared in `actor.rs`.

use labsim::time::{Duration, Instant};

use crate::callers::{Call, Callers};
use crate::log::Log;
use crate::message::{AppendEntriesArgs, EntryId, Index, InstallSnapshotArgs, ServerId, Term};
use crate::{Bytes, ELECTION_TIMEOUT};

/// The most AppendEntries requests with entries that may be in flight to one peer.
const WINDOW: usize = 4;
/// How long a leader waits for the reply to a snapshot before it may send the snapshot again.
const SNAPSHOT_PATIENCE: Duration = Duration::from_millis(200);
/// A leader steps down if it has not heard from a majority for this long, which is two election timeouts.
const SILENCE_MAX: Duration = Duration::from_millis(2 * ELECTION_TIMEOUT.end.as_millis() as u64);

/// What a leader remembers of a request that it has sent, in order to handle the reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sent {
    pub(crate) term: Term,
    epoch: u64,
    /// The log index just before the request's first entry (`prevLogIndex`). The field `end` is the last index that the
    /// peer has if it accepts the request.
    prev: Index,
    end: Index,
}

/// A borrowed view of the server's term, log, snapshot and RPC threads, which the leader's code needs to build and send
/// requests.
pub(crate) struct Desk<'a> {
    pub(crate) term: Term,
    pub(crate) me: ServerId,
    pub(crate) commit: Index,
    pub(crate) log: &'a Log,
    pub(crate) snapshot: &'a Bytes,
    pub(crate) batch_entries: usize,
    pub(crate) callers: &'a mut Callers,
}

impl Desk<'_> {
    /// Sends `peer` up to `most` entries from index `next` on, and returns the index at which they end.
    fn append(&mut self, peer: &Peer, next: Index, most: usize) -> Index {
        let index = next - 1;
        let term = self.log.term_at(index).expect("who lacks more is sent the snapshot");
        let entries = if most == 0 { Vec::new() } else { self.log.from(next, most) };
        let end = index + entries.len() as Index;
        let sent = Sent { term: self.term, epoch: peer.epoch, prev: index, end };
        let prev = EntryId { term, index };
        let args = AppendEntriesArgs { term: self.term, leader: self.me, prev, entries, leader_commit: self.commit };
        self.callers.make(peer.id, Call::Append(args, sent));
        end
    }

    fn install(&mut self, peer: &Peer) {
        let last_included = self.log.base();
        let sent = Sent { term: self.term, epoch: peer.epoch, prev: 0, end: last_included.index };
        let args = InstallSnapshotArgs { term: self.term, leader: self.me, last_included, data: self.snapshot.clone() };
        self.callers.make(peer.id, Call::Install(args, sent));
    }
}

#[derive(Debug)]
struct Peer {
    id: ServerId,
    /// The index of the next entry to send to the peer (`nextIndex`).
    next: Index,
    matched: Index,
    epoch: u64,
    is_stream: bool,
    /// The last index of each pipelined request that the peer has not acknowledged yet.
    on_the_way: Vec<Index>,
    snapshot_sent: Option<Instant>,
    heard: Instant,
}

impl Peer {
    /// Sends the peer new entries without waiting for replies, until `WINDOW` requests are in flight. Does nothing
    /// while the leader is still finding out where their logs match.
    fn stream(&mut self, desk: &mut Desk<'_>) {
        while self.is_stream && self.next <= desk.log.last().index && self.on_the_way.len() < WINDOW {
            if self.next <= desk.log.base().index {
                return self.probe(desk);
            }
            let end = desk.append(self, self.next, desk.batch_entries);
            self.on_the_way.push(end);
            self.next = end + 1;
        }
    }

    /// Sends the peer a single request to find out where their logs match, and holds back further entries until a
    /// request succeeds. The request has the entries from the peer's next index on, or the snapshot if they are
    /// compacted.
    fn probe(&mut self, desk: &mut Desk<'_>) {
        self.is_stream = false;
        self.on_the_way.clear();
        if self.next > desk.log.base().index {
            self.epoch += 1;
            desk.append(self, self.next, desk.batch_entries);
        } else if self.snapshot_sent.is_none_or(|sent| sent.elapsed() > SNAPSHOT_PATIENCE) {
            self.epoch += 1;
            self.snapshot_sent = Some(Instant::now());
            desk.install(self);
        }
    }

    /// Records that the peer has accepted the request `sent`, and so has the log up to its end.
    fn accepts(&mut self, sent: Sent) {
        self.matched = self.matched.max(sent.end);
        self.next = self.next.max(self.matched + 1);
        self.on_the_way.retain(|end| *end > self.matched);
        self.is_stream |= sent.epoch == self.epoch;
    }

    /// Handles the peer's refusal of a request: moves its next index back to `retry_at`, and sends again.
    fn refuses(&mut self, sent: Sent, retry_at: Index, desk: &mut Desk<'_>) {
        if sent.epoch == self.epoch && sent.prev > self.matched {
            self.next = retry_at.clamp(self.matched + 1, sent.prev);
            self.probe(desk);
        }
    }

    /// Handles a lost request or reply by resending the entries once. If they are lost again, the leader waits until
    /// the peer answers a heartbeat.
    fn misses(&mut self, sent: Sent, desk: &mut Desk<'_>) {
        if sent.epoch == self.epoch && self.is_stream && sent.end > self.matched && sent.end > sent.prev {
            self.next = self.matched + 1;
            self.probe(desk);
        }
    }
}

/// The state that a leader keeps during its term: each peer's progress, and the time of the next heartbeat.
#[derive(Debug)]
pub(crate) struct Office {
    peers: Vec<Peer>,
    /// The last log index that is on the leader's own disk.
    own: Index,
    pub(crate) next_beat: Instant,
}

impl Office {
    /// Creates the state of a newly elected leader, whose log ends at `last` and is all on disk.
    pub(crate) fn new(peers: impl Iterator<Item = ServerId>, last: Index) -> Self {
        let now = Instant::now();
        let peer = |id| Peer {
            id,
            next: last + 1,
            matched: 0,
            epoch: 0,
            is_stream: true,
            on_the_way: Vec::new(),
            snapshot_sent: None,
            heard: now,
        };
        Self { peers: peers.map(peer).collect(), own: last, next_beat: now }
    }

    fn peer(&mut self, id: ServerId) -> &mut Peer {
        self.peers.iter_mut().find(|peer| peer.id == id).expect("only peers answer")
    }

    /// Sends every peer a heartbeat with the commit index.
    pub(crate) fn beat(&mut self, desk: &mut Desk<'_>) {
        for peer in &self.peers {
            // Nothing is known to lie before the base: it is refused there.
            desk.append(peer, peer.next.max(desk.log.base().index + 1), 0);
        }
    }

    /// Sends new entries to the peers without waiting for earlier replies. It skips a peer for which the leader is
    /// still finding out where their logs match.
    pub(crate) fn stream(&mut self, desk: &mut Desk<'_>) {
        self.peers.iter_mut().for_each(|peer| peer.stream(desk));
    }

    /// Notes that a peer has just replied to a request of this term, whether it accepted it or not.
    pub(crate) fn hears(&mut self, from: ServerId) {
        self.peer(from).heard = Instant::now();
    }

    pub(crate) fn accepts(&mut self, from: ServerId, sent: Sent) {
        self.peer(from).accepts(sent);
    }

    pub(crate) fn refuses(&mut self, from: ServerId, sent: Sent, retry_at: Index, desk: &mut Desk<'_>) {
        self.peer(from).refuses(sent, retry_at, desk);
    }

    pub(crate) fn misses(&mut self, from: ServerId, sent: Sent, desk: &mut Desk<'_>) {
        self.peer(from).misses(sent, desk);
    }

    /// Notes that the InstallSnapshot call to the peer `from` has ended, with or without a reply. The leader may then
    /// send it a snapshot again at once.
    pub(crate) fn misses_snapshot(&mut self, from: ServerId) {
        self.peer(from).snapshot_sent = None;
    }

    /// Notes that the leader's own disk has the log up to index `end`.
    pub(crate) fn stores(&mut self, end: Index) {
        self.own = self.own.max(end);
    }

    /// Returns the highest index that a majority has on disk. That majority need not include the leader.
    pub(crate) fn stored_by_majority(&self) -> Index {
        let mut stored: Vec<Index> = self.peers.iter().map(|peer| peer.matched).chain([self.own]).collect();
        stored.sort_unstable();
        stored[(stored.len() - 1) / 2]
    }

    /// Returns true if a majority, the leader included, has replied within `SILENCE_MAX`.
    pub(crate) fn has_quorum(&self) -> bool {
        let heard = self.peers.iter().filter(|peer| peer.heard.elapsed() <= SILENCE_MAX).count();
        heard + 1 > self.peers.len().div_ceil(2)
    }
}
