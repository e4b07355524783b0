//! Tests how the `lab` commands handle scenario files, including seed selection, invalid files, reports and saved runs.

use std::fs;

use course::cli_testing::{Cli, Finished};
use serde_json::{Value, json};

use super::lab_command::solution;

const QUIET: &str = "wait for a leader\nisolate the leader\nwait for a new leader\n";
/// A scenario that even the solution fails, because no leader can be elected.
const FAILING: &str = "test initial_election_2a\n# No vote is asked for.\nwhenever a server sends RequestVote: drop\n";

/// Returns the `lab` command in a workspace that has its own `target/lab`.
fn lab() -> Cli {
    with_sources(solution())
}

/// Copies the sources into the folder of `lab`, so that its commands treat that folder as the workspace.
pub(super) fn with_sources(lab: Cli) -> Cli {
    for name in ["Cargo.toml", "Cargo.lock", "labsim", "labrpc", "raft", "kvraft", "labs", "tests"] {
        let files = starter::collect(super::root(), [name]).expect("the workspace can be read");
        files.iter().for_each(|(path, bytes)| lab.write(&path.to_string_lossy(), bytes));
    }
    lab
}

fn runs(finished: &Finished, key: &str) -> Vec<Value> {
    finished.json().iter().filter_map(|line| line.get(key).cloned()).collect()
}

/// Runs a command that a report printed, parsing its quotes as a shell would.
fn run_printed(lab: &Cli, command: &str) -> Finished {
    let words = shlex::split(command.trim_start_matches("cargo lab ")).expect("its quotes are closed");
    Finished::new(command, lab.command("").args(words).output().expect("the command starts"))
}

#[test]
fn the_seeds_come_from_the_command_or_the_file_or_the_course() {
    let lab = solution();
    lab.write("any.scenario", QUIET);
    lab.write("seven.scenario", format!("seed 7\n{QUIET}"));
    let seeds = |arguments: &str| runs(&lab.run(&format!("run {arguments} --json")).exits(0), "seed");
    assert_eq!(seeds("any.scenario").len(), 20);
    assert_eq!(seeds("seven.scenario"), ["7"]);
    assert_eq!(seeds("seven.scenario --seed 3 --check-determinism"), ["3"]);
    let several = lab.run("run any.scenario reelection_2a seven.scenario --seeds 1 --json").exits(0);
    assert_eq!(runs(&several, "test"), ["reelection_2a", "any.scenario", "seven.scenario"]);
    let points = |finished: &Finished| runs(finished, "of");
    assert_eq!(points(&several), points(&lab.run("run reelection_2a --seeds 1 --json")), "a file has no points");
    let hash = |flags: &str| runs(&lab.run(&format!("run seven.scenario --json {flags}")), "hash");
    assert_eq!(hash("--debug"), hash(""));

    lab.run("why seven.scenario --server 0 --field term").exits(0).prints(&["term 1 -> 2"]);
    lab.run("replay any.scenario").rejects("pass --seed");
    lab.run("diff seven.scenario 7").exits(0);
    lab.run("diff any.scenario 7 8").exits(1);
    lab.run("diff any.scenario 7").rejects("does not specify a seed");
}

#[test]
fn each_line_whose_moment_never_comes_is_noted_once() {
    let lab = solution();
    lab.write(
        "idle.scenario",
        "when S0 commits: isolate it\nwhen S1 commits: isolate it\nwhen S0 sends Apend: drop\nwait 1s",
    );
    let output = lab.run("run idle.scenario --seeds 4").exits(0).prints(&["line 1:", "line 2:", "no RPC named Apend"]);
    assert_eq!(output.stdout.matches("never triggered").count(), 3, "{output}");
    assert_eq!(lab.run("run idle.scenario --seeds 4 --json").stderr.matches("never triggered").count(), 3);
    lab.run("replay idle.scenario --seed 0").exits(0).prints(&["line 2: this statement never triggered"]);
}

