// Generated from each lab's lab.toml and from tests/course.toml. To regenerate this file, run `lab starter DIR --update`
// for a starter, or `cargo lab generate` in the repository that contains the solutions.

//! Declares one `#[test]` per lab test, so that cargo and editors can find and run the lab tests.
//!
//! `cargo test 2a` runs a part, `cargo test reelection` runs one test, and `LAB_SEED=17 cargo test reelection` runs that
//! test with one seed. `cargo test step_` runs the handouts' steps. The body of each test is in its lab's `checks` crate,
//! under `tests/suites` or `labs`.
//!
//! `../build.rs` sets the `cfg` options that are used below. A part that is not in the workspace has no tests. The tests of
//! an optional or bonus part are ignored until the part is implemented, unless the `cargo test` command names the part.

use tests::run::cargo_test;

/// Declares a test of `$part`, which may also need the part `$other`. Cargo prints `$reason` if the test is ignored.
macro_rules! lab_test {
    ($name:ident, $part:literal, $(needs $other:literal,)? if_ignored $reason:literal) => {
        #[test]
        #[cfg(has_part = $part)]
        #[cfg_attr(any(unwritten = $part, $(not(written = $other))?), ignore = $reason)]
        fn $name() {
            cargo_test(stringify!($name));
        }
    };
}

/// Cargo would never run a registered test that is missing from this file.
#[test]
fn every_lab_test_is_here() {
    let words = Vec::from_iter(include_str!("labs.rs").split([' ', ',', '(']));
    for name in tests::suites::Registry::labs().with_steps().map(|test| test.name) {
        assert!(words.contains(&name), "{name} has no #[test] in tests/labs/tests/labs.rs; see the first lines there");
    }
}

