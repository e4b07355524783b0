//! Tests the reports of runs that stop making progress.

use crate::report::Report;
use crate::workspace::Workspace;

/// 40 lines, and three for a possible cause.
const SCREEN_LINES: usize = 43;

/// Returns the report for seed 0 of a test. Panics if it does not fit on a screen.
#[track_caller]
pub(super) fn stall(switches: &str, test: &str) -> Report {
    Report::of_long_run(switches, &format!("{test} --seed 0")).fits_in(SCREEN_LINES)
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_clerk_that_stays_with_one_server_is_shown_with_the_leader() {
    stall("same-server", "one_partition_vkv")
        .marks_in("call", ".call::<")
        .says("times to S2, and gets no reply; the latest leader is S0");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_repeated_rejection_is_shown_with_its_hint_and_both_sections() {
    stall("useless-hint", "rejoin_2b")
        .marks_in("append_entries", ".lock()")
        .says("times to S2, and gets \"no, retry at 3\"")
        .locates("handles the reply", "answered", ".lock()")
        .omits("= slow:");
    stall("hint-ignored", "rejoin_2b").marks_in("answered", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn candidates_that_never_ask_again_are_shown_without_a_view() {
    stall("only-followers-time-out,no-view", "reelection_2a")
        .marks_in("tick", ".lock()")
        .says("S1 sends RequestVote, and then no other")
        .says("S2 sends RequestVote, and then no other")
        .says("its thread `ticker` keeps running")
        .omits("applier");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_handler_that_waits_under_the_lock_is_shown_with_the_thread_that_needs_it() {
    stall("waits-under-lock", "basic_3a").marks_in("execute", "recv_timeout").locates(
        "times while it holds a lock that blocks `service`",
        "apply",
        ".lock()",
    );
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_call_that_polls_for_an_applied_entry_is_shown_with_the_line_where_it_stalled() {
    stall("registers-late", "adversary_rsm").marks_in("submit", "recv_timeout").says("S2 applies #").locates(
        "The test stalls",
        "submit",
        "self.raft.start(",
    );
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_thread_that_exits_is_marked_at_its_last_wait_for_input() {
    stall("ticker-exits", "reelection_2a --strict").marks_in("tick", "sleep");
    stall("applier-exits", "basic_agree_2b").marks_in("apply", ".wait(");
    stall("service-exits", "snapshot_recover_3b --no-shrink").marks_in("apply", "for message in log");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_applier_that_wakes_but_never_applies_is_marked() {
    stall("applies-nothing", "basic_agree_2b").marks_in("apply", ".wait(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_service_that_drops_a_waiting_handler_is_marked_where_it_handles_the_entry() {
    stall("answer-dropped", "basic_3a --no-shrink").marks_in("apply", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn retries_through_provided_code_are_marked_in_the_students_loop() {
    stall("polls-store", "join_leave_basic_4a --no-shrink").marks_in("change_to", "self.query()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_exchange_between_rafts_is_marked_on_the_side_that_should_act() {
    stall("votes-denied,no-view", "initial_election_2a").marks_in("request_vote", ".lock()");
    stall("votes-ignored,no-view", "initial_election_2a").marks_in("ask", ".lock()");
    stall("never-commits", "basic_agree_2b").marks_in("answered", ".lock()");
    stall("awaits-lost-reply", "fail_agree_2b --strict").marks_in("send", "state");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_lost_wakeup_is_marked_where_it_should_have_been_sent() {
    stall("answer-withheld", "basic_3a").marks_in("apply", ".lock()");
    stall("silent-reassignment", "crashes_mr").marks_in("beat", ".lock()");
    stall("silent-tally", "basic_px").marks_in("phase", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn endless_retries_are_marked_in_the_function_with_the_loop() {
    stall("old-configuration", "join_leave_basic_4a --no-shrink").marks_in("call_owner", ".call(");
    stall("endless-rounds", "basic_px").marks_in("run", "PREPARE");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_report_of_a_message_storm_follows_its_verdict_and_has_a_small_record() {
    let arguments = "rejoin_2b --seed 0 --no-shrink";
    Report::of_long_run("resends-at-once", arguments)
        .says("too long to record completely")
        .marks_in("answered", ".lock()");
    let workspace = Workspace::with("resends-at-once");
    let output = workspace.report(arguments);
    assert!(output.contains("failed with error[no-progress]; preparing the report"));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_call_that_keeps_the_other_peers_waiting_is_marked() {
    let cases = [
        ("peers-called-in-turn", "adversary_2a", "exchange", "while the leader of term"),
        ("votes-in-turn", "reelection_2a", "ask", "while the candidate in term"),
        ("entries-in-turn", "follower_failure_2b", "exchange", "while the leader of term"),
    ];
    for (bug, test, function, words) in cases {
        for switches in [bug.to_owned(), format!("{bug},no-view")] {
            stall(&switches, test).marks_in(function, ".call::<").says(words).says("sends nothing to S");
        }
    }
}
