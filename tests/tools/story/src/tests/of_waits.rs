//! Tests the explanations of runs in which a test timed out while it waited for a leader or for progress.

use super::of_faults::end_in_same_section;
use super::of_servers::{WON, cluster, heartbeat};
use super::*;

fn waited(code: Code, since_ms: u64) -> Finding {
    let message = "no agreement after 10 s; the test gives up";
    with(Finding::quoting(code, message).by_omission(), |finding| {
        finding.waited_since = Some(Duration::from_millis(since_ms))
    })
}

/// Cuts the links between a server and some others. Returns the last event.
fn cuts(written: &mut Written, server: u64, peers: &[u64]) -> u64 {
    let links = peers.iter().flat_map(|peer| [(server, *peer), (*peer, server)]);
    links.fold(0, |_, (from, to)| written.add(0, "cut", 0, &numbers([("from", from), ("to", to)])))
}

#[test]
fn a_wait_for_a_leader_shows_the_fault_and_equal_timeouts() {
    let mut written = begun();
    let since = cuts(&mut written, 0, &[1, 2]);
    let story =
        end(written, 0, 0, &with(waited(Code::NoLeader, since).peer(S2).actual(3), |finding| finding.node = Some(1)));
    assert_eq!(texts(&story)[0], "S0 is cut off from a majority");
    assert_eq!(story.headline, "No agreement after 10 s; the test gives up");
    assert_eq!(texts(&story)[1], "The test gives up after waiting 0.0 s");
    assert_eq!(facts(&story), ["S1 asks for votes every 3 ms", "S2 asks for votes every 3 ms"]);
    assert_eq!(story.faults.last().map(String::as_str), Some("0.007 S0 | S1 S2"));
}

/// Whether a server is cut off from a majority depends on its configuration, and not on the number of all servers.
#[test]
fn a_majority_is_that_of_the_configuration() {
    let run = |new_members: Option<Vec<u64>>| {
        let mut written = Written::default();
        (0..5).for_each(|server| _ = written.add(server, "boot", 0, &numbers([("first_members", 3)])));
        if let Some(new) = new_members {
            written.add(
                0,
                "members",
                0,
                &[("stage", "joint".into()), ("old", vec![0, 1, 2].into()), ("new", new.into())],
            );
        }
        [3, 4].into_iter().for_each(|server| _ = written.add(server, "crash", 0, &[]));
        let since = cuts(&mut written, 2, &[0, 1]);
        [0, 1].into_iter().for_each(|server| campaigns(&mut written, server, 1));
        let record = written.record();
        let shaded = labelled(&record, 5).events.iter().rev().find_map(|event| event.field("isolated").cloned());
        let chapters = Story::of_finding(&record, 5, None);
        let story = Story::of_finding(&record, 5, Some(&waited(Code::NoLeader, since)));
        (shaded, texts(&story)[0].to_owned(), texts(&chapters).contains(&"S0 and S1 split the vote in term 1"))
    };
    assert_eq!(run(None), (Some(vec![2].into()), "S2 is cut off from a majority".to_owned(), true));
    assert_eq!(
        run(Some(vec![0, 3, 4])),
        (Some(vec![0, 2].into()), "S0 and S2 are cut off from a majority".to_owned(), false)
    );
}

#[test]
fn a_cut_that_heals_before_the_wait_is_not_shown() {
    let mut written = begun();
    written.add(1, "crash", 0, &[]);
    written.add(1, "restart", 0, &[]);
    written.add(0, "cut", 0, &numbers([("from", 0), ("to", 1)]));
    let since = written.add(0, "heal", 0, &numbers([("from", 0), ("to", 1)]));
    assert_eq!(end(written, 0, 0, &waited(Code::NoLeader, since)).steps.len(), 1);
}

fn behind() -> Finding {
    with(waited(Code::NoProgress, 0).peer(S1).term(2), |finding| finding.node = Some(0))
}

/// Sends a request in term 2 from a line of the student's code, and delivers its reply if `reply` has any fields.
fn exchanges(written: &mut Written, (from, to): (u32, u32), method: &'static str, reply: &[(&'static str, Value)]) {
    let call = written.0.len() as u64;
    let common = [("term", 2_u64.into()), ("site", "raft/src/peer.rs:7:1".into())];
    written.message("send", (from, to), (method, "request", call), 0, &common);
    if !reply.is_empty() {
        written.message("deliver", (to, from), (method, "reply", call), 0, &[&common, reply].concat());
    }
}

