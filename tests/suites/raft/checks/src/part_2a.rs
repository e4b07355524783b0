//! Tests lab part 2A: leader election and heartbeats (§5.1, §5.2).

use grading::harness::{ELECTION_TIME, Lab};
use grading::suites::{LabTest, PART_2A, Setup, test};
use grading::watch::Goal;
use labsim::time::Duration;

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_2A, "initial_election_2a", Setup::reliable(3).volatile(), initial_election)
        .shows("a leader is elected and remains leader if nothing fails")
        .must_see(&[Goal::Election]),
    test(PART_2A, "reelection_2a", Setup::reliable(3).volatile(), reelection)
        .shows("a lost leader is replaced only if a majority is connected")
        .must_see(&[Goal::LeaderDeposed, Goal::SplitVote]),
    test(PART_2A, "many_elections_2a", Setup::reliable(7).volatile().flexible(7), many_elections)
        .shows("elections succeed while servers disconnect and reconnect")
        .must_see(&[Goal::LeaderDeposed, Goal::RivalCandidates]),
];

/// The maximum number of RPCs that three idle servers may make in a second. A leader's heartbeats account for twenty of
/// them.
pub(crate) const IDLE_CALLS_MAX: u64 = 3 * 20;

/// 2A. Shows that a leader is elected, and that its heartbeats keep it in that role (§5.2). The test injects no faults.
/// Based on MIT's `TestInitialElection`.
fn initial_election(lab: &Lab) {
    lab.check_one_leader();

    // Servers that have just voted learn of the new term a moment later.
    lab.run_for(Duration::from_millis(50));
    let term = lab.check_terms();
    lab.expect(term >= 1, "Candidates.1", || {
        format!("the term should be at least 1 after an election, but it is {term}")
    });

    // No server is cut off and no message is lost, so there is no reason for another election, and
    // few messages are needed.
    let (begun, before) = (labsim::elapsed(), lab.requests());
    lab.run_for(2 * ELECTION_TIME);
    lab.soft_limit(Some(begun), lab.requests() - before, 2 * IDLE_CALLS_MAX, "calls in two idle seconds");
    let later = lab.check_terms();
    if later != term {
        lab.warn(format!(
            "the term changed from {term} to {later} although nothing failed; this is allowed, but heartbeats should \
             prevent it"
        ));
    }
    lab.check_one_leader();
}

/// 2A. Shows that a cut-off leader is replaced, a returning leader steps down, and a minority elects no leader (§5.2).
/// The test disconnects the leader and reconnects it, and then does the same to two servers. Based on MIT's
/// `TestReElection`.
fn reelection(lab: &Lab) {
    let first = lab.check_one_leader();

    // The other two servers form a majority, so they can elect a new leader.
    lab.disconnect(first);
    let second = lab.check_one_leader();

    // Reconnecting the old leader should not disturb the new one.
    lab.connect(first);
    let still = lab.check_one_leader();
    if still != second {
        lab.warn(format!(
            "S{still} replaced S{second} as leader after S{first} reconnected, although S{second} stayed \
             connected; this is allowed"
        ));
    }

    // One server out of three is not a majority, so no leader can be elected.
    lab.disconnect(still);
    lab.disconnect((still + 1) % lab.count());
    lab.run_for(2 * ELECTION_TIME);
    lab.check_no_leader();

    // Reconnecting a second server restores the majority.
    lab.connect((still + 1) % lab.count());
    lab.check_one_leader();

    // There must still be a leader after the last server reconnects.
    lab.connect(still);
    lab.check_one_leader();
}

/// 2A. Shows that a majority has a leader, whichever servers are cut off (§5.2). In each of nine rounds, the test
/// disconnects up to three servers and reconnects them. Based on MIT's `TestManyElections`.
fn many_elections(lab: &Lab) {
    const ROUNDS: u32 = 9;

    lab.check_one_leader();
    for _ in lab.rounds(ROUNDS) {
        // Disconnect up to three servers (the same one may be picked twice). At least four of the seven remain, which
        // is a majority.
        let cut = [lab.any_server(), lab.any_server(), lab.any_server()];
        for server in cut {
            lab.disconnect(server);
        }

        // Either the leader is still connected, or the remaining servers elect a new one.
        lab.check_one_leader();

        for server in cut {
            lab.connect(server);
        }
    }
    lab.check_one_leader();
}
