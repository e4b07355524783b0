//! Tests that the documented commands reuse the labsim library that `cargo lab` has built.
//!
//! The tests run the real Cargo with a compiler wrapper that compiles nothing, so Cargo reports only the artifacts that
//! are already up to date. For student workspaces, `.ci/run` counts actual builds instead.

#![cfg(unix)]

use std::collections::BTreeSet;
use std::path::PathBuf;

use plumbing::build_output::{Artifact, profile_folder};
use plumbing::cargo::{self, Program};

use super::markdown_pages::{documented_commands, package_folders};
use super::root;

/// Returns the arguments for `cargo build` that resolve dependencies as `command` does, if that command builds packages
/// of this workspace in the default profile.
fn selection_of(command: &str) -> Option<Vec<&str>> {
    let words = Vec::from_iter(command.split_whitespace().take_while(|word| *word != "--"));
    let ["cargo", verb @ ("build" | "run" | "test"), ..] = words[..] else { return None };
    let mut selection = Vec::from_iter(words.contains(&"--workspace").then_some("--workspace"));
    for pair in words.windows(2).filter(|pair| ["-p", "--package"].contains(&pair[0])) {
        package_folders().get(pair[1])?; // Skip packages that the reader is told to create.
        selection.extend(pair);
    }
    if verb == "test" || words.contains(&"--example") {
        selection.push("--all-targets");
    }
    (!words.contains(&"--release")).then_some(selection)
}

fn fresh_library(name: &str, selection: &[&str]) -> (BTreeSet<PathBuf>, String) {
    fresh_in("build", name, selection)
}

/// Runs `cargo VERB` without compiling. Returns the files of the library `name` if it is up to date, and cargo's log.
fn fresh_in(verb: &str, name: &str, selection: &[&str]) -> (BTreeSet<PathBuf>, String) {
    let program = std::env::current_exe().unwrap();
    let profile = profile_folder(&program).unwrap();
    let mut build = cargo::command();
    build.current_dir(root()).env("RUSTC_WRAPPER", root().join("tests/tools/audit/tests/compile-nothing"));
    build.args([verb, "--offline", "--keep-going", "--message-format=json"]).args(selection);
    build.arg("--target-dir").arg(profile.parent().unwrap()).args(profile.ends_with("release").then_some("--release"));
    let output = build.output().unwrap();

    let mut files = BTreeSet::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        if let Ok(artifact) = serde_json::from_str::<Artifact>(line)
            && artifact.target.name == name
            && artifact.executable.is_none()
        {
            files.extend(artifact.libraries().iter().cloned());
        }
    }
    (files, String::from_utf8_lossy(&output.stderr).into_owned())
}

fn depends_on_labsim(selection: &[&str]) -> bool {
    let mut tree = cargo::command();
    tree.current_dir(root()).args(["tree", "--offline", "--prefix=none"]);
    let output = tree.args(selection.iter().filter(|word| **word != "--all-targets")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).lines().any(|line| line.starts_with("labsim "))
}

#[test]
#[ignore = "takes several seconds"]
fn no_documented_command_compiles_labsim_again() {
    let mut commands = Vec::from_iter(documented_commands());
    // Also check the `cargo test` commands in `.ci/run`, which select additional packages.
    let stages = std::fs::read_to_string(root().join(".ci/run")).unwrap();
    let calls = stages.lines().filter_map(|line| line.split_once("cargo test ")?.1.split(';').next());
    commands.extend(calls.map(|arguments| format!("cargo test {arguments}")));
    let selections = BTreeSet::from_iter(commands.iter().filter_map(|command| selection_of(command)));
    assert!(selections.len() > 15, "{selections:?}");
    let (expected, _) = fresh_library("labsim", &Program::LAB.selection());
    for selection in selections {
        // Compare file paths, because an earlier command may already have built a second, up-to-date copy of labsim.
        let (files, log) = fresh_library("labsim", &selection);
        let is_reused = !files.is_disjoint(&expected) || !depends_on_labsim(&selection);
        assert!(is_reused, "{selection:?} needs another build of labsim; see tests/tools/features:\n{log}");
    }
}

#[test]
fn checking_reuses_the_procedural_macros_of_a_build() {
    let (expected, _) = fresh_library("serde_derive", &Program::LAB.selection());
    let (files, log) = fresh_in("check", "serde_derive", &["--package", "raft"]);
    assert!(!files.is_disjoint(&expected), "see `build-override` in Cargo.toml:\n{log}");
}

/// The tools do not use labsim, but they all use `course-config`, and serde through it.
#[test]
fn the_tools_reuse_the_dependencies_of_lab() {
    let (expected, _) = fresh_library("course_config", &Program::LAB.selection());
    for tool in [Program::GUIDE, Program::SUBMIT, Program::GRADER, Program::AUDIT] {
        let (files, log) = fresh_library("course_config", &tool.selection());
        assert!(!files.is_disjoint(&expected), "{tool:?}; see tests/tools/features:\n{log}");
    }
}
