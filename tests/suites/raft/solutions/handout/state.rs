//! Holds the server's state (Figure 2, "State"), which one lock guards, and the rules that need only that state.

use bytes::Bytes;
use labrpc::{decode, encode};
use labsim::disk::Disk;
use labsim::time::Instant;
use labsim::{note, rand};

use crate::DRAWN_FROM;
use crate::log::Log;
use crate::types::{ApplyMsg, Entry, EntryId, Index, RequestVoteArgs, ServerId, Settings, Term};

pub(crate) use crate::view::RoleName as Role;

/// The persistent state beside the snapshot: the term, the vote, the snapshot's last entry, and the entries after it.
type Saved = (Term, Option<ServerId>, EntryId, Vec<Entry>);

/// What this server knows of each server of the cluster, itself included. Only a
/// candidate uses `voted`, and only a leader uses the other fields.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer {
    /// The server has voted for this candidate in the current term.
    pub(crate) voted: bool,
    pub(crate) next: Index,
    pub(crate) matched: Index,
    /// The sequence number of the leader's request to this peer whose reply is still awaited, if any. Until it comes,
    /// the peer gets more entries only with the next heartbeat.
    pub(crate) waits_for: Option<u64>,
    /// When the leader has to send this peer its next heartbeat.
    pub(crate) due: Instant,
}

/// All persistent and volatile state of one Raft server (the paper's Figure 2), which one lock guards.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) me: ServerId,
    pub(crate) settings: Settings,
    disk: Disk,

    // Persistent state on all servers.
    pub(crate) term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) log: Log,
    pub(crate) snapshot: Bytes,
    /// True if the term, vote, log or snapshot has changed since the last save.
    unsaved: bool,

    // Volatile state.
    pub(crate) role: Role,
    pub(crate) commit_index: Index,
    pub(crate) last_applied: Index,
    pub(crate) election_deadline: Instant,
    pub(crate) peers: Vec<Peer>,
    /// The number of requests that this server has built as a leader, which gives each call a unique number.
    pub(crate) calls: u64,
    pub(crate) killed: bool,
}

impl State {
    /// Creates the state of a starting server, which is a follower with the persistent state from its disk.
    pub(crate) fn load(me: ServerId, servers: usize, disk: Disk, settings: Settings) -> Self {
        let (saved, snapshot) = disk.load();
        let saved: Saved = if saved.is_empty() {
            Saved::default()
        } else {
            decode(&saved).expect("the disk holds what an earlier life has saved")
        };
        let (term, voted_for, base, entries) = saved;
        let now = Instant::now();
        let peer = Peer { voted: false, next: 1, matched: 0, waits_for: None, due: now };
        Self {
            me,
            settings,
            disk,
            term,
            voted_for,
            log: Log::new(base, entries),
            snapshot: snapshot.into(),
            unsaved: false,
            role: Role::Follower,
            // What is in the snapshot was committed, and is handed out again.
            commit_index: base.index,
            last_applied: 0,
            election_deadline: now + rand::between(DRAWN_FROM),
            peers: vec![peer; servers],
            calls: 0,
            killed: false,
        }
    }

    /// Writes the term, vote, log and snapshot to disk if they have changed (Persistent). Call this before sending
    /// a message that reveals the change, and before a leader counts its own log towards a majority.
    pub(crate) fn save(&mut self) {
        if self.unsaved {
            let state = encode(&(self.term, self.voted_for, self.log.base(), self.log.entries()));
            self.disk.save(state, self.snapshot.to_vec());
            self.unsaved = false;
        }
    }

