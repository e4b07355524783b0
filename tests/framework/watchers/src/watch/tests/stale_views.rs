//! Tests how the watchers handle events that a server emits in the middle of a critical section.

use super::*;
use crate::watch::watcher::CheckResult;

/// Runs `body` during a critical section on `node`.
fn in_section<T>(node: Node, body: impl FnOnce() -> T) -> T {
    let lock = labsim::sync::Mutex::new(());
    let section = || {
        let _held = lock.lock();
        body()
    };
    node.visit(section).unwrap()
}

fn nodes() -> [Node; 2] {
    ["S0", "S1"].map(Node::new)
}

/// Lets S1 acknowledge an entry before its critical section ends.
fn acknowledge_early(play: &mut Play, has_disk: bool) -> CheckResult {
    play.elect(vote(1))?;
    play.show(leader(&[1]))?;
    play.travel(7, S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[1])))?;
    play.watchers.model.is_volatile = !has_disk;
    in_section(nodes()[1], || play.travel(7, S1, S0, RaftMessage::Appended(&yes(1))))
}

#[test]
fn a_reply_is_compared_with_the_view_at_the_end_of_its_section() {
    for (log, end) in [(&[1][..], None), (&[], Some(Code::EntriesNotAppended))] {
        let found = play(move |play| {
            acknowledge_early(play, false).unwrap();
            play.show(leader(&[1]).believes(&[(S1, 1), (S2, 0)]).commits(1)).unwrap();
            play.show(view(S1, 1, log).votes_for(S0))
        });
        assert_eq!(found, (vec![], end));
    }
}

#[test]
fn a_reply_is_compared_with_the_disk_as_it_is_when_the_reply_leaves() {
    for (log, code) in [(&[1][..], Code::EntryNotSaved), (&[], Code::EntriesNotAppended)] {
        let (_, end) = play(move |play| {
            acknowledge_early(play, true)?;
            play.watchers.written(S1, false);
            play.watchers.model.synced(S1);
            play.show(view(S1, 1, log).votes_for(S0))
        });
        assert_eq!(end, Some(code));
    }
}

/// Lets S1 ask S2 for its vote in term 1 during the critical section that begins the candidacy, before any sync. (The
/// scripted servers have no real disks, and under this seed only the disk of S0 is probed.)
fn request_vote_early(play: &mut Play) -> CheckResult {
    play.watchers.model.is_volatile = false;
    play.pass(300);
    in_section(nodes()[1], || play.travel(1, S1, S2, RaftMessage::RequestVote(&request_vote(1, S1, id(0, 0)))))
}

fn save(play: &mut Play, server: ServerId) -> CheckResult {
    play.watchers.written(server, false);
    play.watchers.judge_sync(labsim::elapsed(), server)
}

#[test]
fn a_candidacy_that_is_saved_before_the_unlock_is_only_a_warning() {
    let (warnings, end) = play(|play| {
        request_vote_early(play)?;
        save(play, S1)?;
        play.show(candidate(S1, 1))
    });
    assert_eq!(end, None);
    assert_eq!(warnings, [Code::CandidacySavedLate]);
}

#[test]
fn a_vote_for_a_candidate_that_saves_late_restarts_the_timer_of_the_voter() {
    let found = play(|play| {
        request_vote_early(play)?;
        save(play, S1)?;
        play.show(candidate(S1, 1))?;
        save(play, S2)?;
        play.show(view(S2, 1, &[]).votes_for(S1))?;
        play.travel(1, S2, S1, RaftMessage::Vote(&vote(1)))?;
        play.pass(300);
        save(play, S2)?;
        play.show(candidate(S2, 2))?;
        play.travel(2, S2, S0, RaftMessage::RequestVote(&request_vote(2, S2, id(0, 0))))
    });
    assert!(found.1.is_none() && !found.0.contains(&Code::ElectionTooLate), "{found:?}");
}

