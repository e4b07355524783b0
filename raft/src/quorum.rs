//! Computes majorities for elections and commits (§5.2, §5.3). Raft is safe because any two majorities share a server.
//!
//! In parts 2A to 2D there is one set of voters: all servers. During joint consensus (§6) there are two sets, and a
//! decision needs a majority of each.
//!
//! `membership.rs` decides which servers are voters.

use raft_config::Servers;

use crate::message::{Index, ServerId};
use crate::state::State;

/// Returns the smallest number of `voters` that is a majority.
pub(crate) fn majority(voters: &Servers) -> usize {
    voters.len() / 2 + 1
}

impl State {
    /// Returns true if the servers for which `agrees` is true are a majority of the voters. During joint consensus (§6)
    /// they must be a majority of both the old and the new voters.
    pub(crate) fn is_majority(&self, agrees: impl Fn(ServerId) -> bool) -> bool {
        self.voter_sets().all(|voters| voters.keys().filter(|id| agrees(ServerId(**id))).count() >= majority(voters))
    }

    /// Returns the highest log index that a majority has stored, as far as this leader knows.
    pub(crate) fn majority_match_index(&self) -> Index {
        let stored_on_majority = self.voter_sets().map(|voters| {
            let mut stored: Vec<Index> = voters.keys().map(|id| self.stored_on(ServerId(*id))).collect();
            stored.sort_unstable();
            stored[voters.len() - majority(voters)]
        });
        stored_on_majority.min().expect("a configuration has voters")
    }
}
