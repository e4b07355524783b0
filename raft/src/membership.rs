//! Changes the cluster's members by joint consensus (§6). This is lab part 2E; parts 2A to 2D never change the first
//! configuration.
//!
//! The servers cannot all switch to new members at the same moment. While they differ, a majority of the old servers
//! and a majority of the new servers could each elect a leader. So there is a step in between, in which each decision
//! needs both majorities:
//!
//! | entry | is appended | a decision needs a majority of |
//! |---|---|---|
//! | `CatchingUp` | when it is offered to [`Raft::start`](crate::Raft::start) | the old servers |
//! | `Joint` | when `CatchingUp` is committed, and the new servers have caught up | the old servers, and the new servers |
//! | `Stable` | when `Joint` is committed | the new servers |
//!
//! The paper does not number the rules of this section; `tests/docs/rules.md` does.

use labsim::note;
use labsim::time::{Duration, Instant};
use raft_config::{Configuration, Configurations, Servers};
use serde::{Deserialize, Serialize};

use crate::message::{Index, ServerId};
use crate::quorum::majority;
use crate::state::{Role, State};

/// The cluster configurations (sets of members) that one server knows.
pub(crate) struct Members {
    /// The cluster's initial configuration. It is not in the log, but is given to each server when it starts.
    first: Configuration,
    /// The cluster configuration stored with the snapshot, followed by every configuration that a later log entry
    /// holds.
    history: Configurations,
}

impl Members {
    pub(crate) fn new(first: Configuration) -> Self {
        Self { history: Configurations::new(0, first.clone()), first }
    }
}

/// The cluster's members as of a snapshot's last entry, which are either the initial ones or a changed configuration.
/// It is stored and sent with the snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum SnapshotConfiguration {
    /// The configuration with which the cluster began.
    #[default]
    Initial,
    Changed(Configuration),
}

impl State {
    /// Returns the configuration in force, which is the latest one in the log, committed or not (Membership.1).
    pub(crate) fn configuration(&self) -> &Configuration {
        self.members.history.latest().1
    }

    /// Returns all other members, including those that are still catching up, since they get entries too
    /// (Membership.2).
    pub(crate) fn peers(&self) -> Vec<ServerId> {
        self.configuration().members().map(|(id, _)| ServerId(id)).filter(|server| *server != self.me).collect()
    }

    /// Returns the sets of voters. An election or a commit needs a majority in each set.
    ///
    /// Membership.3: a joint configuration has two sets. Membership.2, Membership.5: a server that is no voter does
    /// not count, even if it is the leader itself.
    pub(crate) fn voter_sets(&self) -> impl Iterator<Item = &Servers> {
        self.configuration().voters()
    }

    /// Updates the known configurations after the log has changed from index `first` on.
    pub(crate) fn read_configurations(&mut self, first: Index) {
        self.members.history.truncate(first); // Membership.1: a configuration that is overwritten no longer holds.
        let mut is_new = false;
        for (index, entry) in (first..).zip(self.log.entries_from(first, usize::MAX)) {
            is_new |= self.members.history.append(index, &entry.command);
        }
        if is_new && self.is_leader() {
            note!("members", "{} appends {} at index {first}", self.me, self.configuration());
            self.sync_progress();
        }
    }

    /// Returns the configuration to store with a snapshot whose last entry is at `index` (Membership.7).
    pub(crate) fn configuration_at(&self, index: Index) -> SnapshotConfiguration {
        match self.members.history.at(index) {
            configuration if *configuration == self.members.first => SnapshotConfiguration::Initial,
            configuration => SnapshotConfiguration::Changed(configuration.clone()),
        }
    }

    /// Rebuilds the known configurations from the snapshot's configuration and the log entries after the snapshot.
    pub(crate) fn restore_configurations(&mut self, of_snapshot: SnapshotConfiguration) {
        let base = self.log.base().index;
        let configuration = match of_snapshot {
            SnapshotConfiguration::Initial => self.members.first.clone(),
            SnapshotConfiguration::Changed(configuration) => configuration,
        };
        self.members.history = Configurations::new(base, configuration);
        self.read_configurations(base + 1);
    }

