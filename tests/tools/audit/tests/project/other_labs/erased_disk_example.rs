//! Defines sample lab tests that erase a follower's disk, so that a correct Raft breaks a safety rule. They are used to
//! test the search for harm.

use labsim::disk::Image;
use labsim::node::Node;
use tests::harness::{ELECTION_TIME, Lab, Retry, command};
use tests::suites::{LabTest, PART_2A, PART_2B, PART_2D, Setup};

use super::two_groups_example;

/// For one seed in four, this test also loses the only remaining copy of a committed command.
pub(crate) const ERASED_DISK: LabTest = LabTest {
    name: "erased_disk_2c",
    setup: Setup::reliable(3),
    body: |lab| {
        let (leader, lagging) = erase_a_copy(lab);
        if labsim::seed().is_some_and(|seed| seed % 4 == 3) {
            lab.disconnect(leader);
            lab.connect(lagging);
            lab.one(command(2), 2, Retry::Yes);
        }
    },
    ..two_groups_example::TEST
};

/// This test never cuts the leader off, so only added faults lead to harm.
pub(crate) const ERASED_AND_IDLE: LabTest = LabTest {
    name: "erased_and_idle_2c",
    body: |lab| {
        erase_a_copy(lab);
        lab.run_for(2 * ELECTION_TIME);
    },
    ..ERASED_DISK
};

/// This test panics after the violation, as a student's assertion would.
pub(crate) const ERASED_AND_PANICS: LabTest = LabTest {
    name: "erased_and_panics_2c",
    body: |lab| {
        erase_a_copy(lab);
        panic!("the log is too short");
    },
    ..ERASED_DISK
};

/// The only test in the sample part 2A. It ends right after its violation, so no harm can follow.
pub(crate) const HARMLESS_PART: LabTest = LabTest {
    name: "harmless_2a",
    part: PART_2A,
    points: 20,
    body: |lab| {
        erase_a_copy(lab);
    },
    ..ERASED_DISK
};

/// The only test in the sample part 2B. It causes harm for one seed in four.
pub(crate) const HARMFUL_PART: LabTest = LabTest { name: "harmful_2b", part: PART_2B, points: 20, ..ERASED_DISK };

/// An adversary test for a later part that the student has not implemented yet.
pub(crate) const UNIMPLEMENTED: LabTest = LabTest {
    name: "unwritten_2d",
    part: PART_2D,
    setup: Setup { drawn: Some(|_| Setup::empty()), ..Setup::empty() },
    body: |_| panic!("2D: not implemented yet"),
    ..ERASED_DISK
};

/// Commits a command on the leader and one follower, and restarts that follower with an empty disk. Returns the leader,
/// and the other follower, which is cut off.
pub(crate) fn erase_a_copy(lab: &Lab) -> (usize, usize) {
    let leader = lab.check_one_leader();
    let (erased, lagging) = ((leader + 1) % 3, (leader + 2) % 3);
    lab.disconnect(lagging);
    lab.one(command(1), 2, Retry::Yes);
    lab.crash(erased);
    if !lab.is_up(erased) {
        let node = Node::named(&lab.name_of(erased)).expect("it is a server");
        node.restart();
        node.disk().restore(&Image::default());
        node.crash();
    }
    lab.run_for(ELECTION_TIME / 100);
    lab.restart(erased);
    lab.status(erased); // The call makes the server publish its state.
    (leader, lagging)
}
