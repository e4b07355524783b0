//! Tests the replication rules on `State` alone, without threads, including the scenarios of Figures 7 and 8.

use super::*;
use crate::message::RequestVoteReply;
use crate::peer::HEARTBEAT_INTERVAL;
use crate::testing::entries_of;
use crate::testing::{A, B, ME, leader_in, leader_of, server, stored};

fn append(term: Term, prev: (Term, Index), terms: &[Term], leader_commit: Index) -> AppendEntriesArgs {
    let prev = EntryId { term: prev.0, index: prev.1 };
    AppendEntriesArgs { term, leader: A, prev, entries: entries_of(terms), leader_commit }
}

fn heartbeat(term: Term) -> AppendEntriesArgs {
    append(term, (0, 0), &[], 0)
}

fn terms_of(state: &State) -> Vec<Term> {
    state.log.entries_from(state.log.base().index + 1, usize::MAX).iter().map(|entry| entry.term).collect()
}

/// Returns the request that `leader` sends to `peer` now.
fn request_to(leader: &mut State, peer: ServerId) -> Request {
    leader.next_request(peer, Instant::now()).expect("something is due")
}

fn append_to(leader: &mut State, peer: ServerId) -> AppendEntriesArgs {
    match request_to(leader, peer) {
        Request::Append(args) => args,
        other => panic!("a snapshot is due to {peer}: {other:?}"),
    }
}

/// A heartbeat is accepted and restarts the election timer, unless its term is stale (AppendEntries.1, Followers.2).
#[test]
fn a_heartbeat_is_accepted_unless_its_term_is_stale_2a() {
    for (own, sent, success, term_after, heard) in
        [(3, 3, true, 3, true), (3, 5, true, 5, true), (3, 2, false, 3, false)]
    {
        let mut state = server(own, None);
        let before = state.election_deadline;
        let reply = state.handle_append_entries(&heartbeat(sent));
        assert_eq!((reply.term, reply.success), (term_after, success), "own {own}, sent {sent}");
        assert_eq!(state.election_deadline != before, heard, "own {own}, sent {sent}");
        state.check_invariants();
    }
}

/// A request from the current leader restarts the election timer even if the logs do not match (Followers.2).
#[test]
fn a_rejected_request_restarts_the_timer_2b() {
    let mut state = server(2, None);
    let before = state.election_deadline;
    assert!(!state.handle_append_entries(&append(2, (1, 1), &[], 0)).success);
    assert_ne!(state.election_deadline, before);
}

/// A candidate becomes a follower when it hears from the leader of its term (Candidates.3).
#[test]
fn a_candidate_follows_the_leader_of_its_term_2a() {
    let mut state = server(0, None);
    state.begin_election();
    state.handle_append_entries(&heartbeat(1));
    std::assert_matches!(state.role, Role::Follower);
    assert_eq!(state.voted_for, Some(ME), "its vote in this term is given, and stays given");
    state.check_invariants();
}

#[test]
fn a_candidate_does_not_follow_a_stale_leader_2a() {
    let mut state = server(4, None);
    state.begin_election();
    state.handle_append_entries(&heartbeat(4));
    std::assert_matches!(state.role, Role::Candidate { .. });
}

/// A leader steps down when an AppendEntries reply carries a higher term (AllServers.2).
#[test]
fn a_reply_with_a_higher_term_deposes_the_leader_2a() {
    let mut state = leader_of(3, &[]);
    let asked = append_to(&mut state, A);
    state.handle_append_reply(A, &asked, &AppendEntriesReply { term: 7, success: false, retry_at: 1 });
    assert!(!state.is_leader());
    assert_eq!((state.current_term, state.voted_for), (7, None));
    state.check_invariants();
}

