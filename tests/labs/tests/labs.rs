// Generated from the labs' lab.toml and tests/course.toml. `lab starter DIR --update` writes this file anew in a starter,
// and `cargo lab generate` does in the repository with the solution.

//! The lab tests, as cargo and editors see them: one `#[test]` for each.
//!
//! `cargo test 2a` or `2A` runs a part, `cargo test reelection` one test, and `LAB_SEED=17 cargo test reelection` one
//! seed of it. `cargo test step_` runs the steps of the handouts. The body of a test is in the crate `checks` of its lab,
//! which has its folder in `tests/suites` or `labs`.
//!
//! `../build.rs` sets the conditions: a part that the workspace lacks has no tests, and those of an optional part or a bonus
//! are ignored until it is written. A `cargo test` that names the part runs them all the same.

use tests::run::cargo_test;

/// A test of the registry that is missing here would never run under cargo.
#[test]
fn every_lab_test_is_here() {
    for test in tests::suites::Registry::labs().with_steps() {
        let is_here = include_str!("labs.rs").contains(&format!("fn {}()", test.name));
        assert!(is_here, "{} has no #[test] in tests/labs/tests/labs.rs; see the first lines there", test.name);
    }
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn adversary_1a() {
    cargo_test("adversary_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn lossy_put_1a() {
    cargo_test("lossy_put_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn memory_1a() {
    cargo_test("memory_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn racing_puts_1a() {
    cargo_test("racing_puts_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn reliable_put_1a() {
    cargo_test("reliable_put_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_get_1a() {
    cargo_test("step_get_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_create_1a() {
    cargo_test("step_create_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_versions_1a() {
    cargo_test("step_versions_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_race_1a() {
    cargo_test("step_race_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_retry_1a() {
    cargo_test("step_retry_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_maybe_1a() {
    cargo_test("step_maybe_1a");
}

#[test]
#[cfg(has_part = "1a")]
#[cfg_attr(unwritten = "1a", ignore = "not implemented yet; `cargo test 1a` runs it")]
fn step_certain_1a() {
    cargo_test("step_certain_1a");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn adversary_1b() {
    cargo_test("adversary_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn lone_client_1b() {
    cargo_test("lone_client_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn lossy_lone_client_1b() {
    cargo_test("lossy_lone_client_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn lossy_rival_clients_1b() {
    cargo_test("lossy_rival_clients_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn one_lock_1b() {
    cargo_test("one_lock_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn rival_clients_1b() {
    cargo_test("rival_clients_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn two_locks_1b() {
    cargo_test("two_locks_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_acquire_1b() {
    cargo_test("step_acquire_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_wait_1b() {
    cargo_test("step_wait_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_release_1b() {
    cargo_test("step_release_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_names_1b() {
    cargo_test("step_names_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_rivals_1b() {
    cargo_test("step_rivals_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_maybe_won_1b() {
    cargo_test("step_maybe_won_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_maybe_lost_1b() {
    cargo_test("step_maybe_lost_1b");
}

#[test]
#[cfg(has_part = "1b")]
#[cfg_attr(unwritten = "1b", ignore = "not implemented yet; `cargo test 1b` runs it")]
fn step_maybe_freed_1b() {
    cargo_test("step_maybe_freed_1b");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn adversary_2a() {
    cargo_test("adversary_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn initial_election_2a() {
    cargo_test("initial_election_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn many_elections_2a() {
    cargo_test("many_elections_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn reelection_2a() {
    cargo_test("reelection_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn swarm_2a() {
    cargo_test("swarm_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_timeouts_2a() {
    cargo_test("step_timeouts_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_asks_for_votes_2a() {
    cargo_test("step_asks_for_votes_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_asks_again_2a() {
    cargo_test("step_asks_again_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_grants_vote_2a() {
    cargo_test("step_grants_vote_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_one_vote_2a() {
    cargo_test("step_one_vote_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_old_candidate_2a() {
    cargo_test("step_old_candidate_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_leads_2a() {
    cargo_test("step_leads_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_needs_majority_2a() {
    cargo_test("step_needs_majority_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_old_votes_2a() {
    cargo_test("step_old_votes_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_heartbeats_2a() {
    cargo_test("step_heartbeats_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_follows_2a() {
    cargo_test("step_follows_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_old_leader_2a() {
    cargo_test("step_old_leader_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_steps_down_2a() {
    cargo_test("step_steps_down_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_candidate_learns_2a() {
    cargo_test("step_candidate_learns_2a");
}

#[test]
#[cfg(has_part = "2a")]
#[cfg_attr(unwritten = "2a", ignore = "not implemented yet; `cargo test 2a` runs it")]
fn step_kill_2a() {
    cargo_test("step_kill_2a");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn adversary_2b() {
    cargo_test("adversary_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn backup_2b() {
    cargo_test("backup_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn basic_agree_2b() {
    cargo_test("basic_agree_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn concurrent_starts_2b() {
    cargo_test("concurrent_starts_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn count_2b() {
    cargo_test("count_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn fail_agree_2b() {
    cargo_test("fail_agree_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn fail_no_agree_2b() {
    cargo_test("fail_no_agree_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn follower_failure_2b() {
    cargo_test("follower_failure_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn leader_failure_2b() {
    cargo_test("leader_failure_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn rejoin_2b() {
    cargo_test("rejoin_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn rpc_bytes_2b() {
    cargo_test("rpc_bytes_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn swarm_2b() {
    cargo_test("swarm_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_start_2b() {
    cargo_test("step_start_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_last_entry_2b() {
    cargo_test("step_last_entry_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_short_log_2b() {
    cargo_test("step_short_log_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_later_term_2b() {
    cargo_test("step_later_term_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_sends_entries_2b() {
    cargo_test("step_sends_entries_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_stores_2b() {
    cargo_test("step_stores_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_gap_2b() {
    cargo_test("step_gap_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_conflict_2b() {
    cargo_test("step_conflict_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_late_request_2b() {
    cargo_test("step_late_request_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_next_index_2b() {
    cargo_test("step_next_index_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_backs_up_2b() {
    cargo_test("step_backs_up_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_old_reply_2b() {
    cargo_test("step_old_reply_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_commits_2b() {
    cargo_test("step_commits_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_old_term_2b() {
    cargo_test("step_old_term_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_applies_2b() {
    cargo_test("step_applies_2b");
}

#[test]
#[cfg(has_part = "2b")]
#[cfg_attr(unwritten = "2b", ignore = "not implemented yet; `cargo test 2b` runs it")]
fn step_catches_up_2b() {
    cargo_test("step_catches_up_2b");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn adversary_2c() {
    cargo_test("adversary_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn figure8_2c() {
    cargo_test("figure8_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn figure8_unreliable_2c() {
    cargo_test("figure8_unreliable_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn persist1_2c() {
    cargo_test("persist1_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn persist2_2c() {
    cargo_test("persist2_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn persist3_2c() {
    cargo_test("persist3_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn reliable_churn_2c() {
    cargo_test("reliable_churn_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn swarm_2c() {
    cargo_test("swarm_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn unreliable_agree_2c() {
    cargo_test("unreliable_agree_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn unreliable_churn_2c() {
    cargo_test("unreliable_churn_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn step_restarts_2c() {
    cargo_test("step_restarts_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn step_keeps_term_2c() {
    cargo_test("step_keeps_term_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn step_keeps_vote_2c() {
    cargo_test("step_keeps_vote_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn step_keeps_log_2c() {
    cargo_test("step_keeps_log_2c");
}

#[test]
#[cfg(has_part = "2c")]
#[cfg_attr(unwritten = "2c", ignore = "not implemented yet; `cargo test 2c` runs it")]
fn step_skips_2c() {
    cargo_test("step_skips_2c");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn adversary_2d() {
    cargo_test("adversary_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_all_crash_2d() {
    cargo_test("snapshot_all_crash_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_basic_2d() {
    cargo_test("snapshot_basic_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_init_2d() {
    cargo_test("snapshot_init_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_install_2d() {
    cargo_test("snapshot_install_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_install_crash_2d() {
    cargo_test("snapshot_install_crash_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_install_uncrash_2d() {
    cargo_test("snapshot_install_uncrash_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn snapshot_install_unreliable_2d() {
    cargo_test("snapshot_install_unreliable_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn swarm_2d() {
    cargo_test("swarm_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_drops_entries_2d() {
    cargo_test("step_drops_entries_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_before_snapshot_2d() {
    cargo_test("step_before_snapshot_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_saves_snapshot_2d() {
    cargo_test("step_saves_snapshot_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_from_snapshot_2d() {
    cargo_test("step_from_snapshot_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_sends_snapshot_2d() {
    cargo_test("step_sends_snapshot_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_installs_2d() {
    cargo_test("step_installs_2d");
}

#[test]
#[cfg(has_part = "2d")]
#[cfg_attr(unwritten = "2d", ignore = "not implemented yet; `cargo test 2d` runs it")]
fn step_late_snapshot_2d() {
    cargo_test("step_late_snapshot_2d");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn add_servers_2e() {
    cargo_test("add_servers_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn adversary_2e() {
    cargo_test("adversary_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn both_majorities_2e() {
    cargo_test("both_majorities_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn catch_up_2e() {
    cargo_test("catch_up_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn remove_leader_2e() {
    cargo_test("remove_leader_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn removed_server_2e() {
    cargo_test("removed_server_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn replace_all_2e() {
    cargo_test("replace_all_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(unwritten = "2e", ignore = "not implemented yet; `cargo test 2e` runs it")]
fn swarm_2e() {
    cargo_test("swarm_2e");
}

#[test]
#[cfg(has_part = "2e")]
#[cfg_attr(any(unwritten = "2e", not(written = "3a")), ignore = "it needs parts 2E and 3A")]
fn swarm_service_2e() {
    cargo_test("swarm_service_2e");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn adversary_3a() {
    cargo_test("adversary_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn basic_3a() {
    cargo_test("basic_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn concurrent_3a() {
    cargo_test("concurrent_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn many_partitions_many_clients_3a() {
    cargo_test("many_partitions_many_clients_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn many_partitions_one_client_3a() {
    cargo_test("many_partitions_one_client_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn one_partition_3a() {
    cargo_test("one_partition_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_concurrent_3a() {
    cargo_test("persist_concurrent_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_concurrent_unreliable_3a() {
    cargo_test("persist_concurrent_unreliable_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_one_client_3a() {
    cargo_test("persist_one_client_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_partition_3a() {
    cargo_test("persist_partition_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_partition_unreliable_3a() {
    cargo_test("persist_partition_unreliable_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn persist_partition_unreliable_linearizable_3a() {
    cargo_test("persist_partition_unreliable_linearizable_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn speed_3a() {
    cargo_test("speed_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn swarm_3a() {
    cargo_test("swarm_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn unreliable_3a() {
    cargo_test("unreliable_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn unreliable_one_key_3a() {
    cargo_test("unreliable_one_key_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_submits_3a() {
    cargo_test("step_submits_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_waits_3a() {
    cargo_test("step_waits_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_reads_3a() {
    cargo_test("step_reads_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_own_result_3a() {
    cargo_test("step_own_result_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_stale_read_3a() {
    cargo_test("step_stale_read_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_finds_leader_3a() {
    cargo_test("step_finds_leader_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_failover_3a() {
    cargo_test("step_failover_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_lost_reply_3a() {
    cargo_test("step_lost_reply_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_logged_twice_3a() {
    cargo_test("step_logged_twice_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_late_duplicate_3a() {
    cargo_test("step_late_duplicate_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_retry_elsewhere_3a() {
    cargo_test("step_retry_elsewhere_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_lost_command_3a() {
    cargo_test("step_lost_command_3a");
}

#[test]
#[cfg(has_part = "3a")]
#[cfg_attr(unwritten = "3a", ignore = "not implemented yet; `cargo test 3a` runs it")]
fn step_times_out_3a() {
    cargo_test("step_times_out_3a");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn adversary_3b() {
    cargo_test("adversary_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_recover_3b() {
    cargo_test("snapshot_recover_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_recover_many_clients_3b() {
    cargo_test("snapshot_recover_many_clients_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_rpc_3b() {
    cargo_test("snapshot_rpc_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_size_3b() {
    cargo_test("snapshot_size_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_unreliable_3b() {
    cargo_test("snapshot_unreliable_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_unreliable_recover_3b() {
    cargo_test("snapshot_unreliable_recover_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_unreliable_recover_concurrent_partition_3b() {
    cargo_test("snapshot_unreliable_recover_concurrent_partition_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn snapshot_unreliable_recover_concurrent_partition_linearizable_3b() {
    cargo_test("snapshot_unreliable_recover_concurrent_partition_linearizable_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn speed_3b() {
    cargo_test("speed_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn swarm_3b() {
    cargo_test("swarm_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn step_compacts_3b() {
    cargo_test("step_compacts_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn step_restores_3b() {
    cargo_test("step_restores_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn step_installs_3b() {
    cargo_test("step_installs_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn step_keeps_numbers_3b() {
    cargo_test("step_keeps_numbers_3b");
}

#[test]
#[cfg(has_part = "3b")]
#[cfg_attr(unwritten = "3b", ignore = "not implemented yet; `cargo test 3b` runs it")]
fn step_covered_call_3b() {
    cargo_test("step_covered_call_3b");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn adversary_4a() {
    cargo_test("adversary_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn concurrent_3_4a() {
    cargo_test("concurrent_3_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn delete_basic_4a() {
    cargo_test("delete_basic_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn deletion_4a() {
    cargo_test("deletion_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn init_query_4a() {
    cargo_test("init_query_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn join_basic_4a() {
    cargo_test("join_basic_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn join_leave_basic_4a() {
    cargo_test("join_leave_basic_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn many_concurrent_clerks_reliable_4a() {
    cargo_test("many_concurrent_clerks_reliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn many_concurrent_clerks_unreliable_4a() {
    cargo_test("many_concurrent_clerks_unreliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn many_join_leave_reliable_4a() {
    cargo_test("many_join_leave_reliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn many_join_leave_unreliable_4a() {
    cargo_test("many_join_leave_unreliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn miss_change_4a() {
    cargo_test("miss_change_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn one_concurrent_clerk_reliable_4a() {
    cargo_test("one_concurrent_clerk_reliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn one_concurrent_clerk_unreliable_4a() {
    cargo_test("one_concurrent_clerk_unreliable_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn progress_join_4a() {
    cargo_test("progress_join_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn progress_shutdown_4a() {
    cargo_test("progress_shutdown_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn shutdown_4a() {
    cargo_test("shutdown_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn snapshot_kv_4a() {
    cargo_test("snapshot_kv_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn static_one_group_4a() {
    cargo_test("static_one_group_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn unreliable_3_4a() {
    cargo_test("unreliable_3_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_query_4a() {
    cargo_test("step_query_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_one_group_4a() {
    cargo_test("step_one_group_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_new_leader_4a() {
    cargo_test("step_new_leader_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_once_4a() {
    cargo_test("step_once_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_move_4a() {
    cargo_test("step_move_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_follow_4a() {
    cargo_test("step_follow_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_frozen_4a() {
    cargo_test("step_frozen_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_removed_4a() {
    cargo_test("step_removed_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_restart_4a() {
    cargo_test("step_restart_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_session_moves_4a() {
    cargo_test("step_session_moves_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_late_install_4a() {
    cargo_test("step_late_install_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_late_steps_4a() {
    cargo_test("step_late_steps_4a");
}

#[test]
#[cfg(has_part = "4a")]
#[cfg_attr(unwritten = "4a", ignore = "not implemented yet; `cargo test 4a` runs it")]
fn step_snapshot_4a() {
    cargo_test("step_snapshot_4a");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn adversary_4b() {
    cargo_test("adversary_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn join_leave_4b() {
    cargo_test("join_leave_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn recover_controller_4b() {
    cargo_test("recover_controller_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn step_nothing_to_recover_4b() {
    cargo_test("step_nothing_to_recover_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn step_recover_frozen_4b() {
    cargo_test("step_recover_frozen_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn step_recover_installed_4b() {
    cargo_test("step_recover_installed_4b");
}

#[test]
#[cfg(has_part = "4b")]
#[cfg_attr(unwritten = "4b", ignore = "not implemented yet; `cargo test 4b` runs it")]
fn step_recover_deleted_4b() {
    cargo_test("step_recover_deleted_4b");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn adversary_4c() {
    cargo_test("adversary_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn concurrent_reliable_4c() {
    cargo_test("concurrent_reliable_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn concurrent_unreliable_4c() {
    cargo_test("concurrent_unreliable_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn numbers_out_of_turn_4c() {
    cargo_test("numbers_out_of_turn_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn partition_controller_join_4c() {
    cargo_test("partition_controller_join_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn partition_recovery_reliable_clerks_4c() {
    cargo_test("partition_recovery_reliable_clerks_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn partition_recovery_reliable_no_clerk_4c() {
    cargo_test("partition_recovery_reliable_no_clerk_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn partition_recovery_unreliable_clerks_4c() {
    cargo_test("partition_recovery_unreliable_clerks_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn partition_recovery_unreliable_no_clerk_4c() {
    cargo_test("partition_recovery_unreliable_no_clerk_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_rival_4c() {
    cargo_test("step_rival_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_wrong_number_4c() {
    cargo_test("step_wrong_number_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_doubtful_loss_4c() {
    cargo_test("step_doubtful_loss_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_doubtful_win_4c() {
    cargo_test("step_doubtful_win_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_late_publish_4c() {
    cargo_test("step_late_publish_4c");
}

#[test]
#[cfg(has_part = "4c")]
#[cfg_attr(unwritten = "4c", ignore = "not implemented yet; `cargo test 4c` runs it")]
fn step_late_controller_4c() {
    cargo_test("step_late_controller_4c");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn adversary_mr() {
    cargo_test("adversary_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn crashes_mr() {
    cargo_test("crashes_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn early_exit_mr() {
    cargo_test("early_exit_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn late_workers_mr() {
    cargo_test("late_workers_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn lossy_mr() {
    cargo_test("lossy_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn no_needless_work_mr() {
    cargo_test("no_needless_work_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn odd_input_mr() {
    cargo_test("odd_input_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn parallel_mr() {
    cargo_test("parallel_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn rival_attempts_mr() {
    cargo_test("rival_attempts_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn word_count_mr() {
    cargo_test("word_count_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_asks_mr() {
    cargo_test("step_asks_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_one_map_mr() {
    cargo_test("step_one_map_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_one_job_mr() {
    cargo_test("step_one_job_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_many_partitions_mr() {
    cargo_test("step_many_partitions_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_waits_for_maps_mr() {
    cargo_test("step_waits_for_maps_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_exits_mr() {
    cargo_test("step_exits_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_reassigns_mr() {
    cargo_test("step_reassigns_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_half_written_mr() {
    cargo_test("step_half_written_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_late_report_mr() {
    cargo_test("step_late_report_mr");
}

#[test]
#[cfg(has_part = "mr")]
#[cfg_attr(unwritten = "mr", ignore = "not implemented yet; `cargo test mr` runs it")]
fn step_lost_reply_mr() {
    cargo_test("step_lost_reply_mr");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn adversary_px() {
    cargo_test("adversary_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn basic_px() {
    cargo_test("basic_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn corner_cases_px() {
    cargo_test("corner_cases_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn duel_px() {
    cargo_test("duel_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn half_accepted_px() {
    cargo_test("half_accepted_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn minority_down_px() {
    cargo_test("minority_down_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn no_majority_px() {
    cargo_test("no_majority_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn racing_puts_px() {
    cargo_test("racing_puts_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn restarts_px() {
    cargo_test("restarts_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_promise_px() {
    cargo_test("step_promise_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_accept_px() {
    cargo_test("step_accept_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_refuse_px() {
    cargo_test("step_refuse_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_restart_px() {
    cargo_test("step_restart_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_create_px() {
    cargo_test("step_create_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_majority_px() {
    cargo_test("step_majority_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_outbid_px() {
    cargo_test("step_outbid_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_highest_ballot_px() {
    cargo_test("step_highest_ballot_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_write_back_px() {
    cargo_test("step_write_back_px");
}

#[test]
#[cfg(has_part = "px")]
#[cfg_attr(unwritten = "px", ignore = "not implemented yet; `cargo test px` runs it")]
fn step_maybe_px() {
    cargo_test("step_maybe_px");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn adversary_rsm() {
    cargo_test("adversary_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn basic_rsm() {
    cargo_test("basic_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn concurrent_rsm() {
    cargo_test("concurrent_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn leader_failure_rsm() {
    cargo_test("leader_failure_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn leader_partition_rsm() {
    cargo_test("leader_partition_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn restart_replay_rsm() {
    cargo_test("restart_replay_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn restart_submit_rsm() {
    cargo_test("restart_submit_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn shutdown_rsm() {
    cargo_test("shutdown_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn snapshot_rsm() {
    cargo_test("snapshot_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_apply_rsm() {
    cargo_test("step_apply_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_result_rsm() {
    cargo_test("step_result_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_early_result_rsm() {
    cargo_test("step_early_result_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_replaced_rsm() {
    cargo_test("step_replaced_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_deposed_rsm() {
    cargo_test("step_deposed_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_kill_rsm() {
    cargo_test("step_kill_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_snapshot_rsm() {
    cargo_test("step_snapshot_rsm");
}

#[test]
#[cfg(has_part = "rsm")]
#[cfg_attr(unwritten = "rsm", ignore = "not implemented yet; `cargo test rsm` runs it")]
fn step_install_rsm() {
    cargo_test("step_install_rsm");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn adversary_vkv() {
    cargo_test("adversary_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn basic_vkv() {
    cargo_test("basic_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn concurrent_vkv() {
    cargo_test("concurrent_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn many_partitions_many_clients_vkv() {
    cargo_test("many_partitions_many_clients_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn many_partitions_one_client_vkv() {
    cargo_test("many_partitions_one_client_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn one_partition_vkv() {
    cargo_test("one_partition_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_concurrent_unreliable_vkv() {
    cargo_test("persist_concurrent_unreliable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_concurrent_vkv() {
    cargo_test("persist_concurrent_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_one_client_vkv() {
    cargo_test("persist_one_client_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_partition_unreliable_linearizable_vkv() {
    cargo_test("persist_partition_unreliable_linearizable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_partition_unreliable_vkv() {
    cargo_test("persist_partition_unreliable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn persist_partition_vkv() {
    cargo_test("persist_partition_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_recover_many_clients_vkv() {
    cargo_test("snapshot_recover_many_clients_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_recover_vkv() {
    cargo_test("snapshot_recover_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_rpc_vkv() {
    cargo_test("snapshot_rpc_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_size_vkv() {
    cargo_test("snapshot_size_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_speed_vkv() {
    cargo_test("snapshot_speed_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_unreliable_recover_partition_linearizable_vkv() {
    cargo_test("snapshot_unreliable_recover_partition_linearizable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_unreliable_recover_partition_vkv() {
    cargo_test("snapshot_unreliable_recover_partition_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_unreliable_recover_vkv() {
    cargo_test("snapshot_unreliable_recover_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn snapshot_unreliable_vkv() {
    cargo_test("snapshot_unreliable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn speed_vkv() {
    cargo_test("speed_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn unreliable_vkv() {
    cargo_test("unreliable_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_get_vkv() {
    cargo_test("step_get_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_put_vkv() {
    cargo_test("step_put_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_retry_vkv() {
    cargo_test("step_retry_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_remember_vkv() {
    cargo_test("step_remember_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_speed_vkv() {
    cargo_test("step_speed_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_maybe_vkv() {
    cargo_test("step_maybe_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_duplicate_vkv() {
    cargo_test("step_duplicate_vkv");
}

#[test]
#[cfg(has_part = "vkv")]
#[cfg_attr(unwritten = "vkv", ignore = "not implemented yet; `cargo test vkv` runs it")]
fn step_snapshot_vkv() {
    cargo_test("step_snapshot_vkv");
}

#[test]
#[cfg(has_part = "tk")]
#[cfg_attr(unwritten = "tk", ignore = "not implemented yet; `cargo test tk` runs it")]
fn crashes_tk() {
    cargo_test("crashes_tk");
}

#[test]
#[cfg(has_part = "tk")]
#[cfg_attr(unwritten = "tk", ignore = "not implemented yet; `cargo test tk` runs it")]
fn lossy_tk() {
    cargo_test("lossy_tk");
}

#[test]
#[cfg(has_part = "tk")]
#[cfg_attr(unwritten = "tk", ignore = "not implemented yet; `cargo test tk` runs it")]
fn step_first_tk() {
    cargo_test("step_first_tk");
}
