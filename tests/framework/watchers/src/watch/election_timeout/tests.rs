//! Tests when an election counts as too early or too late.

use super::*;
use crate::watch::test_fixtures::{append, message_event, view_of};
use crate::watch::watcher::CheckResult;
use raft_interface::{AppendEntriesReply, EntryId, RequestVoteArgs, RequestVoteReply};

/// One action of server S0 in a test script. The first field, if any, is its time in milliseconds.
#[derive(Clone, Copy)]
enum Event {
    Starts(u64),
    Leads,
    /// S0 starts an election by sending a RequestVote. The fields are the time in milliseconds and the term.
    Begins(u64, Term),
    /// S0 publishes a view. The fields are the time, its term, and whether it is a candidate or a follower.
    Shows(u64, Term, bool),
    /// S0 publishes a view as a follower that has voted. The fields are the time, its term and its vote.
    Votes(u64, Term, u32),
    /// S0 restarts. The fields are the time, and the term and the vote that it reads from its disk.
    Restarts(u64, Term, u32),
    /// S0 publishes its state as a candidate without its own vote, as if it had kept that role on learning of a new
    /// term. The fields are the time in milliseconds and the term.
    Keeps(u64, Term),
    /// S0 receives a TimeoutNow request (leadership transfer), which allows it to start one election early.
    TimeoutNow,
    /// S0 resets its election timer as a follower, at this time in milliseconds.
    Waits(u64),
    /// S0 resets its election timer as a candidate. The fields are the time in milliseconds and its term.
    Moves(u64, Term),
    /// S0 receives a RequestVote reply that denies the vote. The fields are the time and the reply's term.
    Answer(u64, Term),
    /// S0 receives an AppendEntries and replies. The fields are the time, the request's term and the reply's term.
    Heard(u64, Term, Term),
    /// S0 receives an AppendEntries, and never replies. The fields are the time and the request's term.
    Unanswered(u64, Term),
    /// S0 receives a RequestVote from S2, and rejects it. The fields are the time and the request's term.
    Other(u64, Term),
    /// S0 answers a RequestVote from S1. The fields are the time, the request's term, and whether S0 grants it.
    Asked(u64, Term, bool),
}
use Event::{Answer, Asked, Begins, Heard, Keeps, Leads, Moves, Other, Restarts, Shows, Starts, Votes, Waits};
use testbed::check::Rule;

fn state(watcher: &mut ElectionTimeout) -> &mut ServerState {
    watcher.servers.or_default(ServerId(0))
}