#[test]
fn a_file_that_cannot_be_played_is_rejected_with_the_next_step() {
    let lab = solution();
    for (text, error) in [
        (&b"\r\n\r\ncrash the leeder"[..], "bad.scenario, line 3: "),
        (b"seed 1\ntest reelecton_2a", "line 2: there is no test `reelecton_2a`; did you mean `reelection_2a`?"),
        (b"test adversary_2b --only 99", "line 1: adversary_2b has no scenario 99"),
        (
            b"test reelection_2a\nat 1s: crash S0",
            "bad.scenario, line 2: the test reelection_2a does not require persistence",
        ),
        (b"seed 18446744073709551615\nheal", "line 1: "),
        (b"", "bad.scenario: the file contains no statements"),
        (b"PK\x03\x04\0\0\0", "not plain text"),
    ] {
        lab.write("bad.scenario", text);
        lab.run("run bad.scenario").rejects(error);
    }
    fs::File::create(lab.folder.join("huge.scenario")).and_then(|file| file.set_len(1 << 30)).expect("it is sparse");
    lab.run("run huge.scenario").rejects("at most 64 KiB");
    fs::remove_file(lab.folder.join("huge.scenario")).expect("it is there");
    lab.write("folder.scenario/inside", "");
    lab.run("replay folder.scenario --seed 0").rejects("is a folder");
    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("/dev/zero", lab.folder.join("endless.scenario")).expect("the folder takes links");
        lab.run("run endless.scenario").rejects("is a device or a pipe");
    }
    lab.run("run missing.scenario").rejects("missing.scenario does not exist");
    lab.write("steps.txt", QUIET);
    lab.run("run steps.txt").rejects("give it the extension .scenario");

    lab.write(
        "notepad.scenario.txt",
        Vec::from_iter(format!("\u{feff}{QUIET}").encode_utf16().flat_map(u16::to_le_bytes)),
    );
    lab.run("run notepad.scenario notepad.scenario.txt --seeds 1").exits(0);
    lab.run("run notepad.scenario --only 1").rejects("--only cannot be used with");
    lab.run("replay notepad.scenario --seed 0 --html notepad.scenario.txt").rejects("is not a run page");
}