#[test]
fn a_repeated_rejection_is_quoted_once_with_its_hint_and_heartbeats_are_omitted() {
    let mut written = cluster();
    for _ in 0..20 {
        exchanges(&mut written, (0, 1), "AppendEntries", &numbers([("retry_at", 1)]));
    }
    let story = end(written, 0, 0, &behind());
    assert_eq!(lead_up(&story), ["S0 sends AppendEntries(a heartbeat) 20 times to S1, and gets \"no, retry at 1\""]);
    assert!(story.servers[2].contains("follower"), "{story:?}");

    let mut written = begun();
    (0..20).for_each(|_| exchanges(&mut written, (0, 1), "AppendEntries", &[("success", true.into())]));
    assert_eq!(end(written, 0, 0, &behind()).steps.len(), 1);
}

#[test]
fn a_reply_that_the_record_has_dropped_is_not_counted_as_missing() {
    let mut written = cluster();
    for _ in 0..20 {
        exchanges(&mut written, (0, 1), "AppendEntries", &numbers([("retry_at", 1)]));
    }
    written.add(0, "violation", 0, &[("provided", Value::List(Vec::new()))]);
    let mut record = Record { dropped: 2, ..written.record() };
    let replies = Vec::from_iter(record.events.iter().filter(|it| it.kind == "deliver").map(|it| it.number));
    record.events.retain(|event| !replies[3..5].contains(&event.number));
    let expected =
        "S0 sends AppendEntries(a heartbeat) at least 20 times to S1, and gets \"no, retry at 1\" at least 18 times";
    assert_eq!(lead_up(&Story::of_finding(&record, 3, Some(&behind()))), [expected]);
}

#[test]
fn a_missed_expectation_shows_the_requests_that_a_client_repeats_to_its_server() {
    let is_told = |server: u32| {
        let mut written = cluster();
        written.add(5, "invoke", 0, &[]);
        (0..20).for_each(|_| exchanges(&mut written, (5, 1), "Put", &[("text", "no".into())]));
        let finding = waited(Code::ExpectationMissed, 0).missed_by(server, grading::check::LastAct::HandledRequest(0));
        texts(&end(written, 0, 0, &finding)).concat().contains("20 times to S1")
    };
    assert_eq!([1, 2].map(is_told), [true, false]);
}

#[test]
fn new_entries_end_a_repetition_only_if_the_leader_commits() {
    for commits in [false, true] {
        let mut written = begun();
        for call in 1..=20 {
            let commit = if commits { call - 1 } else { 0 };
            let mut fields =
                numbers([("term", 2), ("prev", call), ("prev_term", 2), ("leader_commit", commit)]).to_vec();
            fields.extend([("site", "raft/src/peer.rs:7:1".into()), ("success", true.into())]);
            written.message("send", (0, 1), ("AppendEntries", "request", call), 0, &fields);
            written.message("deliver", (1, 0), ("AppendEntries", "reply", call), 0, &fields);
        }
        assert_eq!(texts(&end(written, 0, 0, &behind())).concat().contains("times to S1"), !commits);
    }
}

#[test]
fn heartbeats_that_omit_a_started_entry_are_a_repetition_without_a_view() {
    let mut written = Written::default();
    written.add(0, "return", 0, &numbers([("index", 1), ("term", 2)]));
    written.0[0].node = None;
    written.0[0].fields.retain(|(name, _)| *name != "server");
    (0..20).for_each(|_| exchanges(&mut written, (0, 1), "AppendEntries", &[("success", true.into())]));
    let story = end(written, 0, 0, &behind());
    assert_eq!(lead_up(&story), ["S0 sends AppendEntries(a heartbeat) 20 times to S1, and gets \"yes\""]);
}

/// Starts a test thread on node 0 that performs `action` in the student's code. Returns the number of its first event.
fn test_thread(written: &mut Written, thread: u32, action: &'static str) -> u64 {
    let begun = written.add(0, "thread", 0, &[]);
    written.add(0, "flow", 0, &[("action", action.into()), ("place", "src/lib.rs:7:1".into())]);
    if action == "call" {
        written.message("send", (0, 1), ("Work", "request", 1), 0, &[("site", "src/lib.rs:7:1".into())]);
    }
    written.0[begun as usize - 1..].iter_mut().for_each(|event| event.thread = thread);
    (0..9).for_each(|_| _ = written.add(1, "note", 0, &[]));
    begun
}

