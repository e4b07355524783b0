//! Tests that the report of a step's missed expectation is about the right server, and marks its last act.

use crate::report::Report;
use crate::workspace::Workspace;

#[track_caller]
fn missed(switches: &str, step: &str) -> Report {
    Report::of_long_run(switches, &format!("{step} --seed 0 --no-shrink")).says("error[expectation-missed]")
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wait_for_all_followers_describes_the_one_that_is_behind() {
    missed("one-follower-rejects,no-view", "step_start_2b")
        .says("AppendEntries from S0 to S1 has been sent")
        .marks_in("append_entries", ".lock()")
        .omits("to S2");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_report_says_which_messages_the_step_itself_drops() {
    missed("votes-denied", "step_grants_vote_2a").says("the step itself dropped RequestVote from S1 to S0");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_event_log_and_the_life_of_a_call_name_the_step() {
    let workspace = Workspace::with("no-view");
    let lab = |arguments: &str| workspace.lab(arguments.split(' '));
    assert!(lab("replay step_asks_again_2a --seed 0 --log short").contains("call 1: the step drops this request"));
    assert!(lab("why step_asks_for_votes_2a --seed 0 --call 1").contains("the step holds this request back"));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_request_marks_the_section_that_prepared_it() {
    missed("term-not-incremented", "step_asks_for_votes_2a").marks_in("tick", ".lock()");
    missed("term-not-incremented,no-view", "step_asks_for_votes_2a").marks_in("tick", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_ignored_reply_marks_the_section_that_handled_it() {
    missed("vote-reply-term-ignored", "step_candidate_learns_2a").marks_in("ask", ".lock()");
    missed("match-index-never-raised", "step_next_index_2b").marks_in("answered", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_expectation_without_a_call_marks_the_last_act() {
    missed("one-peer-not-asked", "step_asks_for_votes_2a").marks_in("tick", ".lock()").says("becomes a candidate");
    missed("start-appends-nothing", "step_start_2b").marks_in("start", ".lock()");
    missed("kill-sets-no-flag", "step_kill_2a").marks_in("kill", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wait_for_one_exchange_has_no_general_diagnosis() {
    missed("own-copy-not-counted", "step_commits_2b").omits("from the current term");
    missed("deposed-without-timer", "step_steps_down_2a")
        .omits("started no election")
        .says("becomes a follower")
        .marks_in("answered", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_that_waits_for_the_lock_has_both_times() {
    missed("apply-under-lock", "step_applies_2b").says("; it accepts the request at ");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_state_is_not_blamed_on_the_view() {
    missed("role-not-assigned", "step_asks_for_votes_2a")
        .begins_with_warning("vote-request-of-follower")
        .says("published this state: follower")
        .omits("`State::view`");
}
