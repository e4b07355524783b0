//! Tests that the default listing of a bug whose cause is in an earlier turn shows that cause, or has a row that
//! leads to it.

use super::{Lab, Output, with_bug};

impl Lab {
    /// Writes the page with code for the listing `command`. `.ci/browser planted` follows its links.
    fn write_page(&self, command: &str, name: &str) {
        let page = crate::root().join(format!("target/pages/planted/{name}.html"));
        std::fs::create_dir_all(page.parent().unwrap()).unwrap();
        let _ = std::fs::remove_file(&page);
        Output::of(self.command(command).arg("--html").arg(&page)).has(&["the run page with this code"]);
    }
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_commit_index_that_a_restart_leaves_at_zero_is_followed_to_the_constructor() {
    let changes = [["state.rs", "commit_index: base.index,", "commit_index: 0,"]];
    with_bug(
        "raft",
        &changes,
        |lab| {
            let command = lab.lines_command("snapshot_install_crash_2d");
            lab.write_page(&command, "commit-not-restored");
            lab.run(&command).has(&["commit_index: 0,"])
        },
        "commit-not-restored",
    );
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_flag_that_one_path_never_clears_is_followed_from_the_last_turn_of_the_sender() {
    let changes = [
        ["state.rs", "    pub(crate) due: Instant,", "    pub(crate) due: Instant,\n    pub(crate) busy: bool,"],
        ["state.rs", "waits_for: None, due: now };", "waits_for: None, due: now, busy: false };"],
        ["replication.rs", "let Peer { next, waits_for, due, .. }", "let Peer { next, waits_for, due, busy, .. }"],
        [
            "replication.rs",
            "due <= now || (next <= last && waits_for.is_none())",
            "!busy && (due <= now || next <= last && waits_for.is_none())",
        ],
        [
            "replication.rs",
            "        self.calls += 1;",
            "        self.calls += 1;\n        self.peers[peer].busy = true;",
        ],
        [
            "replication.rs",
            "        state.see_term(answered_in);",
            "        state.peers[peer].busy = false;\n        state.see_term(answered_in);",
        ],
    ];
    let check = |lab: &Lab| {
        let command = lab.lines_command("fail_agree_2b --strict");
        lab.write_page(&command, "flag-not-cleared");
        let listing = lab.run(&command).has(&["in its last turn"]).has(&["!busy: no"]);
        lab.follow(&listing, "].busy = true").has(&["> ", "self.peers[peer].busy = true;", "false -> true"]);
        listing.has(&["> ", "!busy"])
    };
    with_bug("raft", &changes, check, "flag-not-cleared");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_match_index_is_followed_to_the_reply_to_an_old_snapshot() {
    let old = "args.term, reply.term, |state| state.matched(peer, reached));";
    let changes = [["replication.rs", old, "reply.term, reply.term, |state| state.matched(peer, reached));"]];
    let check = |lab: &Lab| {
        let scenario = lab.folder.join("target/late-snapshot.scenario");
        std::fs::create_dir_all(scenario.parent().unwrap()).unwrap();
        std::fs::write(scenario, include_str!("../scenarios/late-snapshot.scenario")).unwrap();
        let command = "why target/late-snapshot.scenario --seed 7 --lines";
        lab.write_page(command, "old-snapshot-reply");
        let listing = lab.run(command);
        let writer = lab.follow(&listing, "peer.matched = 5").has(&["reply to InstallSnapshot"]);
        writer.has(&["reply.term, reply.term,"]).has(&["peer.matched = peer.matched.max(index);", "matched: 0 -> "]);
        listing
    };
    with_bug("raft", &changes, check, "old-snapshot-reply");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn the_term_of_a_vote_is_followed_to_the_server_that_has_built_the_reply() {
    let changes = [
        [
            "election.rs",
            "        state.see_term(args.term);",
            "        let term = state.term;\n        state.see_term(args.term);",
        ],
        ["election.rs", "RequestVoteReply { term: state.term, granted }", "RequestVoteReply { term, granted }"],
        ["election.rs", "&& state.term == args.term {", "&& state.term == reply.term {"],
    ];
    let check = |lab: &Lab| {
        let built = ["let term = state.term;", "term = 0"];
        let executions = lab.run(&format!(
            "why initial_election_2a --seed 0 --line {}",
            lab.place("raft/src/election.rs", "== reply.term")
        ));
        lab.go_further(&executions).has(&["reply.term = ", "#", "let term = state.term;"]);
        lab.list_failure("initial_election_2a").has(&built)
    };
    with_bug("raft", &changes, check, "old-term-in-vote");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_answer_on_a_shared_channel_is_followed_to_the_turn_that_has_sent_it() {
    let changes = [
        [
            "server.rs",
            "    state: Mutex<State>,",
            "    state: Mutex<State>,\n    answers: (Sender<String>, Receiver<String>),",
        ],
        ["server.rs", "state: Mutex::default() }", "state: Mutex::default(), answers: channel::unbounded() }"],
        ["server.rs", "= channel::bounded(1);", "= self.answers.clone();"],
    ];
    let check = |lab: &Lab| {
        // The premature reply is to an Append, so this answer is meant for another handler.
        let listing =
            lab.list_failure("concurrent_3a").has(&["let command = decode("]).has(&["Operation::Get => self.values"]);
        listing.has(&["call.send(answer)"])
    };
    with_bug("service", &changes, check, "shared-channel");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_shard_that_is_copied_before_a_wait_is_followed_to_that_copy() {
    let handler = "
            .method(FREEZE, {
                let replica = Arc::clone(&self.replica);
                move |args: crate::interface::FreezeArgs| {
                    let (_, copy) = replica.peek(|group| group.copy_of(args.shard));
                    replica.submit(&Command::Freeze(args)).unwrap_or(Err(Refusal::NotLeader))?;
                    Ok::<_, Refusal>(copy)
                }
            })";
    let changes = [
        ["server.rs", "\n            .method(FREEZE, self.handler(Command::Freeze, |data| data))", handler],
        [
            "machine.rs",
            "impl Group {",
            "impl Group {\n    pub(crate) fn copy_of(&self, shard: usize) -> Vec<u8> {\n        labrpc::encode(&self.shards[shard].contents)\n    }\n",
        ],
        ["shard.rs", "struct Contents {", "pub(crate) struct Contents {"],
        ["shard.rs", "    contents: Contents,", "    pub(crate) contents: Contents,"],
    ];
    with_bug(
        "shards",
        &changes,
        |lab| lab.list_failure("adversary_4a").has(&["let (_, copy) = replica.peek("]),
        "copied-before-freeze",
    );
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn the_second_execution_after_a_snapshot_without_duplicates_is_listed() {
    let changes =
        [["store.rs", "    numbers: BTreeMap<u64, u64>,", "    #[serde(skip)]\n    numbers: BTreeMap<u64, u64>,"]];
    let check = |lab: &Lab| {
        let listing = lab.list_failure("snapshot_unreliable_recover_3b").has(&["self.store = decode(&data)"]);
        lab.follow(&listing, "receives entry 115").has(&["if self.has_executed(command)", "no"]);
        listing
    };
    with_bug("service", &changes, check, "duplicates-not-saved");
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_thread_that_has_exited_is_listed_in_its_last_turn() {
    let changes = [["lib.rs", "Timeout(_) if self.state.lock().killed => return,", "Timeout(_) if true => return,"]];
    let check =
        |lab: &Lab| lab.run("why swarm_2c --seed 1 --lines").has(&["in its last turn"]).has(&["if true => return"]);
    with_bug("raft", &changes, check, "exited-applier");
}
