//! Tests that the table below a listing leads to the cause of a wrong value, both with a lock and with an event loop.

use super::{Lab, Output, with_bug, with_scratch_copy};

const TICK: &str = "if state.role != Role::Leader && Instant::now() >= state.election_deadline {";

/// Builds the Raft with a lock and with `change`, in which only new commits wake a follower's applier.
fn with_quiet_applier(change: [&str; 3], check: impl FnOnce(&Lab) -> Output + Send, snapshot: &str) {
    let quiet =
        format!("if state.role == Role::Follower && Instant::now() < state.election_deadline {{ continue; }}\n{TICK}");
    let changes = [
        change,
        ["lib.rs", TICK, &quiet],
        ["replication.rs", "state.follow();\n\n", "state.follow();\nlet known = state.commit_index;\n"],
        [
            "replication.rs",
            "self.changed.notify_all();\n        reply",
            "if state.commit_index > known {\nself.changed.notify_all();\n}\nreply",
        ],
    ];
    with_bug("raft", &changes, check, snapshot);
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_stale_copy_of_the_vote_is_listed_with_the_fields_writer() {
    let stale = "let vote = state.voted_for;
        state.see_term(args.term);
        if args.term == state.term && vote == Some(args.candidate) {
            state.save();
            return RequestVoteReply { term: state.term, granted: true };
        }";
    let check = |lab: &Lab| {
        let listing = lab.list_failure("figure8_unreliable_2c").has(&["let vote = state.voted_for;", "vote = Some("]);
        listing.has(&["state.voted_for = Some(", "#", "self.voted_for = Some(candidate);"])
    };
    with_bug("raft", &[["election.rs", "state.see_term(args.term);", stale]], check, "stale-vote");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn in_an_event_loop_a_stale_copy_of_the_vote_is_listed_with_the_fields_writer() {
    let stale = "let vote = self.storage.voted_for();
        self.adopt_term(args.term);
        if args.term == self.term() && vote == Some(args.candidate) {
            return RequestVoteReply { term: self.term(), granted: true };
        }";
    let check = |lab: &Lab| {
        let listing = lab.list_failure("many_elections_2a").has(&["let vote = self.storage.voted_for();"]);
        lab.follow(&listing, "self.voted_for = None").has(&["let vote = self.storage.voted_for();", "vote = Some("]);
        listing
    };
    with_bug("raft-loop", &[["election.rs", "self.adopt_term(args.term);", stale]], check, "stale-vote-in-loop");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn the_set_that_lowers_a_majority_has_a_row() {
    let changes = [
        ["state.rs", "votes * 2 <= self.peers.len()", "votes * 2 <= self.peers.len() - self.silent.len()"],
        [
            "state.rs",
            "pub(crate) calls: u64,",
            "pub(crate) calls: u64, pub(crate) silent: std::collections::BTreeSet<usize>,",
        ],
        ["state.rs", "calls: 0,", "calls: 0, silent: Default::default(),"],
        ["election.rs", "return; // The next", "self.state.lock().silent.insert(peer);\nreturn; // The next"],
    ];
    let check = |lab: &Lab| lab.list_failure("many_elections_2a").has(&["self.silent = {", "#", "silent.insert(peer)"]);
    with_bug("raft", &changes, check, "silent-servers");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn in_an_event_loop_the_set_that_lowers_a_majority_has_a_row() {
    let majority = "votes.len() > (self.network.peers().count() + 1 - self.silent.len()) / 2";
    let changes = [
        ["election.rs", "votes.len() >= self.network.majority()", majority],
        ["state.rs", "    applier: Applier,\n", "    applier: Applier, pub(crate) silent: BTreeSet<ServerId>,\n"],
        ["state.rs", "last_applied: 0 }", "last_applied: 0, silent: BTreeSet::new() }"],
        ["event_loop.rs", "    Kill,", "    Kill, NoReply(ServerId),"],
        ["event_loop.rs", "Event::Kill =>", "Event::NoReply(peer) => _ = self.silent.insert(peer),\nEvent::Kill =>"],
        [
            "network.rs",
            "event(reply));\n            }",
            "event(reply));\n} else { _ = events.send(Event::NoReply(peer)); }",
        ],
    ];
    let check = |lab: &Lab| lab.list_failure("many_elections_2a").has(&["self.silent = {", "#", "silent.insert(peer)"]);
    with_bug("raft-loop", &changes, check, "silent-servers-in-loop");
}

/// Checks that both a match index and the snapshot's base have a row.
fn has_both_writers(lab: &Lab) -> Output {
    let listing = lab.list_failure("snapshot_basic_2d").has(&["self.base.index = 9", "#", "self.base = base;"]);
    listing.has(&[".matched = ", "#", ".matched.max(", "saturating_sub("])
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_relative_match_index_and_its_base_both_have_a_row() {
    let changes = [
        [
            "replication.rs",
            "peer.matched.max(index);",
            "peer.matched.max(index.saturating_sub(self.log.base().index));",
        ],
        ["replication.rs", "peer.next.max(peer.matched + 1);", "peer.next.max(index + 1);"],
        ["state.rs", ".matched = self.log.last().index;", ".matched = self.log.last().index - self.log.base().index;"],
        ["state.rs", "matched[matched.len() / 2];", "self.log.base().index + matched[matched.len() / 2];"],
    ];
    with_bug("raft", &changes, has_both_writers, "relative-match");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn in_an_event_loop_a_relative_match_index_and_its_base_both_have_a_row() {
    let changes = [
        ["progress.rs", "self.matched.max(last);", "self.matched.max(last.saturating_sub(base));"],
        [
            "progress.rs",
            "record_accepted(&mut self, last: Index)",
            "record_accepted(&mut self, last: Index, base: Index)",
        ],
        [
            "replication.rs",
            "self.adopt_term(reply.term);",
            "self.adopt_term(reply.term);\nlet base = self.log().base().index;",
        ],
        ["replication.rs", "record_accepted(sent.last)", "record_accepted(sent.last, base)"],
        ["snapshot.rs", "record_accepted(sent.last)", "record_accepted(sent.last, sent.last)"],
        [
            "replication.rs",
            ".map(Progress::matched)",
            ".map(|it| self.log().last().index.min(self.log().base().index + it.matched()))",
        ],
    ];
    with_bug("raft-loop", &changes, has_both_writers, "relative-match-in-loop");
}

/// Checks that the row for a match index leads to both operands of its `max`, and returns the listing of that row.
fn leads_to_both_operands(lab: &Lab) -> Output {
    let listing = lab.follow(&lab.list_failure("fail_agree_2b"), ".matched = 6");
    listing.has(&[" = 6", "#", "let upto = "]).has(&[".matched = 0", "#"])
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_index_is_followed_through_a_list_and_a_spawn_to_the_line_that_computes_it() {
    let request = "let upto = self.log.last().index;\nRequest { peer, number: self.calls, message, upto }";
    let changes = [
        ["replication.rs", "Request { peer, number: self.calls, message }", request],
        ["replication.rs", "    message: Message,", "    message: Message, upto: Index,"],
        ["replication.rs", "number, message }: Request", "number, message, upto }: Request"],
        ["replication.rs", "self.settings.batch_entries.max(1)", "2"],
        ["replication.rs", "let reached = args.prev.index + args.entries.len() as Index;", "let reached = upto;"],
    ];
    with_bug("raft", &changes, leads_to_both_operands, "whole-log-matched");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_index_is_followed_through_a_channel_and_a_capture_to_the_line_that_computes_it() {
    let call = "let upto = log.last().index;\nself.network.append_entries(peer, args, upto);";
    let changes = [
        ["replication.rs", "self.network.append_entries(peer, args);", call],
        ["replication.rs", "take(self.settings.batch_entries)", "take(2)"],
        ["network.rs", "args: AppendEntriesArgs) {", "args: AppendEntriesArgs, upto: Index) {"],
        ["network.rs", "last: prev + args.entries.len() as Index", "last: upto"],
    ];
    with_bug("raft-loop", &changes, leads_to_both_operands, "whole-log-matched-in-loop");
}

/// Lists the turn that last ran the line of `file` with `code`, in a run that passes.
fn handler_turn(lab: &Lab, file: &str, code: &str) -> Output {
    lab.go_further(&lab.run(&format!("why basic_agree_2b --seed 0 --line {}", lab.place(file, code))))
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_request_for_method_later_is_followed_to_its_sender() {
    with_scratch_copy(|copy| {
        let lab = Lab::build(copy, |_| Ok(()));
        let listing = handler_turn(&lab, "raft/src/replication.rs", "args.leader_commit");
        listing.has(&["args.leader_commit = ", "#", "end.call_then("]).matches_snapshot("method-later");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn in_an_event_loop_a_request_for_method_later_is_followed_to_its_sender() {
    let check = |lab: &Lab| {
        let listing = handler_turn(lab, "raft/src/replication.rs", "args.leader_commit");
        let writes = lab.run("why basic_agree_2b --seed 0 --lines --field matched");
        writes.has(&["0 -> 1", "where peer = S0"]).has(&["0 -> 1", "where peer = S1"]);
        listing.has(&["args.leader_commit = ", "#", "let args = AppendEntriesArgs"])
    };
    with_bug("raft-loop", &[], check, "method-later-in-loop");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_commit_between_the_appliers_look_and_its_wait_is_named() {
    let gap =
        "None => {\ndrop(state);\nthread::sleep(TICK);\nstate = self.state.lock();\nself.changed.wait(&mut state);\n}";
    let check = |lab: &Lab| {
        let listing = lab.list_failure("concurrent_starts_2b").has(&["`applier` runs no line after"]);
        listing.has(&["self.commit_index = ", "#", "state.commit_index = state.commit_index.max("])
    };
    with_quiet_applier(["lib.rs", "None => self.changed.wait(&mut state),", gap], check, "missed-wake-up");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_install_that_does_not_wake_the_applier_is_named() {
    let change = ["replication.rs", "self.changed.notify_all();\n        InstallSnapshotReply", "InstallSnapshotReply"];
    let check = |lab: &Lab| {
        let listing = lab.list_failure("snapshot_init_2d").has(&["`applier` runs no line after"]);
        listing.has(&["self.commit_index = ", "#", "state.commit_index = args.last_included.index;"])
    };
    with_quiet_applier(change, check, "silent-install");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_hint_that_makes_the_leader_repeat_its_request_is_listed() {
    let changes = [
        [
            "replication.rs",
            "AppendEntriesReply { retry_at, conflict,",
            "AppendEntriesReply { retry_at: retry_at + 1, conflict,",
        ],
        ["replication.rs", "next.min(prev.index).max(peer", "next.max(peer"],
        ["replication.rs", "next) != next", "next) > 0"],
    ];
    let check = |lab: &Lab| lab.run("why fail_agree_2b --seed 0 --lines").has(&["retry_at: retry_at + 1"]);
    with_bug("raft", &changes, check, "repeated-request");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn in_an_event_loop_a_hint_that_makes_the_leader_repeat_its_request_is_listed() {
    let changes = [
        ["replication.rs", "retry_index(args.prev.index);", "retry_index(args.prev.index) + 1;"],
        ["progress.rs", "retry_at.clamp(self.matched + 1, prev)", "retry_at"],
    ];
    let check = |lab: &Lab| lab.run("why fail_agree_2b --seed 0 --lines").has(&["retry_index(args.prev.index) + 1;"]);
    with_bug("raft-loop", &changes, check, "repeated-request-in-loop");
}
