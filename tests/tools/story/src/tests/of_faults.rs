//! Tests how stories describe crashes, restarts, snapshots, lost replies and other contributing causes that are not
//! specific to the violated rule.

use super::*;
use crate::events::{GroupRecord, Trace};
use crate::overview::fault_summary::last_faults;

/// Starts the events of a shrunk run.
fn shrunk() -> Written {
    let mut written = begun();
    written.add(0, "decision", 0, &[]);
    written
}

/// Records that `server` restarts in `term`, with a log of these `terms`. `cause` is the cause of its `boot` event.
fn restarts(written: &mut Written, server: u32, term: u64, terms: &[u64], cause: u64) -> u64 {
    written.add(server, "restart", 0, &[]);
    let fields = [("term", term.into()), ("terms", terms.to_vec().into()), ("digests", terms.to_vec().into())];
    written.add(server, "boot", cause, &fields)
}

/// Ends the events with `finding`, which is raised in the critical section of the last event.
pub(super) fn end_in_same_section(mut written: Written, node: u32, finding: &Finding) -> Story {
    let last = written.0.len();
    written.add(node, "violation", last as u64, &[("provided", Value::List(Vec::new()))]);
    written.0[last].at = written.0[last - 1].at;
    Story::of_finding(&written.record(), 3, Some(finding))
}

fn syncs(written: &mut Written, server: u32, file: &'static str, cause: u64) {
    written.add(server, "write", cause, &[("file", file.into()), ("after", 9_u64.into())]);
    written.add(server, "sync", cause, &[("files", Value::List(vec![file.into()]))]);
}

fn loses_reply(written: &mut Written, method: &'static str, why: &'static str) {
    written.message("send", (1, 0), (method, "reply", 7), 0, &numbers([("term", 1)]));
    written.add(1, "loss", 0, &[("call", 7_u64.into()), ("leg", "reply".into()), ("why", why.into())]);
}

#[test]
fn any_story_of_a_shrunk_run_has_its_crashes_snapshots_and_lost_replies() {
    let story = |mut written: Written| {
        let snapshot = numbers([("index", 9), ("term", 1)]);
        written.add(0, "snapshot", 0, &numbers([("index", 4), ("term", 1)])); // Never restored, so omitted.
        written.add(0, "snapshot", 0, &snapshot);
        let request = numbers([("term", 1), ("last", 9), ("last_term", 1)]);
        let arrival = written.message("deliver", (0, 1), ("InstallSnapshot", "request", 1), 0, &request);
        written.add(1, "snapshot", arrival, &snapshot);
        loses_reply(&mut written, "AppendEntries", "cut"); // A reply of Raft on a cut link is omitted.
        loses_reply(&mut written, "Put", "lost");
        loses_reply(&mut written, "Put", "lost");
        written.add(2, "write", 0, &[("file", "log".into())]);
        (0..3).for_each(|server| _ = written.add(server, "crash", 0, &[]));
        restarts(&mut written, 2, 3, &[1], 0);
        end(written, 2, 0, &finding(Code::HarnessFault, 2).subject("it fails"))
    };
    let own = [
        "S2 crashes before syncing its writes to `log`",
        "S2 restarts with term 3, no vote and a log that ends with entry 1 of term 1",
    ];
    let others = [
        "S0 now has a snapshot up to entry 9",
        "S1 installs S0's snapshot up to entry 9",
        "S1's Put reply to S0 is lost, 2 times",
        "S0 and S1 crash",
    ];
    assert_eq!(lead_up(&story(shrunk())), [&others[..], &own].concat());
    assert_eq!(lead_up(&story(begun())), own, "a whole run has faults that it does not need");
}

#[test]
fn a_run_with_many_faults_keeps_those_of_its_own_server() {
    let mut written = shrunk();
    written.add(2, "crash", 0, &[]);
    for _ in 0..100 {
        written.add(0, "crash", 0, &[]);
        written.add(0, "restart", 0, &[]);
    }
    loses_reply(&mut written, "AppendEntries", "lost");
    let story = end(written, 2, 0, &finding(Code::HarnessFault, 2));
    assert_eq!(story.steps.len(), 10);
    assert!(
        texts(&story)[0] == "S2 and S0 crash" && texts(&story)[1].contains("193 more faults or snapshots start here"),
        "{story:?}"
    );
    assert!(texts(&story).iter().all(|text| !text.contains("AppendEntries")), "{story:?}");
}

