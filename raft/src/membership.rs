//! Changes the cluster's membership using joint consensus (§6). This is lab part 2E; parts 2A to 2D always use the
//! initial configuration.
//!
//! Servers cannot all switch to a new configuration at the same moment. During a direct switch, a majority of the old
//! servers and a majority of the new servers could each elect a leader. To prevent this, a change goes through an
//! intermediate phase in which every decision needs both majorities:
//!
//! | entry | is appended | a decision needs a majority of |
//! |---|---|---|
//! | `CatchingUp` | when it is passed to [`Raft::start`](crate::Raft::start) | the old servers |
//! | `Joint` | when `CatchingUp` is committed and the new servers have caught up | both the old and the new servers |
//! | `Stable` | when `Joint` is committed | the new servers |
//!
//! The paper does not number the rules in §6. The numbers used here come from `tests/docs/rules.md`.

use labsim::note;
use labsim::time::{Duration, Instant};
use raft_config::{Configuration, Configurations, Servers};
use serde::{Deserialize, Serialize};

use crate::message::{Index, ServerId};
use crate::quorum::majority;
use crate::state::{Role, State};

/// The cluster configurations (sets of members) that a server knows about.
pub(crate) struct Members {
    /// The cluster's initial configuration. It is not in the log, but is given to each server when it starts.
    first: Configuration,
    /// The configuration stored with the snapshot, followed by the configurations in later log entries.
    history: Configurations,
}

impl Members {
    pub(crate) fn new(first: Configuration) -> Self {
        Self { history: Configurations::new(0, first.clone()), first }
    }
}

/// The cluster's configuration as of a snapshot's last entry. It is stored and sent with the snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) enum SnapshotConfiguration {
    /// The cluster's initial configuration.
    #[default]
    Initial,
    Changed(Configuration),
}

impl State {
    /// Returns the configuration in effect, which is the latest one in the log, committed or not (Membership.1).
    pub(crate) fn configuration(&self) -> &Configuration {
        self.members.history.latest().1
    }

    /// Returns all other members, including those that are still catching up, since they receive entries too
    /// (Membership.2).
    pub(crate) fn peers(&self) -> Vec<ServerId> {
        self.configuration().members().map(|(id, _)| ServerId(id)).filter(|server| *server != self.me).collect()
    }

    /// Returns the sets of voters. An election or a commit needs a majority in each set.
    ///
    /// A joint configuration has two sets (Membership.3). A non-voting server never counts toward a majority, even if
    /// it is the leader (Membership.2, Membership.5).
    pub(crate) fn voter_sets(&self) -> impl Iterator<Item = &Servers> {
        self.configuration().voters()
    }

    /// Updates the configuration history after a change to the log that starts at index `first`.
    pub(crate) fn read_configurations(&mut self, first: Index) {
        self.members.history.truncate(first); // Membership.1: an overwritten configuration no longer applies.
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
    /// rejected.
    ///
    /// Membership.4: a change must start from the current voters, so it cannot start during joint consensus. A new
    /// change may replace one that is still in the `CatchingUp` phase, whose servers may never catch up.
    pub(crate) fn may_append(&self, command: &[u8]) -> bool {
        let Some(offered) = Configuration::from_command(command) else { return true };
        let Configuration::CatchingUp { old, new } = &offered else { return false };
        let present = self.configuration();
        // The leader tracks each follower's progress by id, so an existing id must keep its address.
        let keeps_address = |(id, address): (&u32, &String)| present.address(*id).is_none_or(|known| known == address);
        present.voters().eq([old]) && !new.is_empty() && new.iter().all(keeps_address)
    }

    /// Advances a membership change to its next phase. The leader appends the next configuration once the current one
    /// is committed and the new servers have caught up. A leader steps down once its own removal is committed.
    pub(crate) fn advance_membership(&mut self) {
        let (index, configuration) = self.members.history.latest();
        let is_member = configuration.is_member(self.me.0);
        let next = configuration.next();
        if is_member && next.is_none() {
            return;
        }
        // Membership.4: a phase cannot start until the previous phase's entry is committed.
        if index > self.commit_index {
            // A configuration from an earlier term can only be committed along with an entry from the current term
            // (Leaders.4). Clients may be idle, so the leader appends such an entry itself.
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
    /// Every added server, and a majority of the new configuration, must be within one AppendEntries batch of the
    /// commit index. Otherwise, commits could stall for a long time under the joint configuration.
    fn have_caught_up(&self) -> bool {
        let (index, Configuration::CatchingUp { old, new }) = self.members.history.latest() else { return true };
        let needed = index.max(self.commit_index.saturating_sub(self.tuning.batch_entries as Index));
        let is_close = |id: &u32| *id == self.me.0 || self.stored_on(ServerId(*id)) >= needed;
        new.keys().all(|id| old.contains_key(id) || is_close(id))
            && new.keys().filter(|id| is_close(id)).count() >= majority(new)
    }

    /// Returns true if this server is a member of the cluster and may therefore become a candidate (Membership.2).
    ///
    /// This includes a member that is not a voter yet, and a server whose removal may not be committed. Such a server
    /// may have the most up-to-date log, in which case it would not vote for any other candidate.
    pub(crate) fn may_campaign(&self) -> bool {
        self.members.history.since(self.commit_index).any(|configuration| configuration.is_member(self.me.0))
    }

    /// Returns true if this server should ignore a vote request from `candidate` (Membership.6).
    ///
    /// A removed server no longer receives heartbeats, so it keeps starting elections with higher and higher terms. A
    /// non-voting candidate is therefore ignored while there is a working leader. If there is none, the request is
    /// handled normally, because the candidate may be a new member that this server has not learned about yet.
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

    /// Returns true if this server is the leader and has heard from a majority, counting itself, within `timeout`.
    pub(crate) fn has_heard_majority(&self, timeout: Duration) -> bool {
        let now = Instant::now();
        let Role::Leader { progress } = &self.role else { return false };
        self.is_majority(|server| progress.get(&server).is_none_or(|peer| now < peer.heard_at + timeout))
    }
}

#[cfg(test)]
mod tests;
