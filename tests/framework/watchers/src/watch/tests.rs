//! Tests all the watchers together, covering which findings are only warnings and whether the checks remain correct
//! after a warning.

mod stale_views;
mod without_views;

use std::sync::Arc;

use labsim::node::Node;
use labsim::rand::Stream;
use labsim::{Config, simulate};
use raft_config::Configuration;
use raft_interface::{RequestVoteReply, RoleName, ServerId, Settings, View};

use super::test_fixtures::{S0, S1, S2, ViewExt, append, id, install, installed, request_vote, view, vote, yes};
use super::watcher::CheckResult;
use super::*;
use testbed::check::{Class, Code, Finding, Harm};

/// A test fixture that feeds scripted states and messages of three servers to all watchers. Time advances only through
/// [`Play::pass`].
struct Play {
    watchers: Watchers,
    log: FindingLog,
    calls: u64,
}

/// Runs the test script `steps` against all watchers. Returns the codes of the warnings, and the code of the finding
/// that ended the script, if any.
fn play(steps: impl FnOnce(&mut Play) -> CheckResult + Send + 'static) -> (Vec<Code>, Option<Code>) {
    let (warnings, end) = findings(Strictness::Lenient, steps);
    (warnings.iter().map(|warning| warning.code).collect(), end.map(|end| end.code))
}

fn findings(
    strictness: Strictness,
    steps: impl FnOnce(&mut Play) -> CheckResult + Send + 'static,
) -> (Vec<Finding>, Option<Box<Finding>>) {
    let outcome = simulate(Config::seed(0), move || {
        let log = FindingLog::new(strictness);
        log.install();
        let watchers = Watchers::new(3, Some(Duration::ZERO), Settings { batch_entries: 4 }, Arc::default());
        let mut play = Play { watchers: watchers.without_disks(), log, calls: 0 };
        for server in [S0, S1, S2] {
            play.watchers.begin_life(Duration::ZERO, server);
            play.show(view(server, 0, &[])).unwrap();
        }
        let end = steps(&mut play).err();
        (play.log.warnings(), end)
    });
    outcome.result.unwrap()
}

impl Play {
    fn pass(&self, millis: u64) {
        labsim::thread::sleep(Duration::from_millis(millis));
    }

    /// Publishes `view`, which has the server's whole log, and lets all watchers judge it.
    fn show(&mut self, view: View) -> CheckResult {
        let view = test_fixtures::with_changes_only(self.watchers.model.server(view.server), &view);
        self.watchers.judge_view(labsim::elapsed(), &view)
    }

    fn travel(&mut self, call: u64, from: ServerId, to: ServerId, payload: RaftMessage<'_>) -> CheckResult {
        let event = |leaves| MessageEvent { at: labsim::elapsed(), call, from, to, leaves, payload, own: &() };
        self.watchers.judge_message(&event(true))?;
        self.watchers.judge_message(&event(false))
    }

    /// Simulates a whole RPC: `from` sends `request`, and the receiver publishes `then` and sends `reply`.
    fn call(&mut self, from: ServerId, request: RaftMessage<'_>, then: View, reply: RaftMessage<'_>) -> CheckResult {
        self.calls += 1;
        let to = then.server;
        self.travel(self.calls, from, to, request)?;
        self.show(then)?;
        self.travel(self.calls, to, from, reply)
    }

    /// Makes S0 win term 1 with the vote of S1, which sends `reply`.
    fn elect(&mut self, reply: RequestVoteReply) -> CheckResult {
        self.pass(300);
        self.show(candidate(S0, 1))?;
        self.call(
            S0,
            RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0))),
            view(S1, 1, &[]).votes_for(S0),
            RaftMessage::Vote(&reply),
        )?;
        self.show(leader(&[]))
    }

    /// Makes S0 the leader of term 1, and has it replicate two entries to S1 and commit them.
    fn replicate(&mut self) -> CheckResult {
        self.elect(vote(1))?;
        self.show(leader(&[1, 1]))?;
        let request = append(1, S0, id(0, 0), &[1, 1]);
        self.call(
            S0,
            RaftMessage::AppendEntries(&request),
            view(S1, 1, &[1, 1]).votes_for(S0),
            RaftMessage::Appended(&yes(1)),
        )?;
        self.show(leader(&[1, 1]).believes(&[(S1, 2), (S2, 0)]).commits(2))
    }
}

