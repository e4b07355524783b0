//! Checks Election Safety (Figure 3, §5.2): at most one leader is elected in a term.
//!
//! This watcher sees every election in a run, even if the test never contacts the winner.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_interface::{RoleName, ServerId, Term, View};

use super::watcher::{CheckResult, Watcher};
use super::{ClusterModel, MessageEvent, ViewDiff, at};
use testbed::check::{Code, Finding};

/// The watcher that reports two leaders in one term. It remembers each term's leader, and when it was first seen.
#[derive(Debug, Default)]
pub(crate) struct ElectionSafety {
    winners: BTreeMap<Term, Winner>,
}

#[derive(Clone, Copy, Debug)]
struct Winner {
    server: ServerId,
    since: Duration,
    /// True if the server has sent a request as the term's leader, and false if only its view says that it leads.
    has_sent: bool,
}

impl Watcher for ElectionSafety {
    #[inline]
    fn observe(&mut self, _model: &ClusterModel, _diff: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        if view.role == RoleName::Leader { self.leads(moment, view.server, view.term, false) } else { Ok(()) }
    }

    #[inline]
    fn hear(&mut self, _model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if event.leaves && event.is_a_leaders() { self.leads(event.at, event.from, event.term(), true) } else { Ok(()) }
    }
}

impl ElectionSafety {
    /// Returns the number of terms in which a view or a message has shown a leader.
    pub(super) fn leaders(&self) -> u64 {
        self.winners.len() as u64
    }

    fn leads(&mut self, moment: Duration, server: ServerId, term: Term, is_sent: bool) -> CheckResult {
        let winner = self.winners.entry(term).or_insert(Winner { server, since: moment, has_sent: false });
        if winner.server == server {
            winner.has_sent |= is_sent;
            return Ok(());
        }
        let Winner { server: first, since, has_sent } = *winner;
        let detail = format!(": {first} since {} and {server} since {}", at(since), at(moment));
        let finding = Finding::of(Code::TwoLeaders, server, moment).peer(first).term(term).since(since);
        Err(Box::new(finding.detail(detail).seen_from_outside(has_sent && is_sent)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::see;
    use crate::watch::test_fixtures::view_of;
    use testbed::check::Rule;

    fn view(server: u32, term: Term, role: RoleName) -> View {
        View { term, role, ..view_of(server) }
    }

    #[test]
    fn one_leader_in_each_term_is_allowed_2a() {
        let mut watcher = ElectionSafety::default();
        for (server, term) in [(0, 1), (0, 1), (1, 2), (0, 1), (0, 3)] {
            see(&mut watcher, Duration::ZERO, &view(server, term, RoleName::Leader)).unwrap();
        }
        see(&mut watcher, Duration::ZERO, &view(2, 3, RoleName::Candidate)).unwrap();
    }

    #[test]
    fn two_leaders_of_a_term_are_reported_2a() {
        let mut watcher = ElectionSafety::default();
        see(&mut watcher, Duration::from_millis(100), &view(0, 4, RoleName::Leader)).unwrap();
        see(&mut watcher, Duration::from_millis(150), &view(1, 5, RoleName::Leader)).unwrap();
        let broken = see(&mut watcher, Duration::from_millis(200), &view(2, 4, RoleName::Leader)).unwrap_err();
        assert_eq!(broken.rule, Some(Rule::ElectionSafety));
        assert_eq!(broken.message(), "two leaders in term 4: S0 since 0.100s and S2 since 0.200s");
    }
}