#[test]
fn a_value_from_the_disk_is_traced_to_the_restart() {
    let mut written = begun();
    written.appends(1, 0, 1, &[1]);
    written.add(1, "crash", 0, &[]);
    let request = written.message("deliver", (0, 1), ("AppendEntries", "request", 1), 0, &numbers([("term", 2)]));
    restarts(&mut written, 1, 2, &[2], request);
    let log = events::ViewField::named("log").unwrap();
    let because = log.changes(&Written(written.0.clone()).record(), Some(1)).pop().unwrap();
    assert!(because.contains("because") && because.ends_with("restarts"), "{because}");
    let story = end_in_same_section(written, 1, &finding(Code::CommitWithoutMajority, 1).index(1));
    assert!(
        texts(&story).contains(&"S1 restarts with term 2, no vote and a log that ends with entry 1 of term 2"),
        "{story:?}"
    );
    assert!(texts(&story).iter().all(|text| !text.contains("receives") && !text.contains("adds")), "{story:?}");
    assert!(story.hint.is_some_and(|hint| hint.contains("`Raft::new` restores")));
}

#[test]
fn a_vote_from_another_term_is_shown_with_the_syncs_before_the_crash() {
    let mut written = begun();
    written.add(1, "term", 0, &numbers([("term", 1)]));
    written.add(1, "vote", 0, &numbers([("candidate", 1), ("term", 1)]));
    syncs(&mut written, 1, "term", 0);
    let request = written.message("deliver", (2, 1), ("RequestVote", "request", 1), 0, &numbers([("term", 2)]));
    written.add(1, "term", request, &numbers([("term", 2)]));
    written.add(1, "vote", request, &numbers([("candidate", 2), ("term", 2)]));
    syncs(&mut written, 1, "vote", request);
    written.add(1, "write", request, &[("file", "term".into())]);
    written.add(1, "crash", 0, &[]);
    written.add(1, "restart", 0, &[]);
    written.add(1, "boot", 0, &numbers([("term", 1), ("vote", 2)]));
    let story = end_in_same_section(written, 1, &finding(Code::VoteForgotten, 1).peer(S1).term(1));
    assert_eq!(
        lead_up(&story),
        [
            "S1 votes for itself in term 1",
            "S1 writes the file `term`: 0 -> 9 bytes",
            "S1 syncs `term`",
            "S1 votes for S2 in term 2",
            "S1 syncs `vote`",
            "S1 crashes before syncing its writes to `term`",
            "S1 restarts with term 1, a vote for S2 and an empty log",
        ]
    );
    assert!(story.beside.is_empty(), "{story:?}");
    assert!(story.hint.is_some_and(|hint| hint.contains("saved separately")));
}

#[test]
fn a_removed_entry_that_returns_is_not_ordered_against_a_save_in_the_same_section() {
    let mut written = begun();
    written.appends(1, 0, 1, &[1, 1]);
    let fields = [("term", 2_u64.into()), ("terms", vec![2].into())];
    let request = written.message("deliver", (0, 1), ("AppendEntries", "request", 1), 0, &fields);
    syncs(&mut written, 1, "log", request);
    let removal = written.add(1, "truncate", request, &numbers([("from", 1), ("to", 2)])) as usize;
    written.appends(1, request, 1, &[2]);
    written.0[removal].at = written.0[removal - 1].at;
    written.add(1, "crash", 0, &[]);
    restarts(&mut written, 1, 2, &[2, 1], 0);
    assert_eq!(
        lead_up(&end_in_same_section(written, 1, &finding(Code::RestartWithOtherLog, 1).index(2).term(1))),
        [
            "S1 receives S0's request of term 2: entry 1 of term 2",
            "S1 removes entries 1 to 2 from its log",
            "S1 adds entry 1 of term 2 to its log",
            "S1 crashes",
            "S1 restarts with term 2, no vote and a log that ends with entry 2 of term 1",
        ]
    );
}

#[test]
fn an_entry_that_no_client_has_offered_is_called_a_no_op() {
    let note = |is_offered: bool, is_shown: bool| {
        let mut written = begun();
        if is_offered {
            written.add(2, "call", 0, &numbers([("server", 0)])); // `start` is still waiting for the lock.
        }
        becomes(&mut written, 0, "leader", 1);
        if is_shown {
            written.appends(0, 0, 1, &[1]);
        } else {
            let fields = [("term", 1_u64.into()), ("terms", vec![1].into())];
            written.message("send", (0, 1), ("AppendEntries", "request", 1), 0, &fields);
        }
        written.add(2, "call", 0, &numbers([("server", 0)]));
        end(written, 0, 0, &finding(Code::AppliedWithOtherTerm, 0).index(1)).beside.concat()
    };
    assert!(note(false, true).contains("no-op") && note(false, false).contains("no-op"));
    assert_eq!(note(true, true), "");
}

