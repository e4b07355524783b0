//! Tests failure explanations using hand-written lists of events.

mod of_calls;
mod of_claims;
mod of_commits;
mod of_elections;
mod of_faults;
mod of_files;
mod of_lives;
mod of_origins;
mod of_other_labs;
mod of_servers;
mod of_stalls;
mod of_threads;
mod of_timers;
mod of_waits;
mod raft_run;
mod service_run;
mod written;

use std::time::Duration;

use labsim::record::{Event, Record, Value};
use raft_interface::ServerId;

use self::written::Written;
use super::*;
use grading::check::{Code, Finding, Kind, Violation};
use grading::measurement_labels;

const S1: ServerId = ServerId(1);
const S2: ServerId = ServerId(2);

/// Starts a hand-written list of events in which three servers boot in term 0.
fn begun() -> Written {
    let mut written = Written::default();
    for server in 0..3 {
        written.boots(server, 0, 0);
    }
    written
}

fn becomes(written: &mut Written, server: u32, role: &'static str, term: u64) -> u64 {
    written.add(server, "term", 0, &[("term", term.into())]);
    written.add(server, "role", 0, &[("role", role.into()), ("term", term.into())])
}

/// Records that a server becomes a candidate in `term` and votes for itself.
fn campaigns(written: &mut Written, server: u32, term: u64) {
    written.add(server, "role", 0, &[("role", "candidate".into()), ("term", term.into())]);
    written.add(server, "vote", 0, &numbers([("candidate", server.into()), ("term", term)]));
}

/// Ends the hand-written events with a violation on `node`, and returns the explanation of `finding`.
fn end(mut written: Written, node: u32, cause: u64, finding: &Finding) -> Story {
    written.add(node, "violation", cause, &[("provided", Value::List(Vec::new()))]);
    Story::of_finding(&written.record(), 3, Some(finding))
}

fn finding(code: Code, server: u32) -> Finding {
    Finding::of(code, ServerId(server), Duration::ZERO)
}

fn numbers<const COUNT: usize>(fields: [(&'static str, u64); COUNT]) -> [(&'static str, Value); COUNT] {
    fields.map(|(name, number)| (name, number.into()))
}

/// Returns the texts of an explanation's steps, without the last step, which is the finding.
fn lead_up(story: &Story) -> Vec<&str> {
    texts(story)[..story.steps.len() - 1].to_vec()
}

fn texts(story: &Story) -> Vec<&str> {
    story.steps.iter().map(|step| &*step.text).collect()
}

fn facts(story: &Story) -> Vec<&str> {
    story.facts.iter().map(|fact| &*fact.text).collect()
}

#[test]
fn an_entry_of_an_older_term_is_followed_from_its_author_to_its_commit() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    written.appends(0, 0, 1, &[2]);
    written.add(0, "crash", 0, &[]);
    written.appends(1, 0, 1, &[2]);
    becomes(&mut written, 1, "leader", 4);
    let request = [("term", 4_u64.into()), ("terms", vec![2].into())];
    written.message("send", (1, 2), ("AppendEntries", "request", 1), 0, &request);
    let reply = [("term", 4_u64.into()), ("success", true.into())];
    let confirmed = written.message("deliver", (2, 1), ("AppendEntries", "reply", 1), 0, &reply);
    written.add(1, "commit", confirmed, &numbers([("index", 1)]));
    let story = end(written, 1, 0, &finding(Code::CommitOfOldTerm, 1).term(4).index(1).subject(1).actual(2));
    assert_eq!(
        lead_up(&story),
        [
            "S0 adds entry 1 of term 2 to its log",
            "S0 crashes",
            "S1 adds entry 1 of term 2 to its log",
            "S1 becomes the leader of term 4",
            "S1 receives S2's \"yes\" to its request of term 4 (sent at 0.011, up to entry 1)",
        ]
    );
    assert_eq!((story.facts[1].field, story.facts[1].index), (Field::Entry, Some(1)));
    assert_eq!(story.hint, None);
}

#[test]
fn two_votes_of_a_term_contradict_each_other() {
    let mut written = begun();
    let vote = |candidate: u64| [("candidate", candidate.into()), ("term", 5_u64.into())];
    written.add(0, "vote", 0, &vote(1));
    written.add(0, "crash", 0, &[]);
    written.add(0, "vote", 0, &vote(2));
    let story = end(written, 0, 0, &finding(Code::SecondVote, 0));
    assert_eq!(lead_up(&story), ["S0 votes for S1 in term 5", "S0 crashes", "S0 votes for S2 in term 5"]);
    assert_eq!(facts(&story), ["S0 votes for S1 in term 5", "S0 votes for S2 in term 5"]);
}

