//! Tests that editing `tests/course.toml` changes what `cargo lab` lists, runs and scores.

use std::fs;
use std::process::Command;

use course_config::{COURSE_FILE, Course};
use serde_json::Value;

use super::lab_command::{own_workspace, stderr, stdout};
use super::root;
use super::runs::run_once;

const COURSE: &str = r#"
version = 1
seeds = { default = 2, adversary = 1, tests = { reelection_2a = 3 } }
[[part]]
name = "2a"
title = "voting"
crate = "raft"
page = "raft/docs/2a.md"
tests = { reelection_2a = 77, adversary_2a = 1 }
[[part]]
name = "2e"
title = "joining"
crate = "raft"
page = "raft/docs/2e.md"
bonus = true
begun_with = ["raft_config", "Configuration"]
tests = { add_servers_2e = 5 }
"#;

fn write(file: &str, text: impl AsRef<[u8]>) {
    fs::write(own_workspace().join(file), text).expect("the file can be written");
}

/// Runs `lab` with these arguments in this test's workspace, and returns its exit code and all its output.
fn lab(words: &str) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.env_remove("CARGO_TARGET_DIR").args(words.split(' ')).current_dir(own_workspace());
    let output = command.output().expect("the lab command starts");
    (output.status.code(), stderr(&output) + &stdout(&output))
}

#[test]
fn the_file_decides_parts_points_and_seeds() {
    write(COURSE_FILE, COURSE);
    write("Cargo.toml", "");
    let (_, list) = lab("list");
    assert!(list.contains("2a  voting (78 points)") && list.contains("2e  joining (5 points)"), "{list}");
    assert!(!list.contains("_2b"), "{list}");
    let (code, runs) = lab("run initial_election reelection adversary_2a add_servers --json");
    let summary: Value = serde_json::from_str(runs.lines().last().unwrap_or_default()).expect(&runs);
    assert_eq!(
        (code, &summary["runs"], &summary["points"]),
        (Some(0), &(2 + 3 + 1 + 2).into(), &83.0.into()),
        "{runs}"
    );
    // Changing titles and points must not change a run's hash.
    let usual = run_once(tests::suites::find("add_servers_2e").unwrap(), 0);
    assert!(runs.contains(&format!("{:016x}", usual.stats.hash)), "{runs}");

    write("Cargo.toml", "[workspace.metadata.raftlab]\nparts = [\"2a\"]");
    assert!(!lab("list").1.contains("_2e"));
}

#[test]
fn an_optional_part_stands_apart_from_the_total_and_runs_once_it_is_written() {
    let warm_up = "[[part]]\nname = \"1b\"\ntitle = \"t\"\ncrate = \"own\"\npage = \"p\"\noptional = true\n";
    let seeds = "version = 1\nseeds = { default = 1, adversary = 1 }\n";
    let raft = &COURSE[COURSE.find("[[part]]").unwrap()..COURSE.rfind("[[part]]").unwrap()];
    write(COURSE_FILE, format!("{seeds}{warm_up}tests = {{ adversary_1b = 4 }}\n{raft}"));
    write("Cargo.toml", "[workspace.metadata.raftlab]\nparts = [\"1b\", \"2a\"]");
    fs::create_dir_all(own_workspace().join("own/src")).expect("there is room");
    let summary = |words: &str| {
        let runs = lab(&format!("run {words} --json")).1;
        let summary: Value = serde_json::from_str(runs.lines().last().unwrap_or_default()).expect(&runs);
        (summary["of"].as_u64(), summary["parts"].as_array().map(Vec::len))
    };
    write("own/src/lib.rs", "panic!(\"1B: not implemented yet: p\")");
    assert_eq!([summary("adversary"), summary("adversary_1b")], [(Some(1), Some(1)), (Some(4), Some(1))]);
    write("own/src/lib.rs", "");
    assert_eq!(summary("adversary"), (Some(1), Some(2)));
    let (_, card) = lab("run adversary");
    assert!(card.lines().any(|line| line.starts_with("part 1b") && line.ends_with("not in the total")), "{card}");
    assert!(!lab("run one_lock").1.contains("publishes its state"));
}

#[test]
fn an_error_in_the_file_stops_a_command() {
    let utf16: Vec<u8> = "\u{feff}version = 1".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for (text, advice) in [
        (COURSE.replace("adversary_2a", "adversery_2a").into_bytes(), "expected one of initial_election_2a"),
        (COURSE.replace("77", "\"77\"").into_bytes(), "line 9"),
        (utf16, "save it as UTF-8"),
    ] {
        write(COURSE_FILE, text);
        for words in ["run reelection", "list"] {
            let (code, text) = lab(words);
            assert!(code == Some(2) && text.contains(COURSE_FILE) && text.contains(advice), "{words}: {text}");
        }
    }
}

/// `course.toml` lists every test, since an unlisted test would silently earn no points.
#[test]
fn the_course_lists_every_test() {
    grading::suites::check_course().unwrap_or_else(|error| panic!("{error}"));
    let course = Course::read(root()).expect("it was checked");
    for test in tests::suites::all() {
        let points = course.part(test.part.name).and_then(|part| part.tests.get(test.name));
        assert_eq!(points.map(|points| u32::from(*points)), Some(test.points), "list {} in {COURSE_FILE}", test.name);
    }
}

/// A test's name prefix determines which `[seeds]` setting applies to it, so the prefix must match its setup.
#[test]
fn the_name_of_a_test_says_whether_it_gets_the_seeds_of_an_adversary() {
    for test in tests::suites::all() {
        let is_named_so = ["adversary_", "swarm_"].iter().any(|start| test.name.starts_with(start));
        assert_eq!(test.setup.drawn.is_some(), is_named_so, "{}", test.name);
    }
}

#[test]
fn a_run_warns_of_a_dependency_that_the_grader_lacks() {
    let lab = super::lab_command::solution();
    let copied = Course::read(root()).unwrap().starter.copied;
    let files = starter::collect(root(), copied.iter().map(String::as_str)).unwrap();
    starter::write_over(&files, &lab.folder).unwrap();
    lab.write(COURSE_FILE, lab.read(COURSE_FILE) + "[[part]]\nname = '2a'\ncrate = 'mine'");
    lab.write("tests/handed-out.txt", "version 1\r\nmine/Cargo.toml\tpackage.name\tdependencies.labsim\r\n");
    lab.write(
        "mine/Cargo.toml",
        "dependencies = { anyhow = '1', labsim = '1', log = '1' }\ndev-dependencies.insta = '1'",
    );
    let run = lab.run("run initial_election_2a --seeds 1").exits(0);
    let run = run.warns(&["warning: mine/Cargo.toml: the grader does not have the crate `anyhow`"]);
    assert_eq!(run.stderr.matches("mine/Cargo.toml").count(), 1, "{run}");
}
