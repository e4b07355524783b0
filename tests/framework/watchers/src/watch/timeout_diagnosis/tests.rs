//! Tests the diagnosis of a test that timed out while it waited.

use labsim::time::Instant;
use raft_interface::View;

use super::*;
use crate::watch::RaftMessage;
use crate::watch::test_fixtures::{Cluster, S0, S1, S2, ViewExt, append, id, no, request_vote, view, yes};

const ALL: [ServerId; 3] = [S0, S1, S2];

/// A test fixture that feeds views and messages to the diagnosis, with 50 ms between messages.
struct Run {
    cluster: Cluster,
    liveness: Liveness,
}

impl Run {
    fn new() -> Self {
        Self { cluster: Cluster::new(3), liveness: Liveness::default() }
    }

    fn shows(&mut self, view: &View) {
        self.cluster.model.is_repeated(view);
        self.cluster.publish(view);
        self.liveness.observe(self.cluster.moment, view);
    }

    fn says(&mut self, call: u64, from: ServerId, to: ServerId, leaves: bool, payload: RaftMessage<'_>) {
        self.cluster.moment += Duration::from_millis(50);
        let event = self.cluster.message_event(call, from, to, leaves, payload);
        self.cluster.model.hear(&event);
        self.liveness.hear(&self.cluster.model, &event);
    }

    /// Makes `server` ask S2 for its vote in `term`.
    fn campaigns(&mut self, server: ServerId, term: Term) {
        self.says(term, server, S2, true, RaftMessage::RequestVote(&request_vote(term, server, id(1, 1))));
    }

    /// Makes S0 send S2 entries after `prev` and receive the reply, which is a success if `takes` is true.
    fn replicates(&mut self, call: u64, prev: EntryId, terms: &[Term], takes: bool) {
        let (asked, answer) = (append(1, S0, prev, terms), if takes { yes(1) } else { no(1) });
        [true, false]
            .into_iter()
            .for_each(|leaves| self.says(call, S0, S2, leaves, RaftMessage::AppendEntries(&asked)));
        [true, false].into_iter().for_each(|leaves| self.says(call, S2, S0, leaves, RaftMessage::Appended(&answer)));
    }

    fn why(&self) -> (&'static str, String) {
        let reason = self.liveness.diagnose(&self.cluster.model, Duration::ZERO, self.cluster.moment, &ALL);
        (reason.rule.unwrap_or(Rule::NoProgress).id(), reason.facts.join("\n"))
    }

    #[track_caller]
    fn expect_reason(&self, rule: &str, facts: &[&str]) {
        let (found, text) = self.why();
        assert_eq!((found, text.lines().collect::<Vec<_>>()), (rule, facts.to_vec()));
    }
}

#[test]
fn candidates_are_counted_2a() {
    let mut run = Run::new();
    run.expect_reason("NoLeader", &["no server ever requested votes"]);
    (1..=3).for_each(|term| [S0, S1].into_iter().for_each(|server| run.campaigns(server, term)));
    run.campaigns(S1, 3);
    let (count, last) = (
        "servers started 6 elections, in terms 1 to 3",
        "S1 requested votes in term 1: it received no votes, and no server refused",
    );
    run.expect_reason("NoLeader", &[count, last, "S0 and S1 both requested votes every 100 ms"]);
    let reason = run.liveness.diagnose(&run.cluster.model, run.cluster.moment, run.cluster.moment, &ALL);
    assert_eq!(
        (reason.facts.concat().as_str(), reason.is_idle),
        ("no server has started an election since 0.303s", true)
    );
}

/// Shows that the diagnosis names a follower whose election timer is off, or has expired without effect.
#[test]
fn an_election_timer_that_is_off_is_reported_2a() {
    let outcome = labsim::simulate(labsim::Config::seed(1), || {
        let mut run = Run::new();
        let due = |ms| Some(Instant::now() + Duration::from_millis(ms));
        let shows = |server, due| View { election_deadline: due, ..view(server, 1, &[]) };
        run.shows(&shows(S0, due(200)));
        run.shows(&shows(S1, due(200)));
        run.shows(&shows(S0, None));
        run.campaigns(S2, 2);
        assert!(!run.why().1.contains("S1"), "its timer has not expired: {}", run.why().1);
        run.shows(&shows(S2, due(200)));
        run.shows(&View { role: RoleName::Leader, ..shows(S2, None) });
        run.cluster.moment += Duration::from_secs(1);
        let silent = silent_timers(&run.cluster.model, run.cluster.moment, &ALL);
        run.cluster.model.begin_life(S0);
        run.cluster.model.begin_life(S1);
        assert_eq!(silent_timers(&run.cluster.model, run.cluster.moment, &ALL), Vec::<String>::new());
        silent
    });
    let expected = [
        "S0 is not the leader, but its election timer is off",
        "S1's election timer expired at 0.200s, but it did not start an election",
    ];
    assert_eq!(outcome.result.unwrap(), expected);
}

