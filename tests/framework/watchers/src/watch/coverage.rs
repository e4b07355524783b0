//! Tracks which coverage goals a run reaches: situations, such as a split vote, that a test is meant to produce.
//!
//! An election test that never produces a split vote proves little. Each test therefore lists its coverage goals, and a
//! sweep over many seeds reports any goals that were never reached.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{EntryId, RoleName, ServerId, Term, View};
use serde::{Deserialize, Serialize};

use super::server_map::ServerMap;

/// A situation that a test is meant to produce under some seed, such as a split vote.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Goal {
    /// A server was elected.
    Election,
    /// Two servers were candidates in one term.
    RivalCandidates,
    /// A term had candidates but no winner, and a later term began.
    SplitVote,
    /// A leader stepped down.
    LeaderDeposed,
    /// Entries of a server's log were replaced by others.
    Conflict,
    /// A running service received a snapshot to install.
    SnapshotInstalled,
    /// A server published a view. Most other goals can be detected only from views.
    View,
}

impl Goal {
    /// Returns a short description of this goal for a report, such as `two candidates in one term`.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Election => "an election",
            Self::RivalCandidates => "two candidates in one term",
            Self::SplitVote => "an election with no winner",
            Self::LeaderDeposed => "a leader stepping down",
            Self::Conflict => "the replacement of conflicting entries",
            Self::SnapshotInstalled => "the installation of a snapshot",
            Self::View => "the state published by `State::view`",
        }
    }
}

/// The coverage goals that one run has reached.
#[derive(Debug, Default)]
pub struct Coverage {
    seen: BTreeSet<Goal>,
    candidates: BTreeMap<Term, BTreeSet<ServerId>>,
    won: BTreeSet<Term>,
    roles: ServerMap<RoleName>,
    ends: ServerMap<EntryId>,
}

impl Coverage {
    /// Records the goals that a server's newly published view shows to be reached.
    pub fn note(&mut self, view: &View) {
        let end = self.ends.insert(view.server, view.last).unwrap_or_default();
        // A later term at the same or a lower index means that entries were replaced, and not just lost in a crash.
        if view.last.term > end.term && view.last.index <= end.index {
            self.seen.insert(Goal::Conflict);
        }
        let before = self.roles.insert(view.server, view.role);
        if before.is_none() {
            self.seen.insert(Goal::View);
        }
        if before == Some(view.role) && view.role != RoleName::Candidate {
            return; // The common case: the role is unchanged.
        }
        match view.role {
            RoleName::Candidate => {
                let rivals = self.candidates.entry(view.term).or_default();
                rivals.insert(view.server);
                if rivals.len() >= 2 {
                    self.seen.insert(Goal::RivalCandidates);
                }
                if self.candidates.range(..view.term).next_back().is_some_and(|(term, _)| !self.won.contains(term)) {
                    self.seen.insert(Goal::SplitVote);
                }
            }
            RoleName::Leader => {
                self.won.insert(view.term);
                self.seen.insert(Goal::Election);
            }
            RoleName::Follower => {}
        }
        if before == Some(RoleName::Leader) && view.role != RoleName::Leader {
            self.seen.insert(Goal::LeaderDeposed);
        }
    }

    /// Records that the run has reached the situation `goal`. It is for goals that cannot be detected from the servers'
    /// published views, such as an installed snapshot.
    pub fn see(&mut self, goal: Goal) {
        self.seen.insert(goal);
    }

    /// All goals that were reached.
    pub fn seen(&self) -> &BTreeSet<Goal> {
        &self.seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::view_of;

    #[test]
    fn a_split_vote_and_an_election_are_recorded_2a() {
        let mut coverage = Coverage::default();
        let mut shows = |server, term, role| {
            coverage.note(&View { term, role, ..view_of(server) });
            coverage.seen().iter().copied().collect::<Vec<_>>()
        };
        assert_eq!(shows(0, 1, RoleName::Candidate), [Goal::View]);
        assert_eq!(shows(1, 1, RoleName::Candidate), [Goal::RivalCandidates, Goal::View]);
        assert_eq!(shows(0, 2, RoleName::Candidate), [Goal::RivalCandidates, Goal::SplitVote, Goal::View]);
        shows(0, 2, RoleName::Leader);
        shows(0, 3, RoleName::Follower);
        let all = [Goal::Election, Goal::RivalCandidates, Goal::SplitVote, Goal::LeaderDeposed, Goal::View];
        assert_eq!(shows(1, 3, RoleName::Candidate), all);
    }
}
