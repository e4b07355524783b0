//! Tests that each run counts once when a sweep (`lab run` over many seeds) is stopped, resumed, merged or run in
//! parallel.
//!
//! The sweeps use programs from `course::hostile`, because they run quickly and some of them fail.

#![cfg_attr(not(unix), allow(unused_imports, reason = "the tests that send signals need Unix"))]

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, ChildStdout, Command, Stdio};

use course::cli_testing::{Cli, Finished};

use super::lab_command::hostile;

/// The `lab` arguments that run three tests: one that passes, one that panics, and another that passes.
const SWEEP: &str = "run innocent_first thread_panics innocent_last";

/// Runs `lab` with `--verbose`, and returns its report card without the timings, and its exit code.
fn card(cli: &Cli, arguments: &str) -> (String, Option<i32>) {
    card_of(&cli.run(&format!("{arguments} --verbose")))
}

fn card_of(output: &Finished) -> (String, Option<i32>) {
    let heading = "test                                points";
    let (_, table) = output.stdout.split_once(heading).unwrap_or_else(|| panic!("{output}"));
    let without_times = table.lines().map(|line| match line.split_once(" runs in ") {
        Some((count, _)) => format!("{count} runs"),
        // Cut out the wall-time column.
        None if line.len() > 80 => format!("{}{}", &line[..68], &line[78..]),
        None => line.to_owned(),
    });
    (without_times.collect::<Vec<_>>().join("\n"), output.code)
}

/// A sweep that was killed and then resumed prints the same table of points as an uninterrupted one. This holds
/// wherever its results file was cut off, even within a line.
#[test]
#[ignore = "takes several seconds"]
fn a_killed_and_resumed_sweep_earns_the_same_points() {
    let cli = hostile();
    let whole = card(&cli, &format!("{SWEEP} --seeds 10"));
    assert_eq!(whole.1, Some(13), "a thread panics: {}", whole.0);
    let record = cli.read("target/lab/1.ndjson");
    let runs_begin = record.find('\n').unwrap() + 1;
    for end in (0..10).map(|tenths| runs_begin + (record.len() - runs_begin) * tenths / 10) {
        cli.write("target/lab/1.ndjson", &record[..end]);
        assert_eq!(card(&cli, "run --resume --no-shrink"), whole, "killed after {end} of {} bytes", record.len());
    }
    assert_eq!(card_of(&cli.run("run --resume --verbose").prints(&["the last run is complete\n"])), whole);
}

/// Starts a sweep as a child process, waits for its first result, and returns the process and its output pipe. The
/// sweep cannot finish until the caller reads on, since the pipe holds only a few hundred lines.
#[cfg(unix)]
fn start(cli: &Cli, arguments: &str) -> (Child, BufReader<ChildStdout>) {
    let mut command = cli.command(&format!("{arguments} --json"));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::with_capacity(256, child.stdout.take().unwrap());
    assert!(lines.by_ref().lines().next().unwrap().unwrap().starts_with("{\"test\":"));
    (child, lines)
}

/// Sends a signal to a process, or to a group of processes if the id is negative.
#[cfg(unix)]
fn kill(signal: &str, id: impl ToString) {
    assert!(Command::new("kill").args([signal, "--", &id.to_string()]).status().unwrap().success());
}

#[cfg(unix)]
#[test]
#[ignore = "takes several seconds"]
fn a_sweep_is_interrupted_and_resumed_until_it_is_complete() {
    /// The number of results to read before each interruption. This limits the sweep to a few interruptions.
    const RUNS_BEFORE_STOP: usize = 40;
    let (cli, mut next, resume) = (hostile(), format!("{SWEEP} --seeds 150"), "run --resume=2");
    let whole = card(&cli, &next);
    let is_complete = || cli.read("target/lab/2.ndjson").matches('\n').count() == 1 + 450;
    for (stops, signal) in (1..).zip(["-INT", "-KILL"].into_iter().cycle()) {
        let (child, mut lines) = start(&cli, &next);
        lines.by_ref().lines().take(RUNS_BEFORE_STOP).for_each(drop);
        kill(signal, child.id());
        let last_line = lines.lines().last();
        let output = Finished::new(&next, child.wait_with_output().unwrap());
        if is_complete() {
            assert!(stops >= 3, "it was over after {stops} parts");
            break;
        }
        if signal == "-INT" {
            output.exits(130).warns(&["of 450 runs", &format!("cargo lab {resume}\n")]);
            assert!(last_line.unwrap().unwrap().starts_with("{\"summary\":true"));
        }
        next = resume.to_owned();
    }
    assert_eq!(card(&cli, resume), whole);
}