#[test]
fn a_crashed_server_neither_leads_nor_has_an_election_timer_2c() {
    let outcome = labsim::simulate(labsim::Config::seed(1), || {
        let mut run = Run::new();
        run.shows(&View { election_deadline: Some(Instant::now()), ..view(S1, 1, &[]) });
        run.cluster.model.crashes(S1);
        run.cluster.moment += Duration::from_secs(1);
        run.expect_reason("NoLeader", &["no server ever requested votes"]);
        run.shows(&view(S0, 1, &[]).leads());
        run.cluster.model.crashes(S0);
        assert_eq!(run.why().1.lines().next(), Some("S0 led term 1 until it crashed"));
    });
    outcome.result.unwrap();
}

#[test]
fn leaders_that_do_not_last_are_counted_2b() {
    let mut run = Run::new();
    for term in 1..=3 {
        let leader = ALL[usize::try_from(term % 3).unwrap()];
        run.campaigns(leader, term);
        let heartbeat = append(term, leader, id(0, 0), &[]);
        for peer in ALL.into_iter().filter(|peer| *peer != leader) {
            let call = 10 * term + u64::from(peer.0);
            [true, false]
                .into_iter()
                .for_each(|leaves| run.says(call, leader, peer, leaves, RaftMessage::AppendEntries(&heartbeat)));
        }
    }
    run.expect_reason(
        "NoProgress",
        &[
            "servers started 3 elections, in terms 1 to 3",
            "3 leaders were elected, most recently at 0.603s for term 3, but there is no leader now",
            "in 2 of 3 elections, the candidate had not heard from a leader for 50 to 150 ms; in the rest, it had \
             heard from none since it started",
        ],
    );
    run.shows(&view(S0, 3, &[]).leads());
    assert!(
        run.why().1.contains("most recently at 0.603s for term 3\n"),
        "one of many leaders explains little: {}",
        run.why().1
    );
    run.cluster.moment += LASTING;
    assert!(run.why().1.starts_with("S0 leads term 3"), "the last one has lasted: {}", run.why().1);
}

#[test]
fn the_progress_of_a_follower_that_catches_up_is_reported_2b() {
    let mut run = Run::new();
    run.shows(&view(S0, 1, &[1; 9]).leads().commits(1).applied(1));
    run.shows(&view(S2, 1, &[1, 1]));
    [S1, S2].into_iter().for_each(|peer| run.cluster.confirm(S0, peer, 1, id(0, 0)));
    run.replicates(10, id(1, 8), &[1], false);
    let [leads, other] = ["S0 leads term 1", "S1 has acknowledged 0 of S0's 9 entries in this term"];
    let once = "S2 rejected an AppendEntries at 0.205s (prev was entry 8 of term 1)";
    run.expect_reason("NoProgress", &[leads, other, once]);
    (1..=3).for_each(|n| run.replicates(10 + n, id(1, 8 - n), &[1], false));
    let back = "S0 has seen S2 reject 4 AppendEntries since 0.205s, as prev moved back entry by entry from 8 to 5, \
         with 3 more to go";
    run.expect_reason("NoProgress", &[leads, other, back]);
    run.replicates(20, id(1, 5), &[1], false);
    assert!(run.why().1.contains("with prev going from entry 8 of term 1 to entry 5 of"));
    run.replicates(21, id(1, 2), &[1, 1], true);
    run.replicates(22, id(1, 4), &[1, 1], true);
    let taken = "S2 has accepted 4 entries in 2 AppendEntries, with 3 remaining";
    let most = |index| {
        format!("a majority has stored entry {index} from the current term, but it is not committed (Leaders.4)")
    };
    run.expect_reason("NoProgress", &[leads, other, taken, &most(6)]);
    run.replicates(23, id(1, 6), &[1, 1, 1], true);
    run.expect_reason(
        "NoProgress",
        &[leads, other, "a majority has stored entry 9 from the current term, but it is not committed (Leaders.4)"],
    );
    run.liveness.begin_life(S0);
    assert_eq!(run.liveness.catch_ups.iter().count(), 0);
}