/// A follower rejects, truncates, appends and commits as AppendEntries.2 to .5 require, for a table of logs and
/// requests.
#[test]
fn the_receivers_rules_2b() {
    // Columns: initial log, request's prev, entries and commit index -> success, resulting log and commit index.
    type Row = (&'static [Term], (Term, Index), &'static [Term], Index, bool, &'static [Term], Index);
    let rows: [Row; 11] = [
        (&[], (0, 0), &[1, 1], 0, true, &[1, 1], 0),
        (&[1, 1], (1, 2), &[2], 3, true, &[1, 1, 2], 3),
        (&[1, 1], (1, 3), &[2], 3, false, &[1, 1], 0), // `prev` is past the end of the log.
        (&[1, 1], (2, 2), &[2], 3, false, &[1, 1], 0), // The entry at `prev` has a different term.
        (&[1, 1, 1], (1, 1), &[2], 2, true, &[1, 2], 2), // A conflict truncates the log.
        (&[1, 1, 1], (1, 1), &[1], 0, true, &[1, 1, 1], 0), // A delayed request removes nothing.
        (&[1, 1, 1], (1, 1), &[], 0, true, &[1, 1, 1], 0), // A heartbeat removes nothing.
        (&[1, 1, 1], (1, 1), &[], 9, true, &[1, 1, 1], 1), // Only entry 1 is known to match, so only it commits.
        (&[1, 1, 1], (0, 0), &[1, 1, 2, 2], 1, true, &[1, 1, 2, 2], 1),
        (&[1, 2, 2], (1, 1), &[2, 3], 2, true, &[1, 2, 3], 2),
        (&[1], (1, 1), &[1, 1], 2, true, &[1, 1, 1], 2),
    ];
    for (row, (log, prev, entries, leader_commit, success, log_after, commit_after)) in rows.into_iter().enumerate() {
        let mut state = server(4, None);
        state.log.merge(0, &entries_of(log));
        let reply = state.handle_append_entries(&append(4, prev, entries, leader_commit));
        assert_eq!(reply.success, success, "row {row}");
        assert_eq!((&*terms_of(&state), state.commit_index), (log_after, commit_after), "row {row}");
        assert_eq!(state.unsaved.log_from.is_some(), log != log_after, "row {row}: what changed is saved");
        state.check_invariants();
    }
}

/// The leader of Figure 7 repairs each of the six followers' logs, with one request per conflicting term, not per
/// entry.
#[test]
fn the_six_logs_of_figure_7_2b() {
    let leaders_log = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    let logs: [(&str, &[Term], usize); 6] = [
        ("a", &[1, 1, 1, 4, 4, 5, 5, 6, 6], 2),
        ("b", &[1, 1, 1, 4], 2),
        ("c", &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], 1),
        ("d", &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], 1),
        ("e", &[1, 1, 1, 4, 4, 4, 4], 3),
        ("f", &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], 3),
    ];
    for (name, log, rounds) in logs {
        let mut leader = leader_in(8, 7, &leaders_log);
        leader.append_command(Bytes::default()).expect("it leads");
        let mut follower = server(7, None);
        follower.log.merge(0, &entries_of(log));
        let mut sent = 0;
        while leader.log != follower.log {
            let asked = append_to(&mut leader, A);
            let reply = follower.handle_append_entries(&asked);
            leader.handle_append_reply(A, &asked, &reply);
            sent += 1;
            assert!(sent <= rounds, "({name}): {sent} requests, and the logs differ still");
        }
        assert_eq!(sent, rounds, "({name})");
    }
}

/// A leader commits an entry that a majority has stored only if the entry is from its own term (Leaders.4).
#[test]
fn a_majority_commits_only_entries_from_the_current_term_2b() {
    let log = [1, 2, 2, 3, 3];
    let rows = [
        ([0, 0, 0, 0], 0),
        ([5, 0, 0, 0], 0),
        ([5, 5, 0, 0], 5),
        ([4, 5, 0, 0], 4),
        ([3, 5, 0, 0], 0), // Entry 3 is from term 2, so counting replicas cannot commit it.
        ([5, 4, 4, 4], 4),
        ([5, 5, 5, 5], 5),
    ];
    for (matched, commit) in rows {
        let mut leader = leader_of(5, &log[..3]);
        leader.last_saved = leader.log.last();
        assert_eq!(leader.current_term, 3);
        for _ in &log[3..] {
            leader.append_command(Bytes::default()).expect("it leads");
        }
        leader.last_saved = leader.log.last();
        for (peer, matched) in (1..).map(ServerId).zip(matched) {
            stored(&mut leader, peer, matched);
        }
        leader.advance_commit_by_majority();
        assert_eq!(leader.commit_index, commit, "{matched:?}");
        leader.check_invariants();
    }
}

/// A follower accepts an AppendEntries that starts inside its snapshot, and stores only the entries after the snapshot.
#[test]
fn a_request_that_overlaps_the_snapshot_appends_only_new_entries_2d() {
    for (prev, terms, after) in
        [(0, &[1, 1, 2, 2, 2][..], &[2, 2][..]), (1, &[1, 2], &[]), (2, &[2, 2], &[2]), (3, &[2], &[2])]
    {
        let mut state = server(2, None);
        state.log.merge(0, &entries_of(&[1, 1, 2]));
        (state.commit_index, state.last_applied) = (3, 3);
        state.take_snapshot(3, Bytes::from(vec![3]).into());
        let reply = state.handle_append_entries(&append(2, (if prev > 2 { 2 } else { prev.min(1) }, prev), terms, 0));
        assert!(reply.success, "after {prev}");
        assert_eq!(terms_of(&state), after, "after {prev}");
        assert_eq!(state.unsaved.log_from.is_some(), !after.is_empty(), "after {prev}");
        state.check_invariants();
    }
}

