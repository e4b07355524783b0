//! Tests which stages `.ci/run changed` chooses for a changed file.

#![cfg(unix)]

use std::io::{Seek, Write};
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
    for path in ["new folder/file", "tests/tools/new/src/lib.rs", "labsim/src/lib.rs", "Cargo.lock", ".ci/run"] {
        assert_eq!(stages_for(path), ["thorough"], "{path}");
    }
}

#[test]
fn the_stages_of_several_files_are_combined() {
    assert_eq!(stages_for("raft/docs/debugging.md"), ["pages"]);
    let stages = stages_for("raft/docs/debugging.md\ntests/tools/story/src/lib.rs\ntests/tools/story/src/story.rs");
    assert_eq!(stages, ["lints", "pages", "reports", "tool_tests"]);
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
