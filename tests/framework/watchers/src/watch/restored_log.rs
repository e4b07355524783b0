//! Checks that a server restarts with a log that it once had (Persistent).
//!
//! A crash may lose any data that was not synced, so any earlier version of the log, or any prefix of one, is allowed.
//! Comparing whole logs would not work, for two reasons: a server may crash after syncing a change but before
//! publishing it, and its first view after a restart may already contain entries from a new request. Instead, the
//! watcher checks that the server could have held each entry, and that the entry follows the correct predecessor. By
//! Log Matching (§5.3), an entry has the same predecessor in every log.
//!
//! `persist_before_send.rs` checks the reverse, that a restart loses nothing that was promised.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId, Shown, Term, View};

use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, PendingRequest, Server, ViewDiff, at, of_term};
use testbed::check::{Code, Finding};

#[derive(Debug, Default)]
pub(super) struct RestoredLog {
    servers: ServerMap<Past>,
}

/// What a server's disk may hold besides the log of its last view.
#[derive(Debug, Default)]
struct Past {
    /// The entries that the server has removed from its log.
    removed: BTreeMap<EntryId, Removed>,
    /// The entries of the requests that the server was handling, or had recently rejected, around its restart.
    offered: Vec<EntryId>,
    /// The lowest term in which the server may have appended entries as a leader without publishing them. It is `None`
    /// until the server restarts.
    leads_from: Option<Term>,
}

#[derive(Clone, Copy, Debug)]
struct Removed {
    /// The term of the preceding entry, if known.
    after: Option<Term>,
    at: Duration,
}

impl Watcher for RestoredLog {
    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, _moment: Duration) {
        let before = model.server(server);
        let past = self.servers.or_default(server);
        past.offered.extend(offered_to(before));
        if let Some(view) = before.last_view {
            past.leads_from = Some(view.term + Term::from(view.role == RoleName::Follower));
        }
    }

    fn begins(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        let Some(past) = self.servers.get_mut(view.server).filter(|past| past.leads_from.is_some()) else {
            return Ok(());
        };
        let server = model.server(view.server);
        past.offered.extend(offered_to(server));
        let mut after = None;
        for (index, entry) in (view.base.index + 1..).zip(&view.changed) {
            if let Some(why) = past.misfit(model, server, index, *entry, after) {
                let finding = Finding::of(Code::RestartWithOtherLog, view.server, moment).index(index).term(entry.term);
                let finding = finding.expected(server.log.last().index).actual(view.last.index).evidence([moment]);
                let removed = past.removed.get(&EntryId { term: entry.term, index });
                let notes = [why].into_iter().chain(removed.map(|removed| {
                    format!("{} removed that entry at {}, but restored it from disk", view.server, at(removed.at))
                }));
                let place = labsim::disk::last_sync_of(model.group.node(view.server));
                return Err(Box::new(finding.notes(notes.collect()).place(place)));
            }
            after = Some(entry.term);
        }
        past.offered.clear();
        Ok(())
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        let Some((first, entries)) = &diff.removed else { return Ok(()) };
        let log = &model.server(view.server).log;
        // The preceding entry is unknown if a new snapshot has replaced it.
        let mut after = log.at(first.saturating_sub(1)).map(|entry| entry.term);
        let removed = &mut self.servers.or_default(view.server).removed;
        for (index, entry) in (*first..).zip(entries) {
            removed.insert(EntryId { term: entry.term, index }, Removed { after, at: moment });
            after = Some(entry.term);
        }
        Ok(())
    }
}

impl Past {
    /// Explains why `server` can never have had `entry` at `index`, following an entry of term `after`. Returns `None`
    /// if it may have. `server` still has the log from before the crash.
    fn misfit(
        &self,
        model: &ClusterModel,
        server: &Server,
        index: Index,
        entry: Shown,
        after: Option<Term>,
    ) -> Option<String> {
        let id = EntryId { term: entry.term, index };
        let is_kept = server.log.at(index) == Some(entry);
        let kept_after = server.log.term_at(index - 1).filter(|_| is_kept);
        let removed = self.removed.get(&id);
        let leaders_after = || model.written.contains_key(&EntryId { index: index - 1, ..id }).then_some(id.term);
        let due = kept_after.or_else(|| removed?.after).or_else(leaders_after);
        if let Some(after) = after.filter(|after| due.map_or(*after > id.term, |due| due != *after)) {
            let once = due.map_or(String::new(), |due| format!("; it should follow an entry from term {due}"));
            return Some(format!("entry {} now follows an entry from term {after}{once}", of_term(id)));
        }
        if is_kept {
            return None;
        }
        if let Some(written) = model.written.get(&id) {
            return (*written != entry)
                .then(|| format!("entry {} contains a different command than before", of_term(id)));
        }
        let is_its_own = index > server.log.last().index && self.leads_from.is_some_and(|first| first <= id.term);
        let was_compacted = index <= server.log.base.index;
        let is_known = is_its_own || was_compacted || removed.is_some() || self.offered.contains(&id);
        (!is_known).then(|| format!("no leader ever appended or sent entry {}", of_term(id)))
    }
}