/// A sweep can be interrupted as soon as its results file exists. It exits cleanly and prints how to resume.
#[cfg(unix)]
#[test]
fn a_sweep_is_interrupted_when_it_has_just_begun() {
    /// A shell script that sends SIGINT to process `$2` as soon as the file `$1` exists.
    const WATCH: &str = "until [ -e \"$1\" ]; do :; done; kill -INT \"$2\"";
    let cli = hostile();
    for number in 1..=4 {
        let mut command = cli.command("run innocent_first --seeds 1000000");
        let child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let record = cli.folder.join(format!("target/lab/{number}.ndjson"));
        assert!(
            Command::new("sh")
                .args(["-c", WATCH, "sh"])
                .arg(record)
                .arg(child.id().to_string())
                .status()
                .unwrap()
                .success()
        );
        let output = Finished::new("run", child.wait_with_output().unwrap());
        output.exits(130).warns(&[&format!("cargo lab run --resume={number}\n")]);
    }
}

/// Ctrl-C in a terminal also kills the worker processes, but their runs do not count as failed.
#[cfg(unix)]
#[test]
fn an_interrupt_of_all_its_processes_fails_no_run() {
    let cli = hostile();
    for number in 1..=8 {
        let mut command = cli.command("run innocent_first --seeds 1000000");
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let record = || fs::read_to_string(cli.folder.join(format!("target/lab/{number}.ndjson"))).unwrap_or_default();
        while record().lines().count() < 2 {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        kill("-INT", format!("-{}", child.id()));
        assert_eq!(child.wait().unwrap().code(), Some(130));
        assert!(!record().contains("\"verdict\":\"fail\""), "{}", record());
    }
}

#[cfg(unix)]
#[test]
fn the_second_interrupt_ends_a_sweep_immediately() {
    let (mut child, _unread) = start(&hostile(), &format!("{SWEEP} --seeds 1000"));
    while child.try_wait().unwrap().is_none() {
        kill("-INT", child.id());
    }
    assert_eq!(child.wait().unwrap().code(), Some(130));
}

#[cfg(unix)]
#[test]
#[ignore = "takes several seconds"]
fn concurrent_sweeps_have_separate_records() {
    let cli = hostile();
    let sweeps = ["run innocent_first thread_panics --seeds 130", "run innocent_last --seeds 700..960"];
    let whole = sweeps.map(|sweep| card(&cli, sweep));
    let running = sweeps.map(|sweep| start(&cli, sweep));
    cli.run("run --resume=3").rejects("still running");
    for (mut child, _unread) in running {
        child.kill().and_then(|()| child.wait()).unwrap();
    }
    assert_eq!(card(&cli, "run --resume=4"), whole[1]);
    cli.run("run --resume=4").warns(&["cargo lab run --resume=3\n"]);
    assert_eq!(card(&cli, "run --resume=3"), whole[0]);
}

#[test]
fn a_report_of_json_output_has_the_duration_of_the_sweep() {
    let cli = hostile();
    let duration = |output: &str| {
        let summary: serde_json::Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
        summary["wall_us"].as_u64().expect("the summary has a duration")
    };
    let sweep = cli.run("run innocent_first --seeds 10 --jobs 2 --json").stdout;
    cli.write("runs.ndjson", sweep.clone());
    assert_eq!(duration(&cli.run("report runs.ndjson --json").stdout), duration(&sweep));
}

#[test]
fn parts_of_a_sweep_have_one_card() {
    let cli = hostile();
    let whole = card(&cli, &format!("{SWEEP} --seeds 12"));
    let [.., json] =
        ["0..5", "5..6", "4..12", "5..12"].map(|seeds| cli.run(&format!("{SWEEP} --seeds {seeds} --json")));
    let joined = cli.run("report 2 target/lab/3.ndjson 4 --verbose").warns(&["6 runs appear more than once"]);
    assert_eq!(card_of(&joined), whole);

    // Saved `--json` output can be merged too. It omits coverage goals, so the card has no notes about missed goals.
    cli.write("runs.ndjson", json.stdout);
    let without_notes = Vec::from_iter(whole.0.lines().filter(|line| !line.starts_with("note: "))).join("\n");
    assert_eq!(card(&cli, "report 2 runs.ndjson"), (without_notes, whole.1));

    let edited = |key: &str| cli.read("target/lab/3.ndjson").replacen(key, &format!("{key}f"), 1);
    cli.write("other.ndjson", edited("\"sources\":\""));
    cli.run("report 2 other.ndjson").rejects("different source code");
    cli.write("other.ndjson", edited("\"course\":\""));
    cli.run("report 2 other.ndjson").exits(13).warns(&["other.ndjson was scored with different points"]);
    assert!(!joined.stderr.contains("different points"), "{joined}");
}

/// Executes `lab run --failed`, and returns how many runs it performed.
fn failed(cli: &Cli) -> usize {
    cli.run("run --failed --json").json().len() - 1
}

#[test]
#[ignore = "takes more than a second"]
fn failed_runs_are_not_forgotten() {
    let cli = hostile();
    cli.run(&format!("{SWEEP} --seeds 10 --json"));
    // A passing single run leaves the list of failures unchanged, but a failing single run replaces it.
    cli.run("run innocent_first --seed 3");
    assert_eq!(failed(&cli), 10);
    cli.run("run thread_panics --seed 3");
    assert_eq!(failed(&cli), 1);

    // Truncate the record, as if `run --failed` had been interrupted after three runs.
    cli.run(&format!("{SWEEP} --seeds 10 --json"));
    let (whole, last) = (card(&cli, "run --failed"), "target/lab/last.ndjson");
    let stopped: String = cli.read(last).split_inclusive('\n').take(4).collect();
    cli.write(last, &stopped);
    assert_eq!(card(&cli, "run --resume"), whole);
    cli.write(last, &stopped);
    assert_eq!(failed(&cli), 10, "the three runs again, and the runs that were not made");
}

#[test]
fn the_record_of_an_earlier_release_is_read() {
    let run = |test: &str, seed: u32, verdict: &str, kind: &str| {
        format!(
            "{{\"test\":\"{test}\",\"part\":\"panics\",\"seed\":\"{seed}\",\"verdict\":\"{verdict}\",\"kind\":{kind},\"rule\":null,\
             \"message\":null,\"virtual_us\":1,\"wall_us\":1,\"cpu_us\":1,\"steps\":1,\"rpcs\":0,\"bytes\":0,\"hash\":\"0f\"}}\n"
        )
    };
    let plan = r#"{"fingerprint":"0123456789abcdef","tests":["innocent_first","thread_panics"],"seeds":"0..3","mode":"simulated"}"#;
    let failures = [0, 2].map(|seed| run("thread_panics", seed, "fail", "\"panic\"")).concat();
    let cli = hostile();
    cli.write("target/lab/last.ndjson", format!("{plan}\n{}{failures}", run("innocent_first", 0, "pass", "null")));
    let output = cli.run("report target/lab/last.ndjson --verbose").exits(13).prints(&["\n3 runs in "]);
    assert!(!output.warns(&["3 planned runs are missing"]).stdout.contains("note:"));
    cli.run("run --resume").rejects("the program has changed since the last run");
    assert_eq!(failed(&cli), 2);
}

#[test]
fn a_report_does_not_pass_if_runs_are_missing() {
    let cli = hostile();
    let printed = cli.run("run innocent_first --seeds 3 --json").exits(0).stdout;
    for whole in [printed, cli.read("target/lab/1.ndjson")] {
        let lines = Vec::from_iter(whole.split_inclusive('\n'));
        cli.write("whole", &whole);
        cli.run("report whole").exits(0);
        for damaged in [lines[..2].concat(), whole.replacen(lines[1], "{\"test\":\n", 1)] {
            cli.write("damaged", damaged);
            cli.run("report damaged").exits(2).prints(&["innocent_first"]).warns(&["the report card is incomplete"]);
        }
    }
}

#[test]
fn a_folder_that_cannot_be_written_is_named() {
    let cli = hostile();
    cli.write("target", "");
    let note = format!("results, so --resume will not work: {}", cli.folder.join("target/lab").display());
    cli.run("run innocent_first --seeds 3").exits(0).warns(&[&note]);
}

/// Replacing the binary does not affect a running `lab run`, even one that starts a new worker process for every seed.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "takes several seconds"]
fn a_sweep_ends_with_the_program_that_it_began_with() {
    let mut cli = hostile();
    // Use a hard link. A fresh copy might still be open for writing, and Linux would then refuse to execute it.
    fs::hard_link(&cli.program, cli.folder.join("program")).unwrap();
    cli.program = cli.folder.join("program");
    let (mut child, mut rest) = start(&cli, "run exit_endings --seeds 30");
    // Like cargo, remove the old file and create a new one.
    fs::remove_file(&cli.program).unwrap();
    cli.write("program", "another build");
    let mut lines = String::new();
    rest.read_to_string(&mut lines).unwrap();
    assert_eq!((lines.matches("\"kind\":\"panic\"").count(), child.wait().unwrap().code()), (29, Some(13)), "{lines}");
}

#[test]
fn merged_shards_earn_the_points_of_one_sweep_and_a_missing_shard_is_named() {
    let cli = hostile();
    let whole = card(&cli, &format!("{SWEEP} --seeds 10"));
    for shard in 1..=3 {
        cli.write(&format!("{shard}.json"), cli.run(&format!("{SWEEP} --seeds 10 --shard {shard}/3 --json")).stdout);
    }
    // The three commands above also stored their results as sweeps 2, 3 and 4.
    assert_eq!(card(&cli, "report 1.json 2.json 3.json"), whole);
    assert_eq!(card(&cli, "report 2 3 4"), whole);
    cli.run("report 1.json 4").exits(2).warns(&["shard 2/3 is missing"]);
    cli.run("report 2 3 4 3.json").exits(13).warns(&["shard 3/3 is duplicated in 4 and 3.json"]);
    cli.write("all.json", ["1.json", "3.json"].map(|name| cli.read(name)).concat());
    cli.run("report all.json").exits(2).warns(&["shard 2/3 is missing"]);
    cli.write("cut", String::from_iter(cli.read("target/lab/3.ndjson").split_inclusive('\n').take(4)));
    cli.run("report 2 cut 4").exits(2).warns(&["shard 2/3 is incomplete in cut"]);
}

#[test]
fn an_open_range_has_the_graded_number_of_seeds() {
    let runs = hostile().run("run innocent_first --seeds 700.. --json").json();
    let seeds = Vec::from_iter(runs.iter().filter_map(|run| run["seed"].as_str()));
    assert_eq!(seeds, Vec::from_iter((700..720).map(|seed| seed.to_string())));
}

/// `lab grade` sets this limit. A submission must not earn points based only on the few runs that finished in time.
#[test]
fn runs_after_the_deadline_of_a_sweep_fail() {
    let lines = hostile().run("run innocent_first --seeds 5 --json --limit-sweep-ms 0").json();
    assert!(lines[..5].iter().all(|run| run["code"] == "not-tried" && run["figure"] == "deadline"), "{lines:?}");
    assert_eq!((&lines[5]["failed"], &lines[5]["points"]), (&5.into(), &0.0.into()));
}