fn candidate(server: ServerId, term: u64) -> View {
    View { role: RoleName::Candidate, ..view(server, term, &[]).votes_for(server) }
}

fn leader(log: &[u64]) -> View {
    view(S0, 1, log).votes_for(S0).leads()
}

#[test]
fn a_falling_match_index_is_a_warning_and_hides_no_violation() {
    let falls = |other| {
        play(move |play| {
            play.replicate()?;
            play.show(leader(&[1, 1, 1]).believes(&[(S1, 1), (S2, other)]).commits(2))
        })
    };
    assert_eq!(falls(0), (vec![Code::MatchIndexFalls], None));
    assert_eq!(falls(2), (vec![Code::CommittedEntriesCounted], None), "it claims only what is committed");
    assert_eq!(falls(3).1, Some(Code::MatchIndexTooHigh));
}

#[test]
fn a_falling_term_breaks_safety_and_a_falling_commit_index_does_not() {
    let then = |last: View| {
        play(move |play| {
            play.replicate()?;
            play.show(view(S1, 1, &[1, 1]).votes_for(S0).commits(2).applied(2))?;
            play.show(view(S1, 1, &[1, 1]).votes_for(S0).commits(1).applied(2))?;
            play.show(last)
        })
    };
    let same = view(S1, 1, &[1, 1]).votes_for(S0).commits(2);
    assert_eq!(then(same.clone().applied(2)), (vec![Code::CommitIndexFalls], None));
    assert_eq!(then(same.clone().applied(1)).1, Some(Code::AppliedIndexFalls));
    assert_eq!(then(same.applied(2).in_term(0)).1, Some(Code::TermFalls));
    assert_eq!((Code::TermFalls.class(), Code::TermFalls.rule()), (Class::Safety, Code::MatchIndexFalls.rule()));
}

#[test]
fn a_strict_run_ends_at_the_warnings_that_it_denies() {
    for (strictness, end) in [
        (Strictness::Strict, Some(Code::ReplyTermStale)),
        (Strictness::Only(Code::ReplyTermStale), Some(Code::ReplyTermStale)),
        (Strictness::Only(Code::Thrift), None),
    ] {
        let (_, found) = findings(strictness, |play| play.elect(vote(0)));
        assert_eq!(found.map(|finding| finding.code), end, "{strictness:?}");
    }
}

#[test]
fn a_run_until_harm_survives_impossible_states_and_ends_at_two_leaders() {
    let (violations, end) = findings(Strictness::UntilHarm, |play| {
        play.replicate()?;
        play.show(view(S1, 1, &[1, 1]).votes_for(S0).commits(u64::MAX))?;
        play.show(view(S1, 0, &[]))?;
        play.show(view(S2, 1, &[]).votes_for(S2).leads())?;
        play.pass(1);
        play.travel(7, S2, S1, RaftMessage::AppendEntries(&append(1, S2, id(0, 0), &[])))
    });
    assert_eq!(violations[0].code, Code::CommitPastLog);
    assert!(violations.iter().all(|later| later.code != Code::TermFalls), "{violations:?}");
    let certain = violations.iter().filter(|violation| !violation.rests_on_view);
    assert_eq!(Vec::from_iter(certain.map(|violation| violation.code)), [Code::TooFewVotes]);
    let end = end.expect("the second leader has sent a message");
    assert_eq!((Harm::of(&end), end.at.as_millis()), (Some(Harm::TwoLeaders), 301));
}

