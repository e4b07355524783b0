//! Checks that a service receives each command with the term that the command has in the server's log (AllServers.1).
//!
//! A handler may replace an entry, commit it and hand it out in one critical section. The service can then receive the
//! command before the server has published that log. So a command beyond the published commit index is compared with the
//! server's next view.

use std::time::Duration;

use raft_interface::{EntryId, ServerId, View};

use super::AboutEntry;
use super::watcher::Watcher;
use super::{ClusterModel, ViewDiff};
use testbed::check::{Code, Finding};

/// Reports a command that reaches the service with another term than it has in the log.
#[derive(Debug, Default)]
pub(super) struct AppliedTerms {
    /// The commands that do not fit their server's last view, and that its next view may explain.
    early: Vec<(ServerId, EntryId, Duration)>,
}

impl Watcher for AppliedTerms {
    fn crashes(&mut self, server: ServerId) {
        self.early.retain(|(early, ..)| *early != server);
    }

    fn applies(&mut self, model: &ClusterModel, server: ServerId, id: EntryId, at: Duration) -> Result<(), Finding> {
        let is_early = model.server(server).last_view.is_some_and(|view| view.commit_index < id.index);
        let judged = judge(model, server, id, at);
        if judged.is_err() && is_early {
            self.early.push((server, id, at));
            return Ok(());
        }
        judged
    }

    fn observe(&mut self, model: &ClusterModel, _diff: &ViewDiff, view: &View, _at: Duration) -> Result<(), Finding> {
        let mut own = self.early.extract_if(.., |(server, ..)| *server == view.server);
        own.try_for_each(|(server, id, at)| judge(model, server, id, at))
    }
}

fn judge(model: &ClusterModel, server: ServerId, id: EntryId, at: Duration) -> Result<(), Finding> {
    let known = model.server(server);
    let own = known.last_view.and_then(|_| known.log.term_at(id.index)).filter(|own| *own != id.term);
    let Some(own) = own else { return Ok(()) };
    let finding = Finding::of(Code::AppliedWithOtherTerm, server, at).seen_entry(id).expected(own);
    Err(finding.place(known.sections.applied).evidence([at]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S1, ViewExt, id, view};

    #[test]
    fn a_command_that_is_handed_out_under_the_lock_is_compared_with_the_next_view_2b() {
        for (next_log, is_reported) in [([1, 3], false), ([1, 2], true)] {
            let mut cluster = Cluster::new(2);
            let mut watcher = AppliedTerms::default();
            cluster.publish(&view(S1, 2, &[1, 2]).commits(1));
            watcher.applies(&cluster.model, S1, id(3, 2), cluster.moment).unwrap();
            assert_eq!(cluster.show(&mut watcher, &view(S1, 3, &next_log).commits(2)).is_err(), is_reported);
        }
    }

    #[test]
    fn a_command_below_the_published_commit_index_is_judged_at_once_2b() {
        let mut cluster = Cluster::new(2);
        cluster.publish(&view(S1, 3, &[1, 2]).commits(2));
        let judged = AppliedTerms::default().applies(&cluster.model, S1, id(3, 2), cluster.moment);
        assert_eq!(judged.unwrap_err().code, Code::AppliedWithOtherTerm);
    }
}