#[test]
fn the_cited_call_stands_for_all_that_wait_at_its_line() {
    let mut written = Written::default();
    let [_, cited] = [7, 8].map(|thread| test_thread(&mut written, thread, "wait"));
    let story = end(written, 0, 0, &waited(Code::TestFails, 0).evidence([Duration::from_millis(cited)]));
    assert_eq!(story.steps[0].event, cited + 1, "{story:?}");
}

#[test]
fn a_caller_that_waits_for_a_lost_request_is_shown_at_its_call() {
    let mut written = Written::default();
    test_thread(&mut written, 7, "call");
    written.add(0, "violation", 0, &[]);
    let story = Story::of_finding(&written.record(), 0, Some(&waited(Code::TestFails, 0)));
    assert!(story.steps[0].text.ends_with("calls Work on S1, and gets no reply"), "{story:?}");
}

#[test]
fn a_single_broadcast_is_not_a_repetition() {
    let mut written = begun();
    (1..4).for_each(|peer| exchanges(&mut written, (0, peer), "RequestVote", &[("granted", true.into())]));
    exchanges(&mut written, (0, 4), "RequestVote", &[]);
    written.add(0, "violation", 0, &[]);
    let story = Story::of_finding(&written.record(), 5, Some(&waited(Code::NoLeader, 0)));
    assert_eq!(story.steps.len(), 1, "{story:?}");
}

#[test]
fn a_silent_leader_is_shown_with_its_last_request_before_the_late_one() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    [2, 1, 1, 2].into_iter().for_each(|peer| exchanges(&mut written, (0, peer), "AppendEntries", &[]));
    let late = finding(Code::HeartbeatLate, 0).peer(S2).since(Duration::from_millis(6)).by_omission();
    let silence = "S0 sends AppendEntries to S2, and then no other for 0.003 s; its thread `work` keeps running";
    assert_eq!(lead_up(&end_in_same_section(written, 0, &late)), [WON, silence]);
}

#[test]
fn a_request_that_is_never_resent_is_shown_with_its_loss() {
    let mut written = cluster();
    written.message(
        "send",
        (0, 1),
        ("AppendEntries", "request", 5),
        0,
        &[("term", 2_u64.into()), ("terms", vec![2, 2].into())],
    );
    written.add(0, "loss", 0, &[("call", 5_u64.into()), ("leg", "request".into())]);
    heartbeat(&mut written, "send", (0, 0));
    let story = end(written, 0, 0, &behind().index(1));
    assert_eq!(
        lead_up(&story),
        [
            "S0 sends S1 a request of term 2: entries 1 to 2 of term 2",
            "The request with entries 1 to 2 is lost",
            "S0 sends S1 a request of term 2: a heartbeat"
        ]
    );
}

#[test]
fn a_follower_that_keeps_its_own_vote_is_not_a_candidate() {
    let mut written = begun();
    campaigns(&mut written, 2, 1);
    becomes(&mut written, 2, "follower", 2);
    written.add(2, "vote", 0, &numbers([("candidate", 2), ("term", 2)]));
    let record = written.record();
    let trace = events::Trace::new(&record);
    assert_eq!(Vec::from_iter(trace.events.iter().filter_map(|event| event.candidacy())), [1]);
}

#[test]
fn without_views_the_story_is_told_from_messages() {
    let story = |finding: Finding| {
        let mut written = Written::default();
        let fields = [("term", 2_u64.into()), ("granted", true.into())];
        written.message("deliver", (2, 0), ("RequestVote", "reply", 1), 0, &fields);
        written.message("send", (0, 2), ("AppendEntries", "request", 2), 0, &fields);
        written.message("send", (1, 2), ("AppendEntries", "request", 3), 0, &fields);
        end(written, 1, 0, &finding)
    };
    assert_eq!(
        texts(&story(finding(Code::TwoLeaders, 1))),
        [
            "S0 receives S2's vote; the reply has term 2",
            "S0 sends S2 a request of term 2: a heartbeat; this is its first request as the leader of term 2",
            "S1 sends S2 a request of term 2: a heartbeat; this is its first request as the leader of term 2",
        ]
    );
}