#[test]
fn an_unfinished_test_names_its_unfinished_call() {
    let mut written = begun();
    let returned = written.add(2, "call", 0, &numbers([("server", 0)]));
    written.add(2, "return", 0, &numbers([("call", returned)]));
    written.add(2, "call", 0, &numbers([("server", 1)]));
    let story = end(written, 2, 0, &Finding::new(Code::TimeLimit));
    assert_eq!(lead_up(&story), ["`start` on S1 is called and has not returned"]);
    assert!(story.beside.is_empty(), "the record does not show that the test waits for this call");
}

#[test]
fn a_vote_counts_in_the_term_of_its_request() {
    let mut written = begun();
    campaigns(&mut written, 0, 2);
    written.message("send", (0, 1), ("RequestVote", "request", 1), 0, &numbers([("term", 2)]));
    written.message(
        "deliver",
        (1, 0),
        ("RequestVote", "reply", 1),
        0,
        &[("term", 1_u64.into()), ("granted", true.into())],
    );
    written.add(0, "role", 0, &[("role", "leader".into()), ("term", 2_u64.into())]);
    assert_eq!(
        texts(&end(written, 0, 0, &finding(Code::TooFewVotes, 0).term(2).actual(2)))[1..],
        ["S0 receives S1's vote for term 2; the reply has term 1", "S0 becomes the leader of term 2"]
    );
}

#[test]
fn a_story_about_a_service_has_only_the_lost_replies_that_concern_it() {
    let lost = |code, to_other_client: usize| {
        let mut written = shrunk();
        let begun = written.add(3, "remark", 0, &[("narration", "It calls".into())]);
        let replies = [("AppendEntries", 1), ("Put", 3)].into_iter().chain(vec![("Get", 4); to_other_client]);
        for (method, to) in replies {
            written.message("send", (0, to), (method, "reply", 7), 0, &[]);
            let fields = [("call", 7_u64.into()), ("leg", "reply".into()), ("why", "lost".into()), ("to", to.into())];
            written.add(0, "loss", 0, &fields);
        }
        let ended = written.add(3, "remark", 0, &[("narration", "It returns".into())]);
        let finding = Finding::new(code).evidence([begun, ended].map(Duration::from_millis));
        let story = texts(&Story::of_finding(&written.record(), 3, Some(&finding))).join("\n");
        ["AppendEntries", "Put", "Get"].map(|method| story.contains(method))
    };
    assert_eq!(lost(Code::HarnessFault, 1), [true, true, true]);
    assert_eq!(lost(Code::ChangeNotMade, 1), [false, true, true]);
    assert_eq!(lost(Code::ChangeNotMade, 20), [false, true, false]);
}

#[test]
fn a_wrong_snapshot_is_followed_through_its_leaders_to_the_save_that_a_crash_has_interrupted() {
    let mut written = begun();
    let snapshot = numbers([("index", 9), ("term", 1)]);
    written.add(0, "snapshot", 0, &snapshot);
    syncs(&mut written, 0, "snapshot", 0);
    written.add(0, "write", 0, &[("file", "state".into())]);
    for _ in 0..2 {
        written.add(0, "crash", 0, &[]);
        written.add(0, "restart", 0, &[]);
        written.add(0, "boot", 0, &numbers([("term", 1), ("base", 9), ("base_term", 1)]));
    }
    let request = numbers([("term", 1), ("last", 9), ("last_term", 1), ("digest", 7)]);
    for (from, to) in [(0, 1), (1, 2)] {
        let call = ("InstallSnapshot", "request", to.into());
        let sent = written.message("send", (from, to), call, 0, &request);
        let arrival = written.message("deliver", (from, to), call, sent, &request);
        written.add(to, "snapshot", arrival, &snapshot);
    }
    written.add(2, "installed", 0, &numbers([("index", 9), ("digest", 7)]));
    let story = end(written, 2, 0, &finding(Code::SnapshotDiffers, 2).index(9).subject("is another"));
    let steps = texts(&story);
    assert_eq!(steps[..2], ["S0 syncs `snapshot`", "S0 crashes before syncing its writes to `state`"]);
    let sent = ["S1 receives S0's request", "S2 receives S1's request"];
    assert!(sent.iter().all(|sent| steps.iter().any(|step| step.starts_with(sent))), "{steps:?}");
    assert!(story.hint.is_some_and(|hint| hint.starts_with("the crash interrupted a save")));
}

