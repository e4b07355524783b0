//! Tests the commands that shrink, save and compare runs, using a Raft whose leader trusts stale replies.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use course::catalog::switch;
use course::cli_testing::Finished;
use tests::harness::{Lab, Setup};
use tests::suites::{LabTest, PART_2A};

use crate::root;
use crate::workspace::Workspace;

const BUG: &str = "07";
const FAILING: &str = "adversary_2b --seed 0";

/// A temporary copy of the workspace and the `lab` binary built from it, for running commands as a student would.
struct Student {
    folder: PathBuf,
    program: PathBuf,
}

impl Student {
    fn new() -> Self {
        let folder =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(std::thread::current().name().unwrap().replace("::", "-"));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(folder.join("raft/runs")).unwrap();
        Self { folder, program: PathBuf::new() }.fixed()
    }

    fn with_bug() -> Self {
        let workspace = Workspace::with(BUG);
        Self::new().with(&workspace.program(), &workspace.folder())
    }

    fn fixed(self) -> Self {
        self.with(Path::new(env!("CARGO_BIN_EXE_course")), root())
    }

    fn with(self, program: &Path, tree: &Path) -> Self {
        for name in ["Cargo.toml", "Cargo.lock", "labsim", "labrpc", "raft", "kvraft", "labs", "tests"] {
            copy(&tree.join(name), &self.folder.join(name));
        }
        Self { program: program.to_owned(), ..self }
    }

    fn command(&self, words: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.env_remove("CARGO_TARGET_DIR").env(switch::VARIABLE, BUG);
        command.args(words.split(' ')).current_dir(&self.folder).env_remove("CARGO_MANIFEST_DIR");
        command
    }

    #[track_caller]
    fn lab(&self, words: &str, code: i32, parts: &[&str]) -> String {
        expect(&mut self.command(words), code, parts)
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.folder.join(path)).unwrap()
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.folder.join(path), text).unwrap();
    }
}

fn copy(from: &Path, to: &Path) {
    let Ok(entries) = fs::read_dir(from) else { return fs::copy(from, to).map(drop).unwrap() };
    fs::create_dir_all(to).unwrap();
    entries
        .flatten()
        .filter(|entry| entry.file_name() != "target")
        .for_each(|entry| copy(&entry.path(), &to.join(entry.file_name())));
}

