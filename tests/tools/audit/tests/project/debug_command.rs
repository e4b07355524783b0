//! Tests the parts of `lab debug` that need no debugger. The tests in `../planted` run whole sessions.

use std::process::Command;

use super::lab_command::hostile;

#[track_caller]
fn rejects(arguments: &str, expected: &str) {
    let mut lab = Command::new(env!("CARGO_BIN_EXE_course"));
    let output = lab.arg("debug").args(arguments.split(' ')).env("PATH", "").output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && errors.contains(expected), "{errors}");
}

#[test]
fn a_missing_debugger_names_its_package() {
    rejects("initial_election_2a --seed 0 --debugger lldb", "sudo apt install lldb");
}

#[test]
fn a_moment_must_be_part_of_the_run() {
    let run = "initial_election_2a --seed 0 --prepare";
    rejects(run, "does not fail; choose a moment with --at");
    rejects(&format!("{run} --at line:0"), "no line 0");
    rejects(&format!("{run} --at event:9999999"), "no recorded event 9999999");
    rejects(&format!("{run} --at 999s"), "choose an earlier time");
    rejects(&format!("{run} --at 3"), "line:2");
}

#[test]
fn a_saved_run_says_that_it_no_longer_fits() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("other.run");
    std::fs::write(&file, include_str!("../records/crash.run").replace("erased_and_panics_2c", "persist1_2c")).unwrap();
    rejects(&format!("{} --prepare", file.display()), "no longer matches the code");
}

#[test]
fn the_most_recent_failure_is_the_default() {
    assert_becomes_default(&[("run", "thread_panics --seed 1", "--no-shrink")]);
}

#[test]
#[ignore = "takes several seconds"]
fn the_most_recent_failure_is_the_default_however_it_ended() {
    assert_becomes_default(&[
        ("run", "thread_panics --seed 1", "--no-shrink"),
        ("run", "abort_endings --seed 2", ""),
        ("run", "fault_endings --seed 3", "--verbose"),
        ("run", "thread_panics --seed 4", "--json"),
        ("replay", "abort_endings --seed 5", ""),
        ("shrink", "abort_endings --seed 6", ""),
        ("run", "bare_loops --seed 7", ""),
    ]);
}

/// Causes each failure, given as subcommand, run and flags, and checks that `lab debug` then opens it by default.
fn assert_becomes_default(failures: &[(&str, &str, &str)]) {
    let lab = hostile().with("LAB_STALL_LIMIT_MS", course::hostile::STALL_LIMIT_MS);
    let lab = lab.with("CARGO_TARGET_DIR", lab.folder.join("target"));
    // Clear `PATH` and `CARGO` so that `lab debug` cannot start a build in this dummy workspace.
    let debug = || lab.with("PATH", "").with("CARGO", "").run("debug --prepare");
    debug().warns(&["no run has failed yet"]);

    for (command, run, flags) in failures {
        lab.run(&format!("{command} {run} {flags}"));
        lab.run("run innocent_first --seed 0").exits(0);
        debug().warns(&[&format!("the most recent failure is {run}\n")]);
    }
}
