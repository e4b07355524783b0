//! A sample lab test with two Raft groups on one network, each of which numbers its servers from S0.

use tests::harness::{ELECTION_TIME, Retry, Testbed, command};
use tests::suites::{LabTest, PART_2C, Setup};

pub(crate) const TEST: LabTest = LabTest {
    name: "two_groups_2c",
    part: PART_2C,
    title: "one group agrees while the other has no majority",
    points: 0,
    setup: Setup::empty(),
    must_see: &[],
    body: |lab| two_groups(lab),
};

#[test]
fn two_groups_2c() {
    tests::run::cargo_test_of(&TEST);
}

fn two_groups(testbed: &Testbed) {
    let controller = testbed.raft_group("controller", &Setup::reliable(3));
    let shard = testbed.raft_group("shard", &Setup::reliable(5));
    controller.one(command(1), 3, Retry::Yes);
    shard.one(command(2), 5, Retry::Yes);

    // The controller loses its majority, and the shard keeps its own.
    controller.crash(0);
    controller.disconnect(1);
    shard.split(&[3, 4]);
    shard.one(command(3), 3, Retry::Yes);
    controller.start(2, command(4));
    testbed.run_for(ELECTION_TIME);
    controller.check_not_committed(2);

    controller.heal();
    shard.heal();
    controller.one(command(5), 3, Retry::Yes);
    shard.one(command(6), 5, Retry::Yes);
    let applied = shard.all_committed();
    shard.check(!applied.contains(&command(5)), || format!("a command of the controller is applied: {applied:?}"));
}
