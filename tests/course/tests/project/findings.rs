//! Warnings, strictness, points and the last report, as a user of `cargo lab` meets them.
//!
//! The programs of `hostile` are what runs here: `across_sleep_locks` sleeps under a lock, which is a warning.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::command::{own_workspace, stderr, stdout};
use super::root;

const WARNED: &str = "across_sleep_locks";

/// A workspace with this handout, in which nothing was ever run.
fn workspace(handout: u32) -> PathBuf {
    let root = own_workspace();
    let _ = fs::remove_dir_all(root.join("target"));
    let _ = fs::remove_file(root.join("tests/course.toml"));
    fs::write(root.join("Cargo.toml"), format!("[workspace.metadata.raftlab]\nhandout = {handout}\n")).unwrap();
    root
}

/// What a command prints, which must exit with this code and print these parts.
#[track_caller]
fn lab(words: &str, code: i32, parts: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hostile"));
    command.env_remove("CARGO_TARGET_DIR");
    command.args(words.split(' ')).current_dir(own_workspace()).env_remove("LAB_STRICT").stdin(Stdio::null());
    let output = command.output().unwrap();
    let text = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(code), "{words}: {text}");
    parts.iter().for_each(|part| assert!(text.contains(part), "{words}: nothing of `{part}` in: {text}"));
    text
}

/// The arguments of the command with which a report ends.
fn last_command(report: &str) -> &str {
    report.trim_end().rsplit_once("cargo lab ").unwrap().1
}

fn summary(words: &str, code: i32) -> Value {
    serde_json::from_str(lab(&format!("{words} --json"), code, &[]).lines().last().unwrap()).unwrap()
}

#[test]
fn a_warning_passes_and_its_command_gives_a_report_that_repeats() {
    workspace(3);
    let parts =
        ["0.1 points lost for warnings of LockHeld", "thread::sleep(", "^^^", "= why: ", "in 3 runs of", "= page: "];
    let warned = lab(&format!("run {WARNED} --seeds 3"), 0, &parts);
    assert_eq!(warned.matches("warning[wait-under-lock]").count(), 1, "{warned}");
    assert!(warned.lines().count() <= 40 && !warned.contains('\x1b'), "{warned}");

    let strict = lab(last_command(&warned), 13, &["error[wait-under-lock]", "= story: "]);
    lab(last_command(&strict), 13, &["error[wait-under-lock]"]);
    let page = fs::read_to_string(root().join(format!("target/lab/{WARNED}.html"))).unwrap();
    assert!(page.contains("\"excerpts\":[") && page.contains("Duration::from_millis(1));"));
    lab(&format!("run {WARNED} --seed 0 --strict=heartbeat-late"), 0, &["warning[wait-under-lock]"]);
}

#[test]
fn each_command_takes_the_strictness_and_no_file_looks_fixed() {
    workspace(3);
    let run = format!("{WARNED} --seed 0");
    lab(&format!("replay {run}"), 0, &["warning[wait-under-lock]", "passed "]);
    lab(&format!("replay {run} --strict --ndjson strict.ndjson"), 13, &["error[wait-under-lock]"]);
    lab("replay strict.ndjson", 13, &["error[wait-under-lock]"]);
    lab(&format!("diff {WARNED} 0 0 --strict"), 0, &["fails with LockHeld"]);
    lab(&format!("shrink {run} -o a.run"), 2, &["add --strict=wait-under-lock"]);
    let shrunk = lab(&format!("shrink {run} -o a.run --strict"), 13, &[]);
    lab(last_command(&shrunk), 13, &["error[wait-under-lock]"]);
    // Such a file says nothing of strictness, like the files of earlier releases.
    let lenient = lab("run a.run", 0, &["a.run is not fixed", "warning[wait-under-lock]"]);
    lab(last_command(&lenient), 13, &["error[wait-under-lock]"]);
}

#[test]
fn a_sweep_keeps_its_strictness_and_its_warnings_when_it_is_resumed_or_joined() {
    let root = workspace(3);
    let cut_after_first_run = |number: u32| {
        let record = root.join(format!("target/lab/{number}.ndjson"));
        let lines: String = fs::read_to_string(&record).unwrap().split_inclusive('\n').take(2).collect();
        fs::write(record, lines).unwrap();
    };
    lab(&format!("run {WARNED} innocent_last --seeds 1"), 0, &[]);
    cut_after_first_run(1);
    lab("run --resume", 0, &["1.9/2", "warning[wait-under-lock]", "= story: "]);
    lab("report 1", 0, &["1.9/2", "warning[wait-under-lock]"]);

    lab(&format!("run {WARNED} --seeds 3 --strict"), 13, &[]);
    cut_after_first_run(2);
    lab("run --resume", 13, &["0/3", "error[wait-under-lock]"]);
    lab("report 1 2", 2, &["they differ in --strict"]);
    lab("run --failed", 13, &["0/3", " --strict\n"]);
}

#[test]
fn the_handout_and_the_weights_decide_the_points() {
    let sweep = format!("run {WARNED} --seeds 2");
    workspace(2);
    assert_eq!(summary(&sweep, 0)["points"], 1.0);

    let course = workspace(3).join("tests/course.toml");
    assert_eq!(summary(&sweep, 0)["points"], 0.9, "a workspace may lack the file");
    fs::write(&course, "[points]\nwarning_percent = 30\nwarnings_max_percent = 40\n").unwrap();
    let part = &summary(&sweep, 0)["parts"][0];
    assert_eq!(part["lost"], json!({"failures": 0.0, "warnings": 0.3, "safety_cap": 0.0}));
    assert_eq!((&part["points"], &part["warned_rules"]), (&json!(0.7), &json!(["LockHeld"])));
    fs::write(&course, "[points]\nwarning_percent = two\n").unwrap();
    lab(&sweep, 2, &["tests/course.toml: ", "line 2"]);
}

#[test]
fn a_failure_comes_last_with_its_warnings_as_possible_causes() {
    workspace(3);
    let text = lab(
        &format!("run lost_wake_up_locks {WARNED} --seeds 2"),
        16,
        &["possible cause: warning[missed-notification]"],
    );
    assert!(text.rfind("\nwarning[") < text.find("\nerror[time-limit]"), "{text}");
    lab(last_command(&text), 16, &["error[time-limit]"]);
}
