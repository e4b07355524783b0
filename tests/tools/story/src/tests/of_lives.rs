//! Tests the lives of log entries, and the accounts of where a run's time went.

use super::raft_run::RaftRun;
use super::*;

/// Runs a group in which S0 commits entry 1 with S1's help, and then announces that to S1.
fn one_entry(mut run: RaftRun) -> RaftRun {
    run.elect(0, 1);
    run.start(1);
    run.replicate(1, 0, &[1]);
    run.apply(0, 1, 0);
    let heartbeat = run.send(1, 1, &[], 1);
    let arrival = run.answer(&heartbeat, true);
    run.apply(1, 1, arrival);
    run
}

/// Runs a group in which S1 replaces S0's entries 1 and 2 with a single entry, and only later creates an entry 2.
fn conflict(mut run: RaftRun) -> RaftRun {
    run.elect(0, 1);
    (1..=2).for_each(|index| run.start(index));
    run.elect(1, 2);
    run.start(1);
    let request = run.send(0, 0, &[2], 0);
    let arrival = run.deliver(&request);
    run.truncate(0, arrival, 1, 2);
    run.reply(&request, arrival, true);
    run.start(2);
    run.replicate(0, 1, &[2]);
    run
}

/// Returns the line about the last step of the first entry at `index`.
fn last_step(run: RaftRun, index: u64) -> String {
    let lines = run.explain(index).into_iter().take_while(|line| !line.is_empty());
    lines.filter(|line| line.starts_with("0.")).last().unwrap()
}

#[test]
fn an_entry_is_followed_from_start_to_each_service() {
    let expected = [
        "entry 1 of term 1",
        "0.006  A client submits `x` to S0",
        "0.007  S0 appends it, 1.0 ms after it is submitted",
        "0.009  S0 sends it to S1 (call 9), 2.0 ms after it is appended",
        "0.012  S1 stores it (call 9), 3.0 ms after it is sent",
        "0.014  S0 receives S1's acknowledgment (call 9), 2.0 ms after it is stored",
        "1.0 ms: messages are on their way through the network",
        "0.015  S0 commits it, 1.0 ms after it is acknowledged",
        "0.016  S0 applies it, 1.0 ms after it is committed",
        "0.017  S0 announces the commit to S1 (call 17), 2.0 ms after it is committed",
        "0.022  S1 learns that it is committed (call 17), 5.0 ms after it is announced as committed",
        "0.023  S1 applies it, 1.0 ms after it is known to be committed",
        "The record does not show that S2 applies it.",
        "It takes 17 ms until S1 applies it. For 5.0 ms of that, it is announced as committed, but not known to be committed.",
    ];
    assert_eq!(one_entry(RaftRun::with_views(3)).explain(1), expected);
}

#[test]
fn without_views_only_the_messages_and_the_services_are_followed() {
    let expected = [
        "entry 1 of term 1",
        "0.001  A client submits `x` to S0",
        "0.003  S0 sends it to S1 (call 3), 2.0 ms after it is submitted",
        "0.007  S0 receives S1's acknowledgment (call 3), 4.0 ms after it is sent",
        "2.0 ms: messages are on their way through the network",
        "0.008  S0 applies it, 1.0 ms after it is acknowledged",
        "0.009  S0 announces the commit to S1 (call 9), 2.0 ms after it is acknowledged",
        "0.014  S1 applies it, 5.0 ms after it is announced as committed",
        "The record does not show that S2 applies it.",
        "It takes 13 ms until S1 applies it. For 5.0 ms of that, it is announced as committed, but not applied.",
    ];
    assert_eq!(one_entry(RaftRun::without_views(3)).explain(1), expected);
}

#[test]
fn an_entry_that_a_later_leader_overwrites_is_replaced() {
    assert_eq!(last_step(conflict(RaftRun::with_views(3)), 1), "0.021  S0 replaces it with the entry of term 2");
}

#[test]
fn an_entry_that_is_applied_again_after_a_crash_keeps_its_first_steps() {
    let mut run = one_entry(RaftRun::with_views(3));
    let before = one_entry(RaftRun::with_views(3)).explain(1);
    run.wipe(1);
    run.replicate(1, 0, &[1]);
    run.apply(1, 1, 0);
    let mut after = run.explain(1);
    assert_eq!(after.remove(after.len() - 3), "0.026  S1 restarts without it");
    assert_eq!(after, before);
}