#[test]
fn a_follower_that_needs_the_snapshot_is_named_2d() {
    for (base, helps) in [(8, "S2 needs entries that exist only in S0's snapshot"), (7, "the leader must retry")] {
        let mut run = Run::new();
        run.shows(&view(S0, 1, &[1; 9]).leads().commits(9).applied(9).with_snapshot(id(1, base)));
        run.shows(&view(S2, 1, &[1, 1]));
        [10, 11].into_iter().for_each(|call| run.replicates(call, id(1, 8), &[1], false));
        let payload =
            format!("S0 has seen S2 reject 2 AppendEntries since 0.205s, each with entry 8 of term 1 as prev: {helps}");
        assert!(run.why().1.contains(&payload), "{}", run.why().1);
    }
}

/// Shows that the diagnosis explains a correct leader that cannot commit an older term's entry until it gets a new
/// command. That happens when all clients wait at other servers.
#[test]
fn an_entry_of_an_earlier_term_waits_for_a_new_entry_3a() {
    let mut run = Run::new();
    run.shows(&view(S0, 3, &[1, 1]).leads().commits(1).applied(1));
    [S1, S2].into_iter().for_each(|peer| run.cluster.confirm(S0, peer, 3, id(1, 2)));
    let waits = "a majority has stored entry 2 from term 1, but committing it requires an entry from term 3 \
         (Leaders.4), and S0 has not appended one";
    run.expect_reason("NoProgress", &["S0 leads term 3", waits]);
    run.shows(&view(S0, 3, &[1, 1]).leads().commits(2).applied(2));
    [S1, S2].into_iter().for_each(|peer| run.shows(&view(peer, 3, &[1, 1]).commits(1).applied(1)));
    assert!(!run.why().1.contains("has the whole log"), "the next heartbeat is not due yet");
    run.cluster.moment += SILENT;
    run.expect_reason(
        "NoProgress",
        &["S0 leads term 3", "S1 has the whole log, but its commit index is 1, while S0's is 2"],
    );
    [S1, S2].into_iter().for_each(|peer| run.shows(&view(peer, 3, &[1, 1]).commits(2).applied(2)));
    let idle = "its last index and its commit index are both 2";
    run.expect_reason("NoProgress", &["S0 leads term 3", idle]);
    run.shows(&view(S2, 3, &[1, 1, 2]).commits(2).applied(2));
    let lost = "it lacks entry 3 of term 2, which is in S2's log";
    run.expect_reason("NoProgress", &["S0 leads term 3", lost]);
    run.shows(&view(S1, 3, &[1, 1]).commits(2).applied(1));
    assert_eq!(run.why().0, "NoProgress", "its applier may be at work");
    run.cluster.moment += STALLED;
    run.expect_reason("Stuck", &["S1 knows that index 2 is committed, but its service has not received it"]);
}

#[test]
fn a_request_without_a_reply_that_is_never_sent_again_is_named_2b() {
    let mut run = Run::new();
    run.shows(&view(S0, 1, &[1, 1, 1]).leads());
    run.cluster.confirm(S0, S1, 1, id(1, 3));
    run.shows(&view(S2, 1, &[1]));
    run.replicates(10, id(0, 0), &[1], true);
    let lost = append(1, S0, id(1, 1), &[1, 1]);
    run.says(11, S0, S2, true, RaftMessage::AppendEntries(&lost));
    let is_named = |run: &Run| run.why().1.contains("carried entry 2 to S2 at 0.25");
    assert!(!is_named(&run), "its reply may yet come");
    run.cluster.moment += STALLED;
    run.replicates(12, id(1, 1), &[], true);
    assert!(is_named(&run) && run.why().1.contains("S0 never resent that entry"), "{}", run.why().1);
    let found = run.liveness.diagnose(&run.cluster.model, Duration::ZERO, run.cluster.moment, &ALL);
    assert_eq!((found.server, found.peer, found.index), (Some(S0), Some(S2), Some(2)));
    run.says(13, S0, S2, true, RaftMessage::AppendEntries(&lost));
    assert!(!run.why().1.contains("resent"), "{}", run.why().1);
}

#[test]
fn the_last_election_has_its_votes_and_rejections_2a() {
    let mut run = Run::new();
    run.shows(&view(S2, 2, &[1, 1]));
    for (call, voter) in [(1, S1), (2, S2)] {
        let (asked, reply) =
            (request_vote(2, S0, id(1, 1)), raft_interface::RequestVoteReply { term: 2, granted: voter == S1 });
        [true, false]
            .into_iter()
            .for_each(|leaves| run.says(call, S0, voter, leaves, RaftMessage::RequestVote(&asked)));
        [true, false].into_iter().for_each(|leaves| run.says(call, voter, S0, leaves, RaftMessage::Vote(&reply)));
    }
    let last = "S0 requested votes in term 2: S1 voted for it; S2 refused (the request reported an older log)";
    run.expect_reason("NoLeader", &["only one election was started, in term 2", last]);
}

