//! Checks that a server delivers committed entries to its service promptly (rule Stuck; Figure 2, AllServers.1).
//!
//! An applier thread can miss a notification that arrives just before it starts waiting, and then sleep until the next
//! one. A client that submits commands continuously would hide this bug.

use std::collections::VecDeque;
use std::time::Duration;

use raft_interface::{Index, ServerId, View};

use super::findings::time_limit;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, ViewDiff, threads};
use testbed::check::{Code, Finding};

/// How long a committed entry may stay unapplied before the server gets a warning. Applying takes microseconds, unless
/// the thread waits for Raft's lock, whose holder may be waiting for the disk.
const PATIENCE: Duration = Duration::from_millis(1000);

/// The extra time per entry that a service gets to execute the last batch of entries, before a delay in applying later
/// ones is reported. After a restart without a snapshot, one batch is the whole log.
const AN_ENTRY: Duration = Duration::from_micros(200);

/// The watcher that reports a server whose committed entries wait too long to be delivered to its service.
#[derive(Debug, Default)]
pub(crate) struct ApplyProgress {
    servers: ServerMap<Handed>,
}

#[derive(Debug, Default)]
struct Handed {
    last: Index,
    entries: u32,
    base: Index,
    /// If committed entries await delivery: since when the applier has made no progress, and its applied index.
    waits: Option<(Duration, Index)>,
    /// Each commit index above the applied index, with the time when the server first published it, oldest first.
    commits: VecDeque<(Index, Duration)>,
}

impl Handed {
    /// Updates `commits` with a view that was published at `moment`.
    fn note_commit(&mut self, view: &View, moment: Duration) {
        while self.commits.pop_front_if(|(index, _)| *index <= view.last_applied).is_some() {}
        if view.commit_index > self.commits.back().map_or(view.last_applied, |(index, _)| *index) {
            self.commits.push_back((view.commit_index, moment));
        }
    }
}

impl Watcher for ApplyProgress {
    fn begin_life(&mut self, _model: &ClusterModel, server: ServerId, _moment: Duration) {
        self.servers.remove(server);
    }

    fn repeats(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        if view.last_applied < view.commit_index { self.judge(model, view, moment) } else { Ok(()) }
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        self.judge(model, view, moment)
    }
}