#[test]
fn two_leaders_in_views_alone_are_no_harm() {
    let (violations, end) = findings(Strictness::UntilHarm, |play| {
        play.replicate()?;
        play.show(view(S2, 1, &[]).votes_for(S2).leads())?;
        play.travel(7, S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(1, 2), &[])))
    });
    assert_eq!((violations[0].code, violations[0].rests_on_view, end), (Code::TwoLeaders, true, None));
}

#[test]
fn a_late_request_for_votes_after_a_spare_vote_is_a_warning() {
    let found = play(|play| {
        play.elect(vote(1))?;
        play.show(candidate(S2, 1))?;
        let heartbeat = append(1, S0, id(0, 0), &[]);
        play.call(S0, RaftMessage::AppendEntries(&heartbeat), view(S2, 1, &[]), RaftMessage::Appended(&yes(1)))?;
        let of_leader = request_vote(1, S0, id(0, 0));
        play.call(
            S0,
            RaftMessage::RequestVote(&of_leader),
            view(S2, 1, &[]).votes_for(S0),
            RaftMessage::Vote(&vote(1)),
        )?;
        play.travel(7, S2, S1, RaftMessage::RequestVote(&request_vote(1, S2, id(0, 0))))
    });
    assert_eq!(found, (vec![Code::SpareVoteChanged], None));
}

#[test]
fn a_followers_request_for_votes_is_a_warning_and_no_vote_for_itself() {
    let found = play(|play| {
        play.elect(vote(1))?;
        play.travel(7, S1, S2, RaftMessage::RequestVote(&request_vote(1, S1, id(0, 0))))
    });
    assert_eq!(found, (vec![Code::VoteRequestOfFollower], None));
}

#[test]
fn a_view_before_the_restore_is_not_taken_for_the_disk() {
    let restarts = |is_restored: bool| {
        play(move |play| {
            play.watchers.model.is_volatile = false;
            play.watchers.written(S1, false);
            play.watchers.model.synced(S1);
            play.show(view(S1, 1, &[]))?;
            let rejection = RequestVoteReply { term: 1, granted: false };
            play.travel(7, S1, S0, RaftMessage::Vote(&rejection))?;
            play.watchers.crashes(S1);
            play.watchers.begin_life(labsim::elapsed(), S1);
            play.watchers.begin_construction(S1, true);
            play.show(view(S1, 0, &[]))?;
            play.watchers.end_construction(S1)?;
            play.show(view(S1, u64::from(is_restored), &[]))?;
            play.watchers.end_startup(S1)
        })
    };
    assert_eq!((restarts(true).1, restarts(false).1), (None, Some(Code::TermForgotten)));
}

#[test]
fn a_vote_with_a_stale_term_is_named_and_is_a_reason_to_wait() {
    let (warnings, end) = findings(Strictness::Lenient, |play| {
        play.elect(vote(0))?;
        [S0, S2].into_iter().for_each(|server| play.watchers.crashes(server));
        play.pass(450);
        play.show(candidate(S1, 2))?;
        play.travel(9, S1, S2, RaftMessage::RequestVote(&request_vote(2, S1, id(0, 0))))
    });
    let headlines: Vec<_> = warnings.iter().map(Finding::headline).collect();
    assert_eq!(
        (headlines, end),
        (vec!["S1 replied to a RequestVote from S0 with term 0, but it had already seen term 1".to_owned()], None)
    );
}

#[test]
fn a_step_down_with_the_old_vote_is_no_candidacy() {
    let found = play(|play| {
        [S1, S2].into_iter().for_each(|server| play.watchers.crashes(server));
        play.pass(300);
        play.show(candidate(S0, 1))?;
        play.travel(1, S0, S1, RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0))))?;
        play.pass(200);
        play.travel(1, S1, S0, RaftMessage::Vote(&RequestVoteReply { term: 2, granted: false }))?;
        play.show(view(S0, 2, &[]).votes_for(S0))?;
        play.pass(100);
        play.show(candidate(S0, 3))?;
        play.travel(2, S0, S1, RaftMessage::RequestVote(&request_vote(3, S0, id(0, 0))))
    });
    assert_eq!(found, (vec![], None));
}

