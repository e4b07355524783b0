//! Stories of runs that are written by hand.
//!
//! Boundary: which events are chosen, and what is said of them.

mod of_servers;
mod of_threads;

use labsim::record::Value;

use super::*;
use crate::events::testing::Written;

/// Three servers, before any term.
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

/// The story if `broken` ends the run here.
fn end(mut written: Written, node: u32, cause: u64, broken: &Broken) -> Story {
    written.add(node, "violation", cause, &[]);
    let story = Story::of(&written.record(), 3, Some(broken));
    assert!(story.steps.len() <= STEPS_MAX, "{story:?}");
    story
}

fn broken(rule: &'static str) -> Broken {
    Broken::new(Kind::Safety, rule, "the message at 0.001s")
}

fn texts(story: &Story) -> Vec<&str> {
    story.steps.iter().map(|step| &*step.text).collect()
}

fn facts(story: &Story) -> Vec<&str> {
    story.facts.iter().map(|fact| &*fact.text).collect()
}

#[test]
fn an_entry_of_an_older_term_is_followed_from_its_client_to_its_commit() {
    let written = |entry_term: u64, before: bool| {
        let mut written = begun();
        becomes(&mut written, 0, "leader", entry_term);
        written.appends(0, 0, 1, &[entry_term]);
        written.add(0, "crash", 0, &[]);
        let mut rounds = [true, false];
        rounds.rotate_left(usize::from(!before));
        for is_entry in rounds {
            if is_entry {
                written.appends(1, 0, 1, &[entry_term]);
            } else {
                becomes(&mut written, 1, "leader", 4);
            }
        }
        let confirmed = written.message("deliver", (2, 1), ("AppendEntries", "reply", 1), 0, &[]);
        written.add(1, "commit", confirmed, &[("index", 1_u64.into()), ("place", "raft/src/a.rs:7:3".into())]);
        end(written, 1, 0, &broken("Leaders.4"))
    };
    let story = written(2, true);
    assert_eq!(story.headline, "S1 leads term 4 and commits an entry of term 2");
    assert_eq!(
        texts(&story),
        [
            "S0 receives entry 1 in term 2",
            "S0 crashes",
            "S1 becomes the leader of term 4, and has entry 1 in its log",
            "S2 confirms entry 1, so that a majority has it",
            "S1 commits entry 1, though it is of term 2",
        ]
    );
    assert_eq!(story.steps[4].place.as_deref(), Some("raft/src/a.rs:7"));
    assert_eq!(facts(&story), ["S1 leads term 4", "entry 1 is of term 2"]);
    assert!(story.hint.is_some_and(|hint| hint.starts_with("common mistakes: the term is not checked; the term of")));
    // What is not so is not said.
    assert_eq!(written(4, true).headline, "The message");
    assert_eq!(texts(&written(2, false))[2], "S1 becomes the leader of term 4");
}

#[test]
fn two_votes_of_a_term_contradict_each_other() {
    let written = |second: u64| {
        let mut written = begun();
        let vote = |candidate: u64| [("candidate", candidate.into()), ("term", 5_u64.into())];
        written.add(0, "vote", 0, &vote(1));
        written.add(0, "crash", 0, &[]);
        written.add(0, "vote", 0, &vote(second));
        end(written, 0, 0, &broken("OneVotePerTerm"))
    };
    let story = written(2);
    assert_eq!(story.headline, "S0 votes twice in term 5");
    assert_eq!(texts(&story), ["S0 votes for S1 in term 5", "S0 crashes, and starts again", "S0 votes for S2 too"]);
    assert_eq!(written(1).headline, "The message", "one vote, said twice");
}

#[test]
fn an_answer_of_an_earlier_term_is_late() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    let (asks, answers, of) = (("Ask", "request", 9), ("Ask", "reply", 9), [("term", 2_u64.into())]);
    written.message("send", (0, 1), asks, 0, &of);
    becomes(&mut written, 0, "follower", 3);
    becomes(&mut written, 0, "leader", 4);
    written.message("deliver", (1, 0), answers, 0, &of);
    assert_eq!(
        texts(&end(written, 0, 0, &broken("StaleReply"))),
        [
            "S0 calls Ask on S1 in term 2",
            "S0 gives up term 2",
            "S0 leads term 4",
            "S1's answer arrives",
            "S0 counts it in term 4",
        ]
    );
}