fn judged(steps: &[Event]) -> CheckResult {
    let (mut watcher, model) = (ElectionTimeout::default(), ClusterModel::new(3));
    for (call, step) in (1..).zip(steps) {
        let at = |millis, event| MessageEvent { at: Duration::from_millis(millis), call, ..event };
        let asks = |term, candidate| RequestVoteArgs { term, candidate, last: EntryId::default() };
        match *step {
            Starts(millis) => watcher.begin_life(&model, ServerId(0), Duration::from_millis(millis)),
            Leads => state(&mut watcher).reasons.clear(),
            Event::TimeoutNow => super::Watcher::timeout_now(&mut watcher, ServerId(0)),
            Begins(millis, term) => {
                let args = asks(term, ServerId(0));
                watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::RequestVote(&args))))?;
            }
            Shows(millis, term, is_candidate) => {
                let role = if is_candidate { RoleName::Candidate } else { RoleName::Follower };
                let voted_for = is_candidate.then_some(ServerId(0));
                let view = View { term, role, voted_for, ..view_of(0) };
                state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
            }
            Votes(millis, term, voted_for) | Restarts(millis, term, voted_for) => {
                let view = View { term, voted_for: Some(ServerId(voted_for)), ..view_of(0) };
                if let Restarts(..) = *step {
                    watcher.begin_life(&model, ServerId(0), Duration::from_millis(millis));
                    watcher.observe(&model, &ViewDiff::default(), &view, Duration::from_millis(millis))?;
                }
                state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
            }
            Keeps(millis, term) => {
                let view = View { term, role: RoleName::Candidate, ..view_of(0) };
                state(&mut watcher).shows(&model, Duration::from_millis(millis), &view);
            }
            Waits(millis) => {
                let election_deadline = Some(Instant::now());
                let view = View { election_deadline, ..view_of(0) };
                state(&mut watcher).shows_deadline(Duration::from_millis(millis), &view);
            }
            Moves(millis, term) => {
                let (election_deadline, role) = (Some(Instant::now()), RoleName::Candidate);
                let view = View { term, role, election_deadline, ..view_of(0) };
                state(&mut watcher).shows_deadline(Duration::from_millis(millis), &view);
            }
            Answer(millis, term) => {
                let reply = RequestVoteReply { term, granted: false };
                watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::Vote(&reply))))?;
            }
            Heard(millis, asked, answered) => {
                let args = raft_interface::AppendEntriesArgs {
                    term: asked,
                    leader: ServerId(1),
                    prev: EntryId::default(),
                    entries: Vec::new(),
                    leader_commit: 0,
                };
                let reply = AppendEntriesReply { term: answered, ..Default::default() };
                watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::AppendEntries(&args))))?;
                watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::Appended(&reply))))?;
            }
            Event::Unanswered(millis, term) => {
                let args = append(term, ServerId(1), EntryId::default(), &[]);
                watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::AppendEntries(&args))))?;
            }
            Other(millis, term) => {
                let (args, reply) = (asks(term, ServerId(2)), RequestVoteReply { term, granted: false });
                watcher.hear(&model, &at(millis, message_event(2, 0, false, RaftMessage::RequestVote(&args))))?;
                watcher.hear(&model, &at(millis, message_event(0, 2, true, RaftMessage::Vote(&reply))))?;
            }
            Asked(millis, term, granted) => {
                let (args, reply) = (asks(term, ServerId(1)), RequestVoteReply { term, granted });
                watcher.hear(&model, &at(millis, message_event(1, 0, false, RaftMessage::RequestVote(&args))))?;
                watcher.hear(&model, &at(millis, message_event(0, 1, true, RaftMessage::Vote(&reply))))?;
            }
        }
    }
    Ok(())
}

#[test]
fn an_unanswered_heartbeat_may_reset_the_timer_2a() {
    let after_heartbeat_of =
        |term| judged(&[Starts(0), Asked(200, 2, true), Event::Unanswered(900, term), Begins(1300, 3)]);
    assert_eq!(after_heartbeat_of(2), Ok(()));
    assert_eq!(after_heartbeat_of(1).map_err(|finding| finding.code), Err(Code::ElectionTooLate));
}

#[test]
fn a_candidacy_that_a_crash_has_undone_may_come_again_2c() {
    let unsaved = [Starts(0), Shows(300, 2, true), Shows(310, 3, false), Restarts(320, 1, 1)];
    assert_eq!(judged(&[&unsaved[..], &[Begins(620, 2), Begins(950, 3)]].concat()), Ok(()));
}

#[test]
fn a_server_without_views_may_repeat_a_term_after_a_crash_2c() {
    judged(&[Starts(0), Begins(300, 1), Starts(310), Begins(700, 1), Begins(1100, 2)]).unwrap();
}

#[test]
fn a_server_may_become_a_candidate_after_an_election_timeout_2a() {
    judged(&[Starts(0), Begins(250, 1), Begins(750, 2)]).unwrap();
    judged(&[Starts(0), Heard(200, 1, 1), Begins(600, 2)]).unwrap();
    judged(&[Starts(0), Asked(200, 1, true), Begins(600, 2)]).unwrap();
    judged(&[Starts(0), Begins(300, 1), Begins(301, 1)]).unwrap(); // Two requests of the same election.
    judged(&[Starts(0), Begins(300, 1), Leads, Begins(900, 2)]).unwrap();
    judged(&[Starts(0), Heard(298, 1, 1), Begins(300, 2)]).unwrap(); // S0 had already timed out.
}

#[test]
fn a_repeated_vote_may_restart_the_timer_or_not_2a() {
    for elected in [460, 960] {
        judged(&[Starts(0), Asked(200, 1, true), Asked(400, 1, true), Begins(elected, 2)]).unwrap();
        // The same holds if the server rejects another candidate in between.
        let rejected = Other(300, 1);
        judged(&[Starts(0), Asked(200, 1, true), rejected, Asked(400, 1, true), Begins(elected, 2)]).unwrap();
    }
    // Granting a vote that was restored from disk counts as a repeat, even if it was never sent.
    judged(&[Starts(0), Restarts(100, 1, 1), Asked(200, 1, true), Begins(360, 2)]).unwrap();
    judged(&[Starts(0), Restarts(100, 1, 2), Asked(200, 2, true), Begins(360, 3)]).expect_err("it is a new vote");
    let too_early = "too early, 200 ms after it granted a vote";
    let broken = judged(&[Starts(0), Asked(200, 1, true), Asked(400, 2, true), Begins(600, 3)]).expect_err(too_early);
    assert!(broken.message().contains(too_early), "{}", broken.message());
}