#[test]
fn a_candidacy_that_is_unsaved_at_the_unlock_is_a_violation() {
    let found = play(|play| {
        request_vote_early(play)?;
        play.show(candidate(S1, 1))
    });
    assert_eq!(found, (vec![], Some(Code::TermNotSaved)));
}

#[test]
fn a_candidate_that_crashes_before_it_saves_may_vote_for_a_rival() {
    for has_views in [true, false] {
        let found = play(move |play| {
            if !has_views {
                play.watchers = Watchers::new(3, Some(Duration::ZERO), Settings::default(), Arc::default());
            }
            request_vote_early(play)?;
            play.watchers.crashes(S1);
            play.watchers.begin_life(labsim::elapsed(), S1);
            // Only the votes and terms in messages are of interest from here on.
            play.watchers.model.is_volatile = true;
            if has_views {
                play.show(view(S1, 0, &[]))?;
                play.show(candidate(S0, 1))?;
            }
            play.travel(2, S0, S1, RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0))))?;
            if has_views {
                play.show(view(S1, 1, &[]).votes_for(S0))?;
            }
            play.travel(2, S1, S0, RaftMessage::Vote(&vote(1)))
        });
        assert_eq!(found.1, None, "views: {has_views}");
    }
}

#[test]
fn a_vote_counts_although_neither_server_has_published_it() {
    let found = play(|play| {
        let [asker, voter] = nodes();
        play.pass(300);
        in_section(asker, || play.travel(1, S0, S1, RaftMessage::RequestVote(&request_vote(1, S0, id(0, 0)))))?;
        in_section(voter, || play.travel(1, S1, S0, RaftMessage::Vote(&vote(1))))?;
        play.show(candidate(S0, 1))?;
        play.show(leader(&[]))?;
        play.show(view(S1, 1, &[]).votes_for(S0))
    });
    assert_eq!(found, (vec![], None));
}

#[test]
fn an_applied_command_is_compared_with_the_view_that_commits_it() {
    for (term, end) in [(1, None), (2, Some(Code::AppliedWithOtherTerm))] {
        let early = play(move |play| {
            play.replicate()?;
            play.watchers.judge_apply(labsim::elapsed(), S1, id(term, 2)).unwrap();
            play.show(view(S1, 1, &[1, 1]).votes_for(S0).commits(2))
        });
        let committed = play(move |play| {
            play.replicate()?;
            play.watchers.judge_apply(labsim::elapsed(), S0, id(term, 2))
        });
        assert_eq!([early.1, committed.1], [end; 2]);
    }
}

#[test]
fn a_reply_may_leave_before_the_first_view_after_a_restart() {
    let found = play(|play| {
        play.elect(vote(1))?;
        play.show(leader(&[1]))?;
        play.watchers.crashes(S1);
        play.watchers.begin_life(labsim::elapsed(), S1);
        play.travel(7, S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(0, 0), &[1])))?;
        in_section(nodes()[1], || play.travel(7, S1, S0, RaftMessage::Appended(&yes(1))))?;
        play.show(leader(&[1]).believes(&[(S1, 1), (S2, 0)]).commits(1))?;
        play.show(view(S1, 1, &[1]).votes_for(S0))
    });
    assert_eq!(found, (vec![], None));
}

#[test]
fn a_commit_of_an_unpublished_entry_is_checked_at_the_end_of_its_section() {
    let (_, end) = play(|play| {
        play.elect(vote(1)).unwrap();
        let mut request = append(1, S0, id(0, 0), &[1]);
        request.leader_commit = 1;
        in_section(nodes()[0], || play.travel(7, S0, S1, RaftMessage::AppendEntries(&request))).unwrap();
        play.show(view(S1, 1, &[1]).votes_for(S0).commits(1)).unwrap();
        play.show(leader(&[1]).believes(&[(S1, 0), (S2, 0)]).commits(1))
    });
    assert_eq!(end, Some(Code::CommitWithoutMajority));
}
