//! Tests that a saved run keeps failing until its bug is fixed, even if an edit makes the run itself pass.

use std::process::Command;

use course::cli_testing::{Cli, Finished};
use tests::harness::{Lab, Setup};
use tests::suites::{self, LabTest};

use super::lab_command::solution;
use super::scenario_command::with_sources;

const SAVED: &str = "target/lab/erased_and_panics_2c-0.run";
const STILL_FAILS: &str = "no longer shows the bug";

/// Creates a workspace with `edited.run`, a saved run that passes only because its crash has been edited out.
fn edited() -> Cli {
    let lab = with_sources(Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR")));
    lab.run("run erased_and_panics_2c --seed 0").exits(12);
    lab.write("edited.run", lab.read(SAVED).replace("[fault 0 ", "[fault 0 9"));
    lab
}

fn words(output: &Finished) -> String {
    Vec::from_iter(output.stdout.split_whitespace()).join(" ")
}

#[test]
#[ignore = "takes several seconds"]
fn a_failing_variation_is_reported_with_a_file_of_its_own() {
    let lab = edited();
    let before = [lab.read("edited.run"), lab.read(SAVED)];
    let report = lab.run("run edited.run").exits(12);
    assert!(words(&report).contains(&format!("edited.run {STILL_FAILS}")), "{report}");
    assert_eq!(report.stdout, lab.run("run edited.run").stdout);

    let (_, again) = report.stdout.trim_end().rsplit_once("again: cargo lab ").unwrap();
    lab.run(&format!("{again} --debug")).exits(12);
    lab.run("run edited.run --json").exits(12).warns(&[STILL_FAILS, again]);
    assert_eq!([lab.read("edited.run"), lab.read(SAVED)], before);
}

#[test]
#[ignore = "takes more than a second"]
fn a_run_that_is_inspected_or_changed_on_purpose_is_not_varied() {
    let lab = edited();
    for command in ["replay edited.run", "run edited.run --debug"] {
        lab.run(command).exits(0).prints(&["this does not prove that the bug is fixed"]);
    }
    let saved = lab.read(SAVED);
    lab.write("less.run", Vec::from_iter(saved.lines().filter(|line| !line.contains("[fault"))).join("\n"));
    lab.run("run less.run").exits(0).prints(&["original decisions removed"]);
}

#[test]
#[ignore = "takes several seconds"]
fn a_variation_that_violates_another_rule_fails() {
    let lab = edited();
    lab.write("other.run", lab.read("edited.run").replace("[term-forgotten]", "[snapshot-not-saved]"));
    let report = lab.run("run other.run").exits(12).prints(&["error[term-forgotten]"]);
    assert!(words(&report).contains("this variation of it fails in another way"), "{report}");
}

#[test]
#[ignore = "takes several seconds"]
fn the_files_in_a_runs_folder_share_one_budget() {
    const FIXED: &str =
        "labsim run, version 1\ntest: reelection_2a\nseed: 0\nhash: 1\nbreaks: ElectionSafety\nall: fault";

    let lab = with_sources(solution());
    let variations = || -> u32 {
        let output = lab.run("run reelection_2a --seeds 1").exits(0).prints(&["the run differs"]);
        let (_, rest) = output.stdout.split_once("passed raft/runs/0.run and ").unwrap();
        rest.split(' ').next().unwrap().parse().unwrap()
    };
    lab.write("raft/runs/0.run", FIXED);
    let alone = variations();
    (1..4).for_each(|number| lab.write(&format!("raft/runs/{number}.run"), FIXED));
    assert!((alone / 5..alone / 3).contains(&variations()), "one file has {alone} variations");
    assert_eq!(lab.read("raft/runs/0.run"), FIXED);
}

/// This test runs itself in a child process, where it acts as a lab test that fails if S1 crashes.
#[test]
fn cargo_test_tries_variations_unless_output_is_live() {
    fn body(lab: &Lab) {
        lab.crash(1);
        lab.expect(lab.is_up(1), "Persistent", String::new);
    }
    if std::env::var_os("INNER").is_some() {
        let like = *suites::find("reelection_2a").unwrap();
        let test = LabTest { name: "output_is_live", setup: Setup::reliable(3).flexible(3), body, ..like };
        return tests::run::cargo_test_of(Box::leak(Box::new(test)));
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("edited.run");
    std::fs::write(&file, "labsim run, version 1\ntest: output_is_live\nseed: 0\nhash: 1\nbreaks: Persistent").unwrap();
    let test = |flags: &[&str]| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", std::thread::current().name().unwrap()]).args(flags);
        command.env("INNER", "1").env("LAB_RUN", &file).env("CARGO_TARGET_DIR", folder.path());
        Finished::new("cargo test", command.output().unwrap())
    };
    let report = test(&[]).exits(101).prints(&["again: LAB_RUN=", "/output_is_live-0-"]);
    assert!(words(&report).contains(STILL_FAILS), "{report}");
    test(&["--nocapture"]).exits(0).warns(&["this does not prove"]);
}

/// This test runs itself in a child process, where it acts as a lab test that fails with seed 2.
#[test]
fn cargo_test_runs_its_seeds_if_the_saved_run_is_of_another_test() {
    fn body(lab: &Lab) {
        lab.expect(labsim::seed() != Some(2), "Persistent", String::new);
    }
    if std::env::var_os("INNER").is_some() {
        let like = *suites::find("reelection_2a").unwrap();
        let test = LabTest { name: "not_the_owner", body, ..like };
        return tests::run::cargo_test_of(Box::leak(Box::new(test)));
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("other.run");
    std::fs::write(&file, "labsim run, version 1\ntest: reelection_2a\nseed: 0\nhash: 1\nbreaks: Persistent").unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", std::thread::current().name().unwrap()]);
    command.env("INNER", "1").env("LAB_RUN", &file).env("CARGO_TARGET_DIR", folder.path());
    let output = Finished::new("cargo test", command.output().unwrap());
    output.exits(101).warns(&["LAB_RUN is a saved run of reelection_2a"]).prints(&["seed 2"]);
}
