//! Computes majorities. During a membership change, a decision may need a majority of each of two sets (§6).

use labsim::shared_sort;
use raft_config::{Configuration, Servers};
use raft_interface::ServerId;

/// Builds a membership set from server numbers, with the addresses `S0`, `S1` and so on.
pub fn servers_of(ids: impl IntoIterator<Item = usize>) -> Servers {
    shared_sort::collect(ids.into_iter().map(|id| (id as u32, format!("S{id}"))))
}

/// The smallest majority of this number of voters.
pub(crate) fn majority_of(voters: usize) -> usize {
    voters / 2 + 1
}

/// Returns the highest `value`, such as a match index, that a majority of the voters has reached. A joint configuration
/// needs a majority of each voter set. For a `bool`, the result is whether all those majorities say true.
pub fn by_majority<T: Ord + Default>(configuration: &Configuration, value: impl Fn(ServerId) -> T) -> T {
    let reached = |voters: &Servers| {
        let mut values: Vec<T> = voters.keys().map(|id| value(ServerId(*id))).collect();
        values.sort_unstable();
        values.into_iter().nth_back(majority_of(voters.len()) - 1).unwrap_or_default()
    };
    configuration.voters().map(reached).min().unwrap_or_default()
}
