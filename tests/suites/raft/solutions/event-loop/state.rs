//! Defines the state of a server, as in the "State" box of Figure 2, and the rules that apply to all roles.

use std::collections::{BTreeMap, BTreeSet};

use labsim::rand;
use labsim::time::Instant;

use crate::applier::Applier;
use crate::interface::{ApplyMsg, Settings};
use crate::log::Log;
use crate::message::{Entry, EntryId, Index, ServerId, Term};
use crate::network::Network;
use crate::peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL};
use crate::progress::Progress;
use crate::publish::StateView;
use crate::storage::Storage;
use crate::view::RoleName;

/// A server's role, with the state that exists only in that role.
#[derive(Debug)]
pub(crate) enum Role {
    Follower { election_deadline: Instant },
    Candidate { election_deadline: Instant, votes: BTreeSet<ServerId> },
    Leader { followers: BTreeMap<ServerId, Progress> },
}

impl Role {
    /// Returns the role of a follower whose election timer has just started.
    pub(crate) fn follower() -> Self {
        Self::Follower { election_deadline: new_election_deadline() }
    }

    /// Returns the role of a candidate that has no votes yet and whose election timer has just started.
    pub(crate) fn candidate() -> Self {
        Self::Candidate { election_deadline: new_election_deadline(), votes: BTreeSet::new() }
    }
}

fn new_election_deadline() -> Instant {
    Instant::now() + rand::between(ELECTION_TIMEOUT)
}

/// The entire state of a server, which belongs to its event loop.
pub(crate) struct State {
    pub(crate) me: ServerId,
    pub(crate) settings: Settings,
    pub(crate) storage: Storage,
    pub(crate) network: Network,
    applier: Applier,

    pub(crate) role: Role,
    pub(crate) commit_index: Index,
    /// The index of the last entry that was handed to the applier.
    pub(crate) last_applied: Index,
}

impl State {
    /// Creates the state of a server that has just started, which is always a follower (§5.2).
    pub(crate) fn new(me: ServerId, settings: Settings, storage: Storage, network: Network, applier: Applier) -> Self {
        // A snapshot includes only committed entries.
        let commit_index = storage.log().base().index;
        Self { me, settings, storage, network, applier, role: Role::follower(), commit_index, last_applied: 0 }
    }

    pub(crate) fn term(&self) -> Term {
        self.storage.term()
    }

    pub(crate) fn log(&self) -> &Log {
        self.storage.log()
    }

    pub(crate) fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    pub(crate) fn election_deadline(&self) -> Option<Instant> {
        match self.role {
            Role::Follower { election_deadline } | Role::Candidate { election_deadline, .. } => Some(election_deadline),
            Role::Leader { .. } => None,
        }
    }

    /// Returns the time of the next election or heartbeat.
    pub(crate) fn next_deadline(&self, now: Instant) -> Instant {
        match &self.role {
            Role::Follower { election_deadline } | Role::Candidate { election_deadline, .. } => *election_deadline,
            Role::Leader { followers } => {
                let heartbeats = followers.values().map(Progress::heartbeat_due);
                heartbeats.min().unwrap_or(now + HEARTBEAT_INTERVAL)
            }
        }
    }

    /// Becomes a follower in `term` if it is higher than the current term (§5.1).
    pub(crate) fn adopt_term(&mut self, term: Term) {
        if term <= self.term() {
            return;
        }
        self.storage.set_term_and_vote(term, None);
        // A running timer is left alone, or a candidate that cannot win could hold off those that can.
        self.role = match self.election_deadline() {
            Some(election_deadline) => Role::Follower { election_deadline },
            None => Role::follower(),
        };
    }

    /// Follows the leader of `term` and restarts the election timer. Returns false instead if that term is over.
    pub(crate) fn accept_leader(&mut self, term: Term) -> bool {
        if term < self.term() {
            return false;
        }
        self.adopt_term(term);
        self.role = Role::follower();
        true
    }

    /// Hands everything that is newly committed to the applier, starting with the snapshot if the service is behind it.
    pub(crate) fn deliver_committed(&mut self) {
        let EntryId { term, index } = self.log().base();
        if self.last_applied < index {
            self.last_applied = index;
            self.applier.push(ApplyMsg::Snapshot { index, term, data: self.storage.snapshot().clone() });
        }
        while self.last_applied < self.commit_index {
            self.last_applied += 1;
            let index = self.last_applied;
            let Entry { term, command } = self.log().entry(index).clone();
            self.applier.push(ApplyMsg::Command { index, term, command });
        }
    }

    /// Returns the summary of this state that is published at each unlock.
    pub(crate) fn view(&self) -> StateView<'_> {
        let (role, progress) = match &self.role {
            Role::Follower { .. } => (RoleName::Follower, Vec::new()),
            Role::Candidate { .. } => (RoleName::Candidate, Vec::new()),
            Role::Leader { followers } => {
                let progress = followers.iter().map(|(&peer, progress)| progress.view(peer));
                (RoleName::Leader, progress.collect())
            }
        };
        StateView {
            server: self.me,
            term: self.term(),
            role,
            voted_for: self.storage.voted_for(),
            base: self.log().base(),
            entries: self.log().entries(),
            commit_index: self.commit_index,
            last_applied: self.last_applied,
            progress,
            election_deadline: self.election_deadline(),
        }
    }
}
