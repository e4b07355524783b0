//! Tests that a round of `watch` or `next` reuses an earlier `lab run` only if that was the same grading.

use std::process::Stdio;

use course::cli_testing::Cli;
use course_config::COURSE_FILE;

use super::lab_command::{solution, stdout};

const COURSE: &str = r#"
version = 1
seeds = { default = 2 }
[[part]]
name = "2a"
title = "voting"
crate = "raft"
page = "raft/docs/2a.md"
tests = { reelection_2a = 7 }
"#;
const RUNS_TESTS: &str = "Running the tests for 2A";

/// Runs one round, and returns its messages.
fn round(lab: &Cli) -> String {
    let mut child = lab.command("round").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let _input = child.stdin.take(); // A round ends when its input is closed.
    stdout(&child.wait_with_output().unwrap())
}

/// Returns a new workspace in which `lab` has run with these `arguments`.
fn after(arguments: &str) -> Cli {
    let lab = solution();
    lab.write(COURSE_FILE, COURSE);
    lab.run(arguments).exits(0);
    lab
}

#[test]
fn only_a_complete_grading_with_the_same_seeds_strictness_and_limits_is_reused() {
    for (arguments, is_reused) in [
        ("run 2a", true),
        ("run 2a --seeds 1", false),
        ("run 2a --seeds 2..4", false),
        ("run 2a --strict", false),
        ("run 2a --debug", false),
    ] {
        let messages = round(&after(arguments));
        assert!(messages.contains("2A is done: 7.0/7 points"), "{arguments}: {messages}");
        assert_eq!(messages.contains(RUNS_TESTS), !is_reused, "{arguments}: {messages}");
    }
}

#[test]
fn a_finished_part_has_no_points_under_other_seeds_until_it_is_graded_again() {
    let lab = after("run 2a");
    round(&lab);
    lab.write(COURSE_FILE, COURSE.replace("default = 2", "default = 3"));
    let messages = round(&lab);
    assert!(messages.contains("run `cargo lab run 2a`") && !messages.contains("/7"), "{messages}");

    lab.run("run 2a").exits(0);
    let messages = round(&lab);
    assert!(messages.contains("7.0/7") && !messages.contains(RUNS_TESTS), "{messages}");
}

#[test]
fn a_failure_of_a_sweep_is_repeated_although_a_brief_check_would_miss_it() {
    let lab = after("run 2a");
    round(&lab);
    lab.write(COURSE_FILE, COURSE.replace("default = 2", "default = 3"));
    lab.run("run 2a").exits(0);
    let sweep = lab.read("target/lab/2.ndjson");
    let failed = sweep.replace(r#""seed":"2","verdict":"pass""#, r#""seed":"2","verdict":"fail""#);
    assert_ne!(failed, sweep);
    lab.write("target/lab/2.ndjson", failed);
    // The reference passes that seed, so the round then grades the part.
    let messages = round(&lab);
    assert!(messages.contains(RUNS_TESTS) && messages.contains("7.0/7"), "{messages}");
}