/// A delayed old request does not lower a follower's commit index (AppendEntries.5).
#[test]
fn the_commit_index_never_decreases_2b() {
    let mut state = server(1, None);
    state.handle_append_entries(&append(1, (0, 0), &[1, 1, 1], 3));
    state.handle_append_entries(&append(1, (0, 0), &[1], 1));
    assert_eq!(state.commit_index, 3);
}

/// A deposed leader sends no more requests.
#[test]
fn a_deposed_leader_sends_nothing_2a() {
    let mut leader = leader_of(3, &[]);
    leader.observe_term(9);
    assert!(leader.first_request_due().is_none());
}

/// A leader counts its own copy of an entry toward a majority only once that copy is on disk (rule Persistent).
#[test]
fn a_leader_counts_its_own_copy_only_once_saved_2c() {
    let mut leader = leader_of(3, &[]);
    leader.append_command(Bytes::default()).expect("it leads");
    leader.append_command(Bytes::default()).expect("it leads");
    stored(&mut leader, A, 2);
    leader.last_saved.index = 1;
    leader.advance_commit_by_majority();
    assert_eq!(leader.commit_index, 1);
    leader.last_saved = leader.log.last();
    leader.advance_commit_by_majority();
    assert_eq!(leader.commit_index, 2);
}

/// Replays Figure 8 on five servers without a network. In (c), an entry from term 2 is stored on a majority but not
/// committed. It is then either overwritten, in (d), or committed along with an entry from term 4, in (e).
#[test]
fn figure_8_step_by_step_2c() {
    /// Elects `candidate` with the votes of `voters`.
    fn elect(servers: &mut [State], candidate: usize, voters: &[usize]) {
        servers[candidate].begin_election();
        let asked = servers[candidate].request_vote_args();
        servers[candidate].count_own_vote(&asked);
        for voter in voters {
            let reply = servers[*voter].handle_request_vote(&asked);
            assert!(reply.granted, "S{voter} refuses S{candidate} term {}", asked.term);
            servers[candidate].handle_vote_reply(ServerId(*voter as u32), &asked, &reply);
        }
        assert!(servers[candidate].is_leader());
    }
    /// Delivers up to `max` requests from `leader` to `peer`, with their replies. Stops early when none is due.
    fn replicate(servers: &mut [State], leader: usize, peer: usize, max: usize) {
        let id = ServerId(peer as u32);
        for _ in 0..max {
            let Some(Request::Append(asked)) = servers[leader].next_request(id, Instant::now()) else { return };
            let reply = servers[peer].handle_append_entries(&asked);
            servers[leader].handle_append_reply(id, &asked, &reply);
            servers[leader].last_saved = servers[leader].log.last(); // Simulate the leader's disk sync.
            servers[leader].advance_commit_by_majority();
        }
    }
    fn crash(server: &mut State) {
        server.role = Role::Follower;
        server.reset_election_deadline();
    }
    for is_overwritten in [true, false] {
        let servers = &mut (0..5).map(|me| crate::testing::server_named(me, 5)).collect::<Vec<_>>();
        // All servers start with an entry from term 1 at index 1.
        elect(servers, 0, &[1, 2]);
        servers[0].append_command(Bytes::default()).expect("S0 leads");
        (1..5).for_each(|peer| replicate(servers, 0, peer, 2));
        // (a): S0 is elected in term 2 and replicates index 2 only to S1.
        crash(&mut servers[0]);
        elect(servers, 0, &[1, 2, 3, 4]);
        servers[0].append_command(Bytes::default()).expect("S0 leads");
        replicate(servers, 0, 1, 1);
        // (b): S0 crashes. S2 and S3 elect S4 in term 3, and S4 appends a different entry at index 2.
        crash(&mut servers[0]);
        elect(servers, 4, &[2, 3]);
        servers[4].append_command(Bytes::default()).expect("S4 leads");
        // (c): S4 crashes. S0 is elected in term 4 and continues replicating index 2.
        crash(&mut servers[4]);
        servers[0].observe_term(3);
        elect(servers, 0, &[1, 2, 3]);
        (1..3).for_each(|peer| replicate(servers, 0, peer, 2));
        let stored = servers[..3].iter().filter(|server| server.log.term_at(2) == Some(2)).count();
        assert_eq!((stored, servers[0].commit_index), (3, 1), "on a majority, and not committed");
        if is_overwritten {
            // (d): S0 crashes. S4 is elected because its last entry has a higher term, and overwrites index 2.
            crash(&mut servers[0]);
            servers[4].observe_term(4);
            elect(servers, 4, &[1, 2, 3]);
            (0..4).for_each(|peer| replicate(servers, 4, peer, 3));
            assert!(servers.iter().all(|server| terms_of(server) == [1, 3]));
        } else {
            // (e): S0 replicates an entry from its own term before crashing, so S4 cannot win.
            servers[0].append_command(Bytes::default()).expect("S0 leads");
            (1..3).for_each(|peer| replicate(servers, 0, peer, 1));
            assert_eq!(servers[0].commit_index, 3, "and index 2 with it");
            crash(&mut servers[0]);
            servers[4].observe_term(4);
            servers[4].begin_election();
            let asked = servers[4].request_vote_args();
            let granted = (1..4).filter(|voter| servers[*voter].handle_request_vote(&asked).granted).count();
            assert_eq!(granted, 1, "only S3 lacks what was committed");
        }
        servers.iter().for_each(State::check_invariants);
    }
}

