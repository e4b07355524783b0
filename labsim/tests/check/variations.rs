//! Tests that `LAB_RUN` tries variations of a saved run once an edit has made that run pass.

use std::ops::ControlFlow;
use std::process::Command;

use labsim::shrink::RunFile;
use labsim::sync::Mutex;
use labsim::thread;

use super::assert_says;

/// Increments a counter from two threads. The race exists only with seed 3, so trying other seeds cannot find it.
fn program(version: &str) {
    let sum = Mutex::new(0);
    let has_race = version != "fixed" && labsim::seed() == Some(3);
    let add = |_| {
        if has_race {
            let read = *sum.lock();
            *sum.lock() = read + 1;
        } else {
            *sum.lock() += 1;
        }
    };
    // A saved preemption identifies its thread by name, so it does not apply to the other versions.
    thread::scope(|scope| (0..2).for_each(|_| drop(scope.spawn(version.to_owned(), || (0..100).for_each(add)))));
    let sum = sum.into_inner();
    if version == "hangs" && sum != 200 {
        loop {
            thread::park();
        }
    }
    assert!(sum == 200, "the sum is {sum}");
}

/// Reruns the calling test with a `version` of the program. Returns whether it passed, and its output.
fn run(version: &str, file: &str, flags: &[&str]) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.env("VERSION_UNDER_TEST", version).env("LAB_RUN", file).env("LAB_SEED", "").env("LAB_SEEDS", "");
    let output = command.args(["--exact", std::thread::current().name().unwrap()]).args(flags).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn file_in(report: &str) -> String {
    let (_, command) = report.split_once("LAB_RUN=").unwrap_or_else(|| panic!("{report}"));
    command.split_once(" cargo test").unwrap().0.trim_matches('\'').to_owned()
}

#[test]
fn a_saved_run_fails_until_its_bug_is_fixed() {
    if let Ok(version) = std::env::var("VERSION_UNDER_TEST") {
        let check = labsim::Check::new().config(|config| config.preemption = Some(labsim::Preemption::OneIn(10)));
        return check.run(move || program(&version));
    }
    let file = file_in(&run("original", "", &[]).1);

    let (has_passed, report) = run("edited", &file, &[]);
    assert!(!has_passed, "{report}");
    assert_says(&report, "no longer shows the bug, but a variation of it fails");
    let new_file = file_in(&report);
    assert_ne!(new_file, file);
    assert_eq!(new_file, file_in(&run("edited", &file, &[]).1));
    assert_says(run("edited", &new_file, &["--nocapture"]).1, "this run has no fault and 1 preemption");

    let (has_passed, text) = run("edited", &file, &["--nocapture"]);
    assert!(has_passed && text.contains("no longer matches the program") && !text.contains("that passed"), "{text}");
    assert_says(run("hangs", &file, &[]).1, "a variation of it fails");
    let (has_passed, text) = run("fixed", &file, &[]);
    assert!(has_passed && text.contains("that passed: 750"), "{text}");
}

#[test]
fn a_saved_run_of_another_test_replaces_no_seeds() {
    if let Ok(version) = std::env::var("VERSION_UNDER_TEST") {
        let check = labsim::Check::new().config(|config| config.preemption = Some(labsim::Preemption::OneIn(10)));
        return check.run(move || program(&version));
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("other.run");
    std::fs::write(&file, "labsim run, version 1\ntest: other\nseed: 0\nhash: 1\nbreaks: Panic").unwrap();

    let (has_passed, report) = run("original", file.to_str().unwrap(), &[]);
    assert!(!has_passed, "{report}");
    assert_says(&report, "seed 3 fails");
    assert_says(&report, "LAB_RUN is a saved run of other");
    assert!(run("fixed", file.to_str().unwrap(), &[]).0);
}

#[test]
fn variations_differ_and_stay_within_their_budget() {
    const BUDGET: u64 = 1_000_000;

    for run_length in [10, 30_000, 400_000, 5_000_000] {
        let mut spent = 0;
        let mut seen = std::collections::HashSet::new();
        RunFile::default().vary(BUDGET, true, &mut |seed, trial| {
            let cost = trial.step_limit.min(run_length);
            spent += cost;
            assert!(seen.insert((seed, trial.kept)));
            ControlFlow::Continue(cost)
        });
        assert!((1..=BUDGET).contains(&spent), "runs of {run_length} operations spent {spent}");
    }
}
