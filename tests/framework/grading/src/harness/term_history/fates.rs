//! Chooses histories so that consecutive seeds cover every *fate* of a call.
//!
//! A fate says whose entry is committed at the call's index, whether the call's entry was overwritten on its own
//! server, and whether that server leads again. Some fates occur in only a few of several hundred thousand histories,
//! so drawing a history at random would miss them.

use super::TermHistory;
use super::fate_table::{ON_FIVE, ON_THREE, ONLY_ON_FIVE, Terms};
use crate::harness::{RaftGroup, Service};

/// How many positions in the fate table each round advances from the previous round.
const ROUND_STRIDE: u64 = 7;

impl TermHistory {
    /// Draws a history in which a call meets a particular fate, such as losing its index to an earlier entry of its own
    /// server. Some histories also have lost acknowledgments, restarts and stalled threads, and snapshots if the
    /// group's service takes them. Returns `None` unless `group` has three or five servers.
    ///
    /// The run's seed and `round` select the fate. Round 0 cycles through the 15 fates that three servers allow. On
    /// five servers, later rounds cycle through the remaining three. A test should therefore play at least two rounds.
    pub fn for_fate(group: &RaftGroup, round: u64) -> Option<Self> {
        let histories = histories_for(group.count(), labsim::seed().unwrap_or_default(), round)?;
        let terms = histories[group.below(histories.len() as u64) as usize];
        let ((last_leader, last_calls, everyone), earlier) = terms.split_last()?;

        // None of the added faults changes which entry wins an index.
        let mut history = Self::new();
        for (leader, calls, receivers) in earlier {
            history = history.term(*leader, *calls, receivers);
            if *calls > 0 && !receivers.is_empty() && group.chance(0.5) {
                history = history.losing_acknowledgments();
            }
            if group.chance(0.1) {
                history = history.restarting(group.any_server());
            }
        }
        history = history.term(*last_leader, *last_calls, everyone);
        let takes_snapshots = matches!(group.service(), Service::KeyValue { max_raft_state: Some(_) });
        history.latest_term().sends_snapshot = takes_snapshots && group.chance(0.25);
        history.latest_term().stalls_calls = group.chance(0.3);
        Some(history)
    }
}

fn histories_for(servers: usize, seed: u64, round: u64) -> Option<&'static [Terms]> {
    let fates: &[&[Terms]] = match (servers, round) {
        (3, _) => &ON_THREE,
        (5, 0) => &ON_FIVE,
        (5, _) => &ONLY_ON_FIVE,
        _ => return None,
    };
    let position = seed.wrapping_add(round.wrapping_mul(ROUND_STRIDE)) % fates.len() as u64;
    Some(fates[position as usize])
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn fifteen_consecutive_seeds_cover_every_fate() {
        for (servers, round, fates) in [(3, 0, 15), (5, 0, 15), (5, 1, 3)] {
            let chosen = BTreeSet::from_iter((1000..1015).map(|seed| histories_for(servers, seed, round)));
            assert_eq!(chosen.len(), fates, "{servers} servers, round {round}");
        }
    }
}
