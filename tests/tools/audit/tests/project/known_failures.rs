//! Tests that `watch` and `next` do not call a part done if any command has seen it fail.
//!
//! The part is that of `other_labs/rare_failure_example.rs`, whose graded seeds all pass.

use std::fs;

use course::cli_testing::Cli;
use course_config::COURSE_FILE;
use serde_json::Value;

use super::reused_gradings::{COURSE, messages_of};
use super::scenario_command::with_sources;

const PANIC: u64 = 13;

/// Returns a workspace whose only part is done, although seed 100 panics.
fn finished() -> Cli {
    finished_in(workspace())
}

fn workspace() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR")).with("PANICKING_SEED", "100")
}

fn finished_in(lab: Cli) -> Cli {
    lab.write(COURSE_FILE, format!("{COURSE}[points]\nharm_search_steps = 20000\n"));
    assert_eq!(state(&lab), "Done");
    lab
}

/// Runs one round, and returns its last result.
fn standing(lab: &Cli, arguments: &str) -> Value {
    let messages = messages_of(lab, arguments);
    let last = messages.lines().rev().find(|line| line.starts_with("{\"Standing\""));
    serde_json::from_str::<Value>(last.unwrap_or_else(|| panic!("{messages}"))).unwrap()["Standing"].take()
}

fn state(lab: &Cli) -> Value {
    standing(lab, "round")["parts"][0][1].take()
}

#[track_caller]
fn assert_reopened(lab: &Cli, exit_code: u64) -> Value {
    let first = standing(lab, "round");
    assert_eq!(first["obstacle"]["exit_code"], exit_code, "{first}");
    assert!(!first["notes"].to_string().contains("a later change"), "nothing has changed: {first}");
    assert_eq!(state(lab), "Current", "the part stays open");
    first
}

#[test]
#[ignore = "takes more than a second"]
fn a_failure_that_any_command_has_seen_reopens_its_part() {
    let lab = finished();
    for command in [
        "run rare_2a --seeds 98..101 --json",
        "run rare_2a --seed 100 --strict",
        "run rare_2a --seed 100 --check-determinism",
        "run rare_2a --seed 100 --harm",
        "replay rare_2a --seed 100",
        "why rare_2a --seed 100 --server 0 --field term",
        "shrink rare_2a --seed 100",
    ] {
        fs::remove_dir_all(lab.folder.join("target/lab")).unwrap();
        assert_eq!(state(&lab), "Done");
        lab.run(command).exits(13);
        assert_reopened(&lab, PANIC);
    }
}

#[test]
fn a_failure_stays_known_after_its_sweep_is_gone() {
    let lab = finished();
    lab.run("run rare_2a --seed 100").exits(13);
    lab.run("run rare_2a --seed 1").exits(0); // It replaces the other single run.
    lab.run("run 2a").exits(0);
    assert_reopened(&lab, PANIC);
}

#[test]
#[ignore = "takes more than a second"]
fn a_failure_on_another_machine_is_known_once_it_is_reported() {
    let lab = finished();
    let elsewhere = lab.with("CARGO_TARGET_DIR", lab.folder.join("elsewhere"));
    lab.write("shard.ndjson", elsewhere.run("run rare_2a --seeds 99..101 --json").stdout);
    assert_eq!(state(&lab), "Done");
    lab.run("report shard.ndjson").exits(13);
    assert_reopened(&lab, PANIC);
}

#[test]
#[ignore = "takes more than a second"]
fn a_failing_saved_run_reopens_its_part_until_it_is_deleted() {
    let lab = finished_in(with_sources(workspace()));
    let elsewhere = lab.with("CARGO_TARGET_DIR", lab.folder.join("elsewhere"));
    elsewhere.run("shrink rare_2a --seed 100 -o raft/runs/rare.run").exits(13);
    assert!(assert_reopened(&lab, PANIC)["obstacle"]["report"].to_string().contains("rare.run"));
    fs::remove_dir_all(lab.folder.join("raft/runs")).unwrap();
    assert_eq!(state(&lab), "Done");
}

/// Moving the folder of a part's failures has the same effect as an edit.
#[test]
fn a_rare_seed_is_repeated_after_several_edits_and_is_then_known_for_the_present_sources() {
    let lab = finished();
    let versions = lab.folder.join("target/lab/failures-1/2a");
    let mut present = None;
    for (seed, version) in [("100", "older"), ("0", "newer")] {
        lab.with("PANICKING_SEED", seed).run(&format!("run rare_2a --seed {seed}")).exits(13);
        let folder = present.get_or_insert_with(|| versions.read_dir().unwrap().next().unwrap().unwrap().path());
        fs::rename(folder, versions.join(version)).unwrap();
    }
    fs::remove_file(lab.folder.join("target/lab/progress.json")).unwrap();
    assert_reopened(&lab, PANIC);
    fs::remove_dir_all(versions.join("older")).unwrap();
    assert_reopened(&lab, PANIC);
}

#[test]
fn a_failure_that_does_not_repeat_with_the_same_sources_is_still_reported() {
    let lab = finished();
    lab.with("PANICKING_SEED", "1").run("run rare_2a --seed 1").exits(13);
    let standing = assert_reopened(&lab, PANIC);
    assert!(standing["obstacle"]["report"].to_string().contains("does not reproduce"), "{standing}");
}

#[test]
#[ignore = "takes more than a second"]
fn a_strict_warning_a_missing_result_and_an_unfair_scenario_reopen_nothing() {
    let lab = finished();
    lab.run("run rare_2a --seed 102 --strict").exits(16);
    lab.run("run rare_2a --seeds 3 --limit-sweep-ms 0").exits(17);
    lab.write("long.scenario", "wait 30s\nwait 30s\nexpect a leader\n");
    lab.run("run long.scenario --seed 0").exits(17);
    assert_eq!(state(&lab), "Done");
}

#[test]
#[ignore = "takes more than a second"]
fn a_known_violation_can_be_skipped_and_then_stays_listed() {
    let lab = finished();
    lab.run("run rare_2a --seed 101").exits(12);
    assert_eq!(assert_reopened(&lab, 12)["obstacle"]["passable"]["seed"], 101);
    standing(&lab, "round --pass-over rare_2a --seed 101");
    assert_eq!([state(&lab), state(&lab)], ["PassedOver"; 2]);
}

#[test]
fn a_part_that_was_graded_with_other_settings_is_only_rechecked() {
    let lab = finished();
    assert_eq!(state(&lab.with("LAB_STRICT", "1")), "Rechecked");
    assert_eq!(state(&lab), "Done");
}