/// S0 is cut off; the other two become candidates at once, term after term.
#[test]
fn candidates_at_equal_intervals_never_win() {
    let mut written = begun();
    let mut since = 0;
    for (from, to) in [(0, 1), (1, 0), (0, 2), (2, 0)] {
        since = written.add(0, "cut", 0, &[("from", Value::Number(from)), ("to", Value::Number(to))]);
    }
    for term in 2..=5_u64 {
        for server in [0, 1, 2] {
            written.add(server, "vote", 0, &[("candidate", server.into()), ("term", term.into())]);
        }
    }
    let waited_since = Some(Duration::from_millis(since));
    let broken = Broken { waited_since, ..Broken::new(Kind::Liveness, "NoLeader", "none") };
    let story = end(written, 0, 0, &broken);
    assert_eq!(
        texts(&story),
        [
            "S0 is cut off from the others",
            "S1 and S2 become candidates in term 2; each votes for itself",
            "S1 and S2 become candidates in term 3; each votes for itself",
            "S1 and S2 become candidates in term 5; each votes for itself",
            "Nobody has won, in 4 terms since 0.0 s",
        ]
    );
    assert_eq!(facts(&story), ["S1 asks for votes every 3 ms", "S2 asks for votes every 3 ms"]);
    assert_eq!(story.faults.last().map(String::as_str), Some("0.007 S0 | S1 S2"));
    let nobody = end(begun(), 0, 0, &broken);
    assert_eq!(nobody.headline, "No connected server becomes a candidate for 0.0 s");
}

/// S0 is a candidate twice. In its second term S1 votes for it, and S2 has the longer log.
#[test]
fn each_election_has_its_votes_and_refusals_2a() {
    let mut written = Written::default();
    for server in 0..3 {
        written.boots(server, 1, 0);
    }
    written.appends(2, 0, 1, &[1]);
    let term = |term: u64| ("term", Value::Number(term));
    written.message("deliver", (1, 0), ("AppendEntries", "request", 1), 0, &[term(1)]);
    for candidacy in [2, 3] {
        written.add(0, "vote", 0, &[("candidate", 0_u64.into()), term(candidacy)]);
        let log = [term(candidacy), ("last", 0_u64.into()), ("last_term", 0_u64.into())];
        for voter in [1, 2] {
            let vote = |leg| ("RequestVote", leg, 10 * candidacy + u64::from(voter));
            written.message("send", (0, voter), vote("request"), 0, &log);
            if candidacy == 3 {
                let asked = written.message("deliver", (0, voter), vote("request"), 0, &log);
                let granted = [term(3), ("granted", (voter == 1).into()), ("delivery", asked.into())];
                let sent = written.message("send", (voter, 0), vote("reply"), 0, &granted);
                written.message("deliver", (voter, 0), vote("reply"), sent, &granted);
            }
        }
    }
    let broken = Broken { waited_since: Some(Duration::ZERO), ..Broken::new(Kind::Liveness, "NoLeader", "none") };
    let story = end(written, 0, 0, &broken);
    assert_eq!(
        texts(&story),
        [
            "S0 becomes a candidate in term 2, 2 ms after it heard S1: no server answers",
            "S0 becomes a candidate in term 3, 5 ms after it heard S1: S1 votes for it; S2 refuses it, having a more \
             up-to-date log",
            "Nobody has won, in 2 terms since 0.0 s",
        ]
    );
    let row = |server: usize| story.servers[server + 1].split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(row(0), "S0 follower 1 S0 empty 0 0 0 not shown S1 0.005 -");
    assert_eq!(row(2), "S2 follower 1 - 1-1, term 1 0 0 0 not shown - vote for S0 0.016");
    // One leader that lasts is not reported by its election.
    let lasting = Broken { rule: Some("NoProgress"), ..broken };
    assert_eq!(end(begun(), 0, 0, &lasting).headline, "None");
}

