//! Tests `cargo lab explain TEST` and `cargo lab list PART`.

use std::process::Command;

use course::cli_testing::Finished;

use super::lab_command::{hostile, solution, stdout};
use super::{project_file, root};

/// Runs `lab` in the repository, whose sources it reads.
fn lab(arguments: &[&str]) -> std::process::Output {
    Command::new(env!("CARGO_BIN_EXE_course")).args(arguments).current_dir(root()).output().unwrap()
}

/// Returns the description of a test, without line breaks.
fn description(test: &str) -> String {
    Vec::from_iter(stdout(&lab(&["explain", test])).split_whitespace()).join(" ")
}

fn assert_has_title_setup_and_source(test: &tests::suites::LabTest) {
    let text = description(test.name);
    assert!(!test.title.is_empty() && text.starts_with(&format!("{}: {}", test.name, test.title)), "{text}");
    let setup = text.split_once(" setup: ").expect(test.name).1;
    assert!(setup.contains("server") && setup.contains("network"), "{text}");
    let place = text.split_once(" source: ").and_then(|(_, rest)| rest.split(' ').next()?.split_once(':'));
    let (file, line) = place.unwrap_or_else(|| panic!("{text}"));
    let source = project_file(file);
    assert!(source.lines().nth(line.parse::<usize>().unwrap() - 1).unwrap().contains(test.name), "{text}");
}

#[test]
fn each_kind_of_test_has_a_title_a_setup_and_a_source_line() {
    for name in ["basic_3a", "swarm_service_2e", "adversary_2b", "lossy_mr", "step_kill_2a"] {
        assert_has_title_setup_and_source(tests::suites::find(name).unwrap());
    }
}

#[test]
#[ignore = "starts `lab` for each of 300 tests"]
fn every_test_and_step_has_a_title_a_setup_and_a_source_line() {
    tests::suites::Registry::labs().with_steps().for_each(assert_has_title_setup_and_source);
}

#[test]
#[ignore = "starts `lab` for each of 36 tests"]
fn every_test_of_2a_to_2d_says_which_faults_it_injects() {
    for test in tests::suites::all().filter(|test| ["2a", "2b", "2c", "2d"].contains(&test.part.name)) {
        let text = description(test.name);
        let doc = text.split_once(" source: ").unwrap().1;
        let faults = ["injects no faults", "disconnect", "cut off", "crash", "cut links"];
        assert!(faults.iter().any(|fault| doc.contains(fault)), "{text}");
    }
}

#[test]
fn a_description_has_the_points_the_seeds_and_the_doc_comment() {
    let test = tests::suites::find("figure8_unreliable_2c").unwrap();
    let text = description(test.name);
    let grading = format!("grading: {} points in part 2C, with {} seeds", test.points, test.seeds());
    for part in ["setup: 5 servers; the network starts out unreliable", &grading, "leaders may be disconnected"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(description("adversary_2a").contains("setup: 3, 5 or 7 servers"));
    assert!(description("snapshot_install_2d").contains("body: |lab| snapshots(lab, Fault::Cut) 2D. Shows"));
    assert!(description("basic_3a").ends_with(|last: char| last.is_ascii_digit()), "it has no doc comment");
    Finished::new("explain", lab(&["explain", "figure8_unrelaible_2c"])).rejects("did you mean figure8_unreliable_2c?");
}

#[test]
fn a_list_can_be_limited_to_parts() {
    let cli = solution();
    let parts = |arguments| Vec::from_iter(cli.run(arguments).exits(0).json().iter().map(|test| test["part"].clone()));
    let mut listed = parts("list 2C 2a --json");
    listed.dedup();
    assert_eq!(listed, ["2a", "2c"]);
    assert!(parts("list 2d --steps --json").iter().all(|part| part == "2d"));
    cli.run("list 2z").rejects("the parts are 2a, 2b");
    cli.run("list reelection_2a").rejects("cargo lab explain reelection_2a");
}

#[test]
fn a_workspace_without_the_generator_names_the_installed_command() {
    hostile().run("starter . --update").rejects("use the installed `lab` instead, as in `lab starter . --update`");
}
