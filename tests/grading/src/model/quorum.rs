//! Majorities. While the members change, a decision may need a majority of each of two sets (§6).

use raft_config::{Configuration, Servers};
use raft_interface::ServerId;

/// These servers of a lab, with their addresses.
pub fn servers_of(ids: impl IntoIterator<Item = usize>) -> Servers {
    ids.into_iter().map(|id| (id as u32, format!("S{id}"))).collect()
}

/// The smallest majority of this number of voters.
pub fn majority_of(voters: usize) -> usize {
    voters / 2 + 1
}

/// The highest value that a majority of each set of voters has reached; for a yes or no, whether they say yes.
pub fn by_majority<T: Ord + Default>(configuration: &Configuration, value: impl Fn(ServerId) -> T) -> T {
    let reached = |voters: &Servers| {
        let mut values: Vec<T> = voters.keys().map(|id| value(ServerId(*id))).collect();
        values.sort_unstable();
        values.into_iter().nth_back(majority_of(voters.len()) - 1).unwrap_or_default()
    };
    configuration.voters().map(reached).min().unwrap_or_default()
}
