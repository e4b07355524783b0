//! Stories of wrong logs, roles, disks and timers. Each begins with the same cluster.
//!
//! Boundary: as `tests.rs`.

use super::*;

const WON: &str = "S0 becomes the leader of term 2";

/// S0 leads term 2, and has two entries of it. S1 follows, and has none. S2 has an entry of term 1.
fn cluster() -> Written {
    let mut written = begun();
    written.appends(2, 0, 1, &[1]);
    becomes(&mut written, 0, "leader", 2);
    becomes(&mut written, 1, "follower", 2);
    written.appends(0, 0, 1, &[2, 2]);
    written
}

fn numbers<const COUNT: usize>(fields: [(&'static str, u64); COUNT]) -> [(&'static str, Value); COUNT] {
    fields.map(|(name, number)| (name, number.into()))
}

/// A heartbeat of S0 for S1 leaves or arrives.
fn heartbeat(written: &mut Written, kind: &'static str, (prev, prev_term): (u64, u64)) -> u64 {
    let fields = numbers([("term", 2), ("prev", prev), ("prev_term", prev_term), ("leader_commit", 0)]);
    written.message(kind, (0, 1), ("AppendEntries", "request", 1), 0, &fields)
}

fn answer(written: &mut Written, term: u64, success: bool) -> u64 {
    written.message(
        "deliver",
        (1, 0),
        ("AppendEntries", "reply", 1),
        0,
        &[("term", term.into()), ("success", success.into())],
    )
}

fn commits(written: &mut Written, server: u32, cause: u64, before: u64, index: u64) {
    written.add(server, "commit", cause, &numbers([("before", before), ("index", index)]));
}

/// The last event breaks a rule: these are the steps before the last one, and the facts.
#[track_caller]
fn check(mut written: Written, broken: &Broken, steps: &[&str], both: &[&str]) {
    let last = written.0.last().expect("there are events").clone();
    written.0.push(Event {
        number: last.number + 1,
        kind: "violation",
        causes: vec![last.number],
        fields: vec![],
        ..last
    });
    let story = Story::of(&written.record(), 3, Some(broken));
    assert_eq!((&texts(&story)[..story.steps.len() - 1], &facts(&story)[..]), (steps, both));
}

#[test]
fn a_leader_that_steps_down_has_heard_of_no_term_only_if_that_is_so() {
    let facts = ["S0 has won term 2, and has heard of no later one", "S0 is a follower in term 2"];
    for (term, facts) in [(2, &facts[..]), (3, &[])] {
        let mut written = cluster();
        let no = answer(&mut written, term, false);
        written.add(0, "role", no, &[("role", "follower".into())]);
        check(written, &broken("Figure4"), &[WON, &format!("S1 refuses a request of S0, in term {term}")], facts);
    }
}

#[test]
fn a_leader_that_stays_has_the_other_leader() {
    let mut written = cluster();
    becomes(&mut written, 1, "leader", 3);
    written.add(0, "term", 0, &numbers([("term", 3)]));
    let steps = [WON, "S1 becomes the leader of term 3", "S0 takes term 3 on, and stays a leader"];
    check(written, &broken("Figure3.ElectionSafety"), &steps, &["S1 leads term 3", "S0 leads term 3"]);
}

#[test]
fn a_request_is_compared_with_the_log_of_its_sender() {
    let mut written = cluster();
    heartbeat(&mut written, "send", (2, 1));
    let steps = [WON, "S0 adds entry 2 of term 2 to its log", "S0 sends S1 a heartbeat, after entry 2 of term 1"];
    check(written, &broken("Leaders.3"), &steps, &["the request names entry 2 of term 1", "S0 has entry 2 of term 2"]);
}

#[test]
fn an_entry_that_a_leader_removes_has_its_origin() {
    let mut written = cluster();
    written.add(0, "truncate", 0, &numbers([("from", 2), ("to", 2)]));
    let facts = ["S0 is a leader in term 2", "it removes entry 2 of term 2"];
    check(written, &broken("Figure3.LeaderAppendOnly"), &[WON, "S0 adds entry 2 of term 2 to its log"], &facts);
}

#[test]
fn two_committed_entries_at_one_index_have_their_commands() {
    let mut written = cluster();
    written.add(0, "call", 0, &[("command", "put x".into()), ("digest", Value::Number(2))]);
    commits(&mut written, 0, 0, 0, 2);
    commits(&mut written, 2, 0, 0, 1);
    let steps =
        ["S2 adds entry 1 of term 1 to its log", "S0 adds entry 1 of term 2 to its log", "S0 commits up to entry 2"];
    let facts = ["S0 has entry 1 of term 2: `put x`", "S2 has entry 1 of term 1: digest 0001"];
    check(written, &broken("Figure3.StateMachineSafety"), &steps, &facts);
}

#[test]
fn a_leader_that_lacks_an_entry_has_its_commit() {
    let mut written = cluster();
    commits(&mut written, 0, 0, 0, 2);
    becomes(&mut written, 1, "leader", 3);
    let steps = ["S0 adds entry 2 of term 2 to its log", "S0 commits entry 2 of term 2"];
    check(written, &broken("Figure3.LeaderCompleteness"), &steps, &[steps[1], "S1 has an empty log"]);
}

#[test]
fn a_commit_without_a_majority_has_the_count() {
    let mut written = cluster();
    let all = |index: [u64; 2]| Value::Numbers(index.into());
    written.add(0, "progress", 0, &[("peers", all([1, 2])), ("next", all([3, 3])), ("matched", all([1, 0]))]);
    commits(&mut written, 0, 0, 0, 2);
    let facts = ["by its match indexes, entry 2 is on 1 of 3 servers", "a majority is 2"];
    check(written, &broken("Leaders.4"), &[WON, "S0 adds entry 2 of term 2 to its log"], &facts);
}

#[test]
fn a_commit_index_that_goes_back_has_the_late_request() {
    let mut written = cluster();
    commits(&mut written, 1, 0, 0, 2);
    let late = heartbeat(&mut written, "deliver", (0, 0));
    commits(&mut written, 1, late, 2, 0);
    let steps = ["S1's commit index is 2", "S0 sends S1 a heartbeat, with commit index 0"];
    check(written, &broken("Monotone"), &steps, &[steps[0], "later it is 0"]);
}

#[test]
fn an_entry_that_is_applied_too_early_has_both_indexes() {
    let mut written = cluster();
    commits(&mut written, 0, 0, 0, 1);
    written.add(0, "applied", 0, &numbers([("index", 2)]));
    let steps =
        ["S0 adds entry 2 of term 2 to its log", "S0 commits up to entry 1", "S0 sets its last applied index to 2"];
    check(written, &broken("AllServers.1"), &steps, &["S0's last applied index is 2", "its commit index is 1"]);
}

#[test]
fn a_forgotten_vote_has_its_crash() {
    let mut written = cluster();
    written.add(1, "vote", 0, &numbers([("candidate", 0), ("term", 2)]));
    written.add(1, "crash", 0, &[]);
    written.boots(1, 2, 0);
    let facts = ["S1 crashes with a vote for S0", "S1 starts with no vote"];
    check(written, &broken("PersistedBeforePromised"), &["S1 votes for S0 in term 2", "S1 crashes"], &facts);
}

#[test]
fn a_disk_that_does_not_fit_has_the_writes_of_its_last_sync() {
    let mut written = cluster();
    for file in ["log", "snapshot"] {
        written.add(0, "write", 0, &[("file", file.into()), ("before", Value::Number(0)), ("after", Value::Number(9))]);
        written.add(0, "sync", 0, &[("files", Value::List(vec![file.into()]))]);
    }
    check(written, &broken("Persistent"), &["S0 writes the file `snapshot`: 0 -> 9 bytes", "S0 syncs `snapshot`"], &[]);
}

#[test]
fn a_follower_that_stays_behind_has_its_refusals() {
    let mut written = cluster();
    for prev in [2, 2, 1] {
        heartbeat(&mut written, "send", (prev, 2));
        answer(&mut written, 2, false);
    }
    let steps = [
        WON,
        "S0 sends S1 a heartbeat, after entry 2 of term 2",
        "S0 sends S1 a heartbeat, after entry 1 of term 2",
        "While the test waits, S0 sends 3 requests to S1; 0 answers say yes, and 3 say no",
    ];
    let broken = Broken { waited_since: Some(Duration::ZERO), ..broken("NoProgress") };
    check(written, &broken, &steps, &["S0 has a log that ends with entry 2 of term 2", "S1 has an empty log"]);
}

#[test]
fn an_early_election_has_the_message_that_did_not_restart_the_timer() {
    let mut written = cluster();
    written.add(1, "deadline", 0, &numbers([("due_us", 12_000)]));
    heartbeat(&mut written, "deliver", (2, 2));
    let timer = written.add(1, "timer", 0, &[]);
    written.add(1, "deadline", timer, &numbers([("due_us", 300_000)]));
    let steps = [
        "S1: its election timer will ring at 0.012 s",
        "S1 hears from S0, the leader of term 2; its election timer stays as it is",
        "S1 times out; its election timer will ring at 0.300 s",
    ];
    check(
        written,
        &broken("Followers.2"),
        &steps,
        &["S1 hears from its leader", "its election timer is not restarted"],
    );
}

#[test]
fn a_refusal_that_nothing_follows_has_its_request() {
    let mut written = cluster();
    heartbeat(&mut written, "send", (2, 2));
    let broken = broken("Economy").since([Duration::from_millis(answer(&mut written, 2, false))]);
    written.add(2, "timer", 0, &[]);
    let steps = ["S0 sends S1 a heartbeat, after entry 2 of term 2", "S1 refuses a request of S0, in term 2"];
    check(written, &broken, &steps, &["S1 needs an earlier entry", "it is sent nothing for 1 ms"]);
}

#[test]
fn an_entry_that_is_not_applied_has_the_end_of_the_applier() {
    let mut written = cluster();
    written.add(0, "applied", 0, &numbers([("index", 1)]));
    written.add(0, "thread_end", 0, &[]);
    commits(&mut written, 0, 0, 1, 2);
    let steps = ["S0 sets its last applied index to 1", "Thread `work` of S0 ends", "S0 commits up to entry 2"];
    let broken = Broken::new(Kind::Stuck, "Stuck", "S0 gives its service nothing");
    check(written, &broken, &steps, &["S0 has committed up to 2", "it has applied up to 1"]);
}
