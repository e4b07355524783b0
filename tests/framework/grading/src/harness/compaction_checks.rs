//! Checks the log compaction of a key-value service from outside, by looking at disks and messages.
//!
//! Each service chooses its own command encoding and only estimates its log size, so no fixed number of calls is
//! guaranteed to trigger a snapshot. Instead, a test keeps writing until the log on disk is smaller than the total size
//! of the values written. At that point, some of the entries must exist only in a snapshot.

use std::collections::BTreeSet;
use std::sync::Arc;

use labrpc::CallPhase;
use parking_lot::Mutex;

use super::{RaftGroup, Service};
use crate::check::{Code, Finding};
use crate::harness::server_id;
use crate::watch::Goal;

/// The factor by which the log may exceed the requested size (`max_raft_state`) between two snapshots.
const SLACK: usize = 8;

/// The servers that have answered an InstallSnapshot.
pub(super) type Receivers = Arc<Mutex<BTreeSet<usize>>>;

impl RaftGroup {
    pub(super) fn note_snapshots(&self) {
        let (receivers, group) = (Arc::clone(&self.shared.snapshot_receivers), self.layout().clone());
        let coverage = Arc::clone(&self.artifacts().coverage);
        self.network().observe(move |message| {
            if message.phase == CallPhase::ReplyLeaves
                && message.method == "InstallSnapshot"
                && let Some(server) = group.server(message.server.id())
            {
                receivers.lock().insert(server as usize);
                coverage.lock().see(Goal::SnapshotInstalled);
            }
        });
    }

    /// Returns true if a running server has compacted its log: the log on disk is smaller than `value_bytes`, the total
    /// size of the values written.
    pub fn has_dropped(&self, server: usize, value_bytes: usize) -> bool {
        self.is_up(server) && self.state_bytes(server) < value_bytes
    }

    /// Ends the run unless the server has received a snapshot from a leader and has one on its disk. Call it once the
    /// other servers have dropped entries that this server lacked.
    pub fn check_snapshot_installed(&self, server: usize) {
        let has_received = self.shared.snapshot_receivers.lock().contains(&server);
        if !has_received || self.snapshot_bytes(server) == 0 {
            let seen = if has_received {
                "its `snapshot` file is missing or empty"
            } else {
                "it never answered an InstallSnapshot"
            };
            let finding = Finding::of(Code::SnapshotNotInstalled, server_id(server), labsim::elapsed());
            self.end(finding.subject(seen).by_omission());
        }
    }

    /// Ends the run if a log on disk is too large or, when snapshots are turned off, if there is a snapshot.
    pub fn check_sizes(&self) {
        let Service::KeyValue { max_raft_state } = self.service() else { return };
        if !self.shared.limits_log_size {
            return;
        }
        let running = || (0..self.count()).filter(|server| self.node(*server).is_up());
        let Some(max) = max_raft_state else {
            let snapshot = running().map(|server| self.snapshot_bytes(server)).max().unwrap_or(0);
            if snapshot > 0 {
                self.end(Finding::new(Code::SnapshotNotAskedFor).actual(snapshot as u64).expected(0));
            }
            return;
        };
        let logs = running().map(|server| (self.state_bytes(server) as u64, server));
        let ((bytes, server), allowed) = (logs.max().unwrap_or_default(), (SLACK * max) as u64);
        if bytes > allowed && self.snapshot_bytes(server) == 0 {
            let mut finding = Finding::of(Code::NoSnapshotMade, server_id(server), labsim::elapsed());
            finding.notes.push(format!("its `snapshot` file is missing or empty, although `max_raft_state` is {max}"));
            finding.notes.push(format!("the tests allow a log of {SLACK} times that size"));
            self.end(finding.actual(bytes).expected(allowed).by_omission());
        }
        self.economy(bytes, allowed, "bytes on a disk in other files than `snapshot`");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::{Lab, RunArtifacts, Setup};
    use crate::watch::FindingLog;
    use labsim::{Config, simulate};

    /// Adds files of these sizes to S1's disk, runs `check`, and returns the code of the failure, if any.
    fn verdict(files: &'static [(&str, usize)], check: fn(&Lab)) -> Option<Code> {
        let findings = FindingLog::default();
        let installed = findings.clone();
        let outcome = simulate(Config::seed(1), move || {
            installed.install();
            let lab = Lab::new(&Setup::reliable(3).key_value(Some(100)), RunArtifacts::default());
            files.iter().for_each(|(name, bytes)| lab.node(1).disk().append(name, &vec![0; *bytes]));
            check(&lab);
        });
        outcome.result.err().map(|failure| findings.cause_of(&failure).code)
    }

    #[test]
    fn a_long_log_is_blamed_on_a_missing_snapshot_only_if_there_is_none() {
        assert_eq!(verdict(&[("entries", 700)], Lab::check_sizes), None);
        assert_eq!(verdict(&[("entries", 900)], Lab::check_sizes), Some(Code::NoSnapshotMade));
        assert_eq!(verdict(&[("entries", 900), ("snapshot", 1)], Lab::check_sizes), Some(Code::LimitExceeded));
    }

    #[test]
    fn a_snapshot_that_no_leader_has_sent_is_not_installed() {
        let verdict = verdict(&[("snapshot", 1)], |lab| lab.check_snapshot_installed(1));
        assert_eq!(verdict, Some(Code::SnapshotNotInstalled));
    }
}