#[test]
fn a_commit_waits_for_the_acknowledgment_that_completes_its_majority() {
    let mut run = RaftRun::with_views(5);
    run.elect(0, 1);
    run.start(1);
    (1..=3).for_each(|follower| run.replicate(follower, 0, &[1]));
    run.apply(0, 1, 0);
    assert_eq!(commit_line(run), "0.029  S0 commits it, 7.0 ms after it is acknowledged");
}

fn commit_line(run: RaftRun) -> String {
    run.explain(1).into_iter().find(|line| line.contains("commits it")).unwrap()
}

/// Runs a group in which S1 applies one of ten committed entries after each sleep of 100 ms.
fn slow_applier() -> RaftRun {
    let mut run = RaftRun::with_views(3);
    run.elect(0, 1);
    (1..=10).for_each(|index| run.start(index));
    run.replicate(1, 0, &[1; 10]);
    (1..=10).for_each(|index| run.apply(0, index, 0));
    let heartbeat = run.send(1, 10, &[], 10);
    let arrival = run.answer(&heartbeat, true);
    run.written.add(1, "commit", arrival, &numbers([("index", 10)]));
    for index in 1..=8 {
        run.sleep(1, "raft/src/apply.rs:7:1", 100);
        run.written.add(1, "apply", 0, &numbers([("index", index)]));
    }
    run
}

/// Ends a run with a timeout of a wait that began after 60 ms. Returns the account's lines and the mark.
fn account(mut run: RaftRun) -> (Vec<String>, Option<Mark>) {
    run.written.add(0, "violation", 0, &[("provided", Value::List(Vec::new()))]);
    let finding = Finding::new(Code::NoProgress).by_omission().waited_since(Duration::from_millis(60));
    let (_, mark, account) = Story::for_report(&mut run.record(), 3, &finding);
    (account.map(|account| account.lines).unwrap_or_default(), mark)
}

#[test]
fn a_timeout_is_charged_to_the_wait_of_the_server_that_is_behind() {
    let mut run = slow_applier();
    for peer in [0_u64, 1] {
        run.written.add(0, "cut", 0, &numbers([("from", 2), ("to", peer)]));
    }
    let (lines, mark) = account(run);
    let expected = [
        "S1 is behind: its applied index moves from 1 to 8 in 0.714s, 9.8 a second",
        "for 99% of the time, entry 10 is known to be committed, but not applied",
        "97%: `work` of S1 sleeps, 8 times (raft/src/apply.rs:7)",
    ];
    assert_eq!(lines, expected);
    assert_eq!(mark.unwrap().place.unwrap(), "raft/src/apply.rs:7:1");
}

#[test]
fn an_entry_that_the_record_lacks_is_an_error() {
    let record = one_entry(RaftRun::with_views(3)).record();
    assert_eq!(explain_entry(&record, 3, None, 2).unwrap_err(), "the record shows no entry 2; its entries are 1 to 1");
}

#[test]
fn an_entry_is_dropped_at_the_conflict_and_not_when_its_index_is_refilled() {
    assert_eq!(last_step(conflict(RaftRun::with_views(3)), 2), "0.020  S0 removes it from its log");
    let inferred = "0.010  S0 now has a different entry at an earlier index, so it must have dropped this one (call 7)";
    assert_eq!(last_step(conflict(RaftRun::without_views(3)), 2), inferred);
}

#[test]
fn an_entry_that_a_crash_destroys_is_not_said_to_be_replaced_later() {
    let run = |mut run: RaftRun| {
        run.elect(0, 1);
        run.start(1);
        run.wipe(0);
        run.elect(1, 2);
        run.start(1);
        run.replicate(0, 0, &[2]);
        last_step(run, 1)
    };
    assert_eq!(run(RaftRun::with_views(3)), "0.011  S0 restarts without it");
    assert_eq!(run(RaftRun::without_views(3)), "0.010  S0 now has the entry of term 2 in its place (call 7)");
}

#[test]
fn an_entry_is_dropped_if_a_newer_one_takes_an_earlier_index_whose_entry_was_unknown() {
    let mut run = RaftRun::without_views(3);
    run.elect(0, 1);
    run.start(2);
    run.elect(1, 2);
    run.replicate(0, 0, &[2]);
    let step = last_step(run, 2);
    assert!(step.contains("so it must have dropped this one"), "{step}");
}

