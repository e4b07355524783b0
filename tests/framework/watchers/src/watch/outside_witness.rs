//! Checks a run that continues after a violation, using only its messages.
//!
//! The regular watchers combine views with messages, and most of them stop after a violation. The watchers in this
//! module use a separate model that never receives views. A bug in a view therefore cannot cause any of their findings.
//! Such a bug can still hide a finding about votes, because the caller uses views to tell votes from pre-votes.

use std::time::Duration;

use raft_interface::ServerId;

use super::configuration_tracker::Members;
use super::watcher::Watcher;
use super::without_views::Deliveries;
use super::{ClusterModel, ElectionSafety, LogMatching, MessageEvent, OneVotePerTerm, Quorum, Terms};
use testbed::check::{Class, Finding};

/// The watchers that need only messages, with a separate cluster model that never receives views.
#[derive(Debug)]
pub(super) struct OutsideWitness {
    model: ClusterModel,
    votes: OneVotePerTerm,
    terms: Terms,
    deliveries: Deliveries,
    majorities: Quorum,
    entries: LogMatching,
    leaders: ElectionSafety,
}

impl OutsideWitness {
    /// Creates the witness of a group whose first `first_members` servers are its initial members.
    pub(super) fn new(servers: usize, first_members: usize) -> Self {
        let mut model = ClusterModel::new(servers);
        model.members = Members::new(first_members);
        Self {
            model,
            votes: OneVotePerTerm::default(),
            terms: Terms::default(),
            deliveries: Deliveries::default(),
            majorities: Quorum::default(),
            entries: LogMatching::default(),
            leaders: ElectionSafety::default(),
        }
    }

    pub(super) fn begin_life(&mut self, server: ServerId, moment: Duration) {
        self.votes.begin_life(&self.model, server, moment);
        self.terms.begin_life(&self.model, server, moment);
        self.model.begin_life(server);
    }

    pub(super) fn offers(&mut self, command: &[u8]) {
        self.model.read_command(command);
    }

    pub(super) fn other_call(&mut self, server: ServerId, moment: Duration) {
        self.deliveries.other_call(&self.model, server, moment);
    }

    /// Returns the safety violations that a message reveals. Those that count as harm come last, since they end the
    /// run.
    ///
    /// `may_be_no_vote` is true if the views suggest that the message belongs to a pre-vote. The flag can only prevent
    /// findings: the message still counts towards a majority, but its vote and term are not checked.
    pub(super) fn hear(&mut self, event: &MessageEvent<'_>, may_be_no_vote: bool) -> Vec<Finding> {
        self.model.hear(event);
        let of_promises: [&mut dyn Watcher; 2] = [&mut self.votes, &mut self.terms];
        let others: [&mut dyn Watcher; 4] =
            [&mut self.deliveries, &mut self.majorities, &mut self.entries, &mut self.leaders];
        let asked = of_promises.into_iter().filter(|_| !may_be_no_vote).chain(others);
        let findings = asked.filter_map(|watcher| watcher.hear(&self.model, event).err());
        let violations = findings.filter(|finding| finding.class() == Class::Safety);
        let violations = violations.map(|finding| finding.seen_from_outside(true)).collect();
        self.model.close(event);
        violations
    }
}
