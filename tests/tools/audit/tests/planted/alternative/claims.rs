//! Tests that a report shows the cause of a failure, and not a bystander.

use crate::report::Report;
use crate::workspace::Workspace;

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_reply_to_a_retry_is_traced_to_the_restore_since_its_first_attempt() {
    Report::of_long_run("read-result-not-saved", "adversary_3b --seed 0 --no-shrink --search-steps 0")
        .says("although client 0's Put(")
        .says("which appends it as entry 205 of term 3")
        .says("S3 restarts")
        .says("covers entry 205, the call's first entry")
        .marks_in("apply", ".lock()")
        .omits("\"3.2,\"");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_duplicate_that_took_effect_is_shown_instead_of_the_replies_that_nobody_needed() {
    Report::of("refusal-is-no-attempt", "step_duplicate_vkv --seed 0")
        .says("which appends it as entry 1 of term 1 and answers Ok(Ok(()))")
        .omits("finds no thread waiting");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_server_restarts_between_its_crash_and_its_next_line() {
    Report::of("restored-snapshot-dropped,no-view", "snapshot_init_2d --seed 1 --no-shrink")
        .says("1.842 S0 crashes 1.842 S0 restarts 1.843 S0's service installs");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_thread_limit_marks_the_line_whose_threads_pile_up() {
    Report::of_long_run("heartbeat-always-due", "step_heartbeats_2a --seed 0 --no-shrink")
        .says("more than 10000 threads")
        .marks_in("send", "thread::spawn(")
        .says("bytes in total, and gets no reply")
        .omits("triggered by a reply");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_limit_that_is_reached_inside_a_call_marks_that_call() {
    Report::of_long_run("calls-time-out-instantly", "step_heartbeats_2a --seed 0 --no-shrink")
        .says("more than 10000 threads")
        .marks_in("exchange", "end.call_timeout(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_applier_that_advances_its_index_is_not_said_to_wait_from_the_start() {
    Report::of("applier-polls-without-sending", "basic_agree_2b --seed 0 --no-shrink")
        .says("`applier` of S0 sets the last applied index to 1, but sends nothing to the service")
        .marks_in("apply", ".lock()")
        .omits("waits in a sleep");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_server_that_starts_an_election_votes_again() {
    Report::of("role-not-assigned", "step_leads_2a --seed 0 --no-shrink")
        .says("S0 votes for itself in term 41")
        .omits("still has its vote");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_loop_whose_deadline_has_passed_is_not_told_to_wait_and_its_woken_threads_are_not_blamed() {
    Report::of_long_run("expired-deadline-ignored", "initial_election_2a --seed 0 --no-shrink")
        .marks_in("tick", "")
        .says("with a timeout of zero or a past deadline")
        .omits("wait with a Condvar, a channel or a sleep");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_endless_loop_is_located_once() {
    let report = Workspace::with("vote-handler-loops").report("initial_election_2a --seed 0");
    assert!(report.contains("error[busy-loop]"));
    assert_eq!(report.matches("raft/src/state.rs:").count(), 1);
}
