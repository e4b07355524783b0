//! Tests that a report leads to a bug in the reference solutions, even if the symptom appears far from it.

use crate::report::Report;

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_vote_that_is_never_cleared_fails_the_task_about_votes() {
    Report::of("vote-kept", "step_one_vote_2a --seed 0").says("error[").says("vote");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_follower_that_keeps_its_own_vote_is_not_called_a_candidate() {
    Report::of("vote-kept-timer-stopped", "adversary_2a --seed 0")
        .says("RequestVote")
        .omits("S2 becomes a candidate")
        .says("S0 and S2 refused (already voted for themselves)");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_mixed_snapshot_is_traced_to_its_sender() {
    Report::of("snapshot-read-late", "swarm_2d --seed 0")
        .marks("\"InstallSnapshot\"")
        .says("sends snapshot data up to entry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_state_that_is_overwritten_at_a_restart_is_traced_to_the_constructor() {
    Report::of("saved-before-loaded", "persist1_2c --seed 0")
        .marks("save_blank(&disk)")
        .says("a restart overwrites the saved state here");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_story_follows_the_file_that_was_not_read() {
    Report::of("input-skipped", "word_count_mr --seed 0")
        .says("to map-1-")
        .says("does not read the file")
        .omits("reads map-");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_missing_file_is_traced_to_its_removal() {
    Report::of("files-removed", "adversary_mr --seed 2").marks("files.remove").says("tries to read map-1-");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_late_promise_is_named() {
    Report::of("late-promise-counted", "adversary_px --seed 1")
        .says("arrived during this round")
        .says("= guess: the clerk counts late promises")
        .says("= origin: unknown")
        .has_no_mark();
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_reply_before_its_sync_is_traced_to_the_write() {
    Report::of("px07", "restarts_px --seed 0").marks("disk.replace(&request.key");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_stale_read_is_traced_to_the_handler() {
    Report::of("45", "one_partition_3a --seed 0").marks("is_leader.then(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_repeated_write_is_marked_in_the_clerk_if_its_retry_differs() {
    Report::of("61", "unreliable_3a --seed 0")
        .says("place to start: one call sends different requests")
        .says("number: 2, key")
        .says("number: 5, key")
        .says("--> kvraft/src/clerk.rs:");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_write_that_gets_a_new_number_at_another_group_is_marked_in_the_clerk() {
    Report::of("139", "adversary_4a --seed 0").says("--> kvraft/shards/src/clerk.rs:").says("place to start");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_torn_save_is_traced_to_its_first_sync() {
    Report::of("143", "adversary_2c --seed 2").marks("disk.sync()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_reply_from_the_saver_thread_is_traced_to_its_handler() {
    Report::of("67", "fail_no_agree_2b --seed 0").marks("handle_append_entries");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_write_in_two_sessions_shows_both_requests_and_the_reply_between_them() {
    Report::of("write-resent-in-new-session", "swarm_3a --seed 0")
        .says("--> kvraft/src/clerk.rs:")
        .says("answers Ok(SessionExpired)")
        .says("sends Write(Request {")
        .omits(" crashes ");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_clerk_is_not_marked_for_retrying_after_a_wrong_refusal() {
    Report::of("refusal-remembered", "concurrent_3_4a --seed 0 --no-shrink")
        .omits("--> kvraft/shards/src/clerk.rs")
        .says("first refused a request that was sent before it answered the Install")
        .says("has served it to other clerks")
        .omits("may have lost");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn provided_code_is_never_the_origin() {
    Report::of("retry-executed-on-replica", "adversary_4a --seed 0").says("= origin: unknown").omits("kvraft/replica");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn different_commands_are_traced_to_a_request_without_a_view() {
    Report::of("conflict-kept-without-view", "fail_no_agree_2b --seed 0 --strict")
        .marks("handle_append_entries")
        .says("error[commands-applied-differ]")
        .says("but then applies another entry 2");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_result_is_traced_to_the_method_of_the_clerk() {
    Report::of("11", "lossy_put_1a --seed 0 --strict").marks("self.call(PUT");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_request_is_traced_to_the_function_that_chose_it() {
    Report::of("px05", "corner_cases_px --seed 0 --strict").marks("ACCEPT");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_call_that_is_forgotten_in_a_move_is_traced_to_the_decoding() {
    Report::of("129", "concurrent_3_4a --seed 0 --strict").marks("labrpc::decode(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_story_of_a_move_keeps_the_request_that_the_new_group_executes() {
    Report::of("129", "step_session_moves_4a --seed 1 --no-shrink")
        .says("to g1/S2, which appends it as entry 25")
        .says(" to g2/");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_expired_session_is_not_blamed_on_missing_retries() {
    Report::of("old-terms-dropped", "persist_one_client_3a --seed 0 --no-shrink")
        .says("the session has expired")
        .omits("must retry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_unfinished_file_is_traced_to_the_report() {
    Report::of("report-before-rename", "word_count_mr --seed 0 --strict").marks("REPORT");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_rerun_whose_disk_check_fails_at_the_same_time_counts_as_a_reproduction() {
    Report::of("vote-unsaved-without-view", "persist1_2c --seed 0 --strict").says("error[").omits("does not reproduce");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_write_that_a_move_loses_is_shown_with_the_arrival_of_the_freeze() {
    Report::of("shard-copied-before-freeze", "adversary_4a --seed 0")
        .says("request: Freeze")
        .omits("the code that executes");
}