#[test]
fn an_early_election_is_reported_with_the_time_since_the_last_heartbeat_2a() {
    let steps = [Starts(0), Heard(197, 1, 1), Heard(297, 1, 1), Begins(300, 2)];
    let broken = judged(&steps).expect_err("it has just heard from its leader");
    assert!(broken.message().contains("too early, 3 ms after it heard from its leader"), "{}", broken.message());
}

#[test]
fn a_timeout_now_allows_one_early_candidacy() {
    judged(&[Starts(0), Heard(200, 1, 1), Event::TimeoutNow, Begins(210, 2)]).unwrap();
    judged(&[Starts(0), Event::TimeoutNow, Begins(100, 1), Begins(200, 2)]).expect_err("the second is too early");
}

#[test]
fn a_role_that_is_kept_in_a_new_term_is_no_new_candidacy_2a() {
    judged(&[Starts(0), Shows(300, 1, true), Keeps(500, 7), Begins(620, 8)]).unwrap();
}

/// Shows that a candidacy counts as a timer reset even if the server learns of a higher term before it sends any
/// request.
#[test]
fn a_candidacy_without_messages_restarts_the_timer_2a() {
    judged(&[Starts(0), Answer(300, 7), Begins(750, 8)]).unwrap(); // A server without views.
    judged(&[Starts(0), Shows(300, 1, true), Shows(301, 7, false), Begins(750, 8)]).unwrap();
    // The server votes for itself, but would publish the candidate role only after saving that vote.
    judged(&[Starts(0), Votes(300, 1, 0), Shows(301, 7, false), Begins(750, 8)]).unwrap();
    judged(&[Starts(0), Votes(300, 1, 0), Heard(400, 1, 1), Shows(420, 7, false), Begins(850, 8)]).unwrap();
    // The server's requests are sent when it is no longer a candidate.
    judged(&[Starts(0), Shows(300, 1, true), Shows(301, 7, false), Begins(340, 1), Begins(750, 8)]).unwrap();
    for (steps, why) in [
        (&[Starts(0), Answer(100, 7), Begins(650, 8)][..], "too late, 650 ms after it started"),
        (&[Starts(0), Shows(300, 0, false), Answer(300, 7), Begins(750, 8)], "too late, 750 ms after it started"),
    ] {
        let broken = judged(steps).expect_err(why);
        assert!(broken.message().contains(why), "{}", broken.message());
    }
}

/// Shows that when a needless timer reset delays an election, the report gives the time of that reset.
#[test]
fn a_timer_that_is_set_for_no_reason_is_reported_2a() {
    let steps = [Starts(0), Waits(0), Heard(100, 1, 1), Waits(100), Begins(700, 2)];
    let broken = judged(&steps).expect_err("600 ms are too many");
    assert!(broken.message().ends_with("250 to 500 ms)"), "{}", broken.message());
    assert_eq!(broken.moments, []);
    let steps = [Starts(0), Waits(0), Heard(100, 1, 1), Waits(100), Waits(300), Begins(700, 2)];
    let broken = judged(&steps).expect_err("600 ms are too many");
    let again = "250 to 500 ms); it reset its timer at 0.300s without a valid reason";
    assert!(broken.message().ends_with(again), "{}", broken.message());
    assert_eq!(broken.moments, [Duration::from_millis(300)]);
}

#[test]
fn a_reset_after_the_candidacy_is_not_blamed_for_its_delay_2a() {
    let steps = [Starts(0), Waits(0), Waits(300), Moves(700, 1), Waits(701), Begins(702, 1)];
    let broken = judged(&steps).expect_err("700 ms are too many");
    assert_eq!(broken.moments, [Duration::from_millis(300)]);
}

