//! For each rule, the functions that find the steps to its breach.
//!
//! A rule can break in several ways. Each function knows one, and returns None unless the record shows that way.
//!
//! Boundary: a table.

use super::{
    Failed, Story, answers, applied, calls, causes, disks, elections, entries, indexes, logs, members, progress,
    requests, roles, snapshots, terms, threads, timers, traffic, votes,
};

type Way = fn(&Failed<'_>) -> Option<Story>;

/// The ways of a failure that has no id, and those that any test may end in.
const COMMON: [Way; 4] = [indexes::index_went_wrong, calls::calls, elections::without_leader, traffic::too_much];

/// The headline, facts and steps: of the first way that the record shows, or else along the causes.
pub(super) fn outline(failed: &Failed<'_>) -> Story {
    let own = ways(failed.broken.rule.unwrap_or_default());
    own.iter().chain(&COMMON).find_map(|way| way(failed)).unwrap_or_else(|| causes::along_causes(failed))
}

fn ways(rule: &str) -> &'static [Way] {
    match rule {
        "InstallSnapshot.6" | "InstallSnapshot.7" | "Figure3.LeaderAppendOnly" => &[logs::changed],
        "InstallSnapshot.8" | "SnapshotMatches" => &[snapshots::wrong_snapshot, roles::wrong_request],
        "InstallSnapshot.5" => &[indexes::gone_back, requests::answered_wrongly],
        _ if ["AppendEntries.", "RequestVote.", "InstallSnapshot.", "Followers.1"]
            .iter()
            .any(|it| rule.starts_with(it)) =>
        {
            &[requests::answered_wrongly, logs::changed]
        }
        _ if rule.starts_with("Membership.") => &[members::acted],
        "AllServers.1" => &[applied::not_as_committed],
        "AllServers.2" | "Candidates.3" => &[terms::ignored, roles::changed],
        "Followers.2" | "Candidates.4" => &[timers::set, roles::changed],
        "Candidates.1" => &[roles::wrong_request, roles::changed],
        "Candidates.2" => &[roles::kept, members::counted, votes::miscounted],
        "Leaders.1" => &[traffic::silent, roles::wrong_request, roles::changed],
        "Leaders.2" => &[logs::changed, logs::offered],
        "Leaders.3" => &[indexes::index_went_wrong, members::counted, entries::committed_by_few, roles::wrong_request],
        "Leaders.4" => &[members::counted, entries::committed_too_early, entries::committed_by_few],
        "Persistent" => &[disks::synced_wrongly, disks::forgotten],
        "PersistedBeforePromised" => &[disks::forgotten, disks::unsaved],
        "StaleReply" => &[answers::stale, members::counted, votes::miscounted],
        "Figure3.ElectionSafety" => &[roles::kept, votes::two_leaders],
        "Figure3.LogMatching" => &[logs::sent_twice, logs::differ, requests::answered_wrongly],
        "Figure3.LeaderCompleteness" => &[logs::incomplete],
        "Figure3.StateMachineSafety" => &[logs::differ, applied::received],
        "Figure4" => &[roles::changed],
        "OneVotePerTerm" => &[votes::second_vote, disks::forgotten, votes::vote_changed],
        "Monotone" => &[indexes::gone_back, indexes::index_went_wrong, roles::wrong_request],
        "ApplyOrder" => &[applied::received],
        "LockHeld" | "BusyLoop" | "OutsideWorld" => &[threads::running],
        "Deadlock" | "Stuck" => &[threads::lock_cycle, threads::waiting, threads::running],
        "NoLeader" => &[elections::without_leader, roles::changed],
        "NoProgress" => {
            &[calls::calls, progress::refusals, elections::without_leader, progress::follower_behind, logs::offered]
        }
        "Economy" => &[traffic::not_retried, traffic::too_much, snapshots::wrong_snapshot, logs::offered],
        "Linearizable" | "ExactlyOnce" => &[calls::calls],
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use crate::check::IDS;

    #[test]
    fn every_rule_has_steps_of_its_own() {
        let without: Vec<_> = IDS.iter().filter(|rule| super::ways(rule).is_empty()).collect();
        assert!(without.is_empty(), "add these to `ways`: {without:?}");
    }
}