    /// Marks the log or the snapshot as changed, so that the next `save` writes it.
    pub(crate) fn touch(&mut self) {
        self.unsaved = true;
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = usize> + use<> {
        let me = self.my_place();
        (0..self.peers.len()).filter(move |peer| *peer != me)
    }

    fn my_place(&self) -> usize {
        self.me.0 as usize
    }

    /// Restarts the election timer with a new random timeout (§5.2).
    pub(crate) fn reset_election_deadline(&mut self) {
        self.election_deadline = Instant::now() + rand::between(DRAWN_FROM);
    }

    /// AllServers.2: "If RPC request or response contains term T > currentTerm: set currentTerm =
    /// T, convert to follower."
    pub(crate) fn see_term(&mut self, term: Term) {
        if term > self.term {
            self.term = term;
            self.voted_for = None;
            self.unsaved = true;
            self.follow();
        }
    }

    /// Becomes a follower in the current term.
    pub(crate) fn follow(&mut self) {
        if self.role == Role::Leader {
            note!("election", "{} leads no more", self.me);
            self.reset_election_deadline();
        }
        self.role = Role::Follower;
    }

    /// Candidates.1: "On conversion to candidate, start election."
    pub(crate) fn stand(&mut self) {
        self.role = Role::Candidate;
        self.vote_for(self.term + 1, self.me);
        self.save();
        self.reset_election_deadline();
        self.peers.iter_mut().for_each(|peer| peer.voted = false);
        note!("election", "{} becomes a candidate in term {}", self.me, self.term);
        self.take_vote(self.my_place());
    }

    pub(crate) fn vote_request(&self) -> RequestVoteArgs {
        RequestVoteArgs { term: self.term, candidate: self.me, last: self.log.last() }
    }

    pub(crate) fn vote_for(&mut self, term: Term, candidate: ServerId) {
        self.term = term;
        self.voted_for = Some(candidate);
        self.unsaved = true;
    }

    /// Counts a vote for this candidate. With a majority it becomes the leader (Candidates.2).
    pub(crate) fn take_vote(&mut self, peer: usize) {
        self.peers[peer].voted = true;
        let votes = self.peers.iter().filter(|peer| peer.voted).count();
        if votes * 2 <= self.peers.len() {
            return;
        }
        note!("election", "{} leads term {}", self.me, self.term);
        self.role = Role::Leader;
        let (now, last) = (Instant::now(), self.log.last().index);
        // Leaders.1: the first heartbeats are due at once.
        for peer in &mut self.peers {
            *peer = Peer { next: last + 1, matched: 0, waits_for: None, due: now, ..*peer };
        }
        self.count_myself();
    }

    /// Sets the leader's own match index to the end of its log, which is all on disk, and advances the commit index.
    pub(crate) fn count_myself(&mut self) {
        let me = self.my_place();
        self.peers[me].matched = self.log.last().index;
        self.advance_commit();
    }

    /// Leaders.4: "If there exists an N such that N > commitIndex, a majority of matchIndex[i]
    /// ≥ N, and log[N].term == currentTerm: set commitIndex = N."
    pub(crate) fn advance_commit(&mut self) {
        let mut matched: Vec<Index> = self.peers.iter().map(|peer| peer.matched).collect();
        matched.sort_unstable_by(|a, b| b.cmp(a));
        let by_majority = matched[matched.len() / 2];
        if by_majority > self.commit_index && self.log.term(by_majority) == Some(self.term) {
            self.commit_index = by_majority;
        }
    }

    /// Returns the next message for the service, and advances `last_applied` (AllServers.1). If the service is behind
    /// the snapshot, it gets the snapshot (InstallSnapshot.8).
    pub(crate) fn next_to_apply(&mut self) -> Option<ApplyMsg> {
        let EntryId { term, index } = self.log.base();
        if self.last_applied < index {
            self.last_applied = index;
            return Some(ApplyMsg::Snapshot { index, term, data: self.snapshot.clone() });
        }
        if self.last_applied == self.commit_index {
            return None;
        }
        self.last_applied += 1;
        let index = self.last_applied;
        let Entry { term, command } = self.log.get(index).expect("what is committed is in the log").clone();
        Some(ApplyMsg::Command { index, term, command })
    }

    /// Replaces the log up to `index` by the service's snapshot (§7).
    pub(crate) fn take_snapshot(&mut self, index: Index, data: Bytes) {
        if index <= self.log.base().index || index > self.last_applied {
            return; // The snapshot is old, or has entries that the service was never sent.
        }
        let term = self.log.term(index).expect("what was applied and is not in the snapshot is in the log");
        self.log.start_after(EntryId { term, index });
        self.snapshot = data;
        self.unsaved = true;
        self.save();
    }
}
