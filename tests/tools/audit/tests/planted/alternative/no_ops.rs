//! Tests that a leader may append a no-op, and that other ways to skip or add an entry still fail.

use crate::report::Report;
use crate::workspace::Workspace;

/// Returns the switches with a view and without one.
fn with_and_without_view(switches: &str) -> [String; 2] {
    [switches.to_owned(), format!("{switches},no-view")]
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_no_op_earns_full_points() {
    for switches in with_and_without_view("no-op") {
        let card = Workspace::with(&switches).report("2b persist1_2c --seeds 2 --strict");
        assert!(card.contains("32.0/32"), "{card}");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_skipped_blank_or_misnumbered_command_fails() {
    for bug in ["command-skipped", "command-applied-empty", "command-stored-empty", "command-misnumbered"] {
        for switches in [bug.to_owned(), format!("{bug},no-op")].iter().flat_map(|bug| with_and_without_view(bug)) {
            let report = Workspace::with(&switches).report("basic_agree_2b --seed 0 --no-shrink --search-steps 0");
            assert!(report.contains("error["), "{switches}: {report}");
        }
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_no_op_with_a_command_is_explained_and_violates_no_safety_rule() {
    Report::of("no-op-with-marker", "basic_agree_2b --seed 0 --no-shrink").says("A no-op must have an empty command");
    let runs = Workspace::with("no-op-with-marker").report("2b --seeds 1 --json");
    assert!(!runs.contains(r#""class":"safety""#), "{runs}");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_no_op_that_is_not_applied_is_explained() {
    Report::of("no-op-hidden,no-op", "basic_agree_2b --seed 0 --no-shrink")
        .says("must receive a no-op like any other")
        .omits("must have an empty command");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_service_that_panics_on_a_no_op_is_told_why() {
    for switches in with_and_without_view("no-op") {
        Report::of(&switches, "basic_3a --seed 0 --no-shrink").says("an empty command. If your Raft appends no-ops");
    }
}