#[test]
fn a_stored_finding_is_read_although_its_wording_has_changed() {
    let stored = finding(Code::ApplyLate, 0);
    let fields = grading::events::value_formatting::from_json(serde_json::json!(stored));
    let mut written = begun();
    written.add(0, "violation", 0, &[("finding", fields), ("message", "earlier words".into())]);
    let header = serde_json::from_value(serde_json::json!({"kind": stored.kind, "message": "earlier words"})).unwrap();
    let recorded = events::Recorded { header, record: written.record(), ends_at: None };
    assert_eq!(recorded.finding().unwrap().code, Code::ApplyLate);
}

/// Adds a `flow` event of S0's Raft in `thread`. Any wait is on a Condvar, and any lock is the same one.
fn in_raft(written: &mut Written, thread: u32, action: &'static str, place: &'static str) {
    let fields = [("action", action.into()), ("place", place.into()), ("waits_for", "condvar".into())];
    written.add(0, "flow", 0, &[&fields[..], &numbers([("lock", 1)])].concat());
    written.0.last_mut().unwrap().thread = thread;
}

/// Returns the story of a test that gives up five seconds after the events in `written`.
fn much_later(mut written: Written) -> Story {
    written.add(0, "violation", 0, &[("provided", Value::List(Vec::new()))]);
    written.0.last_mut().unwrap().at += Duration::from_secs(5);
    Story::of_finding(&written.record(), 3, Some(&waited(Code::TestFails, 0)))
}

#[test]
fn waiting_threads_with_one_name_are_named_once_and_from_the_start_of_their_wait() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    [1, 2].into_iter().for_each(|thread| in_raft(&mut written, thread, "wait", "raft/src/lib.rs:7:1"));
    let story = much_later(written);
    let line = story.steps.iter().find(|step| step.text.contains("Condvar")).unwrap();
    assert_eq!((&*line.text, line.event), ("`work` of S0 waits on a Condvar for the rest of that term", 7));
}

#[test]
fn a_thread_that_is_woken_throughout_a_term_is_not_said_to_be_left_waiting() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    in_raft(&mut written, 1, "wait", "raft/src/lib.rs:7:1");
    written.0.last_mut().unwrap().at += Duration::from_secs(5);
    in_raft(&mut written, 2, "wait", "raft/src/lib.rs:7:1");
    written.add(0, "violation", 0, &[("provided", Value::List(Vec::new()))]);
    let story = Story::of_finding(&written.record(), 3, Some(&waited(Code::TestFails, 0)));
    assert!(story.steps.iter().all(|step| !step.text.contains("for the rest of that term")));
}

/// Returns the story of a thread that waits forever. The test takes the thread's lock after an event of this `kind`.
fn lock_after(kind: &'static str, notifies: bool) -> String {
    let mut written = Written::default();
    written.add(0, "thread", 0, &[]);
    in_raft(&mut written, 0, "lock", "raft/src/lib.rs:6:1");
    in_raft(&mut written, 0, "wait", "raft/src/lib.rs:7:1");
    ["thread", kind].into_iter().for_each(|kind| _ = written.add(0, kind, 0, &[]));
    written.0[3..].iter_mut().for_each(|event| event.thread = 7);
    in_raft(&mut written, 7, "lock", "raft/src/lib.rs:9:1");
    written.0.last_mut().unwrap().fields.push(("notifies", notifies.into()));
    texts(&much_later(written)).join("\n")
}

#[test]
fn only_a_call_that_gives_raft_work_is_expected_to_wake_a_thread() {
    assert!(lock_after("call", false).contains("takes the lock, but does not wake `work`"));
    assert!(!lock_after("note", false).contains("takes the lock"));
}

#[test]
fn a_notification_is_not_said_to_miss_a_thread_that_may_have_checked_its_condition() {
    assert!(lock_after("call", true).contains("notifies a Condvar, but does not end the wait of `work`"));
}

#[test]
fn a_leader_is_not_called_silent_if_its_requests_may_have_been_dropped_from_the_record() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    [1, 2].into_iter().for_each(|thread| in_raft(&mut written, thread, "wait", "raft/src/lib.rs:7:1"));
    written.add(0, "violation", 0, &[]);
    written.0[7].at += Duration::from_secs(5);
    written.0[5..].iter_mut().for_each(|event| event.number += 1);
    let story = Story::of_finding(&Record { dropped: 1, ..written.record() }, 3, Some(&waited(Code::TestFails, 0)));
    assert!(!texts(&story).concat().contains("sends no request"), "{story:?}");
}
