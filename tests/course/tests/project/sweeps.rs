//! Sweeps that are stopped, resumed, joined, and made side by side: in the end each run counts once.
//!
//! The programs of `hostile` are what runs here: they are quick, and some of them fail.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Output, Stdio};

use super::command::{own_workspace, stderr, stdout};

/// Programs that pass, panic, and take their process with them.
const PROGRAMS: [&str; 3] = ["innocent_first", "thread_panics", "innocent_last"];

/// A workspace in which nothing was ever run.
fn fresh() -> PathBuf {
    let root = own_workspace();
    let _ = fs::remove_dir_all(root.join("target"));
    root
}

fn command(root: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hostile"));
    command.env_remove("CARGO_TARGET_DIR");
    command
        .args(["run", "--verbose"])
        .args(arguments)
        .current_dir(root)
        .env("RUST_BACKTRACE", "0")
        .stdin(Stdio::null());
    command
}

fn run(root: &Path, arguments: &[&str]) -> Output {
    command(root, arguments).output().expect("the command starts")
}

fn report(root: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_hostile"));
    command.env_remove("CARGO_TARGET_DIR");
    command.args(["report", "--verbose"]).args(arguments).current_dir(root).output().expect("the command starts")
}

/// The card that a command ends with, and its exit code, without what depends on the machine.
fn card(output: &Output) -> (String, Option<i32>) {
    let text = stdout(output);
    let (_, table) = text.split_once("test                                points").unwrap_or_else(|| panic!("{text}"));
    let without_times = table.lines().map(|line| match line.split_once(" runs in ") {
        Some((count, _)) => format!("{count} runs"),
        // The column of the wall time.
        None if line.len() > 80 => format!("{}{}", &line[..68], &line[78..]),
        None => line.to_owned(),
    });
    (without_times.collect::<Vec<_>>().join("\n"), output.status.code())
}

fn record(root: &Path, number: u32) -> PathBuf {
    root.join(format!("target/lab/{number}.ndjson"))
}

/// The arguments of a sweep.
fn sweep<'a>(programs: &[&'a str], seeds: &'a str) -> Vec<&'a str> {
    [programs, &["--seeds", seeds]].concat()
}

/// A killed command leaves a record that ends anywhere, in a line too.
#[test]
fn a_sweep_that_was_killed_comes_to_the_same_card() {
    let root = fresh();
    let whole = card(&run(&root, &sweep(&PROGRAMS, "10")));
    assert_eq!(whole.1, Some(13), "a thread panics: {}", whole.0);
    let written = fs::read(record(&root, 1)).expect("there is a record");
    let begin = written.iter().position(|byte| *byte == b'\n').expect("it has lines") + 1;
    for moment in 0..10 {
        let end = begin + (written.len() - begin) * moment / 10;
        fs::write(record(&root, 1), &written[..end]).expect("it can be cut");
        let rest = run(&root, &["--resume"]);
        assert_eq!(card(&rest), whole, "killed after {end} of {} bytes: {}", written.len(), stderr(&rest));
    }
    let complete = run(&root, &["--resume"]);
    assert!(stdout(&complete).starts_with("the last run is complete\n"), "{}", stdout(&complete));
    assert_eq!(card(&complete), whole, "also if nothing is left to do");
}

/// Starts a sweep, and waits for its first run. Nobody reads the others, and a pipe holds some hundred of them: so it
/// is not over before it is ended.
#[cfg(unix)]
fn begun(root: &Path, arguments: &[&str]) -> (Child, BufReader<ChildStdout>) {
    let mut command = command(root, &[arguments, &["--json"]].concat());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the command starts");
    let mut lines = BufReader::with_capacity(256, child.stdout.take().expect("it was asked for"));
    let mut line = String::new();
    lines.read_line(&mut line).expect("it prints text");
    assert!(line.starts_with("{\"test\":"), "{line}");
    (child, lines)
}

#[cfg(unix)]
fn send(signal: &str, child: &Child) {
    let sent = Command::new("kill").args([signal, &child.id().to_string()]).status();
    assert!(sent.expect("there is a kill command").success());
}

