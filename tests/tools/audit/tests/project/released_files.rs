//! Tests that saved runs and sweep records written by release dbbad082 can still be read. Never regenerate these files.
//!
//! `html_pages.rs` opens the recorded runs in the same folder.

use course::cli_testing::Cli;
use serde_json::json;

use super::lab_command::solution;

const CRASH: &str = include_str!("../records/crash.run");
const TICKETS: &str = include_str!("../records/tickets.run");

fn other_labs() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR"))
}

#[test]
fn a_saved_run_still_fits_and_fails_with_the_same_hash() {
    let lab = other_labs();
    for text in [CRASH, TICKETS] {
        lab.write("saved.run", text);
        let run = lab.run("run saved.run --json").json().remove(0);
        assert_eq!(run["verdict"], "fail");
        assert_eq!(run["hash"].as_str(), text.lines().find_map(|line| line.strip_prefix("hash: ")));
        let report = lab.run("run saved.run").to_string();
        assert!(!report.contains("no longer matches"), "{report}");
    }
}

#[test]
fn a_file_name_that_looks_like_an_option_is_printed_as_a_path() {
    let lab = other_labs();
    lab.write("-x.run", CRASH);
    let report = lab.run("run -- -x.run").prints(&["cargo lab run ./-x.run"]);
    assert_eq!(lab.run("run ./-x.run").code, report.code);

    let lab = solution();
    lab.write("-x.scenario", "wait 1ms\n");
    lab.run("run --seed 0 -- -x.scenario").exits(0).prints(&["\n./-x.scenario "]);
}

#[test]
fn a_saved_run_that_no_longer_fits_runs_and_says_so() {
    let lab = other_labs();
    lab.write("saved.run", CRASH.replace("[fault 0 2]", "[fault 0 99]"));
    lab.run("replay saved.run").exits(0).prints(&["no longer matches"]);
    lab.run("run saved.run").exits(12).prints(&["saved.run no longer shows the bug"]);
}

#[test]
fn a_sweep_record_keeps_its_results() {
    let lab = solution();
    lab.write("sweep.ndjson", include_str!("../records/sweep-3.ndjson"));
    let summary = lab.run("report sweep.ndjson --json").exits(0).json().remove(0);
    assert_eq!(json!([summary["runs"], summary["passed"]]), json!([2, 2]));
}
