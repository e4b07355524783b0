//! What a majority is (§5.2, §5.3). Any two majorities share a server, and all of Raft's safety rests on that fact.
//!
//! In parts 2A to 2D there is one set of voters: all servers. While the members change (§6) there are two sets, and a
//! decision needs a majority of each.
//!
//! Which servers are voters is decided in `membership.rs`.

use raft_config::Servers;

use crate::message::{Index, ServerId};
use crate::state::State;

/// How many of the voters are a majority.
pub(crate) fn majority(voters: &Servers) -> usize {
    voters.len() / 2 + 1
}

impl State {
    /// True if a majority agrees.
    pub(crate) fn is_majority(&self, agrees: impl Fn(ServerId) -> bool) -> bool {
        self.voter_sets().all(|voters| voters.keys().filter(|id| agrees(ServerId(**id))).count() >= majority(voters))
    }

    /// The highest index that a majority has stored, as far as this leader knows.
    pub(crate) fn majority_match_index(&self) -> Index {
        let stored_on_majority = self.voter_sets().map(|voters| {
            let mut stored: Vec<Index> = voters.keys().map(|id| self.stored_on(ServerId(*id))).collect();
            stored.sort_unstable();
            stored[voters.len() - majority(voters)]
        });
        stored_on_majority.min().expect("a configuration has voters")
    }
}