#[test]
fn a_role_that_is_shown_before_its_term_is_named_as_that() {
    let found = play(|play| {
        play.elect(vote(1))?;
        [S0, S1, S2].into_iter().for_each(|server| play.watchers.crashes(server));
        play.watchers.begin_life(labsim::elapsed(), S0);
        play.show(view(S0, 1, &[]).votes_for(S0))?;
        play.pass(300);
        play.show(candidate(S0, 1))?;
        play.show(candidate(S0, 2))
    });
    assert_eq!(found, (vec![Code::CandidateInOldTerm], None));
}

#[test]
fn a_vote_request_without_a_candidacy_is_named_and_is_no_vote() {
    let found = play(|play| {
        play.pass(300);
        for asks in [S0, S2] {
            play.call(
                asks,
                RaftMessage::RequestVote(&request_vote(1, asks, id(0, 0))),
                view(S1, 0, &[]),
                RaftMessage::Vote(&vote(0)),
            )?;
        }
        play.show(candidate(S0, 1))?;
        play.show(leader(&[]))
    });
    assert_eq!(found, (vec![Code::VoteRequestWithoutCandidacy], Some(Code::TooFewVotes)));
}

#[test]
fn the_votes_of_a_candidate_that_publishes_after_it_has_asked_count() {
    let asks_first = |has_saved: bool| {
        play(move |play| {
            play.pass(300);
            if has_saved {
                play.watchers.written(S0, false);
                play.watchers.judge_sync(labsim::elapsed(), S0)?;
            }
            let request = request_vote(1, S0, id(0, 0));
            play.call(
                S0,
                RaftMessage::RequestVote(&request),
                view(S1, 1, &[]).votes_for(S0),
                RaftMessage::Vote(&vote(1)),
            )?;
            play.show(candidate(S0, 1))?;
            play.show(leader(&[]))
        })
    };
    assert_eq!(asks_first(true), (vec![], None));
    assert_eq!(asks_first(false), (vec![Code::VoteRequestWithoutCandidacy], None));
}

#[test]
fn a_vote_may_be_forgotten_only_if_its_candidate_has_lost() {
    let then = |has_leader: bool, last: View| {
        play(move |play| {
            play.elect(vote(1))?;
            play.show(candidate(S2, 1))?;
            if has_leader {
                play.travel(7, S0, S2, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])))?;
            }
            play.show(last)
        })
        .1
    };
    let (cleared, for_the_leader) = (view(S2, 1, &[]), view(S2, 1, &[]).votes_for(S0));
    assert_eq!((then(true, cleared.clone()), then(true, for_the_leader.clone())), (None, None));
    assert_eq!(
        (then(false, cleared), then(false, for_the_leader)),
        (Some(Code::VoteTakenBack), Some(Code::SecondVote))
    );
    assert_eq!(then(true, view(S1, 1, &[])), Some(Code::VoteTakenBack), "the leader needs this vote");
    assert_eq!(then(true, view(S1, 1, &[]).votes_for(S2)), Some(Code::SecondVote));
}

#[test]
fn a_pre_vote_that_leaves_late_is_no_vote_either() {
    let late = |has_sent_one: bool, sender: View| {
        play(move |play| {
            play.pass(300);
            let request = request_vote(1, S0, id(0, 0));
            if has_sent_one {
                play.call(S0, RaftMessage::RequestVote(&request), view(S2, 0, &[]), RaftMessage::Vote(&vote(0)))?;
            }
            play.show(sender)?;
            play.call(S0, RaftMessage::RequestVote(&request), view(S1, 0, &[]), RaftMessage::Vote(&vote(0)))
        })
    };
    let warned = (vec![Code::VoteRequestWithoutCandidacy], None);
    assert_eq!(late(true, candidate(S0, 1)), warned);
    assert_eq!(late(true, view(S0, 1, &[])), warned);
    assert_eq!(late(false, candidate(S0, 1)).1, Some(Code::AppendAcceptedInLowerTerm));
    assert_eq!(late(false, view(S0, 1, &[])).0, [Code::VoteRequestOfFollower]);
}

