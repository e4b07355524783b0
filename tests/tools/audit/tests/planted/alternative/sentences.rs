//! Tests that a report claims only what its run shows.

use crate::report::Report;
use crate::workspace::Workspace;

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_start_of_a_wait_is_not_called_a_reconnection() {
    Report::of("peers-called-in-turn", "adversary_2a --seed 0")
        .says("the test waited 3.6 s from")
        .omits("connected since");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_returning_server_is_not_blamed_for_an_election() {
    let report = Workspace::with("peers-called-in-turn").report("reelection_2a --seeds 5");
    assert!(report.contains(" reconnected") && !report.contains("a returning"));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_stall_is_attributed_to_the_test() {
    Report::of("waiters-cleared-first", "shutdown_rsm --seed 0")
        .says("The test stalls S2's thread `kill`")
        .says("The test resumes S2's thread `kill`");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn the_threads_of_a_killed_server_may_exit() {
    Report::of("waiters-cleared-first", "shutdown_rsm --seed 1").marks_in("submit", "recv_timeout").omits("exits");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_that_reads_its_term_late_is_not_blamed_on_the_code_that_steps_down() {
    Report::of("term-read-late,no-view", "adversary_2c --seed 0")
        .marks_in("exchange", ".lock().term")
        .omits("vote for term 1");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_vote_has_the_term_of_its_request() {
    Report::of("reply-lowers-term,no-view", "adversary_2b --seed 0")
        .says("S3 grants S4 its vote in term 8; the reply has term 7")
        .locates("-->", "request_vote", ".lock()")
        .says("to its request of term");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_late_election_suspects_only_the_events_one_timeout_before_it() {
    Report::of("timer-restarted-on-step-down,no-view", "backup_2b --seed 3 --strict=election-too-late")
        .says("it later denies the request")
        .omits("at 8.755s, which is no reason")
        .says("saw a higher term and denied a vote at 8.885s")
        .marks_in("request_vote", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_commit_by_stale_replies_shows_those_replies() {
    let guess = "= guess: the leader counts replies to requests of an earlier term";
    Report::of("stale-reply-counted,no-view", "adversary_2c --seed 9").marks_in("answered", ".lock()").says(guess);
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn stale_replies_that_pass_through_a_channel_are_not_blamed_on_the_commit_rule() {
    Report::of("stale-reply-counted,replies-through-channel,no-view", "adversary_2c --seed 36")
        .says("2.815 S0, S1, S2, S3 and S4 crash")
        .says("= guess: the leader counts replies to requests of an earlier term");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_queue_inside_raft_is_not_a_second_sender_to_the_service() {
    Report::of("old-snapshot-delivered,applies-through-queue", "adversary_2d --seed 4")
        .marks_in("install_snapshot", ".lock()")
        .omits("two threads");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_commit_by_half_of_the_servers_is_not_excused() {
    Report::of("half-commits,no-view", "step_commits_2b --seed 0").says("more than half").omits("Unless");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_early_election_shows_the_event_that_it_is_measured_from() {
    for bug in ["heartbeat-keeps-timer", "heartbeat-keeps-timer,no-view"] {
        Report::of(bug, "initial_election_2a --seed 0 --strict=election-too-early")
            .says("89 ms after it heard from its leader")
            .says("0.681 S1 receives and accepts");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_leader_with_too_few_votes_is_shown_with_the_replies_that_it_got() {
    Report::of("refusals-counted", "adversary_2a --seed 0").says("refusal to vote").says("with 1 of 3 votes");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn entries_that_get_new_indexes_are_not_said_to_be_appended() {
    for step in ["step_drops_entries_2d", "step_install_rsm"] {
        Report::of("snapshot-keeps-entries", &format!("{step} --seed 0 --no-shrink"))
            .says("error[entries-renumbered]")
            .says("the log changes here")
            .omits("appended entry");
    }
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_story_has_no_order_that_the_record_does_not_show() {
    Report::of("vote-after-save", "persist1_2c --seed 0")
        .says("error[vote-not-saved]")
        .says("; it later grants the request")
        .omits("syncs");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_snapshot_that_only_an_earlier_restart_has_read_is_not_called_intact() {
    Report::of("restored-snapshot-dropped", "snapshot_init_2d --seed 0").says("-> 0 bytes").omits("intact");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_better_guess_in_the_recorded_run_is_not_taken_for_nondeterminism() {
    Report::of("vote-after-save", "adversary_2c --seed 0 --no-shrink").says("= story:").omits("does not reproduce");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_candidate_that_sends_entries_is_not_said_to_become_the_leader() {
    Report::of("candidate-sends-entries", "reelection_2a --seed 0").says("a heartbeat").omits("became the leader");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_thread_that_once_waited_for_a_lock_may_exit() {
    Report::of_long_run("leader-times-out", "adversary_2a --seed 0 --no-shrink")
        .begins_with_warning("needless-step-down")
        .omits("exits");
}
