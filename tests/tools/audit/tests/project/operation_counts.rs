//! Tests that the busiest lab tests stay within a budget of simulator operations.
//!
//! A run with many calls brings a correct but slow Raft close to the CPU limit, and then its verdict depends on the
//! machine. Unlike CPU times, operation counts are the same everywhere.

use std::ops::Range;

use tests::suites;

use super::runs::run_once;

/// Returns the mean number of operations that the solution needs to pass a test with these seeds.
fn mean_operations(name: &str, seeds: Range<u64>) -> u64 {
    let test = suites::find(name).unwrap();
    let operations = seeds.clone().map(|seed| {
        let run = run_once(test, seed);
        assert_eq!(run.finding(), None, "{name} with seed {seed}");
        run.stats.steps
    });
    operations.sum::<u64>() / (seeds.end - seeds.start)
}

#[test]
fn clients_of_scripted_tests_rest_between_bursts() {
    for (name, budget) in [
        ("reliable_churn_2c", 200_000),
        ("basic_3a", 170_000),
        ("persist_concurrent_3a", 220_000),
        ("persist_partition_3a", 280_000),
        ("snapshot_recover_many_clients_3b", 350_000),
    ] {
        let operations = mean_operations(name, 0..1);
        assert!(operations <= budget, "{name} takes {operations} operations, but its budget is {budget}");
    }
}

#[test]
#[ignore = "takes more than a second"]
fn swarm_clients_slow_down_while_they_are_rejected() {
    const BUDGET: u64 = 225_000;

    let operations = mean_operations("swarm_3a", 0..10);
    assert!(operations <= BUDGET, "swarm_3a takes {operations} operations per run, but its budget is {BUDGET}");
}
