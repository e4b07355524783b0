//! Tests that an incorrect reply from a service is traced back to its origin. S0 and S1 are the servers, and node 2 is
//! the client.

use grading::check::WrongFact;

use super::service_run::*;
use super::*;

#[test]
fn a_missing_last_entry_is_traced_to_the_section_behind_a_background_snapshot() {
    let mut run = Run::default();
    let sections = run.call(0, &[WRITE], "done");
    run.make_snapshot(0, 1);
    run.written.add(0, "restart", 0, &[]);
    run.restore(0, 1);
    let (_, mark) = run.explain(0, Code::NotLinearizable);
    assert_eq!(mark.event, Some(sections[0]));
    assert_eq!(mark.label, "the snapshot is made here, and the missing write is its last entry, 1");
}

/// Returns a run in which a write passes through snapshots of S0 and then S1, and the section that first restores it.
fn passed_on() -> (Run, u64) {
    let mut run = Run::default();
    run.call(0, &[WRITE], "done");
    run.call(0, &[OTHER], "done");
    run.make_snapshot(0, 2);
    let restore = run.install(1, 2);
    run.call(1, &[OTHER], "done");
    run.make_snapshot(1, 3);
    run.install(0, 3);
    (run, restore)
}

#[test]
fn a_lost_write_is_followed_through_snapshots_to_the_first_restore() {
    let (run, restore) = passed_on();
    let (story, mark) = run.explain(0, Code::NotLinearizable);
    assert_eq!(mark.event, Some(restore));
    let lines = [
        "S0's service makes the snapshot that ends with entry 2",
        "S1's service decodes a snapshot that ends with entry 2",
        "S1's service makes the snapshot that ends with entry 3",
        "S0's service decodes a snapshot that ends with entry 3",
    ];
    assert_eq!(Vec::from_iter(texts(&story).into_iter().filter(|text| text.contains("snapshot"))), lines);
}

#[test]
fn a_server_that_executed_an_entry_before_its_crash_is_not_said_to_know_it_only_from_a_snapshot() {
    let mut run = Run::default();
    run.call(0, &[WRITE], "done");
    run.call(0, &[OTHER], "done");
    run.make_snapshot(0, 2);
    run.written.add(0, "restart", 0, &[]);
    let restore = run.restore(0, 2);
    let (story, mark) = run.explain(0, Code::NotLinearizable);
    assert_eq!((mark.event, story.beside), (Some(restore), vec![]));
}

#[test]
fn a_snapshot_that_is_never_decoded_is_not_said_to_lose_state() {
    let mut run = Run::default();
    run.call(0, &[WRITE], "done");
    run.call(0, &[OTHER], "done");
    run.make_snapshot(0, 2);
    run.in_thread(|run| {
        let fields = numbers([("term", 1), ("last", 2), ("digest", 2)]);
        run.written.message("deliver", (0, 1), ("InstallSnapshot", "request", 98), 0, &fields);
        ["snapshot", "applied"].map(|kind| run.written.add(1, kind, 0, &numbers([("index", 2)])))
    });
    run.take(1, 1);
    let (story, _) = run.explain(1, Code::NotLinearizable);
    assert_eq!(story.hint.as_deref(), Some("the service ignores the snapshots that Raft delivers"));
}

#[test]
fn a_provided_section_gives_way_to_the_line_that_it_calls() {
    let place = |provided| {
        let (record, finding) = passed_on().0.fail(0, Code::NotLinearizable, provided);
        Story::with_mark(&record, 2, &finding).1.unwrap().place
    };
    assert_eq!(place(&["kvraft/replica/src/apply.rs"]).as_deref(), Some(DECODE));
    assert_eq!(place(&["kvraft/replica/src/apply.rs", "kvraft/src/store.rs"]), None);
}

#[test]
fn the_origin_is_unknown_in_an_old_or_incomplete_record() {
    let damages: [fn(&mut Record); 2] =
        [|record| record.dropped = 1, |record| record.events.last_mut().unwrap().fields.clear()];
    for damage in damages {
        let (mut record, finding) = passed_on().0.fail(0, Code::NotLinearizable, &[]);
        damage(&mut record);
        assert_eq!(
            Story::with_mark(&record, 2, &finding).1,
            Some(Mark::unknown(Some("the record of this run is incomplete")))
        );
    }
}

#[test]
fn a_repeated_entry_is_traced_to_its_own_section_in_a_batch() {
    let mut run = Run::default();
    let sections = run.call(0, &[WRITE, WRITE], "done");
    let (story, mark) = run.explain(0, Code::ExecutedTwice);
    assert_eq!(mark.event, Some(sections[1]));
    assert_eq!(story.beside, ["entries 1 and 2 contain the same request"]);
    assert_eq!(story.mistake.as_deref(), Some("Twice"));
}