#[test]
fn a_candidate_that_moves_its_timer_is_reported_2a() {
    let steps = [Starts(0), Waits(0), Shows(300, 1, true), Begins(300, 1), Moves(500, 1), Begins(900, 2)];
    let broken = judged(&steps).expect_err("600 ms are too many");
    assert!(broken.message().ends_with("it reset its timer at 0.500s without a valid reason"), "{}", broken.message());
}

#[test]
fn an_election_too_early_or_too_late_is_reported_with_the_reason_2a() {
    let rows: [(&[Event], &str); 7] = [
        (&[Starts(0), Begins(200, 1)], "too early, 200 ms after it started"),
        (&[Starts(0), Begins(600, 1)], "too late, 600 ms after it started"),
        (&[Starts(0), Begins(300, 1), Begins(400, 2)], "too early, 100 ms after it became a candidate"),
        // A request from the current leader resets the timer even if it is rejected.
        (&[Starts(0), Heard(200, 1, 1), Begins(300, 2)], "too early, 100 ms after it heard from its leader"),
        (&[Starts(0), Asked(200, 1, true), Begins(300, 2)], "too early, 100 ms after it granted a vote"),
        // Neither denying a vote nor hearing from the leader of an earlier term is a reason to wait longer.
        (&[Starts(0), Shows(0, 0, false), Asked(400, 1, false), Begins(700, 2)], "too late, 700 ms after it started"),
        (&[Starts(0), Shows(0, 0, false), Heard(400, 1, 2), Begins(700, 3)], "too late, 700 ms after it started"),
    ];
    for (steps, why) in rows {
        let broken = judged(steps).expect_err(why);
        assert_eq!(broken.rule, Some(Rule::Followers2));
        assert!(broken.message().contains(why), "{}", broken.message());
    }
}

#[test]
fn a_late_election_names_the_rejected_leader_only_if_the_time_fits_2a() {
    let message = |rejected| {
        let steps = [Starts(0), Shows(0, 0, false), Heard(rejected, 1, 2), Begins(700, 3)];
        judged(&steps).expect_err("700 ms are too many").message()
    };
    assert!(message(400).contains("it rejected a leader from an earlier term at 0.400s"), "{}", message(400));
    assert!(!message(600).contains("rejected"), "{}", message(600));
}

#[test]
fn a_late_election_names_all_events_that_fit_or_none_2a() {
    let message = |others: &[Event]| {
        let steps = [&[Starts(0), Heard(50, 2, 2), Heard(300, 1, 2)], others, &[Begins(750, 3)]].concat();
        judged(&steps).expect_err("700 ms are too many").message()
    };
    let all = message(&[Other(350, 2), Answer(400, 2), Other(600, 2)]);
    let fitting = "when it rejected a leader from an earlier term at 0.300s, or denied a vote at 0.350s, or \
         received a reply at 0.400s, which";
    assert!(all.contains(fitting), "{all}");
    let too_many = message(&[Other(350, 2), Other(360, 2), Other(370, 2)]);
    assert!(!too_many.contains("guess"), "{too_many}");
}

#[test]
fn a_denied_vote_one_timeout_before_a_late_election_is_suspected_2a() {
    let finding = judged(&[Starts(0), Heard(50, 2, 2), Other(350, 2), Other(700, 2), Begins(750, 3)]).unwrap_err();
    assert!(finding.message().contains("when it denied a vote at 0.350s, which"), "{}", finding.message());
    assert_eq!(finding.moments, [Duration::from_millis(350)]);
}

#[test]
fn an_event_more_than_a_timeout_before_a_late_election_is_not_suspected_2a() {
    let steps = [Starts(0), Heard(50, 2, 2), Heard(300, 1, 2), Begins(2000, 3)];
    let message = judged(&steps).expect_err("1950 ms are too many").message();
    assert!(!message.contains("guess"), "{message}");
}

#[test]
fn an_early_election_cites_the_event_that_it_is_measured_from_2a() {
    let rows: [(&[Event], u64); 4] = [
        (&[Starts(10), Begins(200, 1)], 10),
        (&[Starts(0), Begins(300, 1), Begins(400, 2)], 300),
        (&[Starts(0), Asked(200, 1, true), Begins(300, 2)], 200),
        (&[Starts(0), Heard(197, 1, 1), Heard(297, 1, 1), Begins(300, 2)], 297),
    ];
    for (steps, cited) in rows {
        assert_eq!(judged(steps).expect_err("it is early").moments, [Duration::from_millis(cited)]);
    }
}