/// Returns the entries that a server may be storing: those in its pending and its recently rejected requests.
fn offered_to(server: &Server) -> impl Iterator<Item = EntryId> {
    server.open.iter().chain(&server.refused).flat_map(PendingRequest::brought)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::RaftMessage;
    use crate::watch::test_fixtures::{Cluster, S0, S1, ViewExt, append, id, view};

    /// Returns the finding's message, if any, after S1 publishes the states `before`, receives entries with the terms
    /// `open` after index 2, and restarts in the state `after`.
    fn restarts(before: &[View], open: &[Term], after: &View) -> Option<String> {
        let mut cluster = Cluster::new(2);
        let mut watcher = RestoredLog::default();
        for view in before {
            cluster.show(&mut watcher, view).unwrap();
        }
        cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(4, S0, id(1, 2), open)));
        // Restart twice, without publishing a view in between.
        for _ in 0..2 {
            watcher.begin_life(&cluster.model, S1, cluster.moment);
            cluster.model.begin_life(S1);
        }
        watcher.begins(&cluster.model, after, cluster.moment).err().map(|finding| finding.message())
    }

    #[test]
    fn any_earlier_log_and_any_prefix_may_come_back_2c() {
        let before = [view(S1, 1, &[1, 1, 1, 1, 1]), view(S1, 2, &[1, 1, 1, 2])];
        for log in [&[1, 1, 1, 2][..], &[1, 1, 1, 1, 1], &[1, 1, 1, 1], &[1, 1, 1], &[]] {
            assert_eq!(restarts(&before, &[], &view(S1, 2, log)), None, "{log:?}");
        }
        let compacted = [view(S1, 1, &[1, 1, 1]).with_snapshot(id(1, 2))];
        assert_eq!(restarts(&compacted, &[], &view(S1, 1, &[1, 1, 1])), None, "the snapshot was not synced");
    }

    #[test]
    fn a_log_may_have_been_synced_and_not_shown_2c() {
        let follows = [view(S1, 1, &[1, 1, 1])];
        assert_eq!(restarts(&follows, &[3, 4], &view(S1, 4, &[1, 1, 3, 4])), None, "a request has brought them");
        assert_eq!(restarts(&[view(S1, 1, &[1]).leads()], &[], &view(S1, 1, &[1, 1])), None, "it has appended it");
    }

    #[test]
    fn a_removed_tail_must_not_come_back_behind_new_entries_2c() {
        for (old, new, mixed) in [([1, 1, 1], [1, 2], [1, 2, 1]), ([1, 1, 3], [1, 2], [1, 2, 3])] {
            let before = [view(S1, 3, &old), view(S1, 4, &new)];
            let message = restarts(&before, &[], &view(S1, 4, &mixed)).expect("it never had this log");
            assert!(
                message.starts_with("S1's log ended at index 2 before its crash, but it restarted at"),
                "{message}"
            );
            assert!(
                message.contains("now follows an entry from term 2") && message.contains("S1 removed"),
                "{message}"
            );
        }
    }

    #[test]
    fn entries_that_nobody_has_appended_must_not_appear_2c() {
        let doubled = restarts(&[view(S1, 1, &[1, 1])], &[], &view(S1, 1, &[1, 1, 1, 1])).expect("it was read twice");
        assert!(doubled.ends_with("no leader ever appended or sent entry 3 of term 1"), "{doubled}");
        let mut changed = view(S1, 1, &[1, 1]);
        changed.changed[1].digest = 77;
        let message = restarts(&[view(S1, 1, &[1, 1]).leads()], &[], &changed).expect("the command differs");
        assert!(message.ends_with("entry 2 of term 1 contains a different command than before"), "{message}");
    }
}
