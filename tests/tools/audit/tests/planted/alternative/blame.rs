//! Tests that a report blames the request or the step that is really at fault.

use crate::report::Report;
use crate::workspace::{Workspace, own_folder};

/// In this run, an AppendEntries lowers the commit index while an InstallSnapshot waits for the lock.
#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_that_waits_for_the_lock_is_not_blamed() {
    let file = own_folder().join("accused/waiting-snapshot.run");
    let output = Workspace::with("falling-indexes").lab(["replay", file.to_str().unwrap()]);
    assert!(output.contains("warning[commit-index-falls]") && !output.contains("error["), "{output}");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_truncation_after_the_conflict_keeps_the_conflict() {
    Report::of("truncates-after-conflict", "rejoin_2b --seed 0").says("error[conflict-kept]").omits("no conflict");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_skipped_entry_is_named() {
    Report::of("old-terms-skipped", "persist_one_client_3a --seed 0")
        .says("but never decodes it")
        .marks_in("apply", "");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_follower_that_catches_up_only_at_the_next_command_fails_in_2b() {
    let report = Workspace::with("heartbeat-rejection-ignored").report("adversary_2b --only 13 --seeds 3");
    assert!(report.contains("error[no-progress]") && report.contains("0/3"), "{report}");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn only_a_leader_has_next_and_match_indexes() {
    let workspace = Workspace::with("followers-publish-progress,no-op-with-marker");
    for seed in 0..4 {
        let report = workspace.report(&format!("basic_agree_2b --seed {seed} --no-shrink --search-steps 0"));
        let leader = report.split_once("  leader  ").and_then(|(before, _)| before.split(' ').next_back()).unwrap();
        assert!(report.contains(&format!("match and next index at {leader}:")), "{report}");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_vote_with_an_old_term_is_blamed_on_the_voter() {
    Report::of("vote-reply-has-old-term", "initial_election_2a --seed 0")
        .begins_with_warning("reply-term-stale")
        .marks_in("request_vote", ".lock()")
        .omits("repeated");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_report_of_a_follower_that_is_never_repaired_begins_with_its_match_index() {
    let arguments = "tests/tools/audit/tests/planted/scenarios/late-snapshot.scenario --seed 7 --no-shrink";
    Report::of("old-snapshot-reply-counted", arguments).begins_with_warning("committed-entries-counted");
}