/// Stale AppendEntries replies do not change the leader's next and match index for the follower (rule StaleReply).
#[test]
fn stale_replies_are_ignored_2b() {
    let mut leader = leader_of(3, &[1, 1, 2, 2]);
    leader.append_command(Bytes::default()).expect("it leads");
    let before = stored(&mut leader, A, 3);
    let asked =
        |term, index| AppendEntriesArgs { term, prev: EntryId { term: 1, index }, ..append(term, (0, 0), &[1], 0) };
    let answer = |success| AppendEntriesReply { term: 0, success, retry_at: 1 };
    let term = leader.current_term;
    // Each reply is stale: its request was sent either in an earlier term or for an earlier next index.
    for (asked, reply) in [
        (asked(term - 1, 3), answer(true)),
        (asked(term, 1), answer(true)),
        (asked(term, 1), answer(false)),
        (asked(term - 1, 3), answer(false)),
    ] {
        assert!(!leader.handle_append_reply(A, &asked, &reply), "{asked:?}, {reply:?}");
        let Role::Leader { progress } = &leader.role else { panic!("it leads") };
        assert_eq!(progress[&A], before);
    }
}

/// Commands that arrive while a request is in flight are sent together in the next batch, up to the batch limit.
/// Nothing is resent before a heartbeat is due.
#[test]
fn concurrent_commands_are_batched_2b() {
    let mut leader = leader_of(3, &[]);
    leader.tuning.batch_entries = 3;
    append_to(&mut leader, A); // The first heartbeat.
    let started = |leader: &mut State, count: usize| {
        for _ in 0..count {
            leader.append_command(Bytes::default()).expect("it leads");
        }
    };
    started(&mut leader, 1);
    let first = append_to(&mut leader, A);
    assert_eq!(first.entries.len(), 1);
    started(&mut leader, 4);
    assert!(leader.next_request(A, Instant::now()).is_none(), "one is on its way");
    let reply = AppendEntriesReply { term: leader.current_term, success: true, retry_at: 0 };
    assert!(leader.handle_append_reply(A, &first, &reply));
    assert_eq!(append_to(&mut leader, A).entries.len(), 3, "the limit");

    // The follower has not replied, so the next heartbeat resends the entries.
    let due = Instant::now() + HEARTBEAT_INTERVAL;
    let Some(Request::Append(again)) = leader.next_request(A, due) else { panic!("a heartbeat is due") };
    assert_eq!((again.prev.index, again.entries.len()), (1, 3));
}

/// A new leader sends a heartbeat to every follower immediately (Leaders.1).
#[test]
fn a_new_leader_sends_heartbeats_immediately_2a() {
    let mut leader = leader_of(3, &[1, 2]);
    for peer in [A, B] {
        let args = append_to(&mut leader, peer);
        assert_eq!((args.prev, args.entries.len()), (leader.log.last(), 0));
    }
    let asked = leader.request_vote_args();
    leader.handle_vote_reply(B, &asked, &RequestVoteReply { term: leader.current_term, granted: true });
    assert!(leader.next_request(A, Instant::now()).is_none(), "a late vote changes nothing");
}