#[cfg(unix)]
#[test]
fn a_sweep_is_interrupted_and_resumed_until_it_is_whole() {
    /// So that it is over after some stops, and not after hundreds.
    const RUNS_BEFORE_STOP: u32 = 40;
    let root = fresh();
    let arguments = sweep(&PROGRAMS, "150");
    let whole = card(&run(&root, &arguments));

    let mut next = arguments;
    let mut stops = 0;
    let resume = "--resume=2";
    while !is_complete(&record(&root, 2)) {
        let (mut child, mut lines) = begun(&root, &next);
        for _ in 0..RUNS_BEFORE_STOP {
            lines.read_line(&mut String::new()).expect("it prints text");
        }
        let signal = ["-INT", "-KILL"][stops % 2];
        send(signal, &child);
        let mut rest = String::new();
        lines.read_to_string(&mut rest).expect("it prints text");
        let code = child.wait().expect("it ends").code();
        let mut said = String::new();
        child.stderr.take().expect("it was asked for").read_to_string(&mut said).expect("it prints text");
        if !is_complete(&record(&root, 2)) && signal == "-INT" {
            assert_eq!(code, Some(130), "{said}");
            assert!(rest.lines().last().is_some_and(|line| line.starts_with("{\"summary\":true")), "no card: {rest}");
            assert!(said.contains("of 450 runs") && said.contains(&format!("cargo lab run {resume}\n")), "{said}");
        }
        (next, stops) = (vec![resume], stops + 1);
    }
    assert!(stops >= 3, "it was over after {stops} parts");
    assert_eq!(card(&run(&root, &[resume])), whole);
}

fn is_complete(record: &Path) -> bool {
    fs::read_to_string(record).is_ok_and(|text| text.lines().count() == 1 + 450 && text.ends_with('\n'))
}

/// As soon as there is a record, a signal leads to a card and to the command that goes on with it.
#[cfg(unix)]
#[test]
fn a_sweep_is_interrupted_when_it_has_just_begun() {
    /// Ends a process in the moment in which a file appears.
    const WATCH: &str = "until [ -e \"$1\" ]; do :; done; kill -INT \"$2\"";
    let root = fresh();
    for number in 1..=8 {
        let mut command = command(&root, &sweep(&PROGRAMS[..1], "1000"));
        let child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the command starts");
        let mut watch = Command::new("sh");
        watch.env_remove("CARGO_TARGET_DIR");
        let watched = watch.args(["-c", WATCH, "sh"]).arg(record(&root, number)).arg(child.id().to_string()).status();
        assert!(watched.expect("there is a shell").success());
        let output = child.wait_with_output().expect("it ends");
        assert_eq!(output.status.code(), Some(130), "sweep {number}: {}", stderr(&output));
        assert!(stderr(&output).contains(&format!("cargo lab run --resume={number}\n")), "{}", stderr(&output));
    }
}

