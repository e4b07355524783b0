//! Tests that a round of `watch` or `next` reuses an earlier `lab run` only if that was the same grading.

use std::io::Write;
use std::process::Stdio;

use course::cli_testing::Cli;
use course_config::COURSE_FILE;

use super::lab_command::{solution, stdout};

pub(super) const COURSE: &str = r#"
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

fn round(lab: &Cli) -> String {
    messages_of(lab, "round")
}

/// Runs the round that `arguments` start, and returns its messages.
pub(super) fn messages_of(lab: &Cli, arguments: &str) -> String {
    let mut child = lab.command(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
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

/// The build scripts cannot list every file, such as one whose path a macro builds, but cargo names all of them.
#[test]
#[ignore = "copies a large executable"]
fn a_grading_is_not_reused_after_a_change_to_a_file_that_only_cargo_lists() {
    let mut lab = solution();
    lab.write(COURSE_FILE, COURSE);
    let program = lab.folder.join("lab");
    std::fs::copy(&lab.program, &program).unwrap();
    lab.program = program;
    lab.write("lab.d", format!("{}: {}/raft/src/../unlisted.rs\n", lab.program.display(), super::root().display()));
    assert!(round(&lab).contains("7.0/7") && round(&lab).contains("7.0/7"));

    // Such a change shows only in the executable.
    std::fs::File::options().append(true).open(&lab.program).unwrap().write_all(b"rebuilt").unwrap();
    let messages = round(&lab);
    assert!(messages.contains("Rechecked") && !messages.contains("/7"), "{messages}");
}