#[test]
fn a_stall_is_told_with_its_line_and_with_the_changes_of_its_own_server() {
    let mut written = shrunk();
    let stall = [("target", 1_u64.into()), ("place", "raft/src/lib.rs:7:1".into())];
    written.add(1, "stall", 0, &stall);
    written.add(1, "term", 0, &numbers([("term", 2), ("before", 1)]));
    written.add(1, "role", 0, &[("role", "follower".into()), ("before", "leader".into())]);
    written.add(2, "term", 0, &numbers([("term", 3), ("before", 1)]));
    written.add(1, "stall_end", 0, &stall);
    written.add(1, "violation", 0, &[]);
    let story = Story::of_finding(&written.record(), 3, Some(&Finding::of(Code::TestFails, 1_u32, Duration::ZERO)));
    let step = |words: &str| story.steps.iter().find(|step| step.text.ends_with(words)).cloned();
    let place = step("after this critical section").and_then(|step| step.place);
    assert!(place.is_some_and(|place| place.ends_with("lib.rs:7")), "{story:?}");
    assert!(
        step("resumes S1's thread `work`; meanwhile S1 has entered term 2 and become follower").is_some(),
        "{story:?}"
    );
}

#[test]
fn the_story_of_a_failure_has_the_message_that_a_scenario_has_delayed() {
    for mut written in [begun(), shrunk()] {
        written.message("send", (1, 0), ("AppendEntries", "request", 7), 0, &numbers([("term", 1)]));
        let fate = ("fate", "delays this request by 120 ms".into());
        written.add(1, "diversion", 0, &[("call", 7_u64.into()), ("leg", "request".into()), fate]);
        written.add(0, "violation", 0, &[]);
        let mut record = written.record();
        crate::events::complete(&mut record, 3);
        let story = Story::of_finding(&record, 3, Some(&Finding::new(Code::Panic)));
        let is_told = |step: &Step| step.text.ends_with("; the scenario delays this request by 120 ms");
        assert!(story.steps.iter().any(is_told), "{:?}", story.steps);
    }
}

#[test]
fn a_reply_that_nobody_awaits_is_not_blamed_on_a_timeout() {
    let mut written = shrunk();
    written.message("send", (1, 0), ("Put", "reply", 7), 0, &[]);
    written.add(1, "loss", 0, &[("call", 7_u64.into()), ("leg", "reply".into()), ("why", "late".into())]);
    let story = end(written, 2, 0, &finding(Code::HarnessFault, 2));
    assert_eq!(lead_up(&story), ["S1's Put reply to S0 finds no thread waiting for it"]);
}

#[test]
fn a_one_way_cut_is_reported_by_its_links() {
    let mut written = Written::default();
    let mut link = |kind, from: u64, to: u64| written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
    link("cut", 0, 1);
    link("cut", 7, 1); // A client's link.
    link("cut", 0, 2);
    link("heal", 0, 2);
    link("heal", 0, 1);
    written.add(0, "crash", 0, &[("target", 2_u64.into())]);
    let record = written.record();
    let trace = Trace::new(&record);
    assert_eq!(
        last_faults(&trace, &trace.events, &GroupRecord::all(&record, 3)[0]),
        [
            "0.003 links cut from S0 to S1 S2",
            "0.004 links cut from S0 to S1",
            "0.005 all links are up",
            "0.006 S2 crashes",
        ]
    );
}

#[test]
fn a_partition_is_no_repair() {
    let mut written = Written::default();
    let changes: [&[(&str, u64)]; 4] =
        [&[("cut", 1)], &[("heal", 1), ("cut", 2), ("cut", 3)], &[("heal", 3)], &[("heal", 2)]];
    for (second, change) in (0..).zip(changes) {
        for (kind, server) in change {
            for peer in (0..4).filter(|peer| peer != server) {
                for (from, to) in [(*server, peer), (peer, *server)] {
                    let event = written.add(0, kind, 0, &[("from", from.into()), ("to", to.into())]);
                    written.0[event as usize - 1].at = Duration::from_secs(second);
                }
            }
        }
    }
    let lines: Vec<String> = repairs(&written.record(), 4).into_iter().map(|(_, line)| line).collect();
    assert_eq!(lines[0], "the partition changes to: S0 S1 | S2 | S3");
    assert!(
        lines[1].starts_with("some links are repaired, but a partition remains: links cut from S0 to S2,"),
        "{lines:?}"
    );
    assert_eq!(lines[2..], ["all links are repaired"]);
}

/// Returns the sentence for the last event of `record`.
fn last_sentence(record: &Record) -> String {
    let trace = Trace::new(record);
    trace.sentence(trace.events.last().unwrap()).unwrap()
}

