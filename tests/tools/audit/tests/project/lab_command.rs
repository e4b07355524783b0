//! Tests the output and the exit codes of `cargo lab`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use course::cli_testing::Cli;
use serde_json::{Value, json};

use super::root;
use super::runs::run_once;

/// Returns a `Cli` for the `lab` command that tests the solution, in an empty workspace of the calling test.
pub(crate) fn solution() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_course"), env!("CARGO_TARGET_TMPDIR"))
}

/// Returns a `Cli` for the `lab` command that tests the misbehaving programs of `course::hostile`, in an empty
/// workspace.
pub(crate) fn hostile() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_hostile"), env!("CARGO_TARGET_TMPDIR"))
}

/// Runs the solution's `lab` command with these arguments in [`own_workspace`], and returns its output.
pub(crate) fn lab(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_course"));
    command.env_remove("CARGO_TARGET_DIR").args(arguments).current_dir(own_workspace()).output().unwrap()
}

/// Returns the calling test's own dummy workspace folder. Its files persist from call to call.
pub(crate) fn own_workspace() -> PathBuf {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(std::thread::current().name().unwrap().replace("::", "-"));
    for package in ["raft", "tests"] {
        fs::create_dir_all(root.join(package))
            .and_then(|()| fs::write(root.join(package).join("Cargo.toml"), ""))
            .unwrap();
    }
    if !root.join("tests/course.toml").exists() {
        starter::write_over(&course_files(), &root).unwrap();
    }
    root
}

/// Returns `tests/course.toml` and every lab's `lab.toml`.
pub(crate) fn course_files() -> starter::Files {
    let manifests = course_config::layout::lab_folders(super::root()).into_iter().map(|folder| folder + "/lab.toml");
    let names = Vec::from_iter(manifests.chain(["tests/course.toml".to_owned()]));
    starter::collect(super::root(), names.iter().map(String::as_str)).unwrap()
}

pub(crate) fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).expect("output is text")
}

pub(crate) fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).expect("output is text")
}

/// Runs `lab run --json` with these arguments, asserts that all runs pass, and returns one JSON value per run.
fn passing_runs(arguments: &str) -> Vec<Value> {
    let mut lines = solution().run(&format!("run {arguments} --json")).exits(0).json();
    let summary = lines.pop().unwrap();
    assert_eq!(summary["summary"], true);
    assert!(summary["of"].as_u64() > Some(0) && summary["points"].as_f64() == summary["of"].as_f64(), "{summary}");
    assert_eq!(summary["parts"][0]["part"], lines[0]["part"]);
    assert_eq!(["runs", "passed", "failed"].map(|key| &summary[key]), [lines.len(), lines.len(), 0]);
    lines
}

fn points(test: &str) -> u32 {
    tests::suites::find(test).unwrap().points
}

#[test]
fn a_wrong_word_is_answered_with_the_nearest_right_word() {
    for (arguments, reason) in [
        ("rum", "did you mean `cargo lab run`?"),
        ("run inital", "did you mean initial_election_2a?"),
        ("run 2z", "did you mean 2"),
        ("run --sed 1", "'--seed'"),
        ("run --seed x", "write a number such as 17"),
        ("run --seed -1", "write a number such as 17"),
        ("run --seed 99999999999999999999", "too large"),
        ("run --seeds 9..3", "write 3..9"),
        ("run --seeds 0", "write 0..1"),
        ("run --seeds 1..=4", "`..=` is not supported"),
        ("run --seed 1 --seeds 2", "cannot be used with"),
        ("run --jobs 0", "0 is not in 1.."),
        ("run --real --check-determinism", "cannot be used with"),
        ("run --strict=late", "or a warning code"),
        ("run --resume --strict", "cannot be used with"),
        ("", "Usage"),
    ] {
        solution().run(arguments).rejects(reason);
    }
}

#[test]
fn help_is_no_error() {
    for arguments in ["--help", "run --help", "list --help", "help run"] {
        solution().run(arguments).exits(0).prints(&["Usage"]);
    }
}