#[test]
fn an_earlier_or_later_vote_for_the_same_server_does_not_make_a_pre_vote_real() {
    use super::pre_vote_detection::{MessageKind, PreVotes};

    for term_of_vote in [1, 2] {
        let (_, failure) = play(move |play| {
            play.elect(vote(1))?;
            let mut pre_votes = PreVotes::default();
            let mut assert_pre_vote = |model: &mut ClusterModel, from, to, payload: RaftMessage<'_>| {
                let event = MessageEvent { at: labsim::elapsed(), call: 9, from, to, leaves: true, payload, own: &() };
                let kind = pre_votes.classify(model, &event);
                std::assert_matches!(kind, MessageKind::PreVote(_), "the message from {from} is {kind:?}");
            };
            let request = request_vote(2, S0, id(0, 0));
            assert_pre_vote(&mut play.watchers.model, S0, S1, RaftMessage::RequestVote(&request));
            if term_of_vote == 2 {
                play.pass(300);
                play.show(view(S0, 1, &[]).votes_for(S0))?;
                play.show(candidate(S0, 2))?;
                let voter = view(S1, 2, &[]).votes_for(S0);
                play.call(S0, RaftMessage::RequestVote(&request), voter, RaftMessage::Vote(&vote(2)))?;
            }
            assert_pre_vote(&mut play.watchers.model, S1, S0, RaftMessage::Vote(&vote(1)));
            Ok(())
        });
        assert_eq!(failure, None);
    }
}

#[test]
fn nobody_has_to_adopt_the_term_of_a_pre_vote_that_only_its_reply_reveals() {
    let found = play(|play| {
        play.pass(900);
        let request = request_vote(2, S0, id(0, 0));
        play.call(S0, RaftMessage::RequestVote(&request), view(S2, 0, &[]), RaftMessage::Vote(&vote(0)))?;
        play.show(candidate(S0, 2))?;
        play.call(S0, RaftMessage::RequestVote(&request), view(S1, 0, &[]), RaftMessage::Vote(&vote(0)))?;
        play.pass(300);
        play.show(candidate(S1, 1))?;
        play.travel(90, S1, S2, RaftMessage::RequestVote(&request_vote(1, S1, id(0, 0))))
    });
    assert!(!found.0.contains(&Code::HigherTermNotAdopted) && found.1.is_none(), "{found:?}");
}

#[test]
fn the_end_of_a_critical_section_tells_what_its_vote_request_was() {
    let ends_with = |end: View, is_volatile| {
        play(move |play| {
            play.watchers.model.is_volatile = is_volatile;
            play.pass(300);
            let request = request_vote(1, S0, id(0, 0));
            let event = MessageEvent {
                at: labsim::elapsed(),
                ..test_fixtures::message_event(0, 1, true, RaftMessage::RequestVote(&request))
            };
            let (node, lock) = (Node::new("S0"), labsim::sync::Mutex::observed((), |_, _| {}));
            let (taken, is_taken) = labsim::channel::unbounded();
            let (release, is_released) = labsim::channel::unbounded();
            let holder = node.spawn("holder", move || {
                let _section = lock.lock();
                taken.send(()).unwrap();
                is_released.recv().unwrap()
            });
            is_taken.recv().unwrap();
            play.pass(1);
            let left = play.watchers.judge_message(&event);
            release.send(()).unwrap();
            let () = holder.join().unwrap();
            left.and_then(|()| play.show(end))
        })
    };
    assert_eq!(ends_with(view(S0, 0, &[]), false), (vec![Code::VoteRequestWithoutCandidacy], None));
    assert_eq!(ends_with(candidate(S0, 1), true), (vec![], None));
    assert_eq!(ends_with(candidate(S0, 1), false), (vec![], Some(Code::TermNotSaved)));
}

