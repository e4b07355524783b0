//! Preserves the API of earlier releases for programs that still use it. This API explains a run given a [`Violation`],
//! and exposes the server states from `events/state_replay.rs` as plain numbers.

use labsim::record::Event;
use raft_interface::{EntryId, PeerProgress, ServerId};

use crate::events::descriptions::role_name;
use crate::events::{ClusterState, ServerState, TypedEvent, node_of, role_of, server_id};
use grading::model::{Log, item_after};

/// The state of a cluster, rebuilt by replaying recorded events one at a time.
#[derive(Clone, PartialEq, Debug)]
pub struct Fold {
    /// The state of each server, or `None` until the server has first published it.
    pub servers: Vec<Option<Life>>,
    /// Whether each server is down.
    pub down: Vec<bool>,
    /// The network links that are cut, each in one direction, as `(from, to)`.
    pub cut: Vec<(u64, u64)>,
}

/// The state of a server since its last start.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Life {
    /// The server's current term.
    pub term: u64,
    /// The server's role: `follower`, `candidate` or `leader`.
    pub role: String,
    /// The candidate that the server has voted for in its current term.
    pub vote: Option<u64>,
    /// The last index and term that the server's snapshot covers.
    pub base: (u64, u64),
    /// The term and the hash of each log entry after the snapshot.
    pub entries: Vec<(u64, u64)>,
    /// The highest index that the server knows to be committed.
    pub commit: u64,
    /// The highest index that the server has delivered to its service.
    pub applied: u64,
    /// The last log index that the server may have on its disk.
    pub saved: u64,
    /// The term and the vote that the server may have on its disk, if they were recorded.
    pub disk: Option<(u64, Option<u64>)>,
    /// A leader's progress for each peer, as `(peer, next index, match index)`.
    pub progress: Vec<(u64, u64, u64)>,
}

impl Life {
    /// Returns the index and the term of the last entry in the server's log.
    pub fn last(&self) -> (u64, u64) {
        let index = self.base.0 + self.entries.len() as u64;
        (index, self.entries.last().map_or(self.base.1, |(term, _)| *term))
    }

    /// Returns the term and digest of the entry at `index`, or `None` if it is past the log's end or in the snapshot.
    pub fn entry(&self, index: u64) -> Option<(u64, u64)> {
        item_after(&self.entries, self.base.0, index).copied()
    }

    fn of(state: ServerState) -> Self {
        let ServerState { term, role, vote, log, commit, applied, saved, disk, progress } = state;
        Self {
            term,
            role: role_name(role).to_owned(),
            vote: vote.map(number),
            base: (log.base.index, log.base.term),
            entries: log.entries,
            commit,
            applied,
            saved,
            disk: disk.map(|(term, vote)| (term, vote.map(number))),
            progress: progress.iter().map(|peer| (number(peer.server), peer.next, peer.matched)).collect(),
        }
    }

    fn into_state(self) -> ServerState {
        let Self { term, role, vote, base, entries, commit, applied, saved, disk, progress } = self;
        let peer = |(server, next, matched)| PeerProgress { server: server_id(server), next, matched };
        ServerState {
            term,
            role: role_of(&role),
            vote: vote.map(server_id),
            log: Log { base: EntryId { index: base.0, term: base.1 }, entries },
            commit,
            applied,
            saved,
            disk: disk.map(|(term, vote)| (term, vote.map(server_id))),
            progress: progress.into_iter().map(peer).collect(),
        }
    }
}

impl Fold {
    /// Creates the state of a cluster with this number of servers, before any event.
    pub fn new(servers: usize) -> Self {
        Self { servers: vec![None; servers], down: vec![false; servers], cut: Vec::new() }
    }

    /// The server that caused an event, or that the event is about.
    pub fn server_of(&self, event: &Event) -> Option<usize> {
        usize::try_from(node_of(event)?).ok().filter(|server| *server < self.servers.len())
    }

    /// Returns the other servers that `server` is connected to in both directions.
    pub fn joined_to(&self, server: u64) -> Vec<u64> {
        self.links().joined_to(server_id(server)).into_iter().map(number).collect()
    }

    /// Splits the servers into connected groups. Each server joins the first group in which it reaches all others.
    pub fn groups(&self) -> Vec<Vec<u64>> {
        self.links().groups().into_iter().map(|group| group.into_iter().map(number).collect()).collect()
    }

    /// Updates the cluster's state with the next recorded event.
    pub fn step(&mut self, event: &Event) {
        let (mut cluster, server) = (self.links(), self.server_of(event));
        if let Some(server) = server {
            cluster.servers[server] = self.servers[server].take().map(Life::into_state);
        }
        cluster.step(&TypedEvent::decode(event));
        if let Some(server) = server {
            self.servers[server] = cluster.servers[server].take().map(Life::of);
        }
        self.cut = cluster.cut.into_iter().map(|(from, to)| (number(from), number(to))).collect();
        self.down = cluster.down;
    }

    /// Returns a `ClusterState` that has only the cut links and the crashed servers, and no Raft state.
    fn links(&self) -> ClusterState {
        let cut = self.cut.iter().map(|(from, to)| (server_id(*from), server_id(*to))).collect();
        ClusterState { down: self.down.clone(), cut, ..ClusterState::new(self.servers.len()) }
    }
}

fn number(server: ServerId) -> u64 {
    server.0.into()
}