#[test]
fn the_list_has_every_test_with_its_points() {
    let line = |test: &tests::suites::LabTest| json!({"part": test.part.name, "test": test.name, "title": test.title, "points": test.points});
    let lab = solution();
    starter::write_over(&course_files(), &lab.folder).unwrap();
    assert_eq!(lab.run("list --json").json(), Vec::from_iter(tests::suites::all().map(line)));
}

#[test]
fn a_run_has_every_field() {
    let run = &passing_runs("initial_election_2a --seed 0x11")[0];
    assert_eq!(["test", "part", "seed", "verdict"].map(|key| &run[key]), ["initial_election_2a", "2a", "17", "pass"]);
    assert_eq!(["kind", "rule", "message"].map(|key| run.get(key)), [Some(&Value::Null); 3]);
    for key in ["virtual_us", "wall_us", "cpu_us", "steps", "rpcs", "bytes"] {
        assert!(run[key].as_u64() > Some(0), "{key}: {run}");
    }
    assert_eq!(run["hash"].as_str().map(str::len), Some(16));
}

#[test]
#[ignore = "takes more than a second"]
fn a_seed_has_one_hash_however_it_is_run() {
    let [alone, others @ ..] = ["--jobs 1", "--jobs 4", "--check-determinism", "--debug"].map(|flags| {
        let runs = passing_runs(&format!("2a --seeds 10..13 {flags}"));
        Vec::from_iter(runs.iter().map(|run| ["test", "seed", "hash", "steps"].map(|key| run[key].to_string())))
    });
    assert!(others.iter().all(|other| *other == alone), "{alone:?} {others:?}");
    let hashes = BTreeSet::from_iter(alone.iter().map(|[_, _, hash, _]| hash));
    assert_eq!(hashes.len(), alone.len());
    let here = run_once(tests::suites::find("reelection_2a").unwrap(), 12);
    assert!(hashes.contains(&format!("\"{:016x}\"", here.stats.hash)), "seed 12 in this process");
}

#[test]
fn a_single_run_is_announced_and_the_runs_of_a_sweep_are_not() {
    assert_eq!(solution().run("run reelection --seed 5").stderr, "run reelection_2a --seed 5\n");
    let all = format!("{0}.0/{0} ", points("reelection_2a"));
    assert_eq!(solution().run("run reelection --seeds 5..7").prints(&[&all, "2/2", "total"]).stderr, "");
}

#[test]
fn a_single_scenario_has_a_row_of_its_own_and_earns_nothing() {
    let cli = solution();
    cli.run("run adversary_2b --only 3 --seeds 2").exits(0).prints(&["adversary_2b --only 3   0.0/0     2/2"]);
    assert_eq!(cli.run("report 1 --json").exits(0).json()[0]["of"], 0);
    cli.run("run adversary_2b --only 99").rejects("has no scenario 99; its scenarios are 0 figure 8, ");
}

#[test]
fn the_card_sums_each_part_and_shows_the_figures() {
    let card = solution().run("run rpc_bytes_2b count_2b reelection_2a --seeds 2 --verbose").stdout;
    let line = |start| card.lines().find(|line| line.starts_with(start)).unwrap_or_else(|| panic!("{card}"));
    let sum = format!("{0}.0/{0} ", points("rpc_bytes_2b") + points("count_2b"));
    assert!(line("part 2b: ").contains(&sum) && line("part 2b: ").contains("4/4"), "{card}");
    assert!(!card.contains("part 2a"), "one test needs no sum: {card}");
    assert!(
        line("rpc_bytes_2b: up to 10").contains("bytes for ten commands") && card.contains("(limit 200000)\n"),
        "{card}"
    );
}

#[test]
fn a_bug_that_is_not_in_the_catalog_is_answered_with_the_list() {
    let mut cli = solution();
    cli.run("bugs").rejects("cannot read the bug catalog");
    cli.folder = root().to_owned();
    cli.run("bugs 02 nope").rejects("no bug matches `nope`").warns(&["02-commit-old-term"]);
}