#[test]
fn a_pre_vote_of_its_own_kind_puts_off_the_election_after_a_restart_as_a_candidate() {
    let found = play(|play| {
        [S0, S1, S2].into_iter().for_each(|server| play.watchers.crashes(server));
        play.watchers.begin_life(labsim::elapsed(), S0);
        play.show(view(S0, 1, &[]).votes_for(S0))?;
        for _ in 0..3 {
            play.pass(300);
            play.watchers.note_other_call(S0);
        }
        play.show(candidate(S0, 2))?;
        play.travel(1, S0, S1, RaftMessage::RequestVote(&request_vote(2, S0, id(0, 0))))
    });
    assert_eq!(found, (vec![], None));
}

#[test]
fn a_warning_about_an_applier_waits_until_its_line_is_known() {
    let after = |applied| {
        play(move |play| {
            play.replicate()?;
            let warning = Finding::of(Code::SnapshotNotDelivered, S0, labsim::elapsed()).by_omission();
            play.watchers.warn_of_applier(S0, warning)?;
            drop(labsim::sync::Mutex::observed((), |_, _| {}).lock()); // The applier's critical section.
            play.show(leader(&[1, 1, 1]).believes(&[(S1, 2), (S2, 0)]).commits(2).applied(applied))
        })
    };
    assert_eq!(after(0), (vec![], None));
    assert_eq!(after(1), (vec![Code::SnapshotNotDelivered], None));
}

#[test]
fn a_vote_is_a_reason_to_wait_also_if_its_reply_leaves_in_a_later_term() {
    let found = play(|play| {
        play.watchers.crashes(S2);
        play.pass(300);
        play.show(candidate(S0, 1))?;
        play.travel(1, S0, S1, RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0))))?;
        play.show(view(S1, 1, &[]).votes_for(S0))?;
        play.show(view(S1, 2, &[]))?;
        play.travel(1, S1, S0, RaftMessage::Vote(&vote(2)))?;
        play.watchers.crashes(S0);
        play.pass(450);
        play.show(candidate(S1, 3))?;
        play.travel(2, S1, S0, RaftMessage::RequestVote(&request_vote(3, S1, id(0, 0))))
    });
    assert_eq!(found, (vec![], None));
}

#[test]
fn an_applier_is_not_late_while_its_service_makes_snapshots() {
    let is_late = |base| {
        let (warnings, end) = play(move |play| {
            play.replicate()?;
            let waiting = view(S1, 1, &[1, 1]).votes_for(S0).commits(2).applied(1);
            play.show(waiting.clone())?;
            play.pass(1100);
            play.show(waiting.with_snapshot(base))
        });
        assert_eq!(end, None);
        warnings.contains(&Code::ApplyLate)
    };
    assert_eq!([is_late(id(0, 0)), is_late(id(1, 1))], [true, false]);
}

#[test]
fn a_late_election_without_a_deadline_leads_back_to_the_step_down() {
    let (warnings, _) = findings(Strictness::Lenient, |play| {
        [S1, S2].into_iter().for_each(|server| play.watchers.crashes(server));
        play.pass(200);
        play.show(view(S0, 1, &[]))?;
        play.pass(450);
        play.show(candidate(S0, 2))?;
        play.travel(1, S0, S1, RaftMessage::RequestVote(&request_vote(2, S0, id(0, 0))))
    });
    let late = warnings.iter().find(|warning| warning.code == Code::ElectionTooLate).expect("it is late");
    assert!(late.guess.as_ref().is_some_and(|guess| guess.contains("it adopted a higher term at 0.200s")), "{late:?}");
}

