//! Tests that copies of the provided files match their originals, and that the files generated from the lab manifests
//! are up to date.
//!
//! The skeletons contain copies of the files that students receive fully implemented. The test framework has its own
//! copy of Raft's types, so that any other Raft implementation can replace the solution.

use std::process::Command;

use course::cli_testing::Finished;
use course_config::TestList;

use super::root;

#[test]
fn copies_and_generated_files_are_up_to_date() {
    let files = starter::outdated_files(root()).unwrap_or_else(|error| panic!("{error}"));
    if std::env::var_os("UPDATE_COPIES").is_some() {
        return starter::write_over(&files, root()).expect("the files can be written");
    }
    assert!(
        files.is_empty(),
        "{:?} are out of date. Make your change in the original or in the lab's lab.toml, and then run: cargo lab generate",
        files.keys()
    );
}

/// This test runs itself in a child process, in a workspace whose list of `#[test]` functions lacks a test of 2A.
#[test]
fn cargo_test_fails_a_part_that_has_an_unlisted_test() {
    if let Ok(name) = std::env::var("INNER") {
        return tests::run::cargo_test(&name);
    }
    let workspace = tempfile::tempdir().unwrap();
    starter::write_over(&super::markdown_pages::repository(), workspace.path()).unwrap();
    let list = super::project_file(TestList::FILE);
    let others = String::from_iter(list.split_inclusive('\n').filter(|line| !line.contains("many_elections_2a")));
    std::fs::write(workspace.path().join(TestList::FILE), others).unwrap();

    let test = |name: &str| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", std::thread::current().name().unwrap()]);
        command.env("INNER", name).env("LAB_SEED", "0").current_dir(&workspace);
        Finished::new("cargo test", command.output().unwrap())
    };
    test("initial_election_2a").exits(101).prints(&["many_elections_2a cannot run"]);
    test("basic_agree_2b").exits(0);
}