#[test]
fn a_stale_reply_is_shown_with_its_request_and_the_election_in_between() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    let fields = [("term", 2_u64.into()), ("success", true.into())];
    written.message("send", (0, 1), ("AppendEntries", "request", 9), 0, &fields);
    becomes(&mut written, 0, "follower", 3);
    becomes(&mut written, 0, "leader", 4);
    written.message("deliver", (1, 0), ("AppendEntries", "reply", 9), 0, &fields);
    assert_eq!(
        lead_up(&end(written, 0, 0, &finding(Code::StaleMatchIndex, 0).peer(S1))),
        [
            "S0 sends S1 a request of term 2: a heartbeat",
            "S0 becomes a follower in term 3",
            "S0 becomes the leader of term 4",
            "S0 receives S1's \"yes\" to its request of term 2 (sent at 0.006, up to entry 0)",
        ]
    );
}

#[test]
fn an_unsaved_promise_is_reported_with_its_causes_2c() {
    let mut written = Written::default();
    let term = |term: u64| [("term", term.into())];
    let ask = ("RequestVote", "request", 1);
    let old = written.message("deliver", (1, 0), ask, 0, &term(3));
    written.add(0, "term", old, &term(3));
    written.add(0, "truncate", old, &[("from", 1_u64.into()), ("to", 2_u64.into())]);
    written.add(0, "sync", 0, &[]);
    let asked = written.message("send", (1, 0), ask, 0, &term(4));
    let news = written.message("deliver", (1, 0), ask, asked, &term(4));
    written.add(0, "vote", news, &[("candidate", 1_u64.into()), ("term", 4_u64.into())]);
    written.add(1, "term", 0, &term(7));
    let sent = written.message("send", (0, 1), ("RequestVote", "reply", 1), 0, &term(4));
    assert_eq!(
        lead_up(&end(written, 0, sent, &finding(Code::VoteNotSaved, 0))),
        [
            "S0 receives S1's vote request for term 4, which reports an empty log",
            "S0 votes for S1 in term 4; no write follows"
        ]
    );
}

#[test]
fn a_wrong_snapshot_is_shown_with_the_snapshots_and_restarts_of_its_server() {
    let mut written = begun();
    let index = [("index", 9_u64.into())];
    written.add(2, "snapshot", 0, &index);
    written.add(1, "snapshot", 0, &index);
    written.add(2, "crash", 0, &[]);
    written.add(2, "restart", 0, &[]);
    written.add(1, "installed", 0, &index);
    let found = finding(Code::SnapshotDiffers, 2).index(9).subject("is none");
    assert_eq!(
        texts(&end(written, 2, 0, &found)),
        [
            "S2's snapshot now ends with entry 9 of term 0",
            "S2 crashes",
            "S2 restarts",
            "S2's snapshot up to index 9 is none",
        ]
    );
}

#[test]
fn too_many_messages_are_summed_up_2b() {
    let mut written = Written::default();
    let mut send = |from: u32, to: u32, leg: &'static str, bytes: u64| {
        let says: Value = format!("{bytes} bytes long").into();
        written.message("send", (from, to), ("Ask", leg, 1), 0, &[("bytes", bytes.into()), ("says", says)])
    };
    send(0, 1, "request", 9000); // Sent before the measured period.
    let begun = send(0, 1, "request", 10);
    send(0, 1, "request", 30);
    send(0, 1, "request", 20);
    send(0, 2, "request", 40);
    send(1, 0, "reply", 5000);
    let found = Finding::new(Code::LimitExceeded);
    assert_eq!(
        texts(&end(written, 0, 0, &with(found, |found| found.sent_since = Some(Duration::from_millis(begun))))),
        [
            "S0 sends 3 messages to S1 from 0.002s to 0.004s, one every 1.0 ms on average, 60 bytes in total, \
             and gets no reply; the largest: Ask request: 30 bytes long",
            "S0 sends 1 message to S2, 40 bytes in total, and gets no reply; the largest: Ask request: 40 bytes long",
        ]
    );
}

#[test]
fn any_other_failure_is_shown_with_its_causes() {
    let mut written = begun();
    let crash = written.add(1, "crash", 0, &[]);
    let vote = written.add(1, "vote", crash, &[("candidate", 0_u64.into()), ("term", 3_u64.into())]);
    let found = Finding::quoting(Code::TestFails, "its term was 3; now it is 2");
    let story = end(written, 1, 0, &found.evidence([Duration::from_millis(vote)]));
    assert_eq!(texts(&story), ["S1 crashes", "S1 votes for S0 in term 3", "Its term was 3; now it is 2"]);
    assert_eq!(story.facts, []);
}

#[test]
fn a_message_that_has_arrived_is_one_step() {
    let mut written = begun();
    let fields = [("term", 1_u64.into()), ("prev", 0_u64.into()), ("terms", vec![1].into())];
    let append = ("AppendEntries", "request", 1);
    let sent = written.message("send", (0, 1), append, 0, &fields);
    let arrived = written.message("deliver", (0, 1), append, sent, &fields);
    let added = written.appends(1, arrived, 1, &[1]);
    assert_eq!(
        texts(&end(written, 1, added, &Finding::quoting(Code::TestFails, "it is wrong"))),
        [
            "S1 receives S0's request of term 1: entry 1 of term 1",
            "S1 adds entry 1 of term 1 to its log",
            "It is wrong"
        ]
    );
}