/// The client's write is entry 1. S2 does not have it, and answers.
#[test]
fn a_read_that_misses_a_write_has_both_calls_and_the_election_between_3a() {
    let mut written = begun();
    let mut invoked = Vec::new();
    for (server, call, what) in [(0, 1, "Append"), (1, 2, "Get")] {
        let invoke = written.add(2, "invoke", 0, &[("client", 6_u64.into()), ("what", what.into())]);
        let sent = written.message("send", (2, server), (what, "request", call), 0, &[]);
        let arrival = written.message("deliver", (2, server), (what, "request", call), sent, &[]);
        if server == 0 {
            written.appends(0, arrival, 1, &[1]);
            written.add(0, "applied", 0, &[("server", 0_u64.into()), ("index", 1_u64.into())]);
        } else {
            becomes(&mut written, 1, "leader", 4);
        }
        let fields = [("delivery", arrival.into()), ("says", "Ok".into())];
        let sent = written.message("send", (server, 2), (what, "reply", call), arrival, &fields);
        written.message("deliver", (server, 2), (what, "reply", call), sent, &fields);
        written.add(2, "result", sent, &[("invoke", invoke.into())]);
        invoked.push(Duration::from_millis(invoke));
    }
    let broken = Broken::new(Kind::NotLinearizable, "Linearizable", "it misses the write").since(invoked);
    let story = end(written, 2, 0, &broken);
    assert_eq!(story.headline, "S1 answers a read without entry 1, whose client had its answer already");
    assert_eq!(
        texts(&story),
        [
            "client 6 calls Append; S0 appends it as entry 1 of term 1",
            "S0 has applied up to 1, and answers Ok",
            "client 6 calls Get",
            "S1 becomes the leader of term 4",
            "S1 has applied up to 0, and answers Ok, and has appended nothing for it",
        ]
    );
    assert_eq!(facts(&story), ["S0 has applied up to 1", "S1 answers later, and has applied up to 0"]);
    assert!(story.hint.is_some_and(|hint| hint.contains("asks a majority whether it still leads")));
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
    let broken = Broken::new(Kind::PromisedBeforePersisted, "PersistedBeforePromised", "S0 promises");
    assert_eq!(
        texts(&end(written, 0, sent, &broken.since([Duration::from_millis(sent)]))),
        ["S1 asks S0 for its vote in term 4", "S0 votes for S1 in term 4, in memory only", "S0 promises"]
    );
}