#[test]
fn an_interrupted_sweep_resumes_where_it_stopped() {
    let cli = solution();
    cli.run("run --resume").rejects("no earlier sweep");
    cli.run("run --failed").rejects("no earlier sweep");
    cli.run("run reelection --seeds 4").exits(0);
    cli.run("run --resume").exits(0).prints(&["the last run is complete"]);
    cli.run("run --failed").exits(0).prints(&["nothing failed"]);

    // Truncate the record, as if the command had been killed while writing the result of its third run.
    let kept: String = cli.read("target/lab/1.ndjson").split_inclusive('\n').take(3).collect();
    cli.write("target/lab/1.ndjson", kept + "{\"test\":\"reel");
    let rest = cli.run("run --resume --json").exits(0).json();
    assert_eq!(Vec::from_iter(rest.iter().filter_map(|line| line["seed"].as_str())), ["2", "3"]);
    cli.run("run --resume").prints(&["the last run is complete"]);
}

/// A `lab` binary that was built from the solution refuses to run in a student's workspace. It would test the solution
/// instead of the student's code, and so give full points to an unimplemented Raft.
#[test]
#[ignore = "takes more than a second"]
fn another_workspaces_raft_is_not_graded_in_its_place() {
    let workspace = std::env::temp_dir().join(format!("unwritten raft {}", std::process::id()));
    let _ = fs::remove_dir_all(&workspace);
    let made = solution().command("starter").arg(&workspace).current_dir(root()).output().unwrap();
    assert!(made.status.success(), "{}", stderr(&made));

    let recommends = |folder: &str, arguments: &str, command: &str| {
        let mut cli = solution();
        cli.folder = workspace.join(folder);
        cli.run(arguments)
            .rejects("was built from different source code")
            .warns(&["(changed: raft/src/", &format!(": {command}\n")]);
    };
    for arguments in [
        "run",
        "run 2a --seeds 3",
        "run --resume",
        "replay reelection_2a --seed 1",
        "why reelection_2a --seed 1 --server 0 --field term",
        "bugs 02",
        "list",
    ] {
        recommends("raft/src", arguments, &format!("cargo lab {arguments}"));
    }
    // A copy of a workspace may lack the files that begin with a dot.
    fs::remove_dir_all(workspace.join(".cargo")).unwrap();
    recommends("", "run 2a", "cargo run -p tests --bin lab -- run 2a");

    // If the sources are older than the last build, cargo would not rebuild, so the advice must include `touch`.
    fs::remove_dir_all(workspace.join("raft")).unwrap();
    copy_with_old_times(&root().join("raft"), &workspace.join("raft"));
    let lib = workspace.join("raft/src/lib.rs");
    fs::write(&lib, fs::read_to_string(&lib).unwrap() + "// another Raft").unwrap();
    set_old(&lib);
    recommends("", "run 2a", "touch raft/src/lib.rs && cargo run -p tests --bin lab -- run 2a");
    fs::remove_dir_all(workspace).unwrap();
}

fn set_old(file: &Path) {
    let file = fs::File::options().write(true).open(file).expect("it is there");
    file.set_modified(std::time::SystemTime::UNIX_EPOCH).expect("it is ours");
}

fn copy_with_old_times(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("there is room");
    for entry in fs::read_dir(from).expect("it is there").map(|entry| entry.expect("it can be read")) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_with_old_times(&from, &to);
        } else {
            fs::copy(from, &to).expect("there is room");
            set_old(&to);
        }
    }
}

#[test]
fn a_mistaken_command_gets_a_suggestion() {
    let lab = solution();
    for words in ["test 2a", "2a", "rnu 2a"] {
        lab.run(words).rejects("did you mean `cargo lab run 2a`?");
    }
    lab.run("run raft").rejects("name its parts instead: cargo lab run 2a 2b 2c 2d");
}

#[test]
fn the_help_is_wrapped() {
    for command in ["run", "replay", "history"] {
        let help = solution().run(&format!("{command} --help")).exits(0).stdout;
        assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
    }
}