#[test]
fn a_request_without_a_reply_is_not_known_to_replace_an_entry() {
    let mut run = RaftRun::without_views(3);
    run.elect(0, 1);
    run.start(1);
    run.elect(1, 2);
    let request = run.send(0, 0, &[2], 0);
    run.deliver(&request);
    assert_eq!(last_step(run, 1), "0.001  A client submits `x` to S0");
}

#[test]
fn a_majority_is_counted_among_the_members() {
    let mut run = RaftRun::with_views(6);
    run.written.add(0, "members", 0, &[("stage", "stable".into()), ("new", vec![0_u64, 1, 2].into())]);
    run.elect(0, 1);
    run.start(1);
    run.replicate(1, 0, &[1]);
    run.apply(0, 1, 0);
    assert_eq!(commit_line(run), "0.019  S0 commits it, 1.0 ms after it is acknowledged");
}

#[test]
fn a_server_that_is_down_is_not_the_one_that_is_behind() {
    let mut run = slow_applier();
    run.written.add(2, "crash", 0, &[]);
    assert!(account(run).0.first().is_some_and(|line| line.starts_with("S1 is behind")));
}

#[test]
fn an_election_and_rejections_explain_a_stage_instead_of_a_sleep() {
    let mut run = RaftRun::with_views(3);
    run.elect(0, 1);
    run.start(1);
    run.replicate(1, 0, &[1]);
    run.sleep(1, "raft/src/motor.rs:1:1", 500);
    run.elect(1, 2);
    for prev in [3, 2] {
        let request = run.send(2, prev, &[], 0);
        run.answer(&request, false);
    }
    run.replicate(2, 0, &[1]);
    let lines = run.explain(1);
    assert!(lines.contains(&"meanwhile, S1 wins term 2 at 0.517 and S2 rejects 2 requests".to_owned()), "{lines:#?}");
    assert!(!lines.concat().contains("sleeps"), "{lines:#?}");
}

#[test]
fn a_rejection_of_a_deposed_leader_does_not_explain_a_stage() {
    let mut run = RaftRun::with_views(3);
    run.elect(0, 1);
    let stale = run.send(2, 0, &[], 0);
    run.elect(1, 2);
    run.start(1);
    run.reject_as_stale(&stale);
    run.replicate(2, 0, &[2]);
    let text = run.explain(1).join("\n");
    assert!(text.contains("S1 sends it to S2") && !text.contains("rejects"), "{text}");
}

#[test]
fn a_lost_announcement_is_named_with_the_call_that_arrives() {
    let mut run = RaftRun::with_views(3);
    run.elect(0, 1);
    run.start(1);
    run.replicate(1, 0, &[1]);
    run.apply(0, 1, 0);
    let lost = run.send(1, 1, &[], 1);
    run.lose(&lost);
    let second = run.send(1, 1, &[], 1);
    let arrival = run.answer(&second, true);
    run.apply(1, 1, arrival);
    let text = run.explain(1).join("\n");
    assert!(text.contains("S0 announces the commit to S1, but the request is lost (call 17)"), "{text}");
    assert!(text.contains("S1 learns that it is committed (call 19)"), "{text}");
}

#[test]
fn a_record_that_ends_early_is_not_said_to_lack_earlier_steps() {
    let record = Record { dropped: 5, ..one_entry(RaftRun::with_views(3)).record() };
    let text = explain_entry(&record, 3, None, 1).unwrap();
    assert!(text.ends_with("Some steps and waits may be missing, because the record is incomplete.\n"), "{text}");
}

#[test]
fn a_sleep_is_marked_only_if_its_thread_does_not_wake_many_times_without_sending() {
    let mark = |sleeps: u64| {
        let mut run = RaftRun::with_views(3);
        run.elect(0, 1);
        (1..=10).for_each(|index| run.start(index));
        run.written.add(2, "crash", 0, &[]);
        for prev in 0..8 {
            run.replicate(1, prev, &[1]);
            run.lock(0, "raft/src/reply.rs:3:1");
            (0..sleeps).for_each(|_| run.sleep(0, "raft/src/motor.rs:9:1", 100 / sleeps));
        }
        let mark = account(run).1.unwrap();
        (mark.place.unwrap(), mark.label)
    };
    assert_eq!(mark(2).0, "raft/src/motor.rs:9:1");
    let label = "after this, S0 sends S1 nothing for 111 ms, although `work` wakes 10 times";
    assert_eq!(mark(10), ("raft/src/reply.rs:3:1".to_owned(), label.to_owned()));
}