#[test]
fn a_wrong_snapshot_has_what_its_server_did_2d() {
    let mut written = begun();
    let index = [("index", 9_u64.into())];
    written.add(2, "snapshot", 0, &index);
    written.add(1, "snapshot", 0, &index);
    written.add(2, "crash", 0, &[]);
    written.add(2, "restart", 0, &[]);
    written.add(1, "installed", 0, &index);
    let broken = Broken::new(Kind::Safety, "SnapshotMatches", "the snapshot up to index 9 on S2 is none, at 2.354s");
    assert_eq!(
        texts(&end(written, 2, 0, &broken)),
        [
            "S2's snapshot covers its log up to entry 9",
            "S2 crashes",
            "S2 starts again",
            "The snapshot up to index 9 on S2 is none",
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
    send(0, 1, "request", 9000); // Too early.
    let begun = send(0, 1, "request", 10);
    send(0, 1, "request", 30);
    send(0, 1, "request", 20);
    send(0, 2, "request", 40);
    send(1, 0, "reply", 5000);
    let broken = Broken::new(Kind::Limit, "Economy", "100 bytes, where 10 are allowed");
    assert_eq!(
        texts(&end(written, 0, 0, &Broken { sent_since: Some(Duration::from_millis(begun)), ..broken })),
        [
            "S0 sends 3 messages to S1, 60 bytes in all; the largest: Ask request: 30 bytes long",
            "S0 sends 1 message to S2, 40 bytes in all; the largest: Ask request: 40 bytes long",
        ]
    );
}

/// S0 waits for the answer of S1, and sends S2 no heartbeat.
#[test]
fn a_silent_leader_has_the_call_that_it_waits_for_2a() {
    let mut written = begun();
    becomes(&mut written, 0, "leader", 2);
    for (peer, call) in [(2, 1), (1, 2), (2, 3), (1, 4)] {
        written.message("send", (0, peer), ("AppendEntries", "request", call), 0, &[]);
        if call < 4 {
            written.message("deliver", (peer, 0), ("AppendEntries", "reply", call), 0, &[]);
        }
    }
    let message = "S0 leads term 2, and up to 0.900s it has sent S2 nothing since 0.011s";
    let story = end(written, 9, 0, &Broken::new(Kind::Liveness, "Leaders.1", message).by_omission());
    assert_eq!(
        texts(&story),
        [
            "S0 becomes the leader of term 2",
            "S0 sends S2 its last message",
            "S0 calls S1, and has no answer yet",
            "S0 has sent S2 nothing for 3 ms",
        ]
    );
}

#[test]
fn other_failures_have_their_causes_and_the_halves_of_their_message() {
    let mut written = begun();
    let crash = written.add(1, "crash", 0, &[]);
    let vote = written.add(1, "vote", crash, &[("candidate", 0_u64.into()), ("term", 3_u64.into())]);
    let broken = Broken::new(Kind::Safety, "Figure4", "S1's term was 3 at 0.002s, and is 2 at 0.004s");
    let story = end(written, 1, 0, &broken.since([Duration::from_millis(vote)]));
    assert_eq!(texts(&story), ["S1 crashes", "S1 votes for S0 in term 3", "S1's term was 3, and is 2"]);
    assert_eq!(facts(&story), ["S1's term was 3", "is 2"]);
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
        texts(&end(written, 1, added, &Broken::new(Kind::Safety, "Figure4", "it is wrong"))),
        ["S0 has sent S1 entry 1", "S1 adds entry 1 to its log", "It is wrong"]
    );
}

#[test]
fn a_headline_is_a_clause_without_times() {
    let of = |message: &str| headline(&Broken::unnamed(Kind::Safety, message.to_owned()));
    assert_eq!(
        of("S4 leads term 8 and commits index 2 at 3.153s; the last\nmore"),
        "S4 leads term 8 and commits index 2"
    );
    assert_eq!(of("Safety: a term has two leaders"), "A term has two leaders");
    assert_eq!(of("no server at home"), "No server at home");
    assert_eq!(of("it is wrong, at 1.500s"), "It is wrong");
    assert_eq!(of(""), "");
    let long = of(&"\u{e4}".repeat(300));
    assert!(long.starts_with('\u{c4}') && long.ends_with("..") && long.chars().count() == HEADLINE_CHARS_MAX);
}

#[test]
fn a_run_that_passed_has_chapters() {
    let mut written = begun();
    for server in [0_u32, 1] {
        written.add(server, "vote", 0, &[("candidate", server.into()), ("term", 1_u64.into())]);
    }
    written.add(0, "vote", 0, &[("candidate", 0_u64.into()), ("term", 2_u64.into())]);
    becomes(&mut written, 0, "leader", 2);
    // S2 is alone, and takes no votes.
    for server in [0_u32, 1] {
        written.add(2, "cut", 0, &[("from", 2_u64.into()), ("to", server.into())]);
    }
    for server in [0_u32, 2] {
        written.add(server, "vote", 0, &[("candidate", server.into()), ("term", 3_u64.into())]);
    }
    written.add(1, "truncate", 0, &[("from", 4_u64.into()), ("to", 5_u64.into())]);
    written.add(2, "crash", 0, &[]);
    assert_eq!(
        texts(&Story::of(&written.record(), 3, None)),
        [
            "S0 and S1 split the votes of term 1",
            "S0 leads term 2",
            "S1 removes entries 4 to 5, which its leader does not have",
            "S2 crashes",
        ]
    );
}

#[test]
#[allow(deprecated, reason = "programs use these names")]
fn a_story_has_its_deprecated_fields() {
    let story = crate::events::Story::tell(&begun().record(), 3, &broken("Figure4"));
    assert_eq!((story.events, story.count), (vec!["0.003 The message".to_owned()], 3));
}
