//! Decides which findings to ignore because the server was paused or stalled, or because its clock drifted.
//!
//! A paused server misses its deadlines, and resumes with expired timers and outdated messages. It must still behave
//! safely, so safety violations are never ignored. A safety check that depends on a deadline calls `was_paused` itself.
//!
//! A server with a stalled thread or service counts as paused here.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_interface::ServerId;

use crate::student::student;
use testbed::check::{Class, Code, Finding};

/// The servers that are exempt from timing checks, either temporarily or for the rest of the run.
#[derive(Debug, Default)]
pub(super) struct TimingExcuses {
    /// For each server that was paused, the time at which its last pause ended. `Duration::MAX` while it lasts.
    pub(super) resumed: BTreeMap<ServerId, Duration>,
    pub(super) drifted: BTreeSet<ServerId>,
    /// The warnings that are reported even for these servers.
    pub(super) exceptions: Vec<Code>,
}

impl TimingExcuses {
    /// Returns true if the server was paused at some time from `since` on.
    pub(super) fn was_paused(&self, server: ServerId, since: Duration) -> bool {
        self.resumed.get(&server).is_some_and(|resumed| *resumed >= since)
    }

    /// Returns true if a finding should be ignored because its server's clock drifted or the server was paused. A pause
    /// excuses findings until one election timeout after it ends, since a timer set earlier may expire until then.
    pub(super) fn cover(&self, finding: &Finding) -> bool {
        let is_beyond_timing = finding.class() == Class::Safety || finding.code == Code::RunawayElections;
        let is_excusable = !is_beyond_timing && !self.exceptions.contains(&finding.code);
        let Some(server) = finding.node.map(ServerId).filter(|_| is_excusable) else { return false };
        let is_near = |resumed: &Duration| {
            finding.since.unwrap_or(finding.at) <= resumed.saturating_add(student().election_timeout().end)
        };
        self.drifted.contains(&server) || self.resumed.get(&server).is_some_and(is_near)
    }
}
