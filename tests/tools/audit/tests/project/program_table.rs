//! Tests that the table of the workspace's binaries matches Cargo's metadata.

use std::process::Command;

use plumbing::cargo::{self, Program};
use serde_json::Value;

use super::root;

#[test]
fn each_program_of_the_table_is_a_binary_of_the_package_in_its_folder() {
    let output = cargo::command().args(["metadata", "--no-deps", "--offline", "--format-version=1"]).output().unwrap();
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    for program in [Program::LAB, Program::GUIDE, Program::SUBMIT, Program::GRADER, Program::AUDIT] {
        let mut packages = metadata["packages"].as_array().unwrap().iter();
        let package = packages.find(|package| package["name"] == program.package).expect(program.package);
        assert_eq!(
            root().join(program.folder).join("Cargo.toml"),
            std::path::Path::new(package["manifest_path"].as_str().unwrap())
        );
        let is_binary = |target: &Value| target["name"] == program.binary && target["kind"][0] == "bin";
        assert!(package["targets"].as_array().unwrap().iter().any(is_binary), "{program:?}");
    }
}

#[test]
fn grade_is_not_forwarded_to_the_grader_of_another_workspace() {
    let submission = tempfile::tempdir().unwrap();
    for package in ["raft", "tests", Program::GRADER.folder] {
        std::fs::create_dir_all(submission.path().join(package)).unwrap();
        std::fs::write(submission.path().join(package).join("Cargo.toml"), "").unwrap();
    }
    let output = Command::new(env!("CARGO_BIN_EXE_course")).args(["grade", "."]).current_dir(&submission).output();
    let errors = String::from_utf8(output.unwrap().stderr).unwrap();
    assert!(errors.contains("may be a submission"), "{errors}");
}

/// The installed `lab` prints its help from `plumbing::commands::ALL`, so that table must list the real subcommands.
#[test]
fn the_table_of_commands_matches_the_help() {
    let output = Command::new(env!("CARGO_BIN_EXE_course")).arg("--help").current_dir(root()).output().unwrap();
    let help = String::from_utf8(output.stdout).unwrap();
    let rows = help.lines().take_while(|line| *line != "Options:").filter(|line| line.starts_with("  "));
    let mut listed = Vec::from_iter(rows.filter_map(|row| row.split_whitespace().next()));
    let mut expected = Vec::from_iter(plumbing::commands::ALL.iter().map(|command| command.name));
    listed.sort_unstable();
    expected.sort_unstable();
    assert_eq!(listed, expected);
}
