//! Tests the explanations of failures that involve logs, roles, disks and timers. Each test starts from the same
//! cluster state.

use super::*;

pub(super) const WON: &str = "S0 becomes the leader of term 2";
const ADDED: &str = "S0 adds entries 1 to 2 of term 2 to its log";

/// Records a cluster in which S0 leads term 2 with two entries, S1 follows with none, and S2 has one of term 1.
pub(super) fn cluster() -> Written {
    let mut written = begun();
    written.appends(2, 0, 1, &[1]);
    becomes(&mut written, 0, "leader", 2);
    becomes(&mut written, 1, "follower", 2);
    written.appends(0, 0, 1, &[2, 2]);
    written
}

/// Records that a heartbeat from S0 to S1 is sent or delivered, depending on `kind`.
pub(super) fn heartbeat(written: &mut Written, kind: &'static str, (prev, prev_term): (u64, u64)) -> u64 {
    let fields = numbers([("term", 2), ("prev", prev), ("prev_term", prev_term), ("leader_commit", 0)]);
    written.message(kind, (0, 1), ("AppendEntries", "request", 1), 0, &fields)
}

pub(super) fn answer(written: &mut Written, term: u64, success: bool) -> u64 {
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

/// Asserts that the explanation of `finding`, after the events in `written`, has these leading `steps` and the two
/// facts in `both`.
#[track_caller]
fn check(mut written: Written, finding: &Finding, steps: &[&str], both: &[&str]) {
    let last = written.0.last().expect("there are events").clone();
    written.0.push(Event {
        number: last.number + 1,
        kind: "violation",
        causes: vec![last.number],
        fields: vec![],
        ..last
    });
    let story = Story::of_finding(&written.record(), 3, Some(finding));
    assert_eq!((&lead_up(&story)[..], &facts(&story)[..]), (steps, both));
}

#[test]
fn a_leader_that_stays_has_the_other_leader() {
    let mut written = cluster();
    becomes(&mut written, 1, "leader", 3);
    written.add(0, "term", 0, &numbers([("term", 3)]));
    let steps = [WON, "S1 becomes the leader of term 3", "S0 is a leader in term 3"];
    check(written, &finding(Code::TwoLeaders, 0), &steps, &["S1 leads term 3", "S0 leads term 3"]);
}

#[test]
fn a_request_is_compared_with_the_log_of_its_sender() {
    let mut written = cluster();
    heartbeat(&mut written, "send", (2, 1));
    let steps = [WON, ADDED, "S0 sends S1 a request of term 2: a heartbeat after entry 2 of term 1"];
    check(
        written,
        &finding(Code::EntryDiffersFromOwn, 0).peer(S1).term(2).index(2).actual(1).expected(2),
        &steps,
        &["S0, the leader of term 2, sent entry 2 of term 1 to S1", "its own entry there was from term 2"],
    );
}

#[test]
fn an_entry_that_a_leader_removes_has_its_origin() {
    let mut written = cluster();
    written.add(0, "truncate", 0, &numbers([("from", 2), ("to", 2)]));
    check(written, &finding(Code::LeaderRemovesEntries, 0), &[WON, ADDED], &[]);
}

#[test]
fn two_committed_entries_at_one_index_have_their_commands() {
    let mut written = cluster();
    written.add(0, "call", 0, &[("command", "put x".into()), ("digest", Value::Number(2))]);
    commits(&mut written, 0, 0, 0, 2);
    commits(&mut written, 2, 0, 0, 1);
    let steps = ["S2 adds entry 1 of term 1 to its log", ADDED, "S0 commits up to entry 2"];
    let facts = ["S0 has entry 1 of term 2: `put x`", "S2 has entry 1 of term 1"];
    check(written, &finding(Code::CommitOfOtherEntry, 2).peer(ServerId(0)).index(1), &steps, &facts);
}

#[test]
fn a_leader_that_lacks_an_entry_has_its_commit() {
    let mut written = cluster();
    commits(&mut written, 0, 0, 0, 2);
    becomes(&mut written, 1, "leader", 3);
    let steps = [ADDED, "S0 commits up to entry 2"];
    check(
        written,
        &finding(Code::LeaderLacksCommittedEntry, 1).peer(ServerId(0)).index(2),
        &steps,
        &["S0 has entry 2 of term 2", "S1 has an empty log"],
    );
}

#[test]
fn a_commit_without_a_majority_has_the_count() {
    let mut written = cluster();
    commits(&mut written, 0, 0, 0, 2);
    let facts = ["leader S0 committed index 2 in term 2", "that requires 2 servers"];
    check(written, &finding(Code::CommitWithoutMajority, 0).term(2).index(2).expected(2), &[WON, ADDED], &facts);
}

#[test]
fn a_commit_index_that_goes_back_has_the_late_request() {
    let mut written = cluster();
    commits(&mut written, 1, 0, 0, 2);
    let late = heartbeat(&mut written, "deliver", (0, 0));
    commits(&mut written, 1, late, 2, 0);
    let steps = ["S1 commits up to entry 2", "S1 receives S0's request of term 2: a heartbeat"];
    check(
        written,
        &finding(Code::CommitIndexFalls, 1).figure("commit index").expected(2).actual(0),
        &steps,
        &["S1's commit index is 2", "later it is 0"],
    );
}

#[test]
fn an_entry_that_is_applied_too_early_has_both_indexes() {
    let mut written = cluster();
    commits(&mut written, 0, 0, 0, 1);
    written.add(0, "applied", 0, &numbers([("index", 2)]));
    let steps = [ADDED, "S0 commits up to entry 1", "S0 sets its last applied index to 2"];
    check(written, &finding(Code::AppliedPastCommit, 0).index(2), &steps, &[]);
}

#[test]
fn a_forgotten_vote_has_its_crash() {
    let mut written = cluster();
    written.add(1, "vote", 0, &numbers([("candidate", 0), ("term", 2)]));
    written.add(1, "crash", 0, &[]);
    written.add(1, "restart", 0, &[]);
    written.boots(1, 2, 0);
    let steps = [
        "S1 votes for S0 in term 2; no write follows",
        "S1 crashes",
        "S1 restarts with term 2, no vote and an empty log",
    ];
    let found = finding(Code::VoteForgotten, 1).peer(ServerId(0)).term(2).subject("no vote");
    check(written, &found, &steps, &["S1 voted for S0 in term 2", "it restarted with no vote"]);
}

#[test]
fn a_disk_that_does_not_fit_has_the_writes_of_its_last_sync() {
    let mut written = cluster();
    for file in ["log", "snapshot"] {
        written.add(0, "write", 0, &[("file", file.into()), ("before", Value::Number(0)), ("after", Value::Number(9))]);
        written.add(0, "sync", 0, &[("files", Value::List(vec![file.into()]))]);
    }
    check(
        written,
        &finding(Code::RestartFails, 0),
        &["S0 writes the file `snapshot`: 0 -> 9 bytes", "S0 syncs `snapshot`"],
        &[],
    );
}

#[test]
fn a_rejection_without_a_retry_is_shown_with_its_request() {
    let mut written = cluster();
    heartbeat(&mut written, "send", (2, 2));
    answer(&mut written, 2, false);
    written.add(2, "timer", 0, &[]);
    let steps = [
        WON,
        "S0 sends S1 a request of term 2: a heartbeat after entry 2 of term 2",
        "S0 receives S1's \"no\" to its request of term 2 (sent at 0.010, with prev 2)",
    ];
    check(
        written,
        &finding(Code::RetryLate, 0).peer(S1),
        &steps,
        &["S1 rejected an AppendEntries from S0", "S0 had not retried"],
    );
}

#[test]
fn a_late_entry_is_shown_with_the_commit_index_and_the_applied_index() {
    let mut written = cluster();
    written.add(0, "applied", 0, &numbers([("index", 1)]));
    commits(&mut written, 0, 0, 1, 2);
    let steps = ["S0 sets its last applied index to 1", "S0 commits up to entry 2"];
    let facts = ["S0 knew that index 2 was committed", "its service had not received it"];
    check(written, &finding(Code::ApplyLate, 0).actual(1).expected(2), &steps, &facts);
}

#[test]
fn a_leader_that_steps_down_has_the_reply_that_made_it() {
    let mut written = cluster();
    let no = answer(&mut written, 2, false);
    written.add(0, "role", no, &[("role", "follower".into()), ("term", 2_u64.into())]);
    let facts = ["S0, the leader of term 2, became a follower", "it had not seen a higher term"];
    let found = finding(Code::NeedlessStepDown, 0).term(2).subject("a follower");
    check(
        written,
        &found,
        &[WON, "S0 receives S1's \"no\"; the reply has term 2", "S0 becomes a follower in term 2"],
        &facts,
    );
}

#[test]
fn an_accepted_gap_has_the_entry_that_the_receiver_had() {
    let mut written = cluster();
    let fields = numbers([("term", 2), ("prev", 1), ("prev_term", 2)]);
    let arrival = written.message("deliver", (0, 2), ("AppendEntries", "request", 1), 0, &fields);
    let found = finding(Code::GapAccepted, 2).index(1).expected(2).peer(ServerId(0)).subject("it has another");
    let story = end(written, 2, arrival, &found);
    let steps = [
        "S2 adds entry 1 of term 1 to its log",
        WON,
        "S2 receives S0's request of term 2: a heartbeat after entry 1 of term 2",
    ];
    assert_eq!(lead_up(&story), steps);
    assert_eq!((story.facts[1].field, story.facts[1].index, story.facts[1].server), (Field::Entry, Some(1), 2));
}

#[test]
fn a_stale_term_in_a_reply_has_the_request_and_the_adopted_term() {
    let mut written = begun();
    let arrival = written.message("deliver", (1, 0), ("RequestVote", "request", 1), 0, &numbers([("term", 4)]));
    written.add(0, "term", arrival, &numbers([("term", 4)]));
    written.message("send", (0, 1), ("RequestVote", "reply", 1), 0, &numbers([("term", 0), ("delivery", arrival)]));
    let found = finding(Code::ReplyTermStale, 0).peer(S1).subject("a RequestVote").actual(0).expected(4);
    let steps = [
        "S0 receives S1's vote request for term 4, which reports an empty log; it denies the request at 0.006",
        "S0 is a follower in term 4",
    ];
    check(written, &found, &steps, &["S0 replied to a RequestVote from S1 with term 0", "it had already seen term 4"]);
}

#[test]
fn a_higher_term_that_is_ignored_has_its_reply_and_the_request() {
    let mut written = cluster();
    heartbeat(&mut written, "send", (0, 0));
    answer(&mut written, 5, false);
    answer(&mut written, 2, true);
    let story = end(written, 2, 0, &finding(Code::HigherTermIgnored, 0).peer(S1).expected(5).by_omission());
    assert_eq!(
        lead_up(&story),
        [WON, "S0 receives S1's \"no\" to its request of term 2 (sent at 0.010, with prev 0); the reply has term 5"]
    );
}

fn progress(written: &mut Written, cause: u64, next: u64, matched: u64) {
    let [peers, next, matched] = [1, next, matched].map(|number| Value::Numbers(vec![number]));
    written.add(0, "progress", cause, &[("peers", peers), ("next", next), ("matched", matched)]);
}

/// The explanation of a falling match index shows the two replies, which arrived out of order.
#[test]
fn a_match_index_that_goes_back_has_the_replies() {
    let mut written = cluster();
    progress(&mut written, 0, 9, 0);
    for (call, terms) in [(1, vec![2]), (2, vec![2, 2])] {
        written.message(
            "send",
            (0, 1),
            ("AppendEntries", "request", call),
            0,
            &[("term", 2_u64.into()), ("terms", terms.into())],
        );
    }
    for call in [2, 1] {
        let yes = [("term", 2_u64.into()), ("success", true.into())];
        let reply = written.message("deliver", (1, 0), ("AppendEntries", "reply", call), 0, &yes);
        progress(&mut written, reply, 9, call);
    }
    let steps = [
        WON,
        "S0 receives S1's \"yes\" to its request of term 2 (sent at 0.012, up to entry 2)",
        "S0 sets its match index for S1 from 0 to 2",
        "S0 receives S1's \"yes\" to its request of term 2 (sent at 0.011, up to entry 1)",
        "S0 sets its match index for S1 from 2 to 1",
    ];
    check(written, &finding(Code::MatchIndexFalls, 0).peer(S1), &steps, &[]);
}

#[test]
fn a_match_index_of_an_earlier_term_has_the_election_since() {
    let mut written = cluster();
    [0, 8].into_iter().for_each(|matched| progress(&mut written, 0, 9, matched));
    becomes(&mut written, 0, "leader", 4);
    written.add(0, "note", 0, &[]);
    let steps = ["S0 sets its match index for S1 from 0 to 8", "S0 becomes the leader of term 4"];
    check(written, &finding(Code::MatchIndexTooHigh, 0).peer(S1), &steps, &[]);
}

#[test]
fn a_match_index_is_not_compared_with_its_value_before_a_crash() {
    let mut written = cluster();
    [0, 160].into_iter().for_each(|matched| progress(&mut written, 0, 9, matched));
    ["crash", "restart", "boot"].into_iter().for_each(|kind| _ = written.add(0, kind, 0, &[]));
    progress(&mut written, 0, 9, 0);
    let story = end(written, 0, 0, &finding(Code::MatchIndexTooHigh, 0).peer(S1));
    let changes = Vec::from_iter(texts(&story).into_iter().filter(|text| text.contains("match index for")));
    assert_eq!(changes, ["S0's match index for S1 is now 0"]);
}

#[test]
fn a_panic_has_the_impossible_index_and_its_changes() {
    let mut written = cluster();
    progress(&mut written, 0, 1, 0);
    heartbeat(&mut written, "send", (0, 0));
    let no = answer(&mut written, 2, false);
    progress(&mut written, no, 0, 0);
    let story = end(written, 0, 0, &Finding::quoting(Code::Panic, "overflow"));
    assert_eq!(story.beside[..1], ["S0's next index for S1 is 0, but log indexes start at 1"]);
    assert_eq!(
        texts(&story),
        [
            "S0 receives S1's \"no\" to its request of term 2 (sent at 0.011, with prev 0)",
            "S0 sets its next index for S1 from 1 to 0",
            "Overflow"
        ]
    );
}

#[test]
fn a_panic_has_the_snapshot_and_the_log_behind_it() {
    let beside = |entries: &[u64], crashes: bool| {
        let mut written = Written::default();
        written.boots(0, 1, 9);
        written.appends(0, 0, 10, entries);
        if crashes {
            written.add(0, "crash", 0, &[]);
        }
        end(written, 0, 0, &Finding::quoting(Code::Panic, "out of range")).beside
    };
    assert_eq!(beside(&[1, 1], false), ["S0 has entries 1 to 9 in its snapshot and entries 10 to 11 in its log"]);
    assert_eq!(beside(&[], false), ["S0 has entries 1 to 9 in its snapshot and no entries in its log"]);
    assert_eq!(
        beside(&[], true),
        ["S0 has published no view since it restarted; its snapshot contained entries 1 to 9"]
    );
}

#[test]
fn a_snapshot_that_is_not_delivered_has_the_restart_and_the_first_command() {
    let mut written = begun();
    written.add(1, "snapshot", 0, &numbers([("index", 9)]));
    written.add(1, "crash", 0, &[]);
    written.add(1, "restart", 0, &[]);
    written.boots(1, 1, 9);
    written.add(1, "apply", 0, &[("index", 10_u64.into()), ("command", "x".into())]);
    let story = end(written, 1, 0, &finding(Code::SnapshotNotDelivered, 1).index(9).by_omission());
    let last = ["S1 restarts with term 1, no vote and a snapshot up to entry 9", "S1's service executes entry 10: x"];
    assert_eq!(lead_up(&story)[3..], last);
}

#[test]
fn a_log_that_is_too_long_has_no_count_of_messages_and_says_if_no_snapshot_was_made() {
    let story = |code, has_snapshot: bool| {
        let mut written = cluster();
        for _ in 0..600 {
            let sent = heartbeat(&mut written, "send", (0, 0));
            written.0[sent as usize - 1].at = Duration::from_millis(10);
        }
        written.add(0, "applied", 0, &numbers([("index", 2)]));
        if has_snapshot {
            written.add(0, "snapshot", 0, &numbers([("index", 1)]));
        }
        end(written, 9, 0, &Finding::new(code).figure("bytes"))
    };
    let long = story(Code::LimitExceeded, false);
    assert_eq!(lead_up(&long), ["S0's log now has entries 1 to 2"]);
    assert_eq!(long.steps[0].at, long.steps[1].at, "the log is described as it is at the finding");
    assert!(long.beside[0].contains("still has all of them"));
    assert!(!story(Code::LimitExceeded, true).beside.concat().contains("still has all of them"));
    assert!(texts(&story(Code::MessageStorm, false))[0].starts_with("S0 sends 600 messages to S1"));
}

#[test]
fn a_long_batch_and_too_many_leaders_have_their_events() {
    let mut written = cluster();
    written.message(
        "send",
        (0, 1),
        ("AppendEntries", "request", 1),
        0,
        &[("term", 2_u64.into()), ("terms", vec![2, 2].into())],
    );
    heartbeat(&mut written, "send", (2, 2));
    assert_eq!(
        lead_up(&end(written, 0, 0, &finding(Code::BatchTooLong, 0).actual(2))),
        [WON, "S0 sends S1 a request of term 2: entries 1 to 2 of term 2"]
    );
    assert_eq!(lead_up(&end(cluster(), 9, 0, &Finding::new(Code::Thrift).figure(measurement_labels::LEADERS))), [WON]);
}

#[test]
fn a_message_out_of_order_is_shown_with_the_messages_before_it() {
    let mut written = begun();
    for (server, index) in [(0, 1_u64), (1, 1), (1, 3)] {
        written.add(server, "apply", 0, &[("index", index.into()), ("command", "x".into())]);
    }
    let story = end(written, 1, 0, &finding(Code::ApplyOutOfOrder, 1));
    assert_eq!(lead_up(&story), ["S1's service executes entry 1: x", "S1's service executes entry 3: x"]);
}

#[test]
fn the_table_of_servers_shows_where_each_term_of_a_log_begins() {
    for (terms, cell) in [
        (&[3, 3][..], "1-2, term 3"),
        (&[1, 2, 3, 3, 3, 3], "1-6, terms 1@1 2@2 3@3"),
        (&[1, 2, 2, 3, 4], "1-5, terms .. 2@2 3@4 4@5"),
    ] {
        let mut written = begun();
        written.appends(0, 0, 1, terms);
        let rows = end(written, 0, 0, &finding(Code::TermFalls, 0)).servers;
        assert!(rows[1].contains(cell), "{rows:#?}");
    }
}
