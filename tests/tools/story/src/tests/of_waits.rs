//! Tests the explanations of runs in which a test timed out while it waited for a leader or for progress.

use super::of_servers::{WON, answer, cluster, heartbeat};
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

/// The explanation of a missing leader shows the partition of S0, and the split votes of the other two, term after
/// term.
#[test]
fn a_wait_for_a_leader_has_the_fault_and_the_elections() {
    let mut written = begun();
    let since = cuts(&mut written, 0, &[1, 2]);
    for term in 2..=5 {
        (0..3).for_each(|server| campaigns(&mut written, server, term));
    }
    let story =
        end(written, 0, 0, &with(waited(Code::NoLeader, since).peer(S2).actual(3), |finding| finding.node = Some(1)));
    let rounds = [2, 3, 5].map(|term| format!("S1 and S2 become candidates in term {term}; nobody is elected"));
    assert_eq!(texts(&story)[0], "S0 is cut off from a majority");
    assert_eq!(lead_up(&story)[1..], rounds);
    assert_eq!(story.headline, "No agreement after 10 s; the test gives up");
    assert_eq!(texts(&story)[4], "The test gives up after waiting 0.0 s");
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
fn a_cut_that_is_healed_when_the_wait_begins_is_no_step() {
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

#[test]
fn a_follower_that_stays_behind_has_the_first_request_and_the_last_exchange() {
    let mut written = cluster();
    for prev in [2, 2, 1] {
        heartbeat(&mut written, "send", (prev, 2));
        answer(&mut written, 2, false);
    }
    // The reply to a chunk of a snapshot is neither a yes nor a no.
    written.message("deliver", (1, 0), ("SnapshotChunk", "reply", 7), 0, &[("says", "Refused".into())]);
    let story = end(written, 0, 0, &behind());
    let [first, last] =
        [2, 1].map(|prev| format!("S0 sends S1 a request of term 2: a heartbeat after entry {prev} of term 2"));
    assert_eq!(lead_up(&story), [WON, &first, &last, "S0 receives S1's reply Refused"]);
    assert!(story.servers[2].contains("follower"), "{story:?}");
}

#[test]
fn a_request_that_is_not_sent_again_has_its_loss() {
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
    let story = end(written, 0, 0, &waited(Code::NoLeader, Default::default()));
    assert_eq!(lead_up(&story), ["S2 becomes a candidate in term 1; nobody is elected"]);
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
    assert!(texts(&story(waited(Code::NoProgress, Default::default())))[0].starts_with("S1 sends S2 a request"));
}
