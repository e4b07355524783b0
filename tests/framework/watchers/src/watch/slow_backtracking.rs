//! Checks that a leader backs up by more than one entry per rejection (rule Economy, end of §5.3).
//!
//! Backtracking counts only while it stays within a single term in the leader's log and a single term in the follower's
//! log. A leader that skips a whole term per rejection is thus never reported, however short the terms are. The
//! handouts require this optimization starting with 2C, so runs without disks are not checked. Followers that do not
//! publish their logs are also excluded.

use std::time::Duration;

use raft_interface::{EntryId, Term};

use super::server_map::PairMap;
use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, RaftMessage, RequestSummary};
use testbed::check::{Code, Finding};

/// A leader is reported after this many consecutive rejections, each of which made it back up by only one entry.
const REJECTIONS_MAX: u64 = 50;

#[derive(Debug, Default)]
pub(super) struct Backtracking {
    /// For each leader and follower, the leader's latest search for the last entry that their logs share.
    searches: PairMap<Search>,
}

/// A series of rejected requests, each of which begins one entry before the previous request.
#[derive(Clone, Copy, Debug, Default)]
struct Search {
    /// The term in which the leader sends the requests.
    term: Term,
    /// The `prev` of the last rejected request.
    prev: EntryId,
    /// The term of the follower's entry at that index, or `None` if its log is shorter.
    conflict: Option<Term>,
    rejections: u64,
    since: Duration,
}

impl Watcher for Backtracking {
    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves || !matches!(event.payload, RaftMessage::Appended(reply) if !reply.success) {
            return Ok(());
        }
        let Some(RequestSummary::Append { term, prev, .. }) = model.asked(event.call) else { return Ok(()) };
        let follower = model.server(event.from);
        if model.is_volatile || follower.last_view.is_none() || prev.index < follower.log.base.index {
            return Ok(());
        }
        let (search, conflict) = (self.searches.or_default((event.to, event.from)), follower.log.term_at(prev.index));
        if search.term == term && prev.index >= search.prev.index {
            return Ok(()); // The request was repeated, or came late.
        }
        let is_neighbour = search.prev == EntryId { index: prev.index + 1, ..prev };
        *search = if is_neighbour && (search.term, search.conflict) == (term, conflict) {
            Search { prev, rejections: search.rejections + 1, ..*search }
        } else {
            Search { term, prev, conflict, rejections: 1, since: event.at }
        };
        if search.rejections != REJECTIONS_MAX {
            return Ok(());
        }
        let finding = Finding::of(Code::SlowBacktracking, event.to, event.at).peer(event.from).term(term);
        let finding = finding.actual(REJECTIONS_MAX).since(search.since).evidence([search.since, event.at]);
        Err(Box::new(finding.by_omission().detail(": skip the whole conflicting term after a rejection")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, append, id, no, view};

    /// Returns true if S0 is reported when S1, whose entries have the terms `log`, rejects requests with these `prevs`.
    fn is_reported(log: &[Term], prevs: impl Iterator<Item = EntryId>, is_volatile: bool) -> bool {
        let (mut cluster, mut watcher) = (Cluster::new(2), Backtracking::default());
        cluster.model.is_volatile = is_volatile;
        cluster.publish(&view(S1, 200, log));
        prevs.into_iter().any(|prev| {
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(200, S0, prev, &[])));
            let rejection = no(200);
            let event = cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&rejection));
            watcher.hear(&cluster.model, &event).is_err()
        })
    }

    #[test]
    fn only_a_long_search_entry_by_entry_within_one_term_is_reported() {
        let back = |count: u64| (1..=count).rev().map(|index| id(1, index));
        assert!(is_reported(&[2; 120], back(REJECTIONS_MAX), false));
        assert!(is_reported(&[], back(REJECTIONS_MAX), false), "the follower's log is short");
        assert!(is_reported(&[2; 120], back(60).flat_map(|prev| [prev, prev]), false), "each request comes twice");
        assert!(!is_reported(&[2; 120], back(REJECTIONS_MAX - 1), false));
        assert!(!is_reported(&[2; 120], back(120).step_by(2), false));
        assert!(!is_reported(&[2; 120], back(120), true), "part 2B allows it");
        assert!(!is_reported(&Vec::from_iter(2..122), back(120), false), "the follower's terms have one entry each");
        let short_terms = back(120).map(|prev| id(prev.index + 2, prev.index));
        assert!(!is_reported(&[2; 120], short_terms, false), "the leader's terms have one entry each");
    }
}
