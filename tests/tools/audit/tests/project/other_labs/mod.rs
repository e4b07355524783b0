//! Tests that rule checks, reports, shrinking, logs and HTML pages also work for lab tests that use two Raft groups or
//! no Raft at all.

mod cargo_test_loop;
mod failing_examples;
mod output_examples;
mod own_output;
mod primary_backup_example;
mod ticket_server_example;
mod two_groups_example;

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use tests::suites::LabTest;

use super::html_pages::failure_path;
use super::lab_command::own_workspace;
use super::root;

/// Runs the `lab` binary that is built from this folder's `main.rs` and contains its sample tests. Returns the exit
/// code and all output.
fn lab(arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_other-labs"));
    let output = command.args(arguments).current_dir(own_workspace()).env_remove("CARGO_TARGET_DIR").output();
    let output = output.expect("the command starts");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// Returns the failure report that `cargo test` prints for the lab test `test`. To get it, this function runs the
/// calling `#[test]` again in a child process, where the same call executes `test`.
fn report_of_cargo_test(test: &'static LabTest) -> String {
    const FAILS: &str = "OTHER_LABS_FAIL";
    if std::env::var_os(FAILS).is_some() {
        tests::run::cargo_test_of(test);
        std::process::exit(0);
    }
    let mut command = Command::new(std::env::current_exe().expect("this program has a file"));
    command.args(["--exact", "--include-ignored", std::thread::current().name().expect("libtest names its threads")]);
    let output = command
        .env(FAILS, "1")
        .env("LAB_SEED", "0")
        .env_remove("CARGO_TARGET_DIR")
        .output()
        .expect("this program starts");
    assert_eq!(output.status.code(), Some(101), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn assert_has(text: &str, parts: &[&str]) {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    parts.iter().for_each(|part| assert!(words.contains(part), "`{part}` is missing from:\n{text}"));
}

/// Asserts that the lab test `test` fails under both `cargo test` and `lab`, with a report that contains each string in
/// `parts`, and that `lab` exits with `exit_code`. Returns the text of the saved shrunk run, and the JSON header of the
/// unshrunk run's record. Also writes that record's HTML page for the browser tests.
fn fails(test: &'static LabTest, exit_code: i32, parts: &[&str]) -> (String, Value) {
    assert_has(&report_of_cargo_test(test), parts);
    let files = ["-0.html", "-0.run"].map(|ending| root().join(format!("target/lab/{}{ending}", test.name)));
    files.iter().for_each(|file| fs::remove_file(file).expect("`cargo test` has stored the page and the shrunk run"));
    let (code, report) = lab(&["run", test.name, "--seeds", "1", "--jobs", "1"]);
    assert_eq!(code, Some(exit_code), "{report}");
    assert_has(&report, parts);
    let [page, shrunk] = files.map(|file| fs::read_to_string(file).expect("the command has stored it"));
    assert_has(&page, &parts[..1]);

    let [record, page] =
        ["ndjson", "html"].map(|ending| failure_path(&format!("{}.{ending}", test.name)).display().to_string());
    assert_eq!(lab(&["replay", test.name, "--seed", "0", "--ndjson", &record]).0, Some(exit_code));
    assert_eq!(lab(&["replay", &record, "--html", &page]).0, Some(exit_code));
    let record = fs::read_to_string(record).expect("it was written");
    (shrunk, serde_json::from_str(record.lines().next().expect("it has a header")).expect("a header is JSON"))
}

#[test]
#[ignore = "takes more than a second"]
fn the_second_group_is_blamed_in_lost_disk_2c() {
    let parts = ["in group shard: S1 announced term 1", "shard: S1 crashes", "shard: S1 restarts", "shard/S1 crashes"];
    let (shrunk, header) = fails(&failing_examples::LOST_DISK, 12, &parts);
    // The short report has no room for the `passes without` line, so only `--verbose` shows it.
    let (_, long) = lab(&["run", "target/lab/lost_disk_2c-0.run", "--verbose"]);
    assert_has(&long, &["passes without: 0.541 shard/S1 crashes"]);
    assert!(shrunk.contains("shard/S1 crashes") && !shrunk.contains("controller/S1 crashes"), "{shrunk}");
    assert!(!shrunk.contains("shard/S4 is cut off"), "{shrunk}");

    let group = |name, first, servers| json!({"name": name, "first": first, "servers": servers, "is_raft": true});
    assert_eq!(header["groups"], json!([group("controller", 0, 3), group("shard", 3, 5)]));
    assert_eq!((&header["group"], &header["node"]), (&json!("shard"), &json!(1)));
    assert_eq!(header["story"]["facts"][0]["server"], 4, "the node of shard/S1");
    let table = header["story"]["servers"].to_string();
    assert!(table.contains("shard/S4") && table.contains("cut off") && !table.contains("controller"), "{table}");
    let log = |format| lab(&["replay", "lost_disk_2c", "--seed", "0", "--log", format]).1;
    assert_has(&log("short"), &["controller/S1 crash", "shard/S1 restart", "shard/S0 commit", "controller/S0 commit"]);
    assert_has(&log("dslogs"), &["CMIT N3 shard/S0 commit index"]);
}

#[test]
fn a_watcher_of_the_tests_own_ends_unsynced_tickets_0a() {
    let parts = ["violates `tickets rise`: ticket 1 follows 1", "sets ticket to 1", "request: Take", "crashes"];
    let (shrunk, header) = fails(&failing_examples::UNSYNCED_TICKETS, 10, &parts);
    assert_eq!(shrunk.matches(" crashes").count(), 1, "{shrunk}");
    assert_eq!(header["groups"], json!([{"name": "desk", "first": 0, "servers": 2, "is_raft": false}]));
    assert_has(&header["story"]["servers"].to_string(), &["desk/S0 ticket ", "desk/S1 ticket "]);
}

#[test]
#[ignore = "takes more than a second"]
fn a_watchers_sentences_and_the_lost_request_are_the_story_of_lost_copy_0a() {
    let parts = [
        "primary/S0 answers before the backup",
        "error[early-answer]: primary/S0 answers",
        "C0 asks primary/S0 to write",
        "The Copy from primary/S0 to backup/S0 is lost",
        "primary/S0 confirms the write",
    ];
    let (shrunk, header) = fails(&primary_backup_example::LOST_COPY, 10, &parts);
    assert!(
        shrunk.contains("the test aims a loss at later requests to backup/S0") && !shrunk.contains("crashes"),
        "{shrunk}"
    );
    assert_eq!(header["story"]["headline"], parts[0]);
    let rejections = [
        lab(&["run", "lost_copy_0a", "--harm"]),
        lab(&["why", "lost_copy_0a", "--seed", "0", "--server", "backup/S0", "--field", "term"]),
    ];
    for (code, rejection) in rejections {
        assert!(code == Some(2) && rejection.contains("only Raft"), "{code:?}: {rejection}");
    }
}

#[test]
fn the_correct_tests_pass_under_the_command_and_have_chapters() {
    let (code, card) = lab(&["run", "two_groups_2c", "tickets_0a", "--seeds", "2", "--jobs", "1"]);
    assert_eq!(code, Some(0), "{card}");
    let page = failure_path("two_groups_2c.html");
    assert_eq!(lab(&["replay", "two_groups_2c", "--seed", "0", "--html", &page.to_string_lossy()]).0, Some(0));
    let chapters =
        ["controller: S0 crashes", "shard: Partition: S0 S1 S2 | S3 S4", "controller: Partition: S0 S2 | S1"];
    assert_has(&fs::read_to_string(page).expect("it was written"), &chapters);
}
