//! Tests the message-based checks for servers that publish no views. `cargo lab bugs --no-view` tests the disk probes.

use super::*;
use crate::watch::watcher::CheckResult;

/// Runs `steps` after S0 has won term 1, and has sent its first entry to S1. Returns the code that ends the run.
fn end_of(steps: impl FnOnce(&mut Play) -> CheckResult + Send + 'static) -> Option<Code> {
    let (_, end) = play(|play| {
        play.watchers = Watchers::new(3, None, Settings::default(), Arc::default()).without_disks();
        grant(play, S0, 1, id(0, 0)).unwrap();
        accept(play, S1, 1, id(0, 0), &[1]).unwrap();
        steps(play)
    });
    end
}

fn grant(play: &mut Play, candidate: ServerId, term: u64, last: EntryId) -> CheckResult {
    play.pass(1);
    play.calls += 1;
    play.travel(play.calls, candidate, S1, RaftMessage::RequestVote(&request_vote(term, candidate, last)))?;
    play.travel(play.calls, S1, candidate, RaftMessage::Vote(&vote(term)))
}

fn accept(play: &mut Play, follower: ServerId, term: u64, prev: EntryId, entries: &[u64]) -> CheckResult {
    play.calls += 1;
    play.travel(play.calls, S0, follower, RaftMessage::AppendEntries(&append(term, S0, prev, entries)))?;
    play.travel(play.calls, follower, S0, RaftMessage::Appended(&yes(term)))
}

#[test]
fn a_follower_cannot_have_an_entry_that_never_reached_it() {
    assert_eq!(end_of(|play| accept(play, S1, 1, id(1, 1), &[])), None);
    assert_eq!(end_of(|play| accept(play, S2, 1, id(1, 1), &[])), Some(Code::GapAccepted));
}

#[test]
fn a_vote_has_to_respect_an_acknowledged_entry() {
    assert_eq!(end_of(|play| grant(play, S2, 2, id(1, 1))), None);
    assert_eq!(end_of(|play| grant(play, S2, 2, id(0, 0))), Some(Code::VoteForShorterLog));
}

#[test]
fn a_commit_needs_an_entry_of_the_leaders_term_on_a_majority() {
    let unjustified = Some(Code::CommitUnjustified);
    for (entries, expected) in [(&[][..], unjustified), (&[1], unjustified), (&[1, 2], None)] {
        let end = end_of(move |play| {
            grant(play, S0, 2, id(1, 2))?;
            accept(play, S1, 2, id(1, 1), entries)?;
            play.watchers.judge_apply(labsim::elapsed(), S0, id(1, 2))
        });
        assert_eq!(end, expected, "{entries:?}");
    }
}

#[test]
fn only_a_leaders_unknown_rpc_can_deliver_entries() {
    for (caller, expected) in [(S0, None), (S1, Some(Code::GapAccepted))] {
        let end = end_of(move |play| {
            play.watchers.note_other_call(caller);
            play.watchers.note_other_call(S2);
            accept(play, S2, 1, id(1, 2), &[])
        });
        assert_eq!(end, expected);
    }
}

#[test]
fn a_panic_after_an_accepted_gap_is_harm_with_a_view_too() {
    let (violations, _) = findings(Strictness::UntilHarm, |play| {
        play.replicate()?;
        accept(play, S2, 1, id(1, 2), &[])
    });
    let harm = |violation| testbed::check::Harm::after(violation, &Finding::new(Code::Panic));
    assert!(violations.iter().find_map(harm).is_some(), "{violations:?}");
}

#[test]
fn a_vote_against_an_acknowledged_entry_claims_nothing_about_the_log() {
    let (_, end) = findings(Strictness::Lenient, |play| {
        play.watchers = Watchers::new(3, None, Settings::default(), Arc::default()).without_disks();
        grant(play, S0, 1, id(0, 0))?;
        accept(play, S1, 1, id(0, 0), &[1])?;
        grant(play, S2, 2, id(0, 0))
    });
    assert_eq!(end.unwrap().facts().unwrap()[1], "it had acknowledged entry 1 of term 1");
}

#[test]
fn a_repeated_full_batch_counts_once() {
    play(|play| {
        let settings = Settings { batch_entries: 2 };
        play.watchers = Watchers::new(3, None, settings, Arc::default()).without_disks();
        grant(play, S0, 1, id(0, 0))?;
        for prev in [id(0, 0), id(0, 0), id(1, 2), id(0, 0)] {
            accept(play, S1, 1, prev, &[1, 1])?;
        }
        assert_eq!(play.watchers.full_batches(), [0, 2, 0]);
        Ok(())
    });
}
