//! Tests a leader that can receive messages but whose outgoing messages are all lost.

use tests::harness::{ELECTION_TIME, Lab, Retry, command};
use tests::run::cargo_test_of;
use tests::suites::{LabTest, PART_2B, Setup};
use tests::watch::Goal;

#[test]
fn muted_leader_2b() {
    const TEST: &LabTest = &LabTest {
        name: "muted_leader_2b",
        part: PART_2B,
        title: "a muted leader's uncommitted entries are overwritten",
        points: 0,
        setup: Setup::reliable(3).volatile(),
        must_see: &[Goal::LeaderDeposed, Goal::Conflict],
        body: muted_leader,
    };
    cargo_test_of(TEST);
}

/// A leader whose messages are lost is replaced, and steps down when it hears from its successor (§5.1).
fn muted_leader(lab: &Lab) {
    let old = lab.check_one_leader();
    lab.one(command(1), lab.count(), Retry::No);

    // The muted leader accepts a command, which reaches no other server.
    let (muted_at, others) = (labsim::elapsed(), [(old + 1) % 3, (old + 2) % 3]);
    lab.mute(old);
    lab.start(old, command(2));

    // The other servers elect a new leader. Until then the old leader says that it leads.
    lab.run_for(ELECTION_TIME);
    if lab.check_one_leader() == old {
        lab.fail_waiting("NoLeader", muted_at, &others, "the leader is not heard, and has no successor");
    }
    lab.one(command(3), others.len(), Retry::Yes);

    lab.heal();
    lab.one(command(4), lab.count(), Retry::Yes);
    let kept = lab.all_committed();
    lab.expect(!kept.contains(&command(2)), "Leaders.4", || format!("S{old} alone has committed: {kept:?}"));
}
