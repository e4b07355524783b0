//! Tests that the calls at a disconnected leader return after it has been replaced.

use rsm_checks::RsmCluster;
use tests::harness::Testbed;
use tests::run::cargo_test_of;
use tests::suites::{LabTest, Part, lab_test};

#[test]
fn test_lost_calls_rsm() {
    const TEST: &LabTest = &lab_test!(Part::named("rsm"), lost_calls_rsm);
    cargo_test_of(TEST);
}

fn lost_calls_rsm(testbed: &Testbed) {
    let cluster = RsmCluster::start(testbed, 3, None);
    let old = cluster.check_one_leader();
    cluster.disconnect(old);
    cluster.start_calls(old, 5);
    cluster.commit();
    cluster.heal();
    cluster.settle();
}
