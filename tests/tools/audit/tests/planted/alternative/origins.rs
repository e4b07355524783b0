//! Tests that a report leads to a bug in the alternative solutions, even if the symptom appears far from it.

use crate::report::Report;
use crate::workspace::Workspace;

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_vote_that_is_not_loaded_is_not_blamed_on_the_election() {
    Report::of("vote-not-loaded", "persist1_2c --seed 0").says("`Raft::new` does not restore it").has_no_mark();
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_old_entry_with_a_new_term_is_not_called_a_no_op() {
    Report::of("entries-restamped", "fail_agree_2b --seed 0").says("error[entry-differs-from-own]").omits("no-op");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_request_shows_the_loop_that_built_it() {
    Report::of("last-index-sent-as-commit", "basic_agree_2b --seed 0")
        .says("let requests = state.requests();")
        .says("it sent this commit index to S0 before reporting the index in its view");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn arguments_of_the_wrong_type_are_traced_to_the_call() {
    Report::of("wrong-method", "snapshot_install_2d --seed 0")
        .marks("InstallSnapshotReply>(")
        .says("calls `AppendEntries` on");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_deadlock_with_the_service_shows_both_waits() {
    Report::of("apply-under-lock", "snapshot_basic_2d --seed 0")
        .marks("service.send(")
        .says("`service` (raft/src/lib.rs:");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_deadlock_between_servers_shows_both_locks() {
    let report = Report::of("call-under-lock", "reelection_2a --seed 0").marks(".lock()").says("held during an RPC");
    assert_eq!(report.words.matches("holds a lock that blocks").count(), 2);
    drop(report);
    let output = Workspace::with("call-under-lock").report("reelection_2a --seed 0");
    assert!(output.contains("seed 0, changed by shrinking"));
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_state_after_a_restart_is_not_blamed_on_the_first_lock() {
    Report::of("log-committed-at-start", "figure8_2c --seed 0").says("= origin: unknown").has_no_mark();
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_unsaved_change_is_traced_to_the_handler_that_made_it() {
    Report::of("installed-snapshot-not-saved", "snapshot_install_2d --seed 0").marks_in("install_snapshot", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_applier_that_never_wakes_is_named() {
    Report::of("applier-not-notified", "basic_agree_2b --seed 0").says("`applier` of S").says("waiting on a Condvar");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn entries_from_the_wrong_index_are_traced_to_the_leader() {
    Report::of("entries-shifted", "adversary_2b --seed 0")
        .omits("no write follows")
        .says("let requests = state.requests();")
        .says("as entry 2; `entries` must begin");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_silent_leader_is_traced_to_the_thread_that_holds_its_lock() {
    Report::of("poll-under-lock", "swarm_2d --seed 0 --strict=heartbeat-late --no-shrink")
        .marks("thread::sleep(")
        .says("holds a lock that blocks");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_log_with_the_wrong_length_is_traced_to_its_compaction() {
    Report::of("compaction-off-by-one", "snapshot_all_crash_2d --seed 0")
        .says("state.take_snapshot(")
        .says("implied index")
        .omits("of term 0");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_mislabeled_snapshot_is_traced_to_its_sender() {
    Report::of("snapshot-mislabeled", "snapshot_install_2d --seed 0").marks("\"InstallSnapshot\"");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_stale_vote_is_shown_without_a_view() {
    Report::of("old-vote-without-view", "adversary_2a --seed 2").says("S2 receives S0's vote for term 2");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_start_that_never_returns_is_traced_to_its_wait() {
    Report::of("start-polls-under-lock", "basic_agree_2b --seed 0").marks("thread::sleep(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_request_that_changes_after_a_restart_is_not_blamed_on_the_sender() {
    Report::of("base-term-restored-wrongly", "adversary_2d --seed 0").says("origin: unknown");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_lack_of_progress_is_traced_to_a_misplaced_entry() {
    Report::of("last-entry-sent-as-prev", "basic_agree_2b --seed 0").says("`entries` must begin");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_write_that_a_snapshot_lacks_is_traced_to_the_making_of_that_snapshot() {
    Report::of("snapshot-before-command", "snapshot_recover_3b --seed 0")
        .marks("self.state.lock()")
        .says("the snapshot is made here, and the missing write is its last entry")
        .says("(kvraft/src/store.rs:");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_reply_after_a_timeout_is_traced_to_its_section() {
    Report::of("get-answered-after-timeout", "one_partition_3a --seed 0")
        .marks("let local")
        .says("no service has received the call's entry")
        .says("wakes after");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_attempt_counter_does_not_prove_that_the_clerk_is_at_fault() {
    Report::of("attempts-counted", "unreliable_3a --seed 0")
        .says("place to start")
        .says("or the service does not recognize a retry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_command_before_the_first_heartbeat_is_not_called_a_no_op() {
    Report::of("start-before-first-heartbeat", "swarm_2b --seed 1")
        .says("then treats entry 1 as committed")
        .omits("no-op");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_lost_entry_is_traced_to_the_request_whose_save_lost_it() {
    Report::of("log-cut-by-snapshot", "adversary_2d --seed 0")
        .marks_in("install_snapshot", ".lock()")
        .says("the disk fails its check after this InstallSnapshot")
        .omits("was not saved");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn entries_that_are_skipped_after_a_restart_are_traced_to_that_restart() {
    Report::of("commit-restored-as-applied", "persist1_2c --seed 0")
        .marks("disk.load()")
        .says("the server restarts here, and then first delivers entry 2");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_panic_in_the_standard_library_is_traced_to_its_caller() {
    Report::of("too-many-entries-drained", "snapshot_basic_2d --seed 0").marks(".rotate_left(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_wrong_snapshot_index_is_traced_to_the_compaction_instead_of_the_request() {
    Report::of("alt03", "snapshot_install_2d --seed 0 --strict").says("no snapshot ends there");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_commit_by_a_rejected_request_is_traced_to_its_handler() {
    Report::of("alt08", "rejoin_2b --seed 0 --strict").says("this request is rejected, but entry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_answer_in_a_minority_is_traced_to_its_handler() {
    Report::of("alt11", "one_partition_3a --seed 0 --strict").says("no service has received the call's entry");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_reply_after_a_faulty_restart_is_not_blamed_on_its_handler() {
    Report::of("alt19", "minority_down_px --seed 0 --strict").says("the server restarted between the replies");
}
