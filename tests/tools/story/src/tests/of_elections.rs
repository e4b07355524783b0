//! Tests the stories of wrong elections.

use super::*;

/// Returns the explanation of hand-written `elections` in term 2, each a candidate with its voters. The candidates
/// in `leads` become leaders.
fn story(rule: &'static str, elections: &[(u32, &[u32])], leads: &[u32]) -> Story {
    let mut written = Written::default();
    for server in 0..3 {
        written.boots(server, 1, 0);
    }
    let term = ("term", Value::Number(2));
    for (candidate, voters) in elections {
        written.add(*candidate, "term", 0, std::slice::from_ref(&term));
        written.add(*candidate, "role", 0, &[("role", "candidate".into()), term.clone()]);
        written.message(
            "send",
            (*candidate, 2),
            ("RequestVote", "request", (*candidate).into()),
            0,
            std::slice::from_ref(&term),
        );
        written.add(*candidate, "vote", 0, &[("candidate", (*candidate).into()), term.clone()]);
        for voter in *voters {
            let fields = [term.clone(), ("granted", true.into())];
            written.message("deliver", (*voter, *candidate), ("RequestVote", "reply", (*candidate).into()), 0, &fields);
        }
        if leads.contains(candidate) {
            written.add(*candidate, "role", 0, &[("role", "leader".into()), term.clone()]);
        }
    }
    let last = elections.last().map_or(0, |(candidate, _)| *candidate);
    written.add(last, "violation", 0, &[]);
    Story::of_finding(&written.record(), 3, Some(&Violation::new(Kind::Safety, rule, "it leads").into()))
}

#[test]
fn a_leader_without_a_majority_is_shown_with_its_votes() {
    assert_eq!(
        texts(&story("Candidates.2", &[(0, &[])], &[0])),
        ["S0 becomes a candidate in term 2 and votes for itself", "S0 becomes the leader of term 2, with 1 of 3 votes"]
    );
}

#[test]
fn two_leaders_of_a_term_are_shown_with_their_votes() {
    let both = story("Figure3.ElectionSafety", &[(0, &[2]), (1, &[2])], &[0, 1]);
    assert_eq!(both.headline, "S0 and S1 both lead term 2");
    assert_eq!(
        texts(&both),
        [
            "S0 receives S2's vote for term 2",
            "S0 becomes the leader of term 2",
            "S1 becomes a candidate in term 2 and votes for itself",
            "S1 receives S2's vote for term 2",
            "S1 becomes the leader of term 2",
        ]
    );
    let alone = story("Figure3.ElectionSafety", &[(0, &[2]), (1, &[])], &[0, 1]);
    assert_eq!(texts(&alone).last(), Some(&"S1 becomes the leader of term 2, with 1 of 3 votes"));
}

/// Returns the origin when S0, which has no view, leads with the votes of `voters`. Three of six servers are members.
fn origin_among_members(voters: &[u32]) -> Mark {
    let mut written = Written::default();
    written.add(0, "membership", 0, &numbers([("server", 0), ("first_members", 3)]));
    let fields = [("term", 2_u64.into()), ("granted", true.into())];
    for voter in [1, 2] {
        written.message("send", (0, voter), ("RequestVote", "request", voter.into()), 0, &fields);
    }
    for voter in [1, 2] {
        let reply = [("term", 2_u64.into()), ("granted", voters.contains(&voter).into())];
        written.message("deliver", (voter, 0), ("RequestVote", "reply", voter.into()), 0, &reply);
        written.add(0, "flow", 0, &[("action", "lock".into()), ("place", "raft/src/a.rs:1:1".into())]);
    }
    written.message("send", (0, 1), ("AppendEntries", "request", 9), 0, &fields);
    written.add(0, "fail", 0, &[("provided", Value::List(Vec::new()))]);
    Story::with_mark(&written.record(), 6, &finding(Code::TwoLeaders, 0).term(2)).1.unwrap()
}

#[test]
fn a_majority_of_votes_is_that_of_the_members() {
    assert_eq!(origin_among_members(&[1]).place, None);
    assert!(origin_among_members(&[]).place.is_some());
}

#[test]
fn a_vote_is_shown_however_many_refusals_follow_it() {
    let mut written = begun();
    campaigns(&mut written, 0, 2);
    for (call, is_granted) in [true, false, false, false, false].into_iter().enumerate() {
        let reply = [("term", 2_u64.into()), ("granted", is_granted.into())];
        written.message(
            "deliver",
            (if is_granted { 1 } else { 2 }, 0),
            ("RequestVote", "reply", call as u64),
            0,
            &reply,
        );
    }
    let story = end(written, 0, 0, &finding(Code::TooFewVotes, 0).term(2));
    assert!(texts(&story).iter().any(|text| text.contains("S1's vote")), "{story:?}");
}

#[test]
fn votes_are_not_compared_with_the_number_of_members_if_that_may_change() {
    let mut written = begun();
    written.add(0, "members", 0, &[("stage", "joint".into()), ("old", vec![0, 1].into()), ("new", vec![0, 2].into())]);
    campaigns(&mut written, 0, 2);
    written.add(0, "role", 0, &[("role", "leader".into()), ("term", 2_u64.into())]);
    let story = end(written, 0, 0, &finding(Code::TooFewVotes, 0).term(2));
    assert_eq!(texts(&story).last(), Some(&"S0 becomes the leader of term 2"));
}

#[test]
fn a_vote_that_remains_in_a_new_term_is_not_cast_again() {
    for (is_asked, expected) in [(true, "S1 votes for S0 in term 2"), (false, "S1 still has its vote for S0 in term 2")]
    {
        let mut written = begun();
        written.add(1, "vote", 0, &numbers([("candidate", 0), ("term", 1)]));
        if is_asked {
            written.message("deliver", (0, 1), ("RequestVote", "request", 1), 0, &numbers([("term", 2)]));
        }
        written.add(1, "vote", 0, &numbers([("candidate", 0), ("term", 2)]));
        let story = end(written, 1, 0, &finding(Code::VoteLeftOver, 1));
        assert!(texts(&story).contains(&expected), "{story:?}");
    }
}
