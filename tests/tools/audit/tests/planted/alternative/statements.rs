//! Tests that a report marks the statement that changed a field, or the line that took the lock if that is ambiguous.

use crate::report::Report;
use crate::workspace::Workspace;

const ASSIGNMENT: &str = "state.commit_index = ";

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_assignment_through_the_guard_is_marked() {
    Report::of("commits-past-request", "step_catches_up_2b --seed 0")
        .marks_in("append_entries", ASSIGNMENT)
        .says("the commit index changes here");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_vote_is_not_placed_at_the_statement_that_cleared_the_previous_one() {
    Report::of("vote-cleared-in-same-term", "step_one_vote_2a --seed 0")
        .marks("state.voted_for = None")
        .keeps_mark_out_of_story();
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_page_marks_the_statement_and_the_json_keeps_the_line_of_the_lock() {
    let workspace = Workspace::with("commits-past-request");
    let source_at = |place: &str| {
        let mut parts = place.split(':');
        let source = std::fs::read_to_string(workspace.folder().join(parts.next().unwrap())).unwrap();
        source.lines().nth(parts.next().unwrap().parse::<usize>().unwrap() - 1).unwrap().to_owned()
    };
    let first_place = |json: &str| json.split("\"place\":\"").nth(1).unwrap().split('"').next().unwrap().to_owned();

    let json = workspace.report("step_catches_up_2b --seed 0 --json");
    assert!(source_at(&first_place(&json)).contains(".lock()"));
    workspace.lab("replay step_catches_up_2b --seed 0 --html statement.html".split(' '));
    let page = std::fs::read_to_string(workspace.folder().join("statement.html")).unwrap();
    let (_, excerpts) = page.split_once("\"excerpts\":").unwrap();
    assert!(source_at(&first_place(excerpts)).contains(ASSIGNMENT));
    assert!(page.contains("= evidence: "), "the page has the verbose report");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_change_inside_a_method_is_marked_at_its_call() {
    Report::of("half-elects", "swarm_2a --seed 0").marks("state.take_vote(").says("the role changes here");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_reborrow_of_the_whole_state_keeps_the_mark_on_the_lock() {
    Report::of("always-truncates", "adversary_2b --seed 0").marks_in("append_entries", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn two_statements_that_change_the_field_keep_the_mark_on_the_lock() {
    let report =
        Workspace::with("commit-index-reset").report("swarm_2b --seeds 1 --no-shrink --strict=commit-index-falls");
    assert!(report.contains("error[commit-index-falls]") && !report.contains("the commit index changes"));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_helper_that_calls_a_closure_keeps_the_mark_on_the_lock() {
    Report::of("half-commits", "step_commits_2b --seed 0").marks_in("answered", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_thread_that_locks_twice_is_shown_at_both_places() {
    Report::of("locks-twice", "basic_agree_2b --seed 0")
        .says("tried to relock a lock it holds")
        .marks("if let Some(leader)")
        .locates(":::", "status", ".lock()")
        .says("a temporary guard lives through an `if let`");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_report_begins_with_the_match_index_that_fell() {
    let output = Workspace::with("match-index-assigned,own-copy-not-counted").report("step_commits_2b");
    let (before, _) = output.rsplit_once("\nerror[expectation-missed]").unwrap();
    let (_, warning) = before.rsplit_once("warning[match-index-falls]").unwrap();
    assert!(warning.contains("fix this warning first"));
}
