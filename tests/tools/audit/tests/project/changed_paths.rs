//! Tests which stages `.ci/run changed` chooses for a changed file.

#![cfg(unix)]

use std::io::{Seek, Write};
use std::path::Path;
use std::process::Command;

use super::root;

fn stages_for(paths: &str) -> Vec<String> {
    let mut input = tempfile::tempfile().unwrap();
    writeln!(input, "{paths}").and_then(|()| input.rewind()).unwrap();
    let output = Command::new("bash").arg(root().join(".ci/stages-for")).stdin(input).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn an_unknown_path_and_the_simulator_get_every_stage() {
    for path in ["new folder/file", "tests/tools/new/src/lib.rs", "labsim/src/lib.rs", "Cargo.lock"] {
        assert!(stages_for(path).contains(&"thorough".to_owned()), "{path}");
    }
}

#[test]
fn only_a_file_that_can_change_any_run_gets_every_stage() {
    let folders = ["labsim/src", "labrpc/src", "tests/src", ".cargo", "tests/tools/features"];
    let packages = ["", "labsim", "labrpc", "tests"].map(Path::new);
    let can_change_runs = |path: &Path| {
        let is_build_file = ["Cargo.toml", "Cargo.lock", "build.rs"].iter().any(|name| path.ends_with(name));
        folders.iter().any(|folder| path.starts_with(folder))
            || is_build_file && packages.contains(&path.parent().unwrap())
    };
    let files = super::markdown_pages::repository();
    let others = Vec::from_iter(files.keys().filter(|path| !can_change_runs(path)).map(|path| path.to_str().unwrap()));
    let is_thorough = |paths: &str| stages_for(paths).contains(&"thorough".to_owned());
    assert!(!is_thorough(&others.join("\n")), "{:?}", others.iter().find(|path| is_thorough(path)));
}

#[test]
fn a_file_selects_the_checks_that_read_it() {
    for (path, stage) in [
        ("tests/tools/story/src/lib.rs", "oracle"),
        ("tests/framework/watchers/src/lib.rs", "oracle"),
        ("tests/suites/raft/bugs/16-term-not-saved.bug", "edited_bugs"),
        ("tests/suites/raft/bugs/16-term-not-saved.bug", "reports"),
        ("labs/rsm/bugs/alternative/new.bug", "edited_bugs"),
        ("labrpc/README.md", "pages"),
        ("labrpc/docs/pictures/digests", "pages"),
        ("labsim/docs/lab.py", "debuggers"),
        ("tests/tools/runner/src/cargo_test/exit_hook.rs", "cross_check"),
        ("tests/tools/plumbing/src/signals.rs", "cross_check"),
        ("labsim/tests/outside.rs", "cross_check"),
        ("tests/tools/grader/Cargo.toml", "cross_check"),
    ] {
        assert!(stages_for(path).contains(&stage.to_owned()), "{path} does not select {stage}");
    }
}

#[test]
fn the_stages_of_several_files_are_combined() {
    assert_eq!(stages_for("raft/docs/debugging.md"), ["pages"]);
    let stages = stages_for("raft/docs/debugging.md\ntests/tools/story/src/lib.rs\ntests/tools/story/src/story.rs");
    assert_eq!(stages, ["lints", "oracle", "pages", "reports", "tool_tests"]);
}

#[test]
fn every_chosen_stage_is_run() {
    let files = super::markdown_pages::repository();
    let paths = Vec::from_iter(files.keys().map(|path| path.display().to_string()));

    let script = std::fs::read_to_string(root().join(".ci/run")).unwrap();
    let (_, rest) = script.split_once("run_changed() {").unwrap();
    let (run_changed, _) = rest.split_once("\n}").unwrap();
    for stage in stages_for(&paths.join("\n")).iter().filter(|stage| *stage != "thorough") {
        assert!(script.contains(&format!("\n{stage}() {{")), "there is no stage {stage}");
        assert!(run_changed.split_whitespace().any(|word| word == stage), "`run_changed` does not list {stage}");
    }
}
