//! Warns if a new leader sends its snapshot to a follower that does not need it. The warning has no penalty.
//!
//! A correct leader may do that after a lost or stale reply, so only its first request to each follower is judged. The
//! next index then still has its initial value, one past the leader's log (Figure 2). That index is after every entry
//! of an earlier term, and so after a snapshot that ends with such an entry.

use raft_interface::Term;

use super::server_map::PairMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct NeedlessSnapshots {
    /// For each leader and follower, the latest term in which the leader has sent a request.
    contacted_in: PairMap<Term>,
}

impl Watcher for NeedlessSnapshots {
    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves || !event.is_a_leaders() {
            return Ok(());
        }
        let contacted_in = self.contacted_in.or_default((event.from, event.to));
        if *contacted_in >= event.term() {
            return Ok(());
        }
        *contacted_in = event.term();
        let RaftMessage::InstallSnapshot(request) = event.payload else { return Ok(()) };
        let last = request.last_included;
        let follower = model.server(event.to);
        if last.term == request.term || follower.last_view.is_none() || !follower.log.contains(last) {
            return Ok(());
        }
        let finding = Finding::of(Code::NeedlessSnapshot, event.from, event.at).peer(event.to).term(request.term);
        Err(Box::new(finding.index(last.index).evidence([event.at]).by_omission()))
    }
}

#[cfg(test)]
mod tests {
    use raft_interface::EntryId;

    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, append, id, install, message_event, view};

    /// Returns true if S0, the leader of term 3, is reported for sending its snapshot up to `last` to S1, whose entries
    /// have the terms `log`. Before that, S0 has sent a heartbeat in the term `heartbeat`.
    fn is_reported(log: Option<&[Term]>, heartbeat: Term, last: EntryId) -> bool {
        let mut cluster = Cluster::new(2);
        if let Some(log) = log {
            cluster.publish(&view(S1, 3, log));
        }
        let mut watcher = NeedlessSnapshots::default();
        let mut send = |payload| watcher.hear(&cluster.model, &message_event(0, 1, true, payload)).is_err();
        let heartbeat = append(heartbeat, S0, last, &[]);
        let snapshot = install(3, S0, last);
        assert!(!send(RaftMessage::AppendEntries(&heartbeat)));
        send(RaftMessage::InstallSnapshot(&snapshot))
    }

    #[test]
    fn only_a_first_request_with_entries_that_the_follower_has_is_reported() {
        assert!(is_reported(Some(&[1, 1, 1]), 1, id(1, 2)));
        assert!(!is_reported(Some(&[1, 1, 1]), 3, id(1, 2)), "a reply may have been lost");
        assert!(!is_reported(Some(&[1]), 1, id(1, 2)), "the follower's log is short");
        assert!(!is_reported(Some(&[1, 1, 1]), 1, id(2, 2)), "the follower has another entry");
        assert!(!is_reported(Some(&[1, 3]), 1, id(3, 2)), "the snapshot was taken after the election");
        assert!(!is_reported(None, 1, id(1, 2)), "the follower's log is not known");
    }
}