#[test]
fn a_first_view_that_follows_an_election_is_not_called_the_initial_state() {
    for (has_restarted, subject) in [(false, "S0's first view"), (true, "S0 restarts, and its first view")] {
        let mut written = Written::default();
        if has_restarted {
            written.add(0, "restart", 0, &[]);
        }
        written.add(0, "timer", 0, &[]);
        written.add(0, "boot", 0, &numbers([("term", 1), ("vote", 0)]));
        assert_eq!(last_sentence(&written.record()), format!("{subject} shows term 1, a vote for S0 and an empty log"));
    }
}

#[test]
fn a_request_is_called_the_first_only_in_a_complete_record() {
    for dropped in [0, 1] {
        let mut written = Written::default();
        written.message("send", (0, 1), ("AppendEntries", "request", 1), 0, &numbers([("term", 1)]));
        assert_eq!(last_sentence(&Record { dropped, ..written.record() }).contains("first"), dropped == 0);
    }
}

#[test]
fn a_vote_in_an_earlier_first_view_counts_as_published() {
    let mut written = Written::default();
    for kind in ["boot", "crash", "restart", "boot"] {
        written.add(1, kind, 0, &numbers([("term", 1), ("vote", 2)]));
    }
    let story = end_in_same_section(written, 1, &finding(Code::VoteForgotten, 1).peer(S1).term(1));
    assert!(story.hint.is_some_and(|hint| !hint.contains("saved separately")));
}

/// Explains a shrunk run in which S0 loses replies, adopts the term of a reply without a save, and then denies a vote.
fn unsaved_term_of_a_reply() -> (Story, Option<Mark>) {
    let mut written = shrunk();
    loses_reply(&mut written, "AppendEntries", "lost");
    let term = numbers([("term", 84)]);
    let lock = |place: &'static str| [("action", "lock".into()), ("place", place.into())];
    let reply = written.message("deliver", (1, 0), ("AppendEntries", "reply", 1), 0, &term);
    written.add(0, "flow", 0, &lock("raft/src/replication.rs:1:1"));
    written.add(0, "term", reply, &[("term", 84_u64.into()), ("place", "raft/src/replication.rs:1:1".into())]);
    written.add(0, "thread_end", 0, &[]);
    written.0[reply as usize - 1..].iter_mut().for_each(|event| event.thread = 7);

    let request = written.message("deliver", (2, 0), ("RequestVote", "request", 2), 0, &term);
    written.add(0, "flow", 0, &lock("raft/src/election.rs:1:1"));
    let fields = numbers([("term", 84), ("delivery", request)]);
    let sent = written.message("send", (0, 2), ("RequestVote", "reply", 2), request, &fields);
    written.add(0, "violation", sent, &[("provided", Value::List(Vec::new()))]);
    written.0[sent as usize].at = Duration::from_millis(sent);
    Story::with_mark(&written.record(), 3, &finding(Code::TermNotSaved, 0).term(84))
}

#[test]
fn an_unsaved_term_is_marked_where_a_reply_brought_it() {
    assert_eq!(unsaved_term_of_a_reply().1.unwrap().place.as_deref(), Some("raft/src/replication.rs:1:1"));
}

#[test]
fn replies_of_raft_that_are_lost_before_the_story_begins_are_omitted() {
    let (story, _) = unsaved_term_of_a_reply();
    assert!(!texts(&story).concat().contains("is lost"), "{story:?}");
}

#[test]
fn a_section_after_a_restart_is_not_called_the_first() {
    let mut written = begun();
    for kind in ["flow", "crash", "restart", "flow"] {
        written.add(0, kind, 0, &[("action", "lock".into()), ("place", "raft/src/lib.rs:1:1".into())]);
    }
    let act = Some(Box::new(grading::check::LastAct::ChangedRole));
    let story = end(written, 0, 0, &with(finding(Code::ExpectationMissed, 0), |finding| finding.last_act = act));
    assert!(texts(&story).contains(&"S0 takes its lock"), "{story:?}");
}

#[test]
fn runs_that_differ_only_in_messages_are_not_said_to_behave_identically() {
    let [one, other] = [1, 2].map(|term| {
        let mut written = Written::default();
        written.message("send", (0, 1), ("RequestVote", "request", 1), 0, &numbers([("term", term)]));
        written.record()
    });
    let text = crate::overview::run_divergence::diff([&one, &other]).unwrap();
    assert!(
        text.ends_with("apart from messages and timing, each server behaves the same until one of the runs ends\n"),
        "{text}"
    );
}