#[test]
#[ignore = "takes several seconds"]
fn the_commands_of_a_report_work_after_the_file_has_changed() {
    let lab = lab();
    lab.write("my files/it's.scenario", FAILING);
    let report = run_printed(&lab, r#"run "my files/it's.scenario" --seeds 1 --verbose"#).exits(16);
    let report = report.prints(&[
        "does not expect the added statements, so even a correct",
        "Raft may fail",
        "-its.scenario-0.run",
    ]);
    let play_all = |report: &Finished| {
        let commands = Vec::from_iter(report.stdout.lines().filter_map(|line| Some(&line[line.find("cargo lab ")?..])));
        assert!(commands.len() >= 2, "{report}");
        for command in commands {
            if command.starts_with("cargo lab debug") {
                // This replays the run, but does not build the program or start a debugger.
                run_printed(&lab, &format!("{command} --prepare --at 9999s")).rejects("choose an earlier time");
            } else if let Some(why) = command.strip_suffix(" --lines") {
                // With that flag, this folder would be built into the target folder of the workspace.
                run_printed(&lab, &format!("{why} --call 1")).exits(16).prints(&["RequestVote"]);
            } else {
                run_printed(&lab, &command.replace("--seeds 200", "--seeds 1")).exits(16);
            }
        }
    };
    play_all(&report);
    lab.run("run --failed").exits(16);
    run_printed(&lab, r#"replay "my files/it's.scenario" --seed 0 --ndjson whole.ndjson"#).exits(16);

    lab.write("my files/it's.scenario", QUIET);
    lab.run("run --failed").exits(0).warns(&["this does not prove a fix"]);
    let (_, again) = report.stdout.split_once("again: cargo lab run ").expect("the report has that line");
    let saved = again.lines().next().unwrap_or_default();
    play_all(&lab.run(&format!("run {saved} --verbose")).exits(16).prints(&["target/lab/copy-"]));
    lab.run("replay whole.ndjson").exits(16);
    lab.run(&format!("scenario {saved}")).exits(0).prints(&["seed 0\n", "whenever a server sends RequestVote: drop\n"]);
    lab.run(&format!("shrink {saved} -o raft/runs/mine.run")).exits(16);
    lab.run("run reelection_2a --seeds 1").exits(16).warns(&["a saved run failed: cargo lab run raft/runs/mine.run"]);

    let header = lab.run(&format!("replay {saved} --ndjson -")).json().swap_remove(0);
    assert!(header["what_if"]["whole"].is_string() && header["what_if"]["before"].is_null(), "{}", header["what_if"]);
    lab.run(&format!("replay {saved} --html shrunk.html")).exits(16);
    fs::write(super::html_pages::failure_path("what-if-shrunk.html"), lab.read("shrunk.html"))
        .expect("the folder takes files");
}

#[test]
fn the_scenario_of_a_saved_run_contains_only_the_kept_statements() {
    let lab = solution();
    lab.write("empty.run", "labsim run, version 1\ntest: swarm_2b\nseed: 3\ndecisions: 0");
    let kept = lab.run("scenario empty.run").exits(0).warns(&["its run differs"]).stdout;
    let whole = lab.run("scenario swarm_2b --seed 3").exits(0).stdout;
    assert!(whole.contains("heal") && !kept.contains("heal"), "{kept}");
    lab.write("kept.scenario", kept);
    lab.run("run kept.scenario").exits(0);
    for flag in ["--harm", "--strict"] {
        assert_eq!(
            lab.run(&format!("scenario swarm_2b --seed 3 {flag}")).exits(0).warns(&["do not affect"]).stdout,
            whole
        );
    }
}

#[test]
fn a_sweep_is_not_resumed_with_another_file() {
    let lab = solution();
    lab.write("my.scenario", QUIET);
    lab.run("run my.scenario --seeds 3").exits(0);
    let record = lab.read("target/lab/1.ndjson");
    let stop = || lab.write("target/lab/1.ndjson", String::from_iter(record.split_inclusive('\n').take(2)));
    stop();
    lab.write("my.scenario", QUIET.replace('\n', " # A comment changes no run.\n"));
    lab.run("run --resume").exits(0).prints(&["my.scenario", "3/3"]);
    stop();
    lab.write("my.scenario", "wait 1s");
    lab.run("run --resume").rejects("has changed or moved");
}

#[test]
fn the_printed_file_of_a_swarm_seed_is_the_very_same_run() {
    let lab = solution();
    for test in ["swarm_2a", "swarm_2d", "swarm_2e", "swarm_3b"] {
        lab.write("printed.scenario", lab.run(&format!("scenario {test} --seed 3")).exits(0).stdout);
        let both = lab.run(&format!("run printed.scenario {test} --seed 3 --json")).exits(0);
        let hashes = runs(&both, "hash");
        assert_eq!((hashes.len(), &hashes[0]), (2, &hashes[1]), "{test}");
        assert_eq!(json!(runs(&both, "part")), json!([&test[6..], &test[6..]]));
    }
    lab.run("scenario reelection_2a --seed 3").rejects("cargo lab scenario swarm_2a --seed 3");
}

#[test]
#[ignore = "takes several seconds"]
fn the_limit_on_calls_follows_the_number_of_clients() {
    let lab = super::lab_command::solution();
    lab.write("busy.scenario", "part 3a\nservers 5\nclients 16\nwait 25s\nwait 25s\n");
    let run = lab.run("run busy.scenario --seed 0 --json").exits(0).json().swap_remove(0);
    assert!(run["rpcs"].as_u64() > Some(80_000), "{run}");
}

#[test]
#[ignore = "takes more than a second"]
fn a_run_fails_if_the_time_limit_keeps_it_from_an_expectation() {
    let lab = solution();
    let late = "wait for a leader as A\nwait 30s\nwait 30s\n";
    for (text, line) in [
        (format!("{late}cut to A\nexpect a leader\n"), 5),
        (format!("when a server accepts a command: expect a leader\n{late}give A a command\n"), 1),
        (format!("whenever a server becomes leader: expect a leader\n{late}isolate A\n"), 1),
        ("wait 30s\nwait 24990ms\ndepose the leader, expect a leader\n".to_owned(), 3),
    ] {
        lab.write("long.scenario", text);
        let message = format!("the `expect` on line {line} is still pending");
        lab.run("run long.scenario --seed 0").exits(17).prints(&["error[scenario-too-long]", &message]);
    }
    lab.write("long.scenario", format!("expect a leader\n{late}cut to A\n"));
    lab.run("run long.scenario --seed 0").exits(0).prints(&["line 5: skipped"]);
}

#[test]
#[ignore = "takes more than a second"]
fn the_reports_of_two_runs_of_one_test_have_their_own_pages_and_files() {
    let lab = lab();
    lab.write("my.scenario", FAILING);
    let mut paths = Vec::new();
    lab.write("other/my.scenario", FAILING);
    let flags = ["--seed 1", "--seed 2", "--seed 2 --strict", "--seed 2 --no-shrink"];
    for (folder, flags) in flags.map(|flags| ("", flags)).into_iter().chain([("other/", "--seed 1")]) {
        let report = lab.run(&format!("run {folder}my.scenario {flags}")).stdout;
        let named = report.lines().filter(|line| line.contains("= page: ") || line.contains("= again: "));
        for path in named.flat_map(str::split_whitespace).filter(|word| word.starts_with("target/")) {
            assert!(!paths.contains(&path.to_owned()), "{path} belongs to an earlier report:\n{report}");
            paths.push(path.to_owned());
        }
    }
    assert_eq!(paths.len(), 9, "{paths:?}");
}
