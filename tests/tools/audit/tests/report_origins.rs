//! Plants bugs whose symptoms appear far from their causes, and checks that each report leads to the cause.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use course::catalog::{self, Assertions, Bug, Edit, ScratchCopy};
use course::habits::Program;
use course::mutants;
use parking_lot::Mutex;

struct Report {
    /// The output, with single spaces between its words.
    text: String,
    /// The source line at the main location, if there is one.
    marked: String,
}

impl Report {
    /// Runs `lab` with a bug from the `planted` folder, falling back to the catalog. Panics if the story is false.
    fn of(name: &str, arguments: &str) -> Self {
        static TURN: Mutex<()> = Mutex::new(());
        let _turn = TURN.lock();
        let package = Path::new(env!("CARGO_MANIFEST_DIR"));
        let root = package.ancestors().nth(3).unwrap();
        let mut catalog = catalog::load(root).unwrap().into_iter().chain(catalog::load_alternative(root).unwrap());
        let bug = match fs::read_to_string(package.join(format!("tests/planted/{name}.edit"))) {
            Ok(edits) => Bug { name: name.into(), edits: Edit::parse(&edits, 1).unwrap(), ..catalog.next().unwrap() },
            Err(_) => catalog.find(|bug| bug.matches(name)).unwrap(),
        };
        let copy = ScratchCopy::open(root).unwrap();
        let program = build(&copy, &bug).unwrap();
        let mut lab = Command::new(&program);
        lab.current_dir(copy.root()).env_remove("CARGO_MANIFEST_DIR").env_remove("RUST_BACKTRACE");
        let output = String::from_utf8(lab.args(arguments.split(' ')).output().unwrap().stdout).unwrap();
        println!("{output}");

        let measured = copy.measure_report(&program, arguments.strip_prefix("run ").unwrap(), &bug.edits).unwrap();
        assert!(measured.false_lines.is_empty(), "the record contradicts {:?}", measured.false_lines);

        let text = Vec::from_iter(output.split_whitespace()).join(" ");
        let marked = text.split_once("--> ").map(|(_, place)| {
            let mut parts = place.split([':', ' ']);
            let source = fs::read_to_string(copy.root().join(parts.next().unwrap())).unwrap();
            source.lines().nth(parts.next().unwrap().parse::<usize>().unwrap() - 1).unwrap().to_owned()
        });
        Self { text, marked: marked.unwrap_or_default() }
    }

    #[track_caller]
    fn marks(self, code: &str) -> Self {
        assert!(self.marked.contains(code), "the marked line is `{}`", self.marked);
        self
    }

    #[track_caller]
    fn says(self, words: &str) -> Self {
        assert!(self.text.contains(words), "the report lacks `{words}`");
        self
    }

    #[track_caller]
    fn omits(self, words: &str) -> Self {
        assert!(!self.text.contains(words), "the report contains `{words}`");
        self
    }
}

