//! Judges a run that goes on past a violation from its messages alone.
//!
//! The other watchers mix views with messages, and most of them stop after a violation. The watchers here have a model
//! of their own that never gets a view. So no slip in a view can cause their findings, or keep them from a finding.

use std::time::Duration;

use raft_interface::ServerId;

use super::configuration_tracker::Members;
use super::watcher::Watcher;
use super::{ClusterModel, ElectionSafety, LogMatching, MessageEvent, OneVotePerTerm, Quorum};
use crate::check::{Class, Finding};

/// The watchers that need only messages, with a model that knows only messages.
#[derive(Debug)]
pub(super) struct OutsideWitness {
    model: ClusterModel,
    votes: OneVotePerTerm,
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
            majorities: Quorum::default(),
            entries: LogMatching::default(),
            leaders: ElectionSafety::default(),
        }
    }

    pub(super) fn begin_life(&mut self, server: ServerId, moment: Duration) {
        self.votes.begin_life(&self.model, server, moment);
        self.model.begin_life(server);
    }

    /// Returns the safety violations that a message shows. Harm comes last, since it ends the run.
    pub(super) fn hear(&mut self, event: &MessageEvent<'_>) -> Vec<Finding> {
        self.model.hear(event);
        let watchers: [&mut dyn Watcher; 4] =
            [&mut self.votes, &mut self.majorities, &mut self.entries, &mut self.leaders];
        let findings = watchers.into_iter().filter_map(|watcher| watcher.hear(&self.model, event).err());
        let violations = findings.filter(|finding| finding.class() == Class::Safety);
        let violations = violations.map(|finding| finding.seen_from_outside(true)).collect();
        self.model.close(event);
        violations
    }
}