#[test]
fn a_command_that_is_decoded_before_the_lock_belongs_to_the_next_section() {
    let mut run = Run::default();
    run.invoke();
    let arrivals = [WRITE; 2].map(|digest| run.submit(0, digest));
    (0..2).for_each(|_| run.take(0, 0));
    let sections = [WRITE; 2].map(|digest| {
        run.flow(0, "decode", APPLY, &numbers([("digest", digest)]));
        run.flow(0, "lock", APPLY, &[])
    });
    run.answer(0, arrivals[1], "done");
    assert_eq!(run.explain(0, Code::ExecutedTwice).1.event, Some(sections[1]));
}

#[test]
fn neither_side_is_blamed_if_the_attempts_differ() {
    let mut run = Run::default();
    run.call(0, &[WRITE, OTHER], "done");
    let (story, mark) = run.explain(0, Code::ExecutedTwice);
    assert_eq!(mark.place, None);
    assert!(story.hint.is_some_and(|hint| hint.contains("clerk") && hint.contains("service")));
}

#[test]
fn a_snapshot_is_blamed_only_if_the_reader_restored_it_between_the_two_entries() {
    let is_blamed = |snapshot: u64, reader| {
        let mut run = Run::default();
        run.invoke();
        let arrivals = [1, 2].map(|index| {
            let arrival = run.submit(0, WRITE);
            run.apply(0, &[index]);
            run.make_snapshot(0, index as u64);
            arrival
        });
        run.answer(0, arrivals[1], "done");
        let restore = run.install(1, snapshot);
        run.apply(1, &[1, 2][snapshot as usize..]);
        let (story, mark) = run.explain(reader, Code::ExecutedTwice);
        assert_eq!(story.hint.unwrap().contains("snapshot"), mark.event == Some(restore));
        assert_eq!(story.mistake.as_deref() == Some("TwiceBesideSnapshot"), mark.event == Some(restore));
        mark.event == Some(restore)
    };
    assert!(is_blamed(1, 1));
    assert!(!is_blamed(2, 1), "it covers both entries");
    assert!(!is_blamed(1, 0), "another server restored it");
}

#[test]
fn a_narrated_reply_is_traced_like_the_result_of_a_call() {
    let (mut record, _) = passed_on().0.fail(0, Code::NotLinearizable, &[]);
    let replies = Vec::from_iter(record.events.iter().filter(|event| event.field("delivery").is_some()).cloned());
    let moments = [&replies[0], &replies[3]].map(|reply| {
        let fields = vec![("narration", "It replies".into())];
        record.events[reply.number as usize] =
            Event { number: reply.number + 1, kind: "remark", fields, ..reply.clone() };
        reply.at
    });
    let finding = Finding::new(Code::FrozenShardServed).evidence(moments).wrong(WrongFact::Reply(moments[1]));
    assert_eq!(Story::with_mark(&record, 2, &finding).1.unwrap().event, Some(passed_on().1));
}

#[test]
fn a_wrong_view_is_the_origin_only_on_a_server_that_the_finding_involves() {
    for (server, is_involved) in [(0, true), (1, true), (2, false)] {
        let mut written = begun();
        let fields = [("place", APPLY.into()), ("last", 1_u64.into()), ("expected", 2_u64.into())];
        written.add(server, "log_mismatch", 0, &fields);
        written.add(0, "fail", 0, &[("provided", Value::List(Vec::new()))]);
        let finding = Finding::of(Code::CommitOfOtherEntry, 0_u32, Duration::from_secs(1)).peer(S1).index(1);
        assert_eq!(
            Story::with_mark(&written.record(), 3, &finding).1.unwrap().place.is_some(),
            is_involved,
            "S{server}"
        );
    }
}

#[test]
fn an_installed_snapshot_is_not_called_a_commit() {
    let mut written = begun();
    let fields = numbers([("server", 1), ("index", 9)]);
    let snapshot = written.add(1, "snapshot", 0, &fields);
    written.add(1, "commit", snapshot, &fields);
    let story = end(written, 1, 0, &finding(Code::AppliedPastCommit, 1));
    assert_eq!(lead_up(&story), ["S1 installs a snapshot, which raises its commit index to 9"]);
}

#[test]
fn a_message_storm_is_marked_at_the_line_that_sends_the_most() {
    let mut written = begun();
    for (call, line) in [(1, "raft/src/a.rs:1:1"), (2, "raft/src/a.rs:1:1"), (3, "raft/src/b.rs:1:1")] {
        written.message("send", (0, 1), ("AppendEntries", "request", call), 0, &[("site", line.into())]);
    }
    written.add(0, "violation", 0, &[("provided", Value::List(Vec::new()))]);
    let mark = Story::with_mark(&written.record(), 3, &Finding::new(Code::MessageStorm)).1;
    assert_eq!(mark.and_then(|mark| mark.place).as_deref(), Some("raft/src/a.rs:1:1"));
}