/// Ctrl-C in a terminal ends the workers too. That is no failure of what they run.
#[cfg(unix)]
#[test]
fn an_interrupt_of_all_its_processes_fails_no_run() {
    let root = fresh();
    for number in 1..=8 {
        let mut command = command(&root, &sweep(&PROGRAMS[..1], "9000"));
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the command starts");
        let has_begun = || fs::read_to_string(record(&root, number)).is_ok_and(|text| text.lines().count() > 1);
        while !has_begun() {
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        let group = format!("-{}", child.id());
        let sent = Command::new("kill").args(["-INT", "--", &group]).status();
        assert!(sent.expect("there is a kill command").success());
        assert_eq!(child.wait().expect("it ends").code(), Some(130));
        let written = fs::read_to_string(record(&root, number)).expect("there is a record");
        assert!(!written.contains("\"verdict\":\"fail\""), "{written}");
    }
}

#[cfg(unix)]
#[test]
fn the_second_interrupt_ends_it_at_once() {
    let root = fresh();
    let (mut child, _lines) = begun(&root, &sweep(&PROGRAMS, "1000"));
    // Nobody reads what it prints: it cannot end by itself.
    while child.try_wait().expect("it is ours").is_none() {
        send("-INT", &child);
    }
    assert_eq!(child.wait().expect("it has ended").code(), Some(130));
}

#[cfg(unix)]
#[test]
fn two_sweeps_at_once_have_a_record_each() {
    let root = fresh();
    let sweeps = [sweep(&["innocent_first", "thread_panics"], "400"), sweep(&["innocent_last"], "700..1500")];
    let whole = sweeps.clone().map(|arguments| card(&run(&root, &arguments)));
    let mut running = sweeps.map(|arguments| begun(&root, &arguments));
    let refused = run(&root, &["--resume=3"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(stderr(&refused).contains("still runs"), "{}", stderr(&refused));
    for (child, _) in &mut running {
        child.kill().and_then(|()| child.wait()).expect("it is ours");
    }
    // The one that is not named is pointed to.
    assert_eq!(card(&run(&root, &["--resume=4"])), whole[1]);
    let complete = run(&root, &["--resume=4"]);
    assert!(stderr(&complete).contains("cargo lab run --resume=3\n"), "{}", stderr(&complete));
    assert_eq!(card(&run(&root, &["--resume=3"])), whole[0]);
}

#[test]
fn parts_of_a_sweep_have_one_card() {
    let root = fresh();
    let whole = card(&run(&root, &sweep(&PROGRAMS, "12")));
    for seeds in ["0..5", "5..6", "4..12"] {
        run(&root, &sweep(&PROGRAMS, seeds));
    }
    let joined = report(&root, &["2", "target/lab/3.ndjson", "4"]);
    assert_eq!(card(&joined), whole, "{}", stderr(&joined));
    assert!(stderr(&joined).contains("6 runs are there more than once"), "{}", stderr(&joined));

    // What `--json` has printed is a part too.
    let printed = run(&root, &[&sweep(&PROGRAMS, "5..12")[..], &["--json"]].concat());
    fs::write(root.join("runs.ndjson"), &printed.stdout).expect("there is room");
    let (table, code) = card(&report(&root, &["2", "runs.ndjson"]));
    // It does not say what a run has shown, so nobody can say that something was not.
    let is_note = |line: &&str| line.starts_with("note: ");
    let expected: Vec<_> = whole.0.lines().filter(|line| !is_note(line)).collect();
    assert_eq!((table.lines().collect::<Vec<_>>(), code), (expected, whole.1));

    // Parts of another program are none.
    let other =
        fs::read_to_string(record(&root, 3)).expect("it is there").replacen("\"sources\":\"", "\"sources\":\"f", 1);
    fs::write(root.join("other.ndjson"), other).expect("there is room");
    let refused = report(&root, &["2", "other.ndjson"]);
    assert_eq!((refused.status.code(), stdout(&refused).as_str()), (Some(2), ""));
    assert!(stderr(&refused).contains("different sources"), "{}", stderr(&refused));
}

/// How many runs `--failed` makes.
fn failed(root: &Path) -> usize {
    stdout(&run(root, &["--failed", "--json"])).lines().filter(|line| line.starts_with("{\"test\":")).count()
}

#[test]
fn what_has_failed_is_not_forgotten() {
    let root = fresh();
    run(&root, &sweep(&PROGRAMS, "10"));
    // Somebody looks at another run, and at one that fails.
    run(&root, &["innocent_first", "--seed", "3"]);
    assert_eq!(failed(&root), 10);
    run(&root, &["thread_panics", "--seed", "3"]);
    assert_eq!(failed(&root), 1);

    // `--failed` is stopped after three runs.
    run(&root, &sweep(&PROGRAMS, "10"));
    let whole = run(&root, &["--failed"]);
    let last = root.join("target/lab/last.ndjson");
    let written = fs::read_to_string(&last).expect("it is there");
    let cut: Vec<&str> = written.split_inclusive('\n').take(4).collect();
    fs::write(&last, cut.concat()).expect("it can be cut");
    assert_eq!(card(&run(&root, &["--resume"])), card(&whole));
    fs::write(&last, cut.concat()).expect("it can be cut");
    assert_eq!(failed(&root), 10, "three of them again, and those that it did not come to");
}

/// The record that earlier releases kept.
#[test]
fn an_earlier_record_is_of_use() {
    let root = fresh();
    let run_of = |test: &str, seed: u32, verdict: &str, kind: &str| {
        format!(
            "{{\"test\":\"{test}\",\"part\":\"panics\",\"seed\":\"{seed}\",\"verdict\":\"{verdict}\",\"kind\":{kind},\"rule\":null,\
             \"message\":null,\"virtual_us\":1,\"wall_us\":1,\"cpu_us\":1,\"steps\":1,\"rpcs\":0,\"bytes\":0,\"hash\":\"0f\"}}\n"
        )
    };
    let lines = [
        "{\"fingerprint\":\"0123456789abcdef\",\"tests\":[\"innocent_first\",\"thread_panics\"],\"seeds\":\"0..3\",\
         \"mode\":\"simulated\"}\n"
            .to_owned(),
        run_of("innocent_first", 0, "pass", "null"),
        run_of("thread_panics", 0, "fail", "\"panic\""),
        run_of("thread_panics", 2, "fail", "\"panic\""),
    ];
    fs::create_dir_all(root.join("target/lab")).expect("there is room");
    fs::write(root.join("target/lab/last.ndjson"), lines.concat()).expect("there is room");
    let shown = report(&root, &["target/lab/last.ndjson"]);
    assert_eq!(shown.status.code(), Some(13));
    assert!(stdout(&shown).contains("\n3 runs in ") && !stdout(&shown).contains("note:"), "{}", stdout(&shown));
    assert!(stderr(&shown).contains("3 runs were to be made"), "{}", stderr(&shown));
    let rest = run(&root, &["--resume"]);
    assert_eq!(rest.status.code(), Some(2));
    assert!(stderr(&rest).contains("the program has changed since the last run"), "{}", stderr(&rest));
    assert_eq!(failed(&root), 2);
}

#[test]
fn a_folder_that_cannot_be_written_is_named() {
    let root = fresh();
    fs::write(root.join("target"), "").expect("there is room");
    let output = run(&root, &sweep(&PROGRAMS[..1], "3"));
    assert_eq!(output.status.code(), Some(0), "it runs all the same: {}", stderr(&output));
    let folder = root.join("target/lab");
    assert!(stderr(&output).contains(&format!("has no record, so --resume will not know it: {}", folder.display())));
    fs::remove_file(root.join("target")).expect("it can go");
}

/// Each run of this one ends its worker, so that others are started all the time.
#[cfg(target_os = "linux")]
#[test]
fn a_sweep_ends_with_the_program_that_it_began_with() {
    let root = fresh();
    let program = root.join("program");
    fs::copy(env!("CARGO_BIN_EXE_hostile"), &program).expect("there is room");
    let mut command = Command::new(&program);
    command.env_remove("CARGO_TARGET_DIR");
    command.args(["run", "exit_endings", "--seeds", "30", "--json"]).current_dir(&root).stdin(Stdio::null());
    let mut child = command.stdout(Stdio::piped()).spawn().expect("the command starts");
    let mut lines = BufReader::new(child.stdout.take().expect("it was asked for")).lines().map_while(Result::ok);
    let first = lines.next().expect("it prints a line");
    // As cargo does it: the old file goes, and a new one comes.
    fs::remove_file(&program).expect("it can go");
    fs::write(&program, "another build").expect("there is room");
    let others: Vec<_> = lines.collect();
    let runs = std::iter::once(&first).chain(&others).filter(|line| line.contains("\"kind\":\"panic\""));
    assert_eq!((runs.count(), child.wait().expect("it ends").code()), (30, Some(13)), "{others:?}");
}