impl ApplyProgress {
    fn judge(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        let View { server: me, commit_index, last_applied, .. } = *view;
        let handed = self.servers.or_default(me);
        handed.note_commit(view, moment);
        if last_applied > handed.last {
            handed.entries = u32::try_from(last_applied - handed.last).unwrap_or(u32::MAX);
            handed.last = last_applied;
        }
        // A new snapshot shows that the service is still busy with earlier entries, so do not blame the applier.
        let has_made_snapshot = std::mem::replace(&mut handed.base, view.base.index) < view.base.index;
        if last_applied >= commit_index || has_made_snapshot && view.base.index <= last_applied {
            handed.waits = None;
            return Ok(());
        }
        let Some((since, _)) = handed.waits.filter(|(_, applied)| *applied == last_applied) else {
            handed.waits = Some((moment, last_applied));
            return Ok(());
        };
        let limit = PATIENCE + 10 * model.slack() + AN_ENTRY * handed.entries;
        if moment < since + limit {
            return Ok(());
        }
        handed.waits = None;
        // The limit runs from `since`, but the server may have known of the commit long before.
        let (committed, known_at) = *handed.commits.front().expect("the commit index is above the applied index");
        let finding =
            Finding::of(Code::ApplyLate, me, moment).index(commit_index).actual(last_applied).expected(committed);
        let finding = finding
            .subject(time_limit(limit))
            .since(since)
            .place(model.server(me).sections.commit)
            .evidence([known_at, moment]);
        Err(Box::new(finding.notes(threads::notes(model.group.node(me))).by_omission()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{S1, ViewExt, view};
    use testbed::check::Rule;

    fn known() -> ClusterModel {
        let mut model = ClusterModel::new(2);
        model.allow(Duration::from_millis(5));
        model
    }

    /// Runs the check on a series of states of S1, each given as milliseconds, commit index and last applied index.
    fn judged(steps: &[(u64, Index, Index)]) -> CheckResult {
        let mut applying = ApplyProgress::default();
        steps.iter().try_for_each(|(millis, commit, applied)| {
            let view = view(S1, 1, &[1; 9]).commits(*commit).applied(*applied);
            applying.judge(&known(), &view, Duration::from_millis(*millis))
        })
    }

    #[test]
    fn a_service_is_not_kept_waiting_2b() {
        judged(&[(0, 3, 3), (100, 4, 3), (101, 4, 4), (3000, 5, 4), (3001, 5, 5)]).unwrap();
        judged(&[(0, 4, 3), (900, 5, 4), (1800, 6, 5)]).unwrap(); // Slow, but it makes progress.
        judged(&[(0, 9000, 9000), (10, 9001, 9000), (2000, 9001, 9000)]).unwrap(); // A large batch gets extra time.
        assert!(judged(&[(0, 9000, 9000), (10, 9001, 9000), (3000, 9001, 9000)]).is_err());
        let one_more = [(0, 9000, 9000), (5, 9001, 9001), (10, 9002, 9001), (2000, 9002, 9001)];
        assert!(judged(&one_more).is_err(), "the last was one entry");
        let broken = judged(&[(0, 3, 3), (100, 4, 3), (600, 4, 3), (1200, 4, 3)]).unwrap_err();
        assert_eq!(broken.rule, Some(Rule::Stuck));
        assert!(broken.message().starts_with("S1 knew at 0.100s that index 4 was committed"), "{}", broken.message());
    }

    /// Shows that the check starts afresh after a restart, when the server delivers its whole log again from index 0.
    #[test]
    fn a_restarted_service_receives_the_whole_log_again_2c() {
        let mut applying = ApplyProgress::default();
        let mut shows = |millis, commit, applied| {
            applying.judge(
                &known(),
                &view(S1, 1, &[1; 9]).commits(commit).applied(applied),
                Duration::from_millis(millis),
            )
        };
        shows(0, 9000, 0).unwrap();
        shows(1, 9000, 8999).unwrap();
        shows(2, 9000, 9000).unwrap();
        shows(3, 9001, 9000).unwrap();
        shows(4, 9001, 9001).unwrap();
        shows(5, 9002, 9001).unwrap();
        applying.begin_life(&ClusterModel::new(2), S1, Duration::ZERO);
        let mut shows = |millis, commit, applied| {
            applying.judge(
                &known(),
                &view(S1, 1, &[1; 9]).commits(commit).applied(applied),
                Duration::from_millis(millis),
            )
        };
        shows(2000, 0, 0).unwrap();
        shows(2001, 9002, 0).unwrap();
        shows(2002, 9002, 9001).unwrap();
        shows(4000, 9002, 9001).unwrap();
        assert!(shows(5000, 9002, 9001).is_err());
        // A restart discards any wait that began before it.
        applying.begin_life(&ClusterModel::new(2), S1, Duration::ZERO);
        applying.judge(&known(), &view(S1, 1, &[1; 9]).commits(9002), Duration::from_millis(6000)).unwrap();
        applying.begin_life(&ClusterModel::new(2), S1, Duration::ZERO);
        applying.judge(&known(), &view(S1, 1, &[1; 9]).commits(9002), Duration::from_millis(9000)).unwrap();
    }

    #[test]
    fn a_late_apply_names_the_time_of_the_commit_although_the_applier_has_moved_since_2b() {
        let broken = judged(&[(100, 5, 3), (600, 7, 4), (1700, 7, 4)]).unwrap_err();
        assert!(broken.message().starts_with("S1 knew at 0.100s that index 5 was committed"), "{}", broken.message());
    }

    #[test]
    fn a_late_apply_names_the_commit_index_from_when_the_wait_began_2b() {
        let broken = judged(&[(100, 4, 3), (600, 7, 3), (1200, 9, 3)]).unwrap_err();
        assert!(broken.message().starts_with("S1 knew at 0.100s that index 4 was committed"), "{}", broken.message());
    }
}
