//! Tests that the host's locale, core count, resource limits, working folder and uptime do not affect a run.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::process::Command;
use std::time::Duration;

use labsim::{Config, simulate};

use super::lab_command::own_workspace;

#[test]
#[ignore = "takes more than a second"]
fn the_locale_the_cores_the_limits_and_the_folder_do_not_change_a_run() {
    let hashes = |setup: &str| {
        let script = format!("{setup} \"$0\" run reelection_2a persist1_2c --seeds 2 --json");
        let mut shell = Command::new("bash");
        shell.args(["-ec", &script, env!("CARGO_BIN_EXE_course")]).current_dir(own_workspace());
        let output = String::from_utf8(shell.output().unwrap().stdout).unwrap();
        let runs = output.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        Vec::from_iter(runs.filter_map(|run| Some(format!("{} {}", run.get("hash")?, run["verdict"]))))
    };
    let expected = hashes("");
    assert_eq!(expected.len(), 4);
    let one_core = "taskset -c $(sed -n 's/^Cpus_allowed_list:\\s*\\([0-9]*\\).*/\\1/p' /proc/self/status)";
    for setup in ["TZ=Asia/Kathmandu LC_ALL=tr_TR.ISO-8859-9", "ulimit -s 1024 -n 64; cd raft;", one_core] {
        assert_eq!(hashes(setup), expected, "{setup}");
    }
}

#[test]
fn the_standard_library_sees_neither_the_uptime_nor_the_cores() {
    // An `Instant` shows its reading only in its debug output.
    let uptime = || {
        let text = format!("{:?}", std::time::Instant::now());
        let seconds = text.split(|char: char| !char.is_ascii_digit()).find_map(|digits| digits.parse().ok());
        Duration::from_secs(seconds.unwrap())
    };
    let cores = || std::thread::available_parallelism().unwrap().get();
    let (seen_uptime, seen_cores) = simulate(Config::seed(0), move || (uptime(), cores())).result.unwrap();
    assert!(seen_uptime > Duration::from_secs(20 * 365 * 24 * 3600), "the kernel would end a timed wait at once");
    assert!(seen_cores <= 2);
}