#[test]
fn a_snapshot_may_be_declined_or_deferred_if_the_leader_does_not_count_it() {
    let with_match = |matched| {
        play(move |play| {
            play.replicate()?;
            let leads =
                |matched| leader(&[1, 1]).believes(&[(S1, 2), (S2, matched)]).commits(2).with_snapshot(id(1, 2));
            play.show(leads(0))?;
            play.call(
                S0,
                RaftMessage::InstallSnapshot(&install(1, S0, id(1, 2))),
                view(S2, 1, &[]),
                RaftMessage::Installed(&installed(1)),
            )?;
            play.show(leads(matched))?;
            play.show(view(S2, 1, &[1, 1]).commits(2).with_snapshot(id(1, 2)))
        })
    };
    assert_eq!(with_match(0), (vec![], None));
    assert_eq!(with_match(2), (vec![Code::UnstoredSnapshotCounted], None));
    assert_eq!(with_match(3).1, Some(Code::MatchIndexTooHigh));
}

#[test]
fn a_server_that_waits_under_its_lock_may_adopt_a_term_late() {
    for (has_waited, expected) in [(false, Code::HigherTermNotAdopted), (true, Code::WaitUnderLock)] {
        let found = play(move |play| {
            if has_waited {
                play.log.admit(Finding::new(Code::WaitUnderLock))?;
            }
            play.pass(300);
            play.show(candidate(S0, 1))?;
            let heartbeat = append(2, S1, id(0, 0), &[]);
            let payload = RaftMessage::AppendEntries(&heartbeat);
            let at = labsim::elapsed();
            play.watchers.judge_message(&MessageEvent {
                at,
                call: 1,
                from: S1,
                to: S0,
                leaves: false,
                payload,
                own: &(),
            })?;
            play.pass(150);
            play.travel(2, S0, S2, RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0))))
        });
        assert_eq!(found, (vec![expected], None));
    }
}

#[test]
fn a_long_batch_is_a_warning_and_a_full_one_with_new_entries_is_counted() {
    let found = play(|play| {
        play.elect(vote(1))?;
        play.show(leader(&[1; 9]))?;
        for (prev, count, has) in [(0, 4, 4), (0, 4, 4), (4, 5, 9)] {
            let request = append(1, S0, id(u64::from(prev > 0), prev), &vec![1; count]);
            play.call(
                S0,
                RaftMessage::AppendEntries(&request),
                view(S1, 1, &vec![1; has]).votes_for(S0),
                RaftMessage::Appended(&yes(1)),
            )?;
        }
        assert_eq!(play.watchers.full_batches(), [0, 1, 0]);
        Ok(())
    });
    assert_eq!(found, (vec![Code::BatchTooLong], None));
}

#[test]
fn a_lost_request_that_is_not_sent_again_is_named() {
    let (warnings, _) = findings(Strictness::Lenient, |play| {
        play.replicate()?;
        play.watchers.crashes(S2);
        play.show(leader(&[1, 1, 1]).believes(&[(S1, 2), (S2, 0)]).commits(2))?;
        let lost = append(1, S0, id(1, 2), &[1]);
        let (at, payload) = (labsim::elapsed(), RaftMessage::AppendEntries(&lost));
        play.watchers.judge_message(&MessageEvent {
            at,
            call: 500,
            from: S0,
            to: S1,
            leaves: true,
            payload,
            own: &(),
        })?;
        let again = append(1, S0, id(1, 1), &[1]);
        play.call(
            S0,
            RaftMessage::AppendEntries(&again),
            view(S1, 1, &[1, 1]).votes_for(S0),
            RaftMessage::Appended(&yes(1)),
        )?;
        for _ in 0..90 {
            play.pass(100);
            let heartbeat = append(1, S0, id(1, 2), &[]);
            play.call(
                S0,
                RaftMessage::AppendEntries(&heartbeat),
                view(S1, 1, &[1, 1]).votes_for(S0),
                RaftMessage::Appended(&yes(1)),
            )?;
        }
        play.pass(10);
        play.show(leader(&[1; 4]).believes(&[(S1, 2), (S2, 0)]).commits(2))?;
        play.pass(60);
        play.show(leader(&[1; 4]).believes(&[(S1, 2), (S2, 0)]).commits(2))
    });
    let lost = warnings.iter().find(|warning| warning.code == Code::LostRequestNotResent).expect("it is named");
    assert_eq!((lost.peer, lost.index, lost.since.map(millis)), (Some(1), Some(3), Some(300)));
}