#[test]
fn a_passing_run_is_summarized_by_its_highlights() {
    let mut written = begun();
    for server in [0_u32, 1] {
        campaigns(&mut written, server, 1);
    }
    written.add(0, "vote", 0, &[("candidate", 0_u64.into()), ("term", 2_u64.into())]);
    becomes(&mut written, 0, "leader", 2);
    // S2 is cut off, so its candidacy does not count as a split vote.
    for server in [0_u32, 1] {
        written.add(2, "cut", 0, &[("from", 2_u64.into()), ("to", server.into())]);
    }
    for server in [0_u32, 2] {
        campaigns(&mut written, server, 3);
    }
    written.add(1, "truncate", 0, &[("from", 4_u64.into()), ("to", 5_u64.into())]);
    written.add(2, "crash", 0, &[]);
    assert_eq!(
        texts(&Story::of_finding(&written.record(), 3, None)),
        [
            "S0 and S1 split the vote in term 1",
            "S0 leads term 2",
            "S1 removes entries 4 to 5 from its log",
            "S2 crashes",
        ]
    );
}

#[test]
fn a_finding_and_a_warning_are_read_back_and_each_has_its_own_story() {
    use crate::events::{self, Header, read_ndjson, write_ndjson};
    let warning = finding(Code::RetryLate, 0).peer(S1).since(Duration::from_nanos(1234));
    let fatal = finding(Code::VoteTakenBack, 1).peer(S2).term(3).since(Duration::ZERO);
    let both = (warning.clone(), fatal.clone());
    let outcome = labsim::simulate(labsim::Config::seed(1).record(true), move || {
        let _nodes = ["S0", "S1", "S2"].map(labsim::node::Node::new);
        grading::events::warning(&both.0);
        grading::events::finding(&both.1);
    });
    let (mut header, mut file) = (Header { version: events::VERSION, servers: 3, ..Header::default() }, Vec::new());
    header.take(&outcome.record, Some(&fatal));
    write_ndjson(&header, &header.evidence, &outcome.record, &mut file).unwrap();
    let read = read_ndjson(&file[..]).unwrap();
    assert_eq!((read.finding(), read.warnings()), (Some(fatal.clone()), vec![warning.clone()]));
    let story = |finding| Story::of_finding(&read.record, 3, Some(finding));
    let last_kind = |finding| read.record.event(story(finding).steps.last().unwrap().event).unwrap().kind;
    assert_eq!([last_kind(&warning), last_kind(&fatal)], ["warning", "violation"]);

    let page = labelled(&read.record, 3);
    let mark = page.events.iter().find(|event| event.kind == "warning").unwrap();
    assert_eq!(labels(mark), ["warning: retry-late", "retry-late", "warning"]);
}

fn labels(event: &Event) -> Vec<String> {
    serde_json::from_value(serde_json::json!(event.field("labels"))).unwrap_or_default()
}

#[test]
fn a_mark_has_the_changes_of_one_critical_section_in_several_lengths() {
    let mut written = begun();
    let first = written.appends(1, 0, 1, &[1, 1]) as usize;
    written.add(1, "commit", 0, &numbers([("index", 1)]));
    written.0[first].at = written.0[first - 1].at;
    becomes(&mut written, 0, "leader", 2);
    (1..=3).for_each(|index| _ = written.appends(0, 0, index, &[2]));
    let all: Vec<_> =
        labelled(&written.record(), 3).events.iter().map(labels).filter(|forms| !forms.is_empty()).collect();
    assert_eq!(all[0], ["stores 1\u{2013}2, commits 1", "stores 1\u{2013}2", "1\u{2013}2"]);
    assert_eq!(all[2], ["leads term 2", "leads 2", "leads"]);
    assert_eq!(all[3..], [["receives 1\u{2013}3", "1\u{2013}3"]]);
}

#[test]
fn every_code_of_a_rule_of_raft_has_a_story() {
    let has_story = |code: Code| !explain::explainers(code).is_empty() || walk::is_about_raft(&Finding::new(code));
    let is_of_raft = |code: &&Code| code.rule().is_some() && !is_above_raft(&Finding::new(**code));
    let without = Vec::from_iter(Code::ALL.iter().filter(is_of_raft).filter(|code| !has_story(**code)));
    assert!(without.is_empty(), "add these to `subjects.rs` or to `explainers`: {without:?}");
}

#[test]
fn only_the_decoder_looks_up_fields_by_name() {
    let mut folders = vec![std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src")];
    while let Some(folder) = folders.pop() {
        for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            if ["decode", "tests", "tests.rs"].iter().any(|name| path.ends_with(name)) {
                continue;
            } else if path.is_dir() {
                folders.push(path);
                continue;
            }
            let source = std::fs::read_to_string(&path).unwrap();
            for lookup in [".field(", ".text_of(", ".number_of(", ".fields.iter"] {
                assert!(!source.contains(lookup), "{} contains `{lookup}`", path.display());
            }
        }
    }
}

fn with(mut finding: Finding, change: impl FnOnce(&mut Finding)) -> Finding {
    change(&mut finding);
    finding
}
