//! Tests a student's workflow with plain `cargo test`: reading a failure report and its output, and then reproducing
//! the failure.

#![cfg(unix)]

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use course::cli_testing::{Cli, Finished};

use super::output_examples::TESTS;
use super::own_output::workspace;

/// The variable that turns [`shrinks_1a`] into a failing lab test.
const ENABLED: &str = "CARGO_TEST_LOOP";
const NAME: &str = "other_labs::cargo_test_loop::shrinks_1a";
const SHRUNK_OUTPUT: &str = "0.001 S0 seed 1 prints fault 2\n\
                             0.001 S0 DEBUG raft: seed 1 logs fault 2\n\
                             0.001 S0 mine: seed 1 notes fault 2\n\nerror[panic]";

#[test]
fn shrinks_1a() {
    if std::env::var_os(ENABLED).is_some() {
        tests::run::cargo_test_of(&TESTS[4]);
    }
}

/// A shell in which `cargo test -p course ARGUMENTS` starts this test program.
struct Shell(Cli);

impl Shell {
    fn new() -> Self {
        let cli = workspace("", "");
        cli.write("target/.keep", "");
        let program = std::env::current_exe().expect("this program has a file");
        let mut cli = cli.with(ENABLED, "1").with("PROGRAM", program).with("CARGO_PKG_NAME", "course");
        cli.program = "sh".into();
        Self(cli)
    }

    fn run(&self, line: &str) -> Finished {
        let script = line.replace("cargo test -p course", "\"$PROGRAM\"").replace(" -- ", " ");
        let mut shell = self.0.command("-c");
        // Each test needs its own folder for the shrunk run.
        shell.arg(script).env("CARGO_TARGET_DIR", self.0.folder.join("target"));
        Finished::new(line, shell.output().expect("the shell starts"))
    }

    fn test(&self, variables: &str, flags: &str) -> Finished {
        self.run(&format!("{variables} cargo test -p course {NAME} -- --exact {flags}"))
    }
}

/// Returns the command in the report's note `name`.
fn command<'a>(finished: &'a Finished, name: &str) -> &'a str {
    let (_, rest) = finished.stdout.split_once(&format!("= {name}: ")).unwrap_or_else(|| panic!("{name}: {finished}"));
    rest.lines().next().unwrap_or_default()
}

#[test]
fn the_output_beside_a_report_is_from_the_reported_run_or_is_labeled() {
    let failed = Shell::new().test("LAB_VERBOSE=1", "").exits(101);
    let label = "-- output of the reported run:\n";
    let (above, below) = failed.stdout.split_once(label).unwrap_or_else(|| panic!("{failed}"));
    let runs = Vec::from_iter(above.split("-- run shrinks_1a with LAB_SEED="));
    let [before, first, second] = runs[..] else { panic!("two seeds should have labels: {failed}") };
    assert!(!before.contains(" prints ") && above.contains("a copy starts"), "{failed}");
    assert!(first.starts_with("0\n") && first.contains("seed 0 prints") && !first.contains("seed 1"), "{failed}");
    assert!(second.starts_with("1\n") && second.contains("seed 1 prints") && !second.contains("seed 0"), "{failed}");
    assert!(below.starts_with(SHRUNK_OUTPUT), "{failed}");
}

#[test]
fn a_short_report_follows_the_verdict_and_quotes_the_shrunk_run() {
    let failed =
        Shell::new().test("", "").exits(101).warns(&["shrinks_1a with LAB_SEED=1 failed with error[panic]; preparing"]);
    assert!(!failed.to_string().contains("--seed"), "`cargo test` would reject that flag: {failed}");
    assert!(failed.stdout.contains("seed 1, shrunk (the seed alone gives a "), "{failed}");
    let (_, report) = failed.stdout.split_once("test result: FAILED").unwrap_or_else(|| panic!("{failed}"));
    assert!(report.contains("= printed: 0.001 S0 seed 1 prints fault 2\n"), "{failed}");
    assert!(!report.contains("fault 0") && !report.contains("seed 0"), "{failed}");
}

#[test]
fn with_visible_output_the_report_is_about_the_run_that_was_printed() {
    let shell = Shell::new();
    for flag in ["--nocapture", "--show-output"] {
        let failed = shell.test("LAB_SEED=1", flag).exits(101);
        let repeated = shell.run(command(&failed, "again")).exits(101);
        for finished in [&failed, &repeated] {
            let (_, report) = finished.stdout.split_once("error[panic]").unwrap_or_else(|| panic!("{finished}"));
            assert!(report.contains("prints fault 0") && !report.contains("shrunk"), "{finished}");
        }
    }
}

#[test]
fn examining_a_seed_leaves_the_page_of_its_report_alone() {
    let lab = workspace("", "");
    let lab = lab.with("CARGO_TARGET_DIR", lab.folder.join("target"));
    lab.run("run shrinks_1a --seed 1").exits(13).prints(&["shrunk", "shrinks_1a-1.html"]);
    let page = lab.read("target/lab/shrinks_1a-1.html");
    lab.run("replay shrinks_1a --seed 1").exits(13).prints(&["shrinks_1a-seed-1.html"]);
    lab.run("why shrinks_1a --seed 2 --call 1").rejects("no calls");
    assert!(lab.read("target/lab/shrinks_1a-1.html") == page);
    assert!(lab.read("target/lab/shrinks_1a-seed-1.html").contains("prints fault 0"));
}