#[test]
fn a_snapshot_has_the_configuration_of_its_last_entry() {
    let reads = |members: usize| {
        play(move |play| {
            let later = Configuration::CatchingUp { old: servers_of(0..3), new: servers_of(0..2) };
            play.watchers.offers(&later.to_command());
            play.replicate()?;
            play.watchers.model.note_base(S1, 2, &Configuration::Stable(servers_of(0..members)));
            play.show(view(S1, 1, &[1, 1]).votes_for(S0).commits(2).with_snapshot(id(1, 2)))
        })
    };
    assert_eq!((reads(3).1, reads(2).1), (None, Some(Code::SnapshotHasOtherConfiguration)));
}

/// The voter's view shows a term that is too low, which makes a real election look like a pre-vote.
#[test]
fn a_vote_that_the_views_take_for_a_pre_vote_still_counts_for_the_witness() {
    let (violations, end) = findings(Strictness::UntilHarm, |play| {
        play.watchers.model.has_pre_votes = true;
        play.show(view(S0, 1, &[]))?;
        let request = request_vote(1, S0, id(0, 0));
        play.call(S0, RaftMessage::RequestVote(&request), view(S1, 0, &[]), RaftMessage::Vote(&vote(1)))?;
        play.travel(7, S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[])))
    });
    let is_certain = |finding: &&Finding| finding.class() == Class::Safety && !finding.rests_on_view;
    assert_eq!((violations.iter().find(is_certain), end), (None, None));
}

/// A bug in a view must be reported to the student, so no view may cause the test framework to panic.
#[test]
fn no_view_makes_the_watchers_panic() {
    for seed in 0..400 {
        let strictness = if seed % 4 == 0 { Strictness::Lenient } else { Strictness::UntilHarm };
        findings(strictness, move |play| {
            let mut draws = Stream::new(seed, "views", 0, 0);
            play.replicate()?;
            for call in 100..130 {
                let server = ServerId(draws.below(3) as u32);
                play.watchers.judge_published(labsim::elapsed(), Some(server), &any_view(&mut draws, server))?;
                let request = append(1, S0, id(1, 2), &[1]);
                play.travel(call, S0, S1, RaftMessage::AppendEntries(&request))?;
                play.travel(call, S1, S0, RaftMessage::Appended(&yes(1)))?;
                play.watchers.judge_apply(labsim::elapsed(), server, id(1, 1))?;
            }
            Ok(())
        });
    }
}

/// Returns a view of `server` in which any field may have any small or extreme value.
fn any_view(draws: &mut Stream, server: ServerId) -> View {
    let mut view = leader(&[1, 1]).believes(&[(S1, 2), (S2, 0)]).commits(2);
    view.server = server;
    view.role = [RoleName::Follower, RoleName::Candidate, RoleName::Leader][draws.below(3) as usize];
    view.changed.truncate(draws.below(4) as usize);
    for _ in 0..draws.below(4) {
        let number = [0, 1, 2, 3, 1000, u32::MAX.into(), u64::MAX - 1, u64::MAX][draws.below(8) as usize];
        match draws.below(14) {
            0 => view.server = ServerId(number as u32),
            1 => view.voted_for = Some(ServerId(number as u32)),
            2 => view.progress[0].server = ServerId(number as u32),
            3 => view.progress[0].next = number,
            4 => view.progress[0].matched = number,
            5 => view.term = number,
            6 => view.last.term = number,
            7 => view.last.index = number,
            8 => view.base.term = number,
            9 => view.base.index = number,
            10 => view.commit_index = number,
            11 => view.last_applied = number,
            12 => view.changed_from = number,
            _ => view.changed.iter_mut().for_each(|entry| entry.term = number),
        }
    }
    view
}
