//! Test helpers that request membership changes (§6), as an operator would.

use labsim::time::Duration;
use raft_config::Configuration;
use raft_interface::{Index, Term};

use super::RaftGroup;
use crate::events;
use crate::harness::server_id;
use crate::watch::servers_of;

/// The time that [`RaftGroup::change_members`] waits for its change to be committed.
const CHANGE_BUDGET: Duration = Duration::from_secs(15);
/// The interval at which a test checks the configuration and repeats its request.
const CHANGE_POLL: Duration = Duration::from_millis(200);

impl RaftGroup {
    /// Returns true if every server has been a member of the cluster throughout the run.
    pub(crate) fn has_fixed_members(&self) -> bool {
        self.shared.first_members == self.count() && !self.shared.watchers.lock().has_changes()
    }

    /// Returns the last membership configuration that any server has applied, or else the initial one.
    pub fn configuration(&self) -> Configuration {
        let applied =
            self.shared.applies.lock().agreed().filter_map(|command| Configuration::from_command(command)).last();
        applied.unwrap_or_else(|| Configuration::Stable(servers_of(0..self.shared.first_members)))
    }

    /// Returns the latest configuration in a server's log, or [`configuration`](Self::configuration) if the server does
    /// not publish its log.
    pub fn configuration_of(&self, server: usize) -> Configuration {
        let shown = self.shared.watchers.lock().configuration_of(server_id(server));
        shown.unwrap_or_else(|| self.configuration())
    }

    /// Asks one server to change the membership to `members`. Like [`start`](Self::start), it returns the new entry's
    /// index and term, or `None` if the server is down or does not lead.
    pub fn offer_members(&self, server: usize, members: &[usize]) -> Option<(Index, Term)> {
        self.disturb();
        let old = self.configuration_of(server).old_and_new().0.clone();
        self.start(server, Configuration::CatchingUp { old, new: servers_of(members.iter().copied()) }.to_command())
    }

    /// Changes the membership to `members`, and waits until the change is committed. Fails after 15 seconds.
    pub fn change_members(&self, members: &[usize]) {
        let (since, new) = (labsim::elapsed(), servers_of(members.iter().copied()));
        let wanted = Configuration::Stable(new.clone());
        let mut known = self.shared.applies.lock().highest();
        while labsim::elapsed() < since + CHANGE_BUDGET {
            let leaders = self.connected_leaders();
            for (_, leader) in &leaders {
                if *self.configuration_of(*leader).old_and_new().1 != new {
                    self.offer_members(*leader, members);
                }
                // Submit a command, because a new leader cannot commit older entries without one from its own term.
                known = known.max(self.start(*leader, self.any_command()).map_or(0, |(index, _)| index - 1));
            }
            self.run_for(CHANGE_POLL);
            // Require a newly applied entry too. Otherwise a different, uncommitted change could still be in some log.
            let highest = self.shared.applies.lock().highest();
            if self.configuration() == wanted && highest > known {
                return events::checks(|| format!("{wanted} is committed"));
            }
            known = highest;
        }
        let (applied, waited) = (self.configuration(), CHANGE_BUDGET.as_secs());
        let mut message = if applied == wanted {
            format!(
                "the configuration is {wanted}, but after {waited} s the servers were not keeping up with new commands"
            )
        } else {
            format!(
                "{waited} s after the request for {wanted}, the applied configuration is {applied} (raft/docs/2e.md)"
            )
        };
        let published = |server| {
            let latest = self.shared.watchers.lock().configuration_of(server_id(server))?;
            Some(format!("S{server} {latest}"))
        };
        let latest = Vec::from_iter((0..self.count()).filter_map(published));
        if !latest.is_empty() {
            message += &format!("\nlatest configuration in each published log: {}", latest.join(", "));
        }
        self.fail_waiting("NoProgress", since, &self.connected(), &message)
    }

    /// Returns true if some server may be outside the cluster's membership.
    pub(crate) fn has_spare_servers(&self) -> bool {
        self.shared.first_members < self.count() || self.shared.watchers.lock().has_changes()
    }

    /// Returns the term in a server's view if the server is the only member of its configuration.
    #[doc(hidden)]
    pub fn term_if_alone(&self, server: usize) -> Option<Term> {
        self.shared.watchers.lock().term_if_alone(server_id(server))
    }

    /// Delays each message by a few milliseconds, so that a test can act between the steps of a membership change.
    #[doc(hidden)]
    pub fn slow_links(&self) {
        let delay = Duration::from_millis(3)..Duration::from_millis(6);
        for (from, to) in (0..self.count()).flat_map(|from| (0..self.count()).map(move |to| (from, to))) {
            if from != to {
                self.change_link(from, to, |link| link.delay = delay.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::harness::stub_server::StubServer;

    #[test]
    fn the_current_configuration_is_not_reported_as_uncommitted() {
        let message = StubServer::IDLE.failure_of(|lab| lab.change_members(&[0, 1, 2]));
        assert!(message.contains("were not keeping up with new commands"), "{message}");
    }

    #[test]
    fn nothing_is_said_about_a_log_that_is_not_published() {
        let message = StubServer::IDLE.failure_of(|lab| lab.change_members(&[0, 1]));
        assert!(!message.contains("latest configuration"), "{message}");
    }
}