/// Runs `command`, and returns its output. Asserts that it exits with `code` and prints each string in `parts`.
#[track_caller]
fn expect(command: &mut Command, code: i32, parts: &[&str]) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    for part in parts {
        assert!(text.contains(part), "nothing of `{part}` in: {text}");
    }
    text
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_report_is_of_a_small_run_and_each_command_takes_its_file() {
    let (student, file) = (Student::with_bug(), "target/lab/adversary_2b-0.run");
    let parts = [
        "faults and no preemption;",
        "= whole run: cargo lab run ",
        "= passes without: ",
        " are held back\n",
        "links are repaired",
        "--only 3 --seeds 200",
    ];
    let report = student.lab(&format!("run {FAILING} --verbose"), 10, &parts);
    assert!(report.contains(&format!("again: cargo lab run {file}\n")), "{report}");
    assert!(student.read("target/lab/adversary_2b-0.html").contains("\"neighbour\":"));
    let failure = report.lines().find(|line| line.contains("= noticed: ")).unwrap();
    for words in [
        format!("run {file}"),
        format!("run {file} --debug"),
        format!("replay {file} --html a.html --ndjson a.ndjson"),
        "replay a.ndjson".to_owned(),
    ] {
        student.lab(&format!("{words} --verbose"), 10, &[failure, "= passes without: "]);
    }
    assert!(student.read("a.html").contains(&format!("cargo lab replay {file}")));
    student.lab(&format!("why {file} --server S0 --field role"), 10, &["follower -> candidate"]);
    let whole = student.lab(
        &format!("run {FAILING} --no-shrink --verbose"),
        10,
        &[&format!("again: cargo lab run {FAILING}\n")],
    );
    assert!(!whole.contains(failure) && !whole.contains("smaller") && !whole.contains("shrunk"), "{whole}");

    // Without a harmless preemption, the seed's run still fails, and so does the run that is saved.
    let switches = student.lab(&format!("replay {FAILING} --log threads"), 10, &[]);
    let last = switches.lines().rfind(|line| line.contains(" is preempted (") && line.starts_with(' ')).unwrap();
    let without = format!("why {FAILING} --switch {} --without", last.split_whitespace().next().unwrap());
    let compared =
        student.lab(&without, 10, &["A: adversary_2b --seed 0 fails with StaleReply\nB: fails with StaleReply"]);
    student.lab(compared.split_once("B is saved: cargo lab ").unwrap().1.trim_end(), 10, &["StaleReply"]);

    student.lab(&format!("diff {file} a.ndjson"), 0, &["the runs have identical events"]);
    student.lab(&format!("diff 0 {file}"), 1, &[&format!("A: {FAILING} fails with StaleReply")]);
    student.lab(&format!("diff {file}"), 1, &["is cut off\" passes\n", ": cut\n", "behavior:\n  A: "]);
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_rare_safety_violation_costs_half_of_the_part_and_its_report_fits_one_screen() {
    let student = Student::with_bug();
    let parts = [
        "a safety violation, which caps a part at 50%",
        "error[stale-match-index]",
        "--> raft/src/replication.rs:",
        "^^^",
    ];
    let arguments = "run 2b --seeds 1";
    let output = Finished::new(arguments, student.command(arguments).output().unwrap());
    // On a slow machine, stderr also shows progress and an early summary of the first error.
    let text = output.exits(10).prints(&parts).stdout;
    let points: u32 = tests::suites::all().filter(|test| test.part.name == "2b").map(|test| test.points).sum();
    let half = format!(" {:.1}/{points} ", f64::from(points) / 2.0);
    assert!(text.lines().any(|line| line.starts_with("total") && line.contains(&half)), "{text}");
    let (report, card) = text.split_once("\n\n").expect("the score card follows the report");
    assert!(report.lines().count() <= 40 && card.lines().count() <= 10, "{text}");
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    assert!(text.contains("again: cargo lab run target/lab/adversary_2b-0.run\n"), "{text}");
}

#[test]
fn two_seeds_are_compared_in_words() {
    let student = Student::new();
    student.lab("diff reelection 3 4", 1, &["S1 votes for S2 in term 1", "S1 becomes a candidate in term 1"]);
    student.lab("diff reelection 3 3", 0, &["identical events"]);
    student.lab("diff 3 4", 2, &["need a test name"]);
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn shrink_writes_one_story_with_any_number_of_workers_and_loses_no_file() {
    let student = Student::with_bug();
    student.lab(
        &format!("shrink {FAILING} -o 1.run --jobs 1"),
        10,
        &["every remaining line is needed", "are released", "links are repaired", "for S3 from 0 to 1"],
    );
    student.lab(&format!("shrink {FAILING} -o 3.run --jobs 3 --json"), 10, &["\"minimal\":true"]);
    assert_eq!(student.read("1.run"), student.read("3.run"));
    student.lab(&format!("shrink {FAILING} -o 0.run --steps 0"), 10, &["the budget ran out"]);
    student.lab("shrink 0.run -o 0.run", 10, &["every remaining line is needed", "was moved to 0.old1"]);
    student.lab("run 0.old1 --verbose", 10, &["243 faults"]);
    student.lab(&format!("shrink {FAILING} -o raft/runs/mine"), 2, &["ends in .run"]);
    let story = student.read("1.run");
    let needed = format!("[{}]", story.lines().find_map(|line| line.strip_prefix("passes without: ")).unwrap());
    student.write("less.run", &Vec::from_iter(story.lines().filter(|line| !line.ends_with(&needed))).join("\n"));
    student.lab("run less.run", 0, &["passed less.run, with 1 of its original decisions removed"]);
    student.lab(&format!("shrink {FAILING} -o raft/src/lib.rs"), 2, &["is not a saved run"]);
    student.lab("replay 1.run --ndjson 1.run", 2, &["already uses"]);
    student.lab("shrink reelection --seed 1", 2, &["this run does not fail"]);
    student.lab("run 1.run --seed 1", 2, &["cannot be combined with tests"]);
}

#[cfg(unix)]
#[test]
#[ignore = "builds the workspace with bugs"]
fn ctrl_c_keeps_the_best_run_so_far() {
    use std::os::unix::process::CommandExt;

    let student = Student::with_bug();
    let mut command = student.command(&format!("shrink {FAILING} -o best.run --jobs 1"));
    command.process_group(0).env("LAB_EMULATOR", root().join("tests/tools/audit/tests/interrupt-search"));
    expect(&mut command, 130, &["the best result so far"]);
    student.lab("run best.run", 10, &["StaleReply"]);
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_run_in_the_runs_folder_is_replayed_before_the_seeds() {
    let (student, file, sweep) = (Student::with_bug(), "raft/runs/stale.run", "run adversary_2b --seeds 1..2");
    let points = student.lab(&format!("{sweep} --json"), 0, &["\"failed\":0"]).lines().count();
    student.lab(&format!("shrink {FAILING} -o {file}"), 10, &[]);
    let parts = ["a saved run failed: cargo lab run raft/runs/stale.run", "again: cargo lab run raft/runs/stale.run"];
    student.lab(sweep, 10, &parts);
    let json = student.lab(&format!("{sweep} --json"), 10, &["\"failed\":0"]);
    assert_eq!(json.lines().filter(|line| line.starts_with('{')).count() + 1, points, "it is in no grade");
    student.lab("run --failed", 10, &["a saved run failed"]);
    student.lab("run reelection --seeds 2", 0, &[]);

    let student = student.fixed();
    student.lab(sweep, 0, &["passed raft/runs/stale.run and "]);
    student.write(file, &(student.read(file) + "1.0 `gone` is preempted [preemption 1 1]"));
    student.lab(sweep, 0, &["no longer matches the program: \"`gone` is preempted\" no longer happens"]);
    student.write(file, &student.read(file).replace("adversary_2b", "mine_2b"));
    student.lab(sweep, 0, &["does not exist in this workspace"]);
    student.write(file, "nonsense");
    student.lab(sweep, 2, &["stale.run, line 1", "1/1"]);
}

/// Under `cargo test`, a failing run is shrunk and saved, and the saved runs in `raft/runs` are replayed as regression
/// tests. To check this, the test runs its own binary again as a child process, where it acts as a failing lab test.
#[test]
fn cargo_test_shrinks_and_tries_saved_runs_2a() {
    fn body(lab: &Lab) {
        println!("one run");
        (0..3).for_each(|server| lab.crash(server));
        lab.expect(labsim::seed() != Some(9) || lab.is_up(1), "Persistent", String::new);
    }
    static TEST: LabTest = grading::suites::test(PART_2A, "runs_2a", Setup::reliable(3).flexible(3), body);
    if std::env::var_os("INNER").is_some() {
        return tests::run::cargo_test_of(&TEST);
    }
    let (student, file) =
        (Student { program: std::env::current_exe().unwrap(), ..Student::new() }, "target/lab/runs_2a-9.run");
    let test = |variables: &[(&str, &str)], code, parts: &[&str]| {
        expect(
            student.command(TEST.name).env("INNER", "1").env("LAB_VERBOSE", "1").envs(variables.iter().copied()),
            code,
            parts,
        )
    };
    let report = test(&[("LAB_SEED", "9")], 101, &["shrunk to 1 fault and no preemption", "S1 crashes", file]);
    assert!(report.lines().filter(|line| line.ends_with("one run")).count() <= 2, "what trials print is not shown");
    test(&[("LAB_SEED", "9"), ("LAB_SHRINK", "0")], 101, &["again: LAB_SEED=9 LAB_SHRINK=0 cargo test "]);
    test(&[("LAB_RUN", file)], 101, &["S1 crashes"]);
    test(&[], 0, &[]);
    student.write("raft/runs/nine.run", &student.read(file));
    test(&[], 101, &["replayed from raft/runs/nine.run"]);
}
