//! Tests the failure report that `check` prints, including that the suggested command reproduces the failure.

use std::process::Command;

use labsim::std_like::sync::Mutex;
use labsim::std_like::thread;

use super::{assert_says, first_failure, usual};

/// Reruns the calling test in a new process with the environment variable `name` set, and returns its output.
fn printed(name: &str, value: &str) -> String {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.env_remove("LAB_SEED").env_remove("LAB_SEEDS").env("INNER", "1").env(name, value);
    let output = command.args(["--exact", std::thread::current().name().unwrap()]).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
fn a_report_has_the_seed_the_turns_and_the_command() {
    if std::env::var_os("INNER").is_some() {
        return labsim::check(|| {
            let lock = Mutex::new(());
            thread::scope(|scope| drop((lock.lock(), scope.spawn(|| drop(lock.lock())))));
            assert_ne!(labsim::seed(), Some(17), "unlucky");
        });
    }
    let text = printed("LAB_SEED", "");
    for part in [
        "seed 17 fails, after 17 passed",
        "unlucky",
        "`#1` begins",
        "LAB_SEED=17 cargo test",
        &format!("-- --exact {}", std::thread::current().name().unwrap()),
    ] {
        assert_says(&text, part);
    }
    assert_says(printed("LAB_SEED", "17"), "seed 17 fails, after 0");
    assert_says(printed("LAB_SEEDS", "17"), "1 passed");
    assert_says(printed("LAB_SEEDS", "0"), "LAB_SEEDS is `0`; set it to a count");
}

#[test]
fn a_check_of_os_threads_says_that_it_sees_nothing() {
    if std::env::var_os("INNER").is_some() {
        return labsim::check(|| std::thread::spawn(|| {}).join().unwrap());
    }
    let text = printed("LAB_SEED", "1");
    assert_says(&text, "used no labsim thread");
    assert_says(&text, "use labsim::std_like::thread");
}

#[test]
fn a_failure_beside_a_use_of_std_says_what_to_write() {
    let ids = || {
        let id = || std::thread::current().id();
        assert_ne!(thread::spawn(id).join().unwrap(), id());
    };
    assert_says(first_failure(usual, ids), "use labsim::thread::current");
}

#[test]
fn a_report_has_the_smallest_run_and_its_file_repeats_that() {
    if std::env::var_os("INNER").is_some() {
        return labsim::check(|| assert!(super::shrink::sum() == 30));
    }
    let text = printed("LAB_SEED", "");
    assert_says(&text, "to no fault and 1 preemption:");
    assert_says(&text, "it passes without this: 0.000s `adder` is preempted at ");
    let path = text.split_once("LAB_RUN=").unwrap().1.split_once(" cargo test").unwrap().0.trim_matches('\'');
    assert_says(printed("LAB_RUN", path), "this run has no fault and 1 preemption:");
    assert!(!printed("LAB_SHRINK", "0").contains("shrunk from"));
    std::fs::write(path, std::fs::read_to_string(path).unwrap().replace("]\n", "000]\n")).unwrap();
    assert_says(printed("LAB_RUN", path), "no longer shows the bug");
    assert_says(printed("LAB_RUN", "nowhere.run"), "LAB_RUN: nowhere.run cannot be read");
}

#[test]
fn the_end_of_a_time_slice_is_not_called_a_preemption() {
    if std::env::var_os("INNER").is_some() {
        return labsim::check(|| {
            let lock = Mutex::new(());
            thread::scope(|scope| (0..2).for_each(|_| drop(scope.spawn(|| (0..3000).for_each(|_| drop(lock.lock()))))));
            panic!("always");
        });
    }
    let text = printed("LAB_SEED", "");
    assert!(text.contains("uses up its time slice at ") && !text.contains("is preempted"), "{text}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_run_that_has_used_up_a_static_is_not_said_to_bypass_labsim() {
    if std::env::var_os("INNER").is_some() {
        static NAMES: Mutex<Vec<&str>> = Mutex::new(Vec::new());
        return labsim::check(|| assert_eq!(NAMES.lock().unwrap().pop(), Some("first")));
    }
    let text = printed("LAB_SEED", "");
    assert_says(&text, "this process cannot repeat the run: this static lock cannot be reset");
}

#[cfg(target_os = "linux")]
#[test]
fn a_failure_that_needs_earlier_runs_comes_with_a_command_that_runs_them() {
    if std::env::var_os("INNER").is_some() {
        static SET_UP: labsim::sync::Once = labsim::sync::Once::new();
        static LOGGER: std::sync::OnceLock<()> = std::sync::OnceLock::new();
        return labsim::check(|| SET_UP.call_once(|| LOGGER.set(()).expect("a logger is set already")));
    }
    let text = printed("LAB_SEED", "");
    assert_says(&text, "this run may pass when it is repeated alone");
    assert_says(&text, "to include the earlier runs: LAB_SEEDS=0..2 cargo test");
    assert_says(printed("LAB_SEEDS", "0..2"), "seed 1 fails");
    assert_says(printed("LAB_SEED", "1"), "1 passed");
}
