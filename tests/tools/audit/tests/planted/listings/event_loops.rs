//! Tests the reports and listings of a Raft in which one thread handles every input, under one call of `lock`.

use std::fs;

use super::{Lab, Output, with_scratch_copy};

/// Builds the event-loop Raft with `changes`, and passes it to `check`.
fn with_changes(changes: &[[&str; 3]], check: impl FnOnce(&Lab) + Send) {
    with_scratch_copy(|copy| check(&Lab::of(copy, "raft-loop", changes)));
}

impl Lab {
    /// Checks that the first report of `test` marks the line of `file` that contains `code`.
    #[track_caller]
    fn marks(&self, test: &str, file: &str, code: &str) -> Output {
        let report = self.run(&format!("run {test} --jobs 1"));
        let marked = report.text.lines().find_map(|line| line.trim_start().strip_prefix("--> ")).unwrap_or("no mark");
        let line = Vec::from_iter(marked.split(':').take(2)).join(":");
        assert_eq!(line, self.place(&format!("raft/src/{file}"), code));
        report
    }
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_refused_vote_is_marked_in_the_function_that_refuses_it() {
    with_changes(&[["election.rs", "args.last >= self.log().last()", "args.last > self.log().last()"]], |lab| {
        lab.marks("initial_election_2a --seed 0", "election.rs", "self.adopt_term(args.term);");
        let listing = lab.list_failure("initial_election_2a").has(&["`event loop` handles call", "RequestVote"]);
        listing.has(&["args.last > self.log().last()"]).has(&["> election.rs", "if granted"]).lacks("events.send");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_install_that_keeps_the_log_is_marked_in_its_handler() {
    with_changes(&[["snapshot.rs", "self.storage.set_snapshot(args.last_included, args.data);", ""]], |lab| {
        let report = lab.marks("snapshot_install_2d --seed 0", "snapshot.rs", "if self.accept_leader(args.term)");
        report.has(&["= mark:", "handles", "InstallSnapshot"]);
        lab.list_failure("snapshot_install_2d").has(&["> snapshot.rs", "self.commit_index = ", "1 -> 9"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_late_vote_is_marked_in_the_handler_of_its_reply() {
    let filter = "reply.granted && election == self.term()";
    with_changes(&[["election.rs", filter, "reply.granted"]], |lab| {
        let test = "figure8_unreliable_2c --seed 0";
        lab.marks(test, "election.rs", "fn handle_vote_reply").has(&["becomes the leader"]).lacks("event_loop.rs");
        lab.run(&format!("why {test} --lines")).has(&["> election.rs", "self.role = Role::Leader"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_match_index_from_the_reply_to_an_old_snapshot_is_followed_to_that_reply() {
    with_changes(
        &[["snapshot.rs", "progress_in_term(peer, sent.term)", "progress_in_term(peer, reply.term)"]],
        |lab| {
            let scenario = lab.folder.join("target/late-snapshot.scenario");
            fs::create_dir_all(scenario.parent().unwrap()).unwrap();
            fs::write(scenario, include_str!("../scenarios/late-snapshot.scenario")).unwrap();
            let test = "target/late-snapshot.scenario --seed 3";
            lab.marks(test, "replication.rs", "fn handle_append_reply").lacks("event_loop.rs");
            let listing = lab.run(&format!("why {test} --lines")).has(&["> replication.rs", "if reply.success"]);
            lab.follow(&listing, "self.matched = 5")
                .has(&["reply to InstallSnapshot"])
                .has(&["self.matched = ", "matched: 0 -> "]);
        },
    );
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_flag_that_suppresses_heartbeats_is_the_marked_condition() {
    let due = "self.heartbeat_due <= now || (is_behind && self.awaited.is_none())";
    let changes = [
        ["progress.rs", due, "self.awaited.is_none() && (self.heartbeat_due <= now || is_behind)"],
        ["state.rs", "heartbeats.min()", "heartbeats.filter(|due| *due > now).min()"],
    ];
    with_changes(&changes, |lab| {
        let listing = lab.list_failure("fail_agree_2b --strict").has(&["> progress.rs", "self.awaited.is_none() &&"]);
        listing.has(&["self.awaited = Some(", "#", "self.awaited = ("]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_flag_that_delays_a_command_is_the_marked_condition() {
    with_changes(&[["progress.rs", "self.awaited.take_if(|awaited| *awaited <= last);", ""]], |lab| {
        let listing = lab.list_failure("swarm_2b --strict").has(&["self.next = self.next.max(last + 1);"]);
        listing.has(&["> progress.rs", "self.awaited.is_none()"]).has(&["self.awaited = Some(", "#", "progress.rs"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn with_a_lock_the_thread_that_decides_against_sending_is_listed() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(copy, "raft", &[["replication.rs", "state.peers[peer].waits_for = None;", ""]]);
        let listing = lab.list_failure("swarm_2b --strict").has(&["calls `start`"]).has(&["`sender` is woken by"]);
        listing.has(&["waits_for.is_none(): no"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_snapshot_call_without_effect_is_marked_in_the_function_that_serves_it() {
    with_changes(&[["snapshot.rs", "self.storage.set_snapshot(EntryId { term, index }, data);", ""]], |lab| {
        lab.marks("step_drops_entries_2d --seed 0", "snapshot.rs", "fn take_snapshot");
        lab.list_failure("step_drops_entries_2d").has(&["serves a call of `snapshot`"]).has(&["let term = "]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_graded_test_also_marks_a_call_without_effect() {
    with_changes(&[["snapshot.rs", "self.storage.set_snapshot(EntryId { term, index }, data);", ""]], |lab| {
        lab.marks("snapshot_basic_2d --seed 0", "snapshot.rs", "fn take_snapshot")
            .has(&["serves `snapshot` for entry"]);
    });
    with_changes(&[["replication.rs", "self.storage.append(&[entry]);", ""]], |lab| {
        lab.marks("basic_agree_2b --seed 0", "event_loop.rs", "Event::Start {").has(&["accepts a command"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_panic_in_a_shared_helper_is_marked_at_its_call() {
    with_changes(&[["state.rs", "entry(index).clone()", "entry(index + 1).clone()"]], |lab| {
        lab.marks("basic_agree_2b --seed 0", "state.rs", "entry(index + 1)").has(&["panics at raft/src/log.rs:"]);
        lab.list_failure("basic_agree_2b").has(&["> state.rs", "entry(index + 1)"]).has(&["log.rs", "self.entries["]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn elections_without_a_wait_end_the_run() {
    with_changes(&[["election.rs", "self.role = Role::candidate();", ""]], |lab| {
        let report = lab.run("run initial_election_2a --seed 0").has(&["error[runaway-elections]"]);
        report.has(&["--> raft/src/election.rs"]).lacks("CPU");
        // This step speeds up a clock, which excuses other findings about timing.
        lab.run("run step_heartbeats_2a --seed 0").has(&["error[runaway-elections]"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn heartbeats_without_a_wait_end_the_run() {
    with_changes(&[["progress.rs", "self.heartbeat_due = now + HEARTBEAT_INTERVAL;", ""]], |lab| {
        lab.marks("reelection_2a --seed 0", "replication.rs", "self.network.append_entries").lacks("CPU");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn too_many_threads_are_marked_outside_the_helper_that_spawns_them() {
    with_changes(&[["replication.rs", "                continue;\n", ""]], |lab| {
        lab.marks("reelection_2a --seed 0", "replication.rs", "self.network.append_entries").has(&["machine-limit"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_heartbeat_that_keeps_the_timer_is_marked_instead_of_the_last_reset() {
    with_changes(&[["state.rs", "self.role = Role::follower();\n        true", "true"]], |lab| {
        lab.marks("initial_election_2a --seed 0 --strict", "replication.rs", "fn answer_append_entries");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_reply_before_a_sync_is_marked_and_no_condition_is_said_to_make_the_change() {
    let answer = "let reply = self.answer_append_entries(&args);";
    with_changes(&[["event_loop.rs", &format!("{answer}\n                self.storage.sync();"), answer]], |lab| {
        let report = lab.run("run persist2_2c --seed 0").has(&["--> raft/src/event_loop.rs"]);
        report.has(&["sends this before its last write is synced"]);
        let listing = lab.list_failure("persist2_2c").has(&["responder.send(reply);"]);
        listing.lacks("no; but a restart would lose the change");
    });
}

const PUBLISH: &str = "labsim::watch::publish(|| publisher.publish(state.view()));";

/// Like [`with_changes`], but the loop has no lock, and publishes its view itself.
fn without_lock(changes: &[[&str; 3]], check: impl FnOnce(&Lab) + Send) {
    let start = "let mut publisher = crate::publish::Publisher::default();\n    loop {";
    let handle = format!("let flow = state.handle(event);\n{PUBLISH}\nif flow.is_break() {{");
    let design = [
        ["peer.rs", "let state = Mutex::observed(state, Publisher::observer());", ""],
        ["publish.rs", "    fn publish(", "    pub(crate) fn publish("],
        ["event_loop.rs", "state: Mutex<State>", "mut state: State"],
        ["event_loop.rs", "loop {", start],
        ["event_loop.rs", "state.lock().tick();", &format!("state.tick();\n{PUBLISH}")],
        ["event_loop.rs", "if state.lock().handle(event).is_break() {", &handle],
    ];
    with_changes(&[&design, changes].concat(), check);
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_loop_that_publishes_without_a_lock_passes() {
    // These tests pause servers, and its replies leave before its views do.
    without_lock(&[], |lab| assert_eq!(lab.run("run 2b swarm_2c swarm_2d --strict --seeds 5").code, 0));
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn without_a_lock_a_wrong_match_index_is_marked_in_its_handler() {
    without_lock(&[["replication.rs", "record_accepted(sent.last)", "record_accepted(sent.last + 1)"]], |lab| {
        lab.marks("basic_agree_2b --seed 0", "replication.rs", "fn handle_append_reply");
        lab.list_failure("basic_agree_2b").has(&["> progress.rs", "self.matched = ", "0 -> 1"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn without_a_lock_a_resend_is_not_said_to_handle_the_reply() {
    without_lock(&[["progress.rs", "self.next = retry_at.clamp(self.matched + 1, prev);", ""]], |lab| {
        lab.marks("step_backs_up_2b --seed 0", "replication.rs", "fn handle_append_reply");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_removal_is_marked_in_the_function_that_the_handler_calls_for_it() {
    with_changes(&[["replication.rs", "known < entries.len()", "known <= entries.len()"]], |lab| {
        lab.marks("fail_no_agree_2b --seed 0", "replication.rs", "self.storage.truncate_after(");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_election_without_requests_is_marked_where_it_starts() {
    with_changes(&[["election.rs", "self.network.request_vote(peer, args.clone());", ""]], |lab| {
        let report = lab.marks("initial_election_2a --seed 0", "election.rs", "set_term_and_vote(term, Some(self.me))");
        report.has(&["but sends no request"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn rejections_after_an_ignored_snapshot_are_marked_in_the_snapshots_handler() {
    let install = "if self.accept_leader(args.term) && args.last_included.index > self.commit_index {";
    with_changes(&[["snapshot.rs", install, "if self.accept_leader(args.term) && args.data.is_empty() {"]], |lab| {
        lab.marks("snapshot_install_2d --seed 0", "snapshot.rs", "self.accept_leader(args.term)");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_request_whose_handler_waits_for_the_loop_is_marked_in_the_loop() {
    let waiting = "let events = self.events.clone();
        move |args| {
            let (answer, reply) = channel::bounded(1);
            _ = events.send(Event::AppendEntries(args, answer));
            reply.recv().unwrap_or(crate::message::AppendEntriesReply { term: 0, success: false, retry_at: 0 })
        }";
    let method = format!(".method(APPEND_ENTRIES, {{ {waiting} }})");
    let changes = [
        ["peer.rs", ".method_later(APPEND_ENTRIES, self.forward(Event::AppendEntries))", &method],
        ["event_loop.rs", "Responder<AppendEntriesReply>", "Sender<AppendEntriesReply>"],
        ["state.rs", "self.role = Role::follower();\n        true", "true"],
    ];
    with_changes(&changes, |lab| {
        lab.marks("initial_election_2a --seed 0 --strict", "replication.rs", "fn answer_append_entries");
    });
}
