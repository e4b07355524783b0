//! Tests the events that leave a server during a critical section.

use super::*;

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
fn acknowledge_early(play: &mut Play, has_disk: bool) -> Result<(), Finding> {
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