    /// Returns true if a leader may append this command. Only a command that changes the cluster's members can be
    /// refused.
    ///
    /// Membership.4: a change has to begin with the present voters, so none begins during a joint configuration. A new
    /// change may replace a change whose servers are still catching up, since those servers may never catch up.
    pub(crate) fn may_append(&self, command: &[u8]) -> bool {
        let Some(offered) = Configuration::from_command(command) else { return true };
        let (Configuration::CatchingUp { old, new }, present) = (&offered, self.configuration()) else { return false };
        // A leader keeps a follower's progress by the follower's number, so a number has to keep its address.
        let is_same = |(id, address): (&u32, &String)| present.address(*id).is_none_or(|known| known == address);
        present.voters().eq([old]) && !new.is_empty() && new.iter().all(is_same)
    }

    /// Moves a membership change on to its next configuration, by appending that to the leader's log once the current
    /// one is committed and the new servers have caught up. A leader whose own removal is committed steps down.
    pub(crate) fn advance_membership(&mut self) {
        let (index, configuration) = self.members.history.latest();
        let (is_member, next) = (configuration.is_member(self.me.0), configuration.next());
        if is_member && next.is_none() {
            return;
        }
        // Membership.4: each step waits until the step before is committed.
        if index > self.commit_index {
            // An earlier leader's configuration commits only with an entry of this term (Leaders.4). Clients may be
            // idle, so the leader appends an entry itself.
            if self.log.last().term < self.current_term {
                self.append_own(configuration.to_command().into());
            }
        } else if !is_member {
            note!("members", "{} steps down: it is not in {configuration}", self.me);
            self.become_follower(); // Membership.5
        } else if let Some(next) = next.filter(|_| self.have_caught_up()) {
            self.append_own(next.to_command().into());
        }
    }

    /// Returns true if the new members' logs are close enough to the leader's to enter joint consensus (Membership.2).
    /// Every added server, and a majority of the new configuration, may lack at most the entries of one AppendEntries.
    /// Otherwise the joint configuration could commit nothing for a long time.
    fn have_caught_up(&self) -> bool {
        let (index, Configuration::CatchingUp { old, new }) = self.members.history.latest() else { return true };
        let needed = index.max(self.commit_index.saturating_sub(self.tuning.batch_entries as Index));
        let is_close = |id: &u32| *id == self.me.0 || self.stored_on(ServerId(*id)) >= needed;
        new.keys().all(|id| old.contains_key(id) || is_close(id))
            && new.keys().filter(|id| is_close(id)).count() >= majority(new)
    }

    /// Returns true if this server may become a candidate, because it is a member of the cluster (Membership.2). A
    /// member that has no vote yet counts, and so does a server whose removal may be uncommitted. Either may have the
    /// newest log, and would then vote for no other candidate.
    pub(crate) fn may_campaign(&self) -> bool {
        self.members.history.since(self.commit_index).any(|configuration| configuration.is_member(self.me.0))
    }

    /// Membership.6: a removed server gets no heartbeats, and asks for votes in ever higher terms. So a candidate that
    /// is no voter is ignored while there is a leader. Without a leader the candidate is heard: it may be a new server
    /// of which this server does not know yet.
    pub(crate) fn ignores(&self, candidate: ServerId) -> bool {
        !self.configuration().is_voter(candidate.0) && self.has_working_leader()
    }

    /// Returns true if this server has heard from a leader within the shortest election timeout. If this server is the
    /// leader, it must have heard from a majority instead.
    pub(crate) fn has_working_leader(&self) -> bool {
        let timeout = self.tuning.timeouts.election.start;
        if self.is_leader() {
            return self.has_heard_majority(timeout);
        }
        let now = Instant::now();
        self.leader_heard_at.is_some_and(|heard_at| now < heard_at + timeout)
    }

    /// True if this server leads, and a majority has replied within `timeout`. The leader counts itself.
    pub(crate) fn has_heard_majority(&self, timeout: Duration) -> bool {
        let (Role::Leader { progress }, now) = (&self.role, Instant::now()) else { return false };
        self.is_majority(|server| progress.get(&server).is_none_or(|peer| now < peer.heard_at + timeout))
    }
}

#[cfg(test)]
mod tests;
