//! Tests `cargo lab new` and its tutorial in a copy of the repository. `.ci/starter` builds and runs the new lab.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use starter::{Files, Sources, Starter, collect};
use tempfile::TempDir;

use super::markdown_pages::repository;
use super::tests_readme::blocks;

fn copy_of_repository() -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    starter::write_over(&repository(), copy.path()).unwrap();
    copy
}

fn lab_new(root: &Path, arguments: &str) -> Output {
    let mut lab = Command::new(env!("CARGO_BIN_EXE_course"));
    lab.arg("new").args(arguments.split(' ')).current_dir(root).output().unwrap()
}

fn run(root: &Path, program: &str, arguments: &str) -> Output {
    let mut command = Command::new(program);
    // Inside a git hook, these variables point to the real repository.
    command.env_remove("GIT_DIR").env_remove("GIT_INDEX_FILE").env_remove("GIT_WORK_TREE");
    command.args(arguments.split(' ')).current_dir(root).output().unwrap()
}

#[track_caller]
fn assert_succeeds(output: Output) {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

#[track_caller]
fn assert_rejected(root: &Path, arguments: &str, reason: &str) {
    let output = lab_new(root, arguments);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && error.contains(reason), "{arguments}: {error}");
}

fn contents(root: &Path) -> Files {
    collect(root, ["."]).unwrap()
}

#[test]
fn an_outdated_copy_of_a_provided_file_is_not_handed_out() {
    let copy = copy_of_repository();
    let provided = copy.path().join("raft/src/view.rs");
    fs::write(&provided, fs::read_to_string(&provided).unwrap() + "// A correction.\n").unwrap();
    let folder = tempfile::tempdir().unwrap();
    for command in ["starter", "package"] {
        let mut lab = Command::new(env!("CARGO_BIN_EXE_course"));
        lab.arg(command).arg(folder.path()).current_dir(&copy);
        super::starter::rejects(&mut lab, "raft/skeleton/src/view.rs is out of date; run `cargo lab generate`");
    }
}

#[test]
#[ignore = "takes more than a second"]
fn new_labs_are_registered_formatted_and_ready_to_hand_out() {
    const LONGEST: &str = "abcdefghijklmnopqrst";
    let copy = copy_of_repository();
    let root = copy.path();
    assert_succeeds(run(root, "git", "init --quiet"));
    assert_succeeds(run(root, "git", "add --all --intent-to-add"));
    assert_succeeds(lab_new(root, LONGEST));
    assert_succeeds(lab_new(root, "z --part 9z"));
    assert!(starter::outdated_files(root).unwrap().is_empty());

    for (name, part) in [(LONGEST, LONGEST), ("z", "9z")] {
        let sources = ["src", "checks/src", "skeleton/src"].map(|folder| format!("labs/{name}/{folder}/lib.rs"));
        // A minimal toolchain has no rustfmt. `.ci/run` installs it.
        if Command::new("rustfmt").arg("--version").output().is_ok_and(|output| output.status.success()) {
            assert_succeeds(run(root, "rustfmt", &format!("--check --edition 2024 {}", sources.join(" "))));
        }
        let bug = fs::read_to_string(root.join(format!("labs/{name}/bugs/{part}01-missing-sync.bug"))).unwrap();
        let edit = &course::catalog::Edit::parse(&bug, 1).unwrap()[0];
        edit.apply(&fs::read_to_string(root.join(&edit.file)).unwrap()).unwrap();
    }

    let starter = Starter::new(&Sources::read(root).unwrap(), &["9z"]).unwrap();
    let skeleton = String::from_utf8_lossy(&starter.files()[Path::new("labs/z/src/lib.rs")]);
    assert!(skeleton.contains("\"9Z: not implemented yet: labs/z/docs/9z.md"));
    let workspace = tempfile::tempdir().unwrap();
    starter::write_over(starter.files(), workspace.path()).unwrap();
    for folder in [root, workspace.path()] {
        assert_succeeds(run(folder, env!("CARGO"), "tree --locked --offline --package z-checks"));
    }
}

#[test]
fn a_bad_or_taken_name_is_rejected_and_nothing_is_written() {
    let copy = copy_of_repository();
    let root = copy.path();
    fs::create_dir(root.join("labs/Draft")).unwrap();
    let lock = fs::read_to_string(root.join("Cargo.lock")).unwrap();
    fs::write(root.join("Cargo.lock"), lock + "\n[[package]]\nname = \"other_checks\"\nversion = \"1.0.0\"\n").unwrap();
    let before = contents(root);
    for (arguments, reason) in [
        ("", "must contain a letter"),
        ("Upper", "lowercase"),
        ("two-words", "lowercase"),
        ("../up", "lowercase"),
        ("école", "lowercase"),
        ("2pc", "start with a letter"),
        ("abcdefghijklmnopqrstu", "20 characters"),
        ("match", "keyword"),
        ("std", "reserved"),
        ("skeleton", "reserved"),
        ("nul", "Windows"),
        ("tickets", "labs/tickets already exists"),
        ("kv", "tests/suites/kv already exists"),
        ("draft", "labs/Draft already exists"),
        ("labsim", "crate named `labsim`"),
        ("serde", "crate named `serde`"),
        ("other", "crate named `other_checks`"),
        ("tk", "labs/tickets/lab.toml"),
        ("z --part 2a", "tests/suites/raft/lab.toml"),
        ("z --part 9Z", "lowercase"),
        ("z --part rules", "reserved"),
        ("help", "`make help`"),
        ("reelection", "`reelection_2a`"),
        ("lab2a", "`cargo test 2a`"),
    ] {
        assert_rejected(root, arguments, reason);
    }
    assert!(contents(root) == before, "a rejected command changed a file");
}

#[test]
fn a_failure_halfway_is_undone() {
    let copy = copy_of_repository();
    let root = copy.path();
    fs::write(root.join("labsim/Cargo.toml"), "[package").unwrap();
    let before = contents(root);
    assert_rejected(root, "z --part 9z", "cannot update Cargo.lock");
    assert!(contents(root) == before && !root.join("labs/z").exists());
}

#[test]
fn the_tutorial_quotes_the_template() {
    let read = |path: &str| fs::read_to_string(super::root().join(path)).unwrap();
    let page = read("tests/docs/write-a-lab.md");
    let shown = blocks(&page, "is");
    for (file, block) in &shown {
        // A reader of the tutorial may have created and edited this lab, so the test reads the template instead.
        let source = match file.strip_prefix("labs/demo/") {
            Some(file) => read(&format!("tests/tools/audit/lab-template/{file}.in")),
            None => read(file),
        };
        let source = source.replace("{{name}}", "demo").replace("{{part}}", "demo").replace("{{Name}}", "Demo");
        assert!(source.contains(&format!("{block}\n")), "{file} has no such lines:\n{block}");
    }
    assert!(shown.len() >= 6, "a mark was lost");
}
