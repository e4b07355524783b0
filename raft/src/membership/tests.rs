//! Unit tests of the rules for membership changes (§6), each on the state of a single server.

use super::*;
use crate::message::{EntryId, RequestVoteArgs};
use crate::testing::{A, B, leader_of, server_named, servers, stored};

fn change(old: &[u32], new: &[u32]) -> Configuration {
    Configuration::CatchingUp { old: servers(old), new: servers(new) }
}

fn takes(leader: &mut State, configuration: &Configuration) -> bool {
    leader.append_command(configuration.to_command().into()).is_ok()
}

/// Pretends that the leader and `peers` have stored the leader's whole log, and lets the leader commit. Returns the
/// leader's resulting configuration as text.
fn after(leader: &mut State, peers: &[u32]) -> String {
    let last = leader.log.last();
    leader.last_saved = last;
    peers.iter().for_each(|peer| _ = stored(leader, ServerId(*peer), last.index));
    leader.advance_commit_by_majority();
    leader.check_invariants();
    leader.configuration().to_string()
}

#[test]
fn a_change_takes_three_steps_2e() {
    let mut leader = leader_of(3, &[]);
    assert!(takes(&mut leader, &change(&[0, 1, 2], &[3, 4])));
    assert_eq!((after(&mut leader, &[3]), leader.commit_index), ("CatchingUp(S0 S1 S2 -> S3 S4)".to_owned(), 0));
    assert_eq!((after(&mut leader, &[1]), leader.commit_index), ("CatchingUp(S0 S1 S2 -> S3 S4)".to_owned(), 1));
    assert_eq!(after(&mut leader, &[4]), "Joint(S0 S1 S2 -> S3 S4)");
    assert!(!takes(&mut leader, &change(&[0, 1, 2], &[0])), "one change at a time");
    assert_eq!(after(&mut leader, &[1, 2, 3]), "Joint(S0 S1 S2 -> S3 S4)", "four of five are not enough");
    assert_eq!(after(&mut leader, &[4]), "Stable(S3 S4)");
    after(&mut leader, &[3]);
    assert!(leader.is_leader() && leader.may_campaign(), "it does not count itself");
    after(&mut leader, &[4]);
    assert!(!leader.is_leader() && !leader.may_campaign());
}

#[test]
fn an_invalid_change_is_rejected_2e() {
    let moved = Configuration::CatchingUp { old: servers(&[0, 1, 2]), new: [(1, "elsewhere".to_owned())].into() };
    for offered in [change(&[0, 1], &[0]), change(&[0, 1, 2], &[]), Configuration::Stable(servers(&[0])), moved] {
        assert!(!takes(&mut leader_of(3, &[]), &offered), "{offered}");
    }
}

#[test]
fn a_removal_waits_while_the_rest_would_have_no_majority_2e() {
    let mut leader = leader_of(3, &[]);
    assert!(takes(&mut leader, &change(&[0, 1, 2], &[0, 2])));
    assert_eq!(after(&mut leader, &[1]), "CatchingUp(S0 S1 S2 -> S0 S2)");
    assert!(takes(&mut leader, &change(&[0, 1, 2], &[0, 1])));
    assert_eq!(after(&mut leader, &[1]), "Joint(S0 S1 S2 -> S0 S1)");
}

#[test]
fn an_unknown_candidate_is_ignored_while_there_is_a_leader_2e() {
    let outcome = labsim::simulate(labsim::Config::seed(1), || {
        let ask = RequestVoteArgs { term: 9, candidate: ServerId(7), last: EntryId::default() };
        let mut servers = [leader_of(3, &[]), server_named(B.0, 3)];
        servers[1].follow(A);
        assert!(servers.iter_mut().all(|server| server.handle_request_vote(&ask).term < 9));
        labsim::thread::sleep(crate::ELECTION_TIMEOUT.start);
        assert!(servers.iter_mut().all(|server| server.handle_request_vote(&ask).granted));
    });
    outcome.result.unwrap();
}

/// A server that is being added can be elected as soon as its log has the entry that adds it. Otherwise elections could
/// deadlock: another candidate may need the new server's vote, and be rejected for having an older log.
#[test]
fn a_new_server_can_be_elected_once_it_has_its_change_2e() {
    let mut added = server_named(3, 3);
    assert!(!added.may_campaign());
    added.append_own(change(&[0, 1, 2], &[0, 1, 2, 3]).to_command().into());
    added.advance_commit(1);
    assert!(added.may_campaign());
    added.begin_election();
    let asked = added.request_vote_args();
    for voter in [added.me, A, B] {
        assert!(!added.is_leader());
        added.handle_vote_reply(voter, &asked, &crate::RequestVoteReply { term: asked.term, granted: true });
    }
    assert_eq!(after(&mut added, &[1, 2]), "Joint(S0 S1 S2 -> S0 S1 S2 S3)");
}