lab_test! { adversary_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { lossy_put_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { memory_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { racing_puts_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { reliable_put_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_get_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_create_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_versions_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_race_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_retry_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_maybe_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }
lab_test! { step_certain_1a, "1a", if_ignored "not implemented yet; `cargo test 1a` runs it" }

lab_test! { adversary_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { lone_client_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { lossy_lone_client_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { lossy_rival_clients_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { one_lock_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { rival_clients_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { two_locks_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_acquire_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_wait_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_release_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_names_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_rivals_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_maybe_won_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_maybe_lost_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }
lab_test! { step_maybe_freed_1b, "1b", if_ignored "not implemented yet; `cargo test 1b` runs it" }

lab_test! { adversary_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { initial_election_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { many_elections_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { reelection_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { swarm_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_timeouts_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_asks_for_votes_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_asks_again_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_grants_vote_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_one_vote_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_old_candidate_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_leads_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_needs_majority_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_old_votes_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_heartbeats_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_follows_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_old_leader_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_steps_down_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_candidate_learns_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }
lab_test! { step_kill_2a, "2a", if_ignored "not implemented yet; `cargo test 2a` runs it" }

lab_test! { adversary_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { backup_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { basic_agree_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { concurrent_starts_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { count_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { fail_agree_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { fail_no_agree_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { follower_failure_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { leader_failure_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { rejoin_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { rpc_bytes_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { swarm_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_start_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_last_entry_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_short_log_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_later_term_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_sends_entries_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_stores_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_gap_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_conflict_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_late_request_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_next_index_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_backs_up_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_old_reply_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_commits_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_old_term_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_applies_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }
lab_test! { step_catches_up_2b, "2b", if_ignored "not implemented yet; `cargo test 2b` runs it" }

lab_test! { adversary_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { figure8_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { figure8_unreliable_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { persist1_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { persist2_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { persist3_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { reliable_churn_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { swarm_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { unreliable_agree_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { unreliable_churn_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { step_restarts_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { step_keeps_term_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { step_keeps_vote_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { step_keeps_log_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }
lab_test! { step_skips_2c, "2c", if_ignored "not implemented yet; `cargo test 2c` runs it" }

lab_test! { adversary_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_all_crash_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_basic_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_init_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_install_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_install_crash_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_install_uncrash_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { snapshot_install_unreliable_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { swarm_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_drops_entries_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_before_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_same_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_saves_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_from_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_sends_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_installs_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_late_snapshot_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }
lab_test! { step_old_snapshot_reply_2d, "2d", if_ignored "not implemented yet; `cargo test 2d` runs it" }

lab_test! { add_servers_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { adversary_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { both_majorities_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { catch_up_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { remove_leader_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { removed_server_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { replace_all_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { swarm_2e, "2e", if_ignored "not implemented yet; `cargo test 2e` runs it" }
lab_test! { swarm_service_2e, "2e", needs "3a", if_ignored "it needs parts 2E and 3A" }

lab_test! { adversary_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { basic_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { concurrent_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { many_partitions_many_clients_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { many_partitions_one_client_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { one_partition_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_concurrent_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_concurrent_unreliable_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_one_client_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_partition_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_partition_unreliable_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { persist_partition_unreliable_linearizable_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { speed_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { swarm_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { unreliable_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { unreliable_one_key_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_submits_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_waits_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_reads_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_own_result_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_stale_read_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_finds_leader_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_failover_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_lost_reply_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_logged_twice_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_late_duplicate_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_retry_elsewhere_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_lost_command_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }
lab_test! { step_times_out_3a, "3a", if_ignored "not implemented yet; `cargo test 3a` runs it" }

lab_test! { adversary_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_recover_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_recover_many_clients_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_rpc_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_size_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_unreliable_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_unreliable_recover_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_unreliable_recover_concurrent_partition_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { snapshot_unreliable_recover_concurrent_partition_linearizable_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { speed_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { swarm_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_compacts_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_compacts_reads_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_restores_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_installs_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_keeps_numbers_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }
lab_test! { step_covered_call_3b, "3b", if_ignored "not implemented yet; `cargo test 3b` runs it" }

lab_test! { adversary_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { concurrent_3_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { delete_basic_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { deletion_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { init_query_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { join_basic_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { join_leave_basic_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { many_concurrent_clerks_reliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { many_concurrent_clerks_unreliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { many_join_leave_reliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { many_join_leave_unreliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { miss_change_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { one_concurrent_clerk_reliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { one_concurrent_clerk_unreliable_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { progress_join_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { progress_shutdown_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { shutdown_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { snapshot_kv_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { static_one_group_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { unreliable_3_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_query_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_one_group_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_new_leader_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_once_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_move_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_follow_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_frozen_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_removed_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_restart_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_session_moves_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_late_install_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_late_steps_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }
lab_test! { step_snapshot_4a, "4a", if_ignored "not implemented yet; `cargo test 4a` runs it" }

lab_test! { adversary_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { join_leave_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { recover_controller_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { step_nothing_to_recover_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { step_recover_frozen_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { step_recover_installed_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }
lab_test! { step_recover_deleted_4b, "4b", if_ignored "not implemented yet; `cargo test 4b` runs it" }

lab_test! { adversary_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { concurrent_reliable_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { concurrent_unreliable_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { numbers_out_of_turn_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { partition_controller_join_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { partition_recovery_reliable_clerks_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { partition_recovery_reliable_no_clerk_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { partition_recovery_unreliable_clerks_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { partition_recovery_unreliable_no_clerk_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_rival_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_wrong_number_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_doubtful_loss_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_doubtful_win_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_late_publish_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }
lab_test! { step_late_controller_4c, "4c", if_ignored "not implemented yet; `cargo test 4c` runs it" }

lab_test! { adversary_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { crashes_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { early_exit_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { late_workers_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { lossy_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { no_needless_work_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { odd_input_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { parallel_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { rival_attempts_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { word_count_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_asks_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_one_map_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_one_job_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_many_partitions_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_waits_for_maps_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_exits_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_reassigns_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_half_written_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_late_report_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }
lab_test! { step_lost_reply_mr, "mr", if_ignored "not implemented yet; `cargo test mr` runs it" }

lab_test! { adversary_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { basic_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { corner_cases_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { duel_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { half_accepted_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { minority_down_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { no_majority_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { racing_puts_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { restarts_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_promise_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_accept_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_refuse_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_restart_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_create_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_majority_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_outbid_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_highest_ballot_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_write_back_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }
lab_test! { step_maybe_px, "px", if_ignored "not implemented yet; `cargo test px` runs it" }

lab_test! { adversary_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { basic_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { concurrent_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { leader_failure_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { leader_partition_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { restart_replay_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { restart_submit_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { shutdown_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { snapshot_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_apply_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_result_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_early_result_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_replaced_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_deposed_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_kill_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_snapshot_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }
lab_test! { step_install_rsm, "rsm", if_ignored "not implemented yet; `cargo test rsm` runs it" }

lab_test! { adversary_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { basic_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { concurrent_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { many_partitions_many_clients_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { many_partitions_one_client_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { one_partition_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_concurrent_unreliable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_concurrent_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_one_client_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_partition_unreliable_linearizable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_partition_unreliable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { persist_partition_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_recover_many_clients_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_recover_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_rpc_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_size_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_speed_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_unreliable_recover_partition_linearizable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_unreliable_recover_partition_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_unreliable_recover_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { snapshot_unreliable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { speed_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { unreliable_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_get_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_put_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_retry_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_remember_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_speed_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_maybe_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_duplicate_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }
lab_test! { step_snapshot_vkv, "vkv", if_ignored "not implemented yet; `cargo test vkv` runs it" }

lab_test! { crashes_tk, "tk", if_ignored "not implemented yet; `cargo test tk` runs it" }
lab_test! { lossy_tk, "tk", if_ignored "not implemented yet; `cargo test tk` runs it" }
lab_test! { step_first_tk, "tk", if_ignored "not implemented yet; `cargo test tk` runs it" }
