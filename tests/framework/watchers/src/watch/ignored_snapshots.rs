//! Checks that a server discards the log entries covered by a snapshot from its service (rule Economy, §7).
//!
//! A buggy implementation might ignore only some snapshots, such as those that end before its applied index. Its log
//! then stays small while the service keeps up, but grows without bound when the service lags behind.

use std::time::Duration;

use raft_interface::{Index, ServerId, View};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, ViewDiff};
use testbed::check::{Code, Finding};

/// How long a server may take to drop the entries after `snapshot` has returned, since another thread may do the work.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct IgnoredSnapshots {
    /// For each server, the last index of the oldest snapshot not yet compacted, and when `snapshot` returned.
    pending: ServerMap<(Index, Duration)>,
}

impl Watcher for IgnoredSnapshots {
    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.pending.remove(server);
    }

    fn given_snapshot(&mut self, model: &ClusterModel, server: ServerId, index: Index, moment: Duration) {
        if model.server(server).log.base.index < index && self.pending.get(server).is_none() {
            self.pending.insert(server, (index, moment));
        }
    }

    fn repeats(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        let Some(&(index, since)) = self.pending.get(view.server) else { return Ok(()) };
        let is_kept = view.base.index < index;
        if is_kept && moment <= since + PATIENCE + 3 * model.slack() {
            return Ok(());
        }
        self.pending.remove(view.server);
        if !is_kept {
            return Ok(());
        }
        let finding = Finding::of(Code::SnapshotIgnored, view.server, moment).index(index).actual(view.base.index + 1);
        Err(Box::new(finding.since(since).evidence([since]).by_omission()))
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, _: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        self.repeats(model, view, moment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, ViewExt, id, view};

    /// Returns true if S0 is reported when its log begins after `base`, `millis` ms after a snapshot up to index 2.
    fn is_reported(base: Index, millis: u64, restarts: bool) -> bool {
        let (mut cluster, mut watcher) = (Cluster::new(1), IgnoredSnapshots::default());
        let whole = view(S0, 1, &[1; 4]).commits(4).applied(4);
        cluster.publish(&whole);
        watcher.given_snapshot(&cluster.model, S0, 2, cluster.moment);
        if restarts {
            watcher.begin_life(&cluster.model, S0, cluster.moment);
        }
        cluster.moment += Duration::from_millis(millis);
        cluster.show(&mut watcher, &whole.with_snapshot(id(1, base))).is_err()
    }

    #[test]
    fn the_entries_of_a_snapshot_are_dropped_within_a_second() {
        assert!(is_reported(1, 1100, false));
        assert!(!is_reported(1, 900, false));
        assert!(!is_reported(2, 1100, false) && !is_reported(3, 1100, false));
        assert!(!is_reported(1, 1100, true), "a crash may take a snapshot that was not saved yet");
    }
}
