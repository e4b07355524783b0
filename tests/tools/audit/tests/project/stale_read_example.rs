//! Tests that a client that reaches only a deposed leader does not read a stale value.

use tests::harness::{ELECTION_TIME, Lab};
use tests::run::cargo_test_of;
use tests::suites::{LabTest, PART_3A, Setup};

#[test]
fn stale_read_3a() {
    const TEST: &LabTest = &LabTest {
        name: "stale_read_3a",
        part: PART_3A,
        title: "a deposed leader returns no stale value",
        points: 0,
        setup: Setup::reliable(3).key_value(None),
        must_see: &[],
        body: stale_read,
    };
    cargo_test_of(TEST);
}

fn stale_read(lab: &Lab) {
    lab.with_client(|client| client.put("k", "old"));
    let old = lab.check_one_leader();

    // The majority accepts a new value, of which the old leader cannot know (§8).
    lab.split(&[old]);
    let writer = lab.client(&[(old + 1) % 3, (old + 2) % 3], |client| client.put("k", "new"));
    lab.finish(writer);
    let reader = lab.client(&[old], |client| client.get("k"));
    lab.run_for(ELECTION_TIME);

    lab.heal();
    lab.connect_clients();
    lab.finish(reader);
    lab.judge_history();
}
