//! Tests that saved runs and sweep records written by earlier releases can still be read. Never regenerate these files.
//!
//! `html_pages.rs` opens the recorded runs in the same folder. The last tests cover the bug files, habit files and gdb
//! script of earlier releases.

use std::path::{Path, PathBuf};

use course::catalog::{self, make_edits};
use course::cli_testing::Cli;
use course::habits;
use serde_json::json;

use super::lab_command::solution;
use super::root;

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
#[ignore = "takes more than a second"]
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

/// Sweeps under handouts 1 and 2 did not continue a run after a violation, so they cannot show whether it causes harm.
#[test]
fn a_stored_violation_without_a_continuation_is_provisional_and_not_capped() {
    let lab = other_labs();
    let stored = include_str!("../records/sweep-of-handout-2.ndjson");
    // With these passes, a cap would lower the score.
    let passed = include_str!("../records/sweep-3.ndjson").lines().nth(2).unwrap().replace("reelection", "harmless");
    let passes = String::from_iter((2..8).map(|seed| passed.replace(r#""1""#, &format!(r#""{seed}""#)) + "\n"));
    lab.write("sweep.ndjson", stored.to_owned() + &passes);

    let summary = lab.run("report sweep.ndjson --json").exits(12).json().remove(0);
    assert_eq!(json!([summary["points"], summary["of"], summary["provisional"]]), json!([15.0, 20, true]));
    let part = &summary["parts"][0];
    assert_eq!(json!([part["safety_violation"], part["limited"]]), json!([true, false]));
    assert_eq!(part["settled_by"], "cargo lab run 2a");
    lab.run("report sweep.ndjson").prints(&["2a: provisional score"]);
}

/// `.ci/upgrade` sets `RAFTLAB_RELEASES` to a folder that contains every release. The default is only this release.
#[test]
fn released_course_bug_and_habit_files_open() {
    let releases = match std::env::var_os("RAFTLAB_RELEASES") {
        Some(folder) => std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect(),
        None => vec![root().to_owned()],
    };
    for release in releases {
        let counts = [
            course_config::Course::read(&release).map(|course| course.parts.len()),
            catalog::load(&release).map(|bugs| bugs.len()),
            catalog::load_hard(&release).map(|bugs| bugs.len()),
            habits::load(&release).map(|habits| habits.len()),
        ];
        assert!(counts.iter().all(|count| matches!(count, Ok(1..))), "{}: {counts:?}", release.display());
        catalog::load_alternative(&release).unwrap();
    }
}

/// `.ci/upgrade` sets `RAFTLAB_RELEASE` to a folder that contains the last release. The default is this release.
#[test]
fn released_bugs_and_habits_still_apply() {
    let release = std::env::var_os("RAFTLAB_RELEASE").map_or_else(|| root().to_owned(), PathBuf::from);
    let mut sources = ::starter::collect(root(), ["raft", "kvraft", "labs", "tests/src", "tests/suites"]).unwrap();
    let mut errors = Vec::new();

    let bugs = [catalog::load(&release), catalog::load_hard(&release), catalog::load_alternative(&release)];
    for bug in bugs.into_iter().flat_map(Result::unwrap) {
        let edited = bug.edits.iter().filter_map(|edit| sources.get_key_value(Path::new(&edit.file)));
        let mut copy: ::starter::Files = edited.map(|(path, bytes)| (path.clone(), bytes.clone())).collect();
        if let Err(error) = make_edits(&mut copy, &bug.edits) {
            errors.push((bug.name, error));
        }
    }
    // Habits are applied together, and one may edit the code that another has added.
    for habit in habits::load(&release).unwrap() {
        if let Err(error) = make_edits(&mut sources, &habit.edits) {
            errors.push((habit.name, error));
        }
    }
    assert!(errors.is_empty(), "{errors:#?}");
}

#[test]
fn a_starter_contains_the_gdb_script() {
    let starter = super::starter::starter("2a");
    assert!(super::starter::text(&starter, "labsim/docs/lab.py").contains("labsim_threads"));
}