/// Builds `lab` with a bug in any solution. A bug in the Raft that follows the handouts needs no services.
fn build(copy: &ScratchCopy, bug: &Bug) -> Result<PathBuf, String> {
    if bug.edits[0].file.contains("/raft/solutions/handout/") {
        copy.build_changed(|files| mutants::stand_in(Program::named("raft")?, &bug.edits, files))
    } else {
        copy.build(bug, Assertions::Removed)
    }
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_vote_that_is_never_cleared_fails_the_task_about_votes() {
    Report::of("vote-kept", "run step_one_vote_2a --seed 0").says("error[").says("vote");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_follower_that_keeps_its_own_vote_is_not_called_a_candidate() {
    Report::of("vote-kept-timer-stopped", "run adversary_2a --seed 0")
        .says("RequestVote")
        .omits("S2 becomes a candidate")
        .says("S0 and S2 refused (already voted for themselves)");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_mixed_snapshot_is_traced_to_its_sender() {
    Report::of("snapshot-read-late", "run swarm_2d --seed 0")
        .marks("\"InstallSnapshot\"")
        .says("sends snapshot data up to entry")
        .says("= noticed after: ");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_state_that_is_overwritten_at_a_restart_is_traced_to_the_constructor() {
    Report::of("saved-before-loaded", "run persist1_2c --seed 0")
        .marks("save_blank(&disk)")
        .says("a restart overwrites the saved state here");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn the_story_follows_the_file_that_was_not_read() {
    let report =
        Report::of("input-skipped", "run word_count_mr --seed 0").says("to map-1-").says("does not read the file");
    assert!(!report.text.contains("reads map-"));
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_missing_file_is_traced_to_its_removal() {
    Report::of("files-removed", "run adversary_mr --seed 2").marks("files.remove").says("tries to read map-1-");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_late_promise_is_named() {
    let report = Report::of("late-promise-counted", "run adversary_px --seeds 10")
        .says("arrived during this round")
        .says("= guess: the clerk counts late promises")
        .says("= origin: unknown")
        .says("= inputs: ");
    assert_eq!(report.marked, "");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_reply_before_its_sync_is_traced_to_the_write() {
    Report::of("px07", "run restarts_px --seed 0").marks("disk.replace(&request.key");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_stale_read_is_traced_to_the_handler() {
    Report::of("45", "run one_partition_3a --seed 0").marks("is_leader.then(");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_repeated_write_shows_the_line_of_the_clerk_if_its_retry_differs() {
    Report::of("61", "run unreliable_3a --seed 0")
        .says("the call's requests in the log differ")
        .says("number: 2, key")
        .says("number: 5, key")
        .says("(kvraft/src/clerk.rs:")
        .omits("--> ");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_vote_that_is_not_loaded_is_not_blamed_on_the_election() {
    let report = Report::of("vote-not-loaded", "run persist1_2c --seed 0").says("`Raft::new` does not restore it");
    assert_eq!(report.marked, "");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_old_entry_with_a_new_term_is_not_called_a_no_op() {
    let report = Report::of("entries-restamped", "run fail_agree_2b --seed 0").says("error[entry-differs-from-own]");
    assert!(!report.text.contains("no-op"));
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_wrong_request_shows_the_loop_that_built_it() {
    Report::of("last-index-sent-as-commit", "run basic_agree_2b --seed 0")
        .says("let requests = state.requests();")
        .says("it sent this commit index to S0 before reporting the index in its view");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn arguments_of_the_wrong_type_are_traced_to_the_call() {
    Report::of("wrong-method", "run snapshot_install_2d --seed 0")
        .marks("InstallSnapshotReply>(")
        .says("calls `AppendEntries` on");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_deadlock_with_the_service_shows_both_waits() {
    Report::of("apply-under-lock", "run snapshot_basic_2d --seed 0")
        .marks("service.send(")
        .says("`service` (raft/src/lib.rs:");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_deadlock_between_servers_shows_both_locks() {
    let report = Report::of("call-under-lock", "run reelection_2a --seed 0")
        .marks(".lock()")
        .says("held during an RPC")
        .says("seed 0, changed by shrinking");
    assert_eq!(report.text.matches("holds a lock that blocks").count(), 2);
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_wrong_state_after_a_restart_is_not_blamed_on_the_first_lock() {
    let report = Report::of("log-committed-at-start", "run figure8_2c --seed 0").says("= origin: unknown");
    assert_eq!(report.marked, "");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_unsaved_change_is_traced_to_the_handler_that_made_it() {
    Report::of("installed-snapshot-not-saved", "run 2d --seeds 1 --search-steps 0").says("fn install_snapshot");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_applier_that_never_wakes_is_named() {
    Report::of("applier-not-notified", "run basic_agree_2b --seed 0")
        .says("`applier` of S")
        .says("waiting on a Condvar");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn entries_from_the_wrong_index_are_traced_to_the_leader() {
    Report::of("entries-shifted", "run adversary_2b --seed 0")
        .says("to its log, and syncs")
        .says("let requests = state.requests();")
        .says("as entry 2; `entries` must begin");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_silent_leader_is_traced_to_the_thread_that_holds_its_lock() {
    Report::of("poll-under-lock", "run swarm_2d --seed 0 --strict=heartbeat-late --no-shrink")
        .marks("thread::sleep(")
        .says("holds a lock that blocks");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_log_with_the_wrong_length_is_traced_to_its_compaction() {
    let report = Report::of("compaction-off-by-one", "run snapshot_all_crash_2d --seed 0")
        .says("state.take_snapshot(")
        .says("implied index");
    assert!(!report.text.contains("of term 0"));
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_mislabeled_snapshot_is_traced_to_its_sender() {
    Report::of("snapshot-mislabeled", "run snapshot_install_2d --seed 0").marks("\"InstallSnapshot\"");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_stale_vote_is_shown_without_a_view() {
    Report::of("old-vote-without-view", "run adversary_2a --seed 2").says("S2 receives S0's vote for term 2");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_torn_save_is_traced_to_its_first_sync() {
    Report::of("143", "run adversary_2c --seed 2").marks("disk.sync()");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_reply_from_the_saver_thread_is_traced_to_its_handler() {
    Report::of("67", "run fail_no_agree_2b --seed 0").marks("handle_append_entries");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_start_that_never_returns_is_traced_to_its_wait() {
    Report::of("start-polls-under-lock", "run basic_agree_2b --seed 0").marks("thread::sleep(");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_request_that_changes_after_a_restart_is_not_blamed_on_the_sender() {
    Report::of("base-term-restored-wrongly", "run adversary_2d --seed 0 --search-steps 0").says("origin: unknown");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_lack_of_progress_is_traced_to_a_misplaced_entry() {
    Report::of("last-entry-sent-as-prev", "run basic_agree_2b --seed 0").says("`entries` must begin");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_write_that_a_snapshot_lacks_is_traced_to_the_making_of_that_snapshot() {
    Report::of("snapshot-before-command", "run snapshot_recover_3b --seed 0")
        .marks("self.state.lock()")
        .says("the snapshot is made here, and the missing write is its last entry")
        .says("(kvraft/src/store.rs:");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_reply_after_a_timeout_is_traced_to_its_section() {
    Report::of("get-answered-after-timeout", "run one_partition_3a --seed 0")
        .marks("let local")
        .says("no service has received the call's entry")
        .says("its wait has timed out");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_write_in_two_sessions_shows_both_requests_and_the_reply_between_them() {
    Report::of("write-resent-in-new-session", "run swarm_3a --seeds 40")
        .says("the call's requests in the log differ")
        .says("answers Ok(SessionExpired)")
        .says("sends Write(Request {")
        .omits("--> ")
        .omits(" crashes ");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_rejection_that_is_repeated_is_traced_to_the_call() {
    Report::of("refusal-remembered", "run concurrent_3_4a --seed 0")
        .marks(".call")
        .says("first refused a request that was sent before it answered the Install")
        .omits("may have lost");
    // Shrinking removes the calls of the other clerks.
    Report::of("refusal-remembered", "run concurrent_3_4a --seed 0 --no-shrink").says("has served it to other clerks");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn provided_code_is_never_the_origin() {
    Report::of("retry-executed-on-replica", "run adversary_4a --seeds 3")
        .says("= origin: unknown")
        .omits("kvraft/replica");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_attempt_counter_is_not_blamed_on_the_clerk() {
    Report::of("attempts-counted", "run unreliable_3a --seed 0").says("origin: unknown").omits("--> ");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_command_before_the_first_heartbeat_is_not_called_a_no_op() {
    Report::of("start-before-first-heartbeat", "run swarm_2b --seeds 6")
        .says("then treats entry 1 as committed")
        .omits("no-op");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_lost_entry_is_traced_to_the_request_whose_save_lost_it() {
    Report::of("log-cut-by-snapshot", "run adversary_2d --seed 0")
        .says("fn install_snapshot")
        .says("the disk fails its check after this InstallSnapshot")
        .omits("was not saved");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn entries_that_are_skipped_after_a_restart_are_traced_to_that_restart() {
    Report::of("commit-restored-as-applied", "run persist1_2c --seed 0")
        .marks("disk.load()")
        .says("the server restarts here, and then first delivers entry 2");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn different_commands_are_traced_to_a_request_without_a_view() {
    Report::of("conflict-kept-without-view", "run fail_no_agree_2b --seed 0 --strict")
        .marks("handle_append_entries")
        .says("error[commands-applied-differ]")
        .says("but then applies another entry 2");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_panic_in_the_standard_library_is_traced_to_its_caller() {
    Report::of("too-many-entries-drained", "run snapshot_basic_2d --seed 0").marks(".drain(");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_wrong_result_is_traced_to_the_method_of_the_clerk() {
    Report::of("11", "run lossy_put_1a --seed 0 --strict").marks("self.call(PUT");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_wrong_request_is_traced_to_the_function_that_chose_it() {
    Report::of("px05", "run corner_cases_px --seed 0 --strict").marks("ACCEPT");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_call_that_is_forgotten_in_a_move_is_traced_to_the_decoding() {
    Report::of("129", "run concurrent_3_4a --seed 0 --strict").marks("labrpc::decode(");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_unfinished_file_is_traced_to_the_report() {
    Report::of("mr08", "run word_count_mr --seed 0 --strict").marks("REPORT");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_wrong_snapshot_index_is_traced_to_the_compaction_instead_of_the_request() {
    Report::of("alt03", "run snapshot_install_2d --seed 0 --strict").says("no snapshot ends there");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_commit_by_a_rejected_request_is_traced_to_its_handler() {
    Report::of("alt08", "run rejoin_2b --seed 0 --strict").says("this request is rejected, but entry");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn an_answer_in_a_minority_is_traced_to_its_handler() {
    Report::of("alt11", "run one_partition_3a --seed 0 --strict").says("no service has received the call's entry");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_reply_after_a_faulty_restart_is_not_blamed_on_its_handler() {
    Report::of("alt19", "run minority_down_px --seed 0 --strict").says("the server restarted between the replies");
}

#[test]
#[ignore = "builds the workspace a second time, with a bug"]
fn a_rerun_whose_disk_check_fails_at_the_same_time_counts_as_a_reproduction() {
    Report::of("vote-unsaved-without-view", "run persist1_2c --seed 0 --strict")
        .says("error[")
        .omits("does not reproduce");
}