#[test]
#[ignore = "takes more than a second"]
fn a_run_that_prints_more_than_a_graded_run_may_is_still_shrunk() {
    let failed = Shell::new().test("VERBOSE_PROGRAM=1 LAB_SEED=1", "");
    let report = failed.stdout.rsplit("xxx").next().unwrap_or_default();
    assert!(report.contains("seed 1, shrunk") && !report.contains("does not reproduce"), "{report}");
}

#[test]
#[ignore = "takes more than a second"]
fn the_commands_of_a_report_repeat_its_run() {
    let mut shell = Shell::new();
    shell.0 = shell.0.with("LAB_VERBOSE", "1");
    let failed = shell.test("LAB_STRICT=heartbeat-late", "").exits(101);
    let again = command(&failed, "again");
    assert!(again.starts_with("LAB_RUN=") && again.contains(" LAB_STRICT=heartbeat-late cargo test "), "{again}");
    let repeated = shell.run(again).exits(101).prints(&[&format!("reported run:\n{SHRUNK_OUTPUT}")]);
    assert!(!repeated.stdout.contains("fault 0") && !repeated.stdout.contains("a copy starts"), "{repeated}");
    assert_eq!(command(&repeated, "again"), again);

    // The suggested command must work even if the user's shell exports `LAB_SEEDS`.
    let whole = shell.run(&format!("export LAB_SEEDS=50; {}", command(&failed, "whole run"))).exits(101);
    assert!(!whole.stdout.contains("seed 0") && !whole.stdout.contains("shrunk"), "{whole}");
    whole
        .prints(&["-- output of the reported run", "0.001 S0 seed 1 prints fault 0\n"])
        .warns(&["LAB_SEEDS is ignored"]);
    shell.run(command(&failed, "after a fix")).exits(101).prints(&["seed 0 prints"]);
}

#[test]
fn a_report_has_no_lab_command_if_lab_cannot_find_the_test() {
    let failed = Shell::new().test("LAB_VERBOSE=1", "").exits(101).prints(&["= again: "]);
    assert!(!failed.stdout.contains("cargo lab"), "{failed}");
}

#[test]
fn ctrl_c_is_reported_as_an_interruption() {
    const NAME: &str = "stale_read_example::stale_read_3a";
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([NAME, "--exact", "--nocapture"]).env("LAB_SEEDS", "1000000").env_remove("LAB_SEED");
    let mut test = command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0).spawn().unwrap();
    let mut lines = BufReader::new(test.stdout.take().unwrap()).lines();
    lines.find(|line| line.as_ref().unwrap().contains("-- run stale_read_3a")).unwrap().unwrap();

    // A terminal signals the whole process group. SIGINT is ignored in a background job, so SIGTERM stands in for it.
    Command::new("sh").args(["-c", &format!("kill -TERM -{}", test.id())]).status().unwrap();
    let ended = Finished::new(NAME, test.wait_with_output().unwrap());
    assert!(!ended.stderr.contains("for a report"), "{ended}");
    ended.warns(&["interrupted; this run was still in progress: LAB_SEED="]);
}

#[test]
fn nocapture_prints_records_and_notes_between_the_printed_lines() {
    let passed = Shell::new().test("RUST_LOG=debug LAB_SEED=0", "--nocapture").exits(0);
    let lines = Vec::from_iter(passed.stdout.lines().filter(|line| line.ends_with("fault 1")));
    let words =
        Vec::from_iter(lines.iter().flat_map(|line| line.split_whitespace().filter(|word| !word.contains('.'))));
    let expected =
        "seed 0 prints fault 1 S0 worker DEBUG raft: seed 0 logs fault 1 S0 worker mine: seed 0 notes fault 1";
    assert_eq!(words.join(" "), expected, "{passed}");
    passed.prints(&["a copy of a server that checks its disk\na copy starts\n"]);
}

#[test]
#[ignore = "takes several seconds"]
fn a_report_does_not_depend_on_rust_backtrace() {
    let shell = Shell::new();
    let [unset, off, on] = ["unset RUST_BACKTRACE;", "RUST_BACKTRACE=0", "RUST_BACKTRACE=1"].map(|setting| {
        let failed = shell.test(&format!("{setting} LAB_VERBOSE=1"), "").exits(101);
        // Cut the report off at its `time` note, because the wall time varies.
        failed.stdout.split("= time: ").next().unwrap_or_default().to_owned()
    });
    assert!(unset.contains("of S0, in "), "the function is not named in {unset}");
    assert_eq!([&off, &on], [&unset; 2]);
}

#[test]
fn a_report_of_the_lab_command_quotes_only_its_own_run() {
    let failed = workspace("", "").run("run shrinks_1a --seeds 2").exits(13);
    assert!(!failed.stdout.contains("a copy starts"), "{failed}");
    failed.prints(&["= printed: 0.001 S0 seed 1 prints fault 2\n"]);
}
