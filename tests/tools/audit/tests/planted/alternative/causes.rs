//! Tests that a report states a bug's own effect, instead of a later one that suggests a different bug.

use crate::report::Report;

const SCENARIOS: &str = "tests/tools/audit/tests/planted/scenarios";

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_with_an_entry_of_a_later_term_is_reported_with_the_restart_before_it() {
    for bug in ["base-index-restored-as-term,no-view", "base-index-restored-as-term"] {
        Report::of(bug, "adversary_2d --seed 0")
            .says("error[entry-of-later-term]")
            .says("S0 restarts")
            .omits("InstallSnapshot.7")
            .omits("lacks");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_snapshot_that_is_restored_with_an_earlier_term_is_not_called_missing() {
    Report::of("base-term-not-restored,no-view", "snapshot_install_2d --seed 0 --no-shrink")
        .says("error[restart-votes-for-shorter-log]")
        .says("in an earlier term")
        .omits("InstallSnapshot.7")
        .omits("the restored state lacks");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_late_apply_shows_when_the_entry_was_committed_and_the_stall_of_the_applier() {
    let run = format!("{SCENARIOS}/stalled-applier.scenario --seed 0 --strict=apply-late");
    for arguments in [&run, &format!("{run} --no-shrink")] {
        let report = Report::of("applier-relocks", arguments);
        let (_, rest) = report.words.split_once(" knew at ").unwrap();
        let (time, _) = rest.split_once("s ").unwrap();
        let commit = format!("{time} {} knows that entry 1 is committed", report.words.split(' ').nth(1).unwrap());
        report.says(&commit).says("thread `applier` after this critical section").says("The test resumes");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_late_election_without_a_view_is_traced_to_the_refused_vote() {
    let run = format!("{SCENARIOS}/stale-candidate.scenario --seed 0 --strict=election-too-late --no-shrink");
    Report::of("refused-vote-resets-timer,no-view", &run).says("denied a vote at").marks_in("request_vote", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_late_election_has_no_mark_if_either_of_two_handlers_may_have_reset_the_timer() {
    Report::of("refused-vote-resets-timer,no-view", "backup_2b --seed 0 --strict=election-too-late --no-shrink")
        .says("rejected a leader from an earlier term at")
        .says("or denied a vote at")
        .has_no_mark();
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn entries_that_a_snapshot_does_not_discard_are_reported_as_renumbered() {
    Report::of("snapshot-keeps-entries-quietly", "step_drops_entries_2d --seed 0 --no-shrink")
        .says("error[entries-renumbered]")
        .says("entry 119 became entry 128")
        .marks("take_snapshot(")
        .omits("gained");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_with_the_wrong_command_is_not_said_to_be_missing() {
    Report::of("first-entry-skipped", "step_sends_entries_2b --seed 0 --no-shrink")
        .says("entry 1 of the request holds the second command")
        .omits("the step itself dropped");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_snapshot_that_was_never_installed_is_not_said_to_be_lost_in_a_crash() {
    let run = "snapshot_install_2d --seed 0 --no-shrink";
    Report::of("install-keeps-base", run)
        .omits("after a crash")
        .says("S0 has received the snapshot up to that entry, but its `View` has `base` at index 0");
    Report::of("install-keeps-base-and-replies-early", run)
        .says("error[snapshot-only-acknowledged]")
        .says("its log lacks that entry, and still has its `base` at index 0")
        .omits("after a crash")
        .omits("Raft::new");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_snapshot_that_is_saved_after_its_reply_in_the_same_critical_section_is_not_saved() {
    Report::of("install-replies-before-save", "snapshot_install_2d --seed 0 --no-shrink")
        .says("error[snapshot-not-saved]")
        .says("after a crash");
}