#[test]
fn a_server_without_a_view_is_not_said_to_lead_now_2a() {
    let mut run = Run::new();
    run.cluster.model = ClusterModel::new(3);
    run.says(1, S0, S1, true, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])));
    run.expect_reason("NoProgress", &["S0 was the last to act as a leader, in term 1"]);
}

#[test]
fn a_silent_leader_is_reported_2a() {
    let mut run = Run::new();
    run.shows(&view(S0, 1, &[]).leads());
    run.says(1, S0, S1, true, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])));
    assert_eq!(run.liveness.why_silent(S0, run.cluster.moment), None);
    run.cluster.moment += Duration::from_secs(1);
    let silent = run.liveness.why_silent(S0, run.cluster.moment);
    assert_eq!(silent.as_deref(), Some("it has sent no AppendEntries since 0.054s, not even heartbeats"));
    assert!(
        run.why().1.starts_with("S0 leads term 1\nit has sent no AppendEntries to S1 since 0.054s"),
        "{}",
        run.why().1
    );
    run.liveness.begin_life(S0);
    assert_eq!(run.liveness.why_silent(S0, run.cluster.moment), None, "it has restarted");
}

#[test]
fn an_applied_entry_that_the_service_did_not_receive_is_reported_2b() {
    let mut run = Run::new();
    run.shows(&view(S1, 1, &[1, 1]).commits(2).applied(2));
    let reason = |received: &[Index]| Liveness::find_skipped_entry(&run.cluster.model, &[S0, S1], received);
    assert!(reason(&[0, 2, 0]).is_none());
    let reason = reason(&[0, 1, 0]).expect("index 2 was skipped");
    assert_eq!(reason.rule, Some(Rule::AllServers1));
    assert!(reason.facts[0].ends_with("up to index 2, but its service received nothing after index 1"), "{reason:?}");
}

#[test]
fn elections_of_other_servers_do_not_hide_a_candidacy_2a() {
    let mut run = Run::new();
    run.campaigns(S0, 20);
    (1..=8).for_each(|term| run.campaigns(S1, term));
    run.campaigns(S0, 20);
    assert!(run.why().1.starts_with("servers started 9 elections, in terms 1 to 20"), "{}", run.why().1);
    let of_one =
        run.liveness.diagnose(&run.cluster.model, Duration::ZERO, run.cluster.moment, &[S0, S2]).facts.join("\n");
    assert!(of_one.starts_with("S0 started only one election, in term 20"), "{of_one}");
}

#[test]
fn a_custom_rpc_may_be_a_request_for_votes_2a() {
    let mut run = Run::new();
    run.cluster.model.other_calls.insert((S0, S1), Duration::ZERO);
    run.expect_reason("NoLeader", &["no server ever requested votes, except perhaps in pre-votes or custom RPCs"]);
}

#[test]
fn a_leader_outside_the_awaited_servers_is_not_denied_2b() {
    let mut run = Run::new();
    run.says(1, S0, S1, true, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])));
    run.shows(&view(S2, 2, &[]).leads());
    let text =
        run.liveness.diagnose(&run.cluster.model, Duration::ZERO, run.cluster.moment, &[S0, S1]).facts.join("\n");
    assert!(text.ends_with("for term 1"), "{text}");
}

#[test]
fn accepted_entries_are_counted_in_any_order_of_replies_2b() {
    let mut run = Run::new();
    run.shows(&view(S0, 1, &[1; 9]).leads());
    run.replicates(10, id(1, 2), &[1, 1], true);
    run.replicates(11, id(0, 0), &[1, 1], true);
    let text = run.why().1;
    assert!(text.contains("accepted 4 entries") && text.contains("with 5 remaining"), "{text}");
}

#[test]
fn a_leader_is_told_to_back_up_only_if_it_never_has_and_prev_is_missing_2b() {
    let text = |log: &[Term], prevs: [Index; 3]| {
        let mut run = Run::new();
        run.shows(&view(S0, 1, &[1; 9]).leads());
        run.shows(&view(S2, 1, log));
        (10..).zip(prevs).for_each(|(call, prev)| run.replicates(call, id(1, prev), &[1], false));
        run.why().1
    };
    assert!(text(&[], [8, 8, 8]).contains("must retry"));
    let has_prev = text(&[1; 8], [8, 8, 8]);
    assert!(has_prev.contains("each with") && !has_prev.contains("must retry"), "{has_prev}");
    let returns = text(&[], [8, 5, 8]);
    assert!(!returns.contains("each with") && !returns.contains("must retry"), "{returns}");
}
