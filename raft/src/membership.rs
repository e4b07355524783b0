//! Membership changes by joint consensus (§6), and what a majority is.
//!
//! Servers cannot all switch to other members at one moment, and while they differ, a majority of the old servers and
//! one of the new could each elect a leader. So there is a step in between, in which each decision needs both:
//!
//! | entry | appended | a decision needs a majority of |
//! |---|---|---|
//! | `CatchingUp` | when it is offered to [`Raft::start`](crate::Raft::start) | the old servers |
//! | `Joint` | when that is committed, and the new servers have caught up | the old servers, and one of the new |
//! | `Stable` | when that is committed | the new servers |
//!
//! The paper does not number the rules of this section; `tests/docs/rules.md` does.
//!
//! Boundary: which servers count. The other files ask here, and know no configuration but as a value.

use labsim::note;
use labsim::time::Instant;
use raft_config::{Configuration, Configurations, Servers};

use crate::message::{Index, ServerId};
use crate::state::{Role, State};

impl State {
    /// Membership.1: a server uses the latest configuration in its log, committed or not.
    pub(crate) fn configuration(&self) -> &Configuration {
        self.configurations.latest().1
    }

    /// The log has other entries from `first` on.
    pub(crate) fn read_configurations(&mut self, first: Index) {
        self.configurations.truncate(first); // Membership.1: one that is replaced holds no more.
        let mut is_new = false;
        for (index, entry) in (first..).zip(self.log.entries_from(first, usize::MAX)) {
            is_new |= self.configurations.append(index, &entry.command);
        }
        if is_new && self.is_leader() {
            note!("members", "{} appends {} at index {first}", self.me, self.configuration());
            self.meet_peers();
        }
    }

    /// Membership.7: a snapshot has the configuration as of its last entry. None stands for the first one.
    pub(crate) fn configuration_at(&self, index: Index) -> Option<Configuration> {
        Some(self.configurations.at(index)).filter(|own| **own != self.first_configuration).cloned()
    }

    /// The log begins with a snapshot that has this configuration.
    pub(crate) fn restore_configurations(&mut self, of_snapshot: Option<Configuration>) {
        let base = self.log.base().index;
        let configuration = of_snapshot.unwrap_or_else(|| self.first_configuration.clone());
        self.configurations = Configurations::new(base, configuration);
        self.read_configurations(base + 1);
    }

    /// The other members. Membership.2: those that catch up get entries too.
    pub(crate) fn peers(&self) -> Vec<ServerId> {
        self.configuration().members().map(|(id, _)| ServerId(id)).filter(|server| *server != self.me).collect()
    }

    /// A leader keeps track of its peers, and of no other server.
    pub(crate) fn meet_peers(&mut self) {
        let (peers, new) = (self.peers(), self.new_progress());
        let Role::Leader { progress } = &mut self.role else { return };
        *progress =
            peers.into_iter().map(|peer| (peer, progress.remove(&peer).unwrap_or_else(|| new.clone()))).collect();
    }

    /// The highest value that a majority has reached; for a yes or no, whether a majority says yes.
    ///
    /// Membership.3: in a joint configuration, a majority of the old servers and one of the new. Membership.2,
    /// Membership.5: a server that is no voter does not count, even if it is this one.
    pub(crate) fn by_majority<T: Ord>(&self, value: impl Fn(ServerId) -> T) -> T {
        let reached = self.configuration().voters().map(|voters| by_majority_of(voters, &value));
        reached.min().expect("a configuration has voters")
    }

    /// Whether a leader takes this command. Membership.4: a change begins with the servers that are the voters now, so
    /// not while they are joint. It replaces a change whose servers have not caught up: they may never do.
    pub(crate) fn may_append(&self, command: &[u8]) -> bool {
        let Some(offered) = Configuration::from_command(command) else { return true };
        let (Configuration::CatchingUp { old, new }, present) = (&offered, self.configuration()) else { return false };
        // What is known of a server is kept by its number, so a number stays with its address.
        let is_same = |(id, address): (&u32, &String)| present.address(*id).is_none_or(|known| known == address);
        present.voters().eq([old]) && !new.is_empty() && new.iter().all(is_same)
    }

    /// A leader takes the next step of a change, if it is due.
    pub(crate) fn advance_membership(&mut self) {
        let (index, configuration) = self.configurations.latest();
        let (is_member, next) = (configuration.is_member(self.me.0), configuration.next());
        if is_member && next.is_none() {
            return;
        }
        // Membership.4: each step waits until the one before is committed.
        if index > self.commit_index {
            // That of an earlier leader needs an entry of this term (Leaders.4), and no client may bring one.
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

    /// Membership.2: each added server lacks one batch at most, and so does a majority of the new ones. Else the joint
    /// configuration could commit nothing for a long time.
    fn have_caught_up(&self) -> bool {
        let (index, Configuration::CatchingUp { old, new }) = self.configurations.latest() else { return true };
        let needed = index.max(self.commit_index.saturating_sub(self.settings.batch_entries as Index));
        let is_close = |server| server == self.me || self.stored_on(server) >= needed;
        new.keys().all(|id| old.contains_key(id) || is_close(ServerId(*id))) && by_majority_of(new, is_close)
    }

    /// Membership.2: only a member becomes a candidate. That includes one which is no voter yet, and one whose removal
    /// may not be committed: it may have the newest log, and then refuses its vote to a candidate that needs it.
    pub(crate) fn may_campaign(&self) -> bool {
        self.configurations.since(self.commit_index).any(|configuration| configuration.is_member(self.me.0))
    }

    /// Membership.6: a removed server gets no heartbeats, and asks for votes in ever higher terms. It is ignored while
    /// there is a leader. Without one it is heard: it may be a new server, of which this one does not know yet.
    pub(crate) fn ignores(&self, candidate: ServerId) -> bool {
        if self.configuration().is_voter(candidate.0) {
            return false;
        }
        let now = Instant::now();
        let is_recent = |heard: Instant| now < heard + self.timeouts.election.start;
        match &self.role {
            Role::Leader { progress } => {
                self.by_majority(|server| progress.get(&server).is_none_or(|peer| is_recent(peer.heard_at)))
            }
            _ => self.leader_heard_at.is_some_and(is_recent),
        }
    }
}

fn by_majority_of<T: Ord>(voters: &Servers, value: impl Fn(ServerId) -> T) -> T {
    let mut values: Vec<T> = voters.keys().map(|id| value(ServerId(*id))).collect();
    values.sort_unstable();
    let majority = voters.len() / 2 + 1;
    values.swap_remove(voters.len() - majority)
}

#[cfg(test)]
mod tests;
