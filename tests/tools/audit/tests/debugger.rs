//! Opens the failures of catalog bugs in real debuggers. `LAB_DEBUG_ALL=1` tries every case instead of the first.

use std::path::{Path, PathBuf};
use std::process::Command;

use course::bank::{self, Assertions, ScratchCopy};

/// A bug, a run that finds it, and a field of the student's state that is visible at the marked line.
const CASES: [(&str, &str, &str); 10] = [
    ("02", "figure8_unreliable_2c --seed 0", "state.current_term"),
    ("07", "adversary_2b --seed 0", "state.current_term"),
    ("px08", "corner_cases_px --seed 0", "request.ballot.round"),
    ("12", "figure8_unreliable_2c --seed 0", "state.current_term"),
    ("67", "fail_no_agree_2b --seed 0", "state.current_term"),
    ("144", "adversary_2c --seed 0", "self.current_term"),
    ("px13", "minority_down_px --seed 0", "request.ballot.round"),
    ("mr01", "late_workers_mr --seed 0", "name"),
    ("14", "rejoin_2b --seed 0", "state.current_term"),
    ("57", "persist_partition_3a --seed 0", "request.number"),
];
/// How many of the cases also run under lldb.
const LLDB_CASES: usize = 3;
/// How far below the lock the first statement of a critical section may be.
const LINES_BELOW_MAX: u32 = 4;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap()
}

struct Workspace {
    folder: PathBuf,
    program: PathBuf,
}

impl Workspace {
    fn lab<'a>(&self, arguments: impl IntoIterator<Item = &'a str>) -> String {
        let mut lab = Command::new(&self.program);
        lab.current_dir(&self.folder).env("CARGO_TARGET_DIR", root().join("target/bank/target"));
        let output = lab.args(arguments).output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        println!("{text}");
        text
    }

    fn debug(&self, debugger: &str, run: &[&str], commands: &[&str]) -> String {
        let flag = if debugger == "gdb" { "-ex" } else { "-o" };
        let arguments = [&["debug"], run, &["--debugger", debugger, "--", "--batch"]].concat();
        self.lab(arguments.into_iter().chain(commands.iter().flat_map(|command| [flag, command])))
    }
}

/// Returns the word after each occurrence of `prefix`.
fn words_after<'a>(text: &'a str, prefix: &str) -> Vec<&'a str> {
    text.split(prefix).skip(1).filter_map(|rest| rest.split_whitespace().next()).collect()
}

/// Returns 3 for a line that begins with `[3/4]`.
fn stop_number(line: &str) -> Option<u32> {
    line.strip_prefix('[')?.split_once('/')?.0.parse().ok()
}

fn check_session(workspace: &Workspace, debugger: &str, file: &str, field: &str, report: &str) {
    let print = match debugger {
        "gdb" => format!("print {field}"),
        _ => format!("frame variable {}", field.replace("state.", "state->")),
    };
    let commands = ["bt 8", &print, "lab back", "lab next", &print, "lab threads", "continue"];
    let session = workspace.debug(debugger, &[file], &commands);

    let place = Vec::from_iter(words_after(report, "--> ")[0].rsplit('/').next().unwrap().split(':'));
    let line: u32 = place[1].parse().unwrap();
    let first_stop = &session[..session.match_indices("\nat ").nth(1).unwrap().0];
    let frames = Vec::from_iter(first_stop.lines().filter(|frame| frame.contains('#'))).join("\n");
    assert!((line..=line + LINES_BELOW_MAX).any(|line| frames.contains(&format!("{}:{line}", place[0]))));

    // Two stops may have the same time and thread, but not the same number.
    let numbers = Vec::from_iter(session.lines().filter_map(stop_number));
    assert_eq!(numbers, [numbers[0], numbers[0] - 1, numbers[0]]);
    let positions = Vec::from_iter(session.lines().filter_map(|line| line.strip_prefix("at ")));
    let [first, _, again, listed] = positions[..] else { panic!("four stops were expected: {positions:?}") };
    assert!(first == again && first == listed, "{positions:?}");
    let time = &first[..first.find('.').unwrap() + 4];
    let node = first.rsplit(' ').next().unwrap();
    assert!(report.lines().any(|line| line.contains(time) && line.contains(node)), "the report lacks {first}");
    assert!(session.contains(" is running\n") && session.contains(" waits at "));

    let printed = session.lines().filter(|line| line.starts_with(['$', '(']));
    let values = Vec::from_iter(printed.filter_map(|line| Some(line.split_once(" = ")?.1)));
    assert!(values.len() == 2 && values[0] == values[1] && !values[0].contains("optimized"), "{values:?}");

    assert_eq!(words_after(&session, "error[")[0], words_after(report, "error[")[0]);
    let hash = words_after(&session, "with hash ")[0];
    assert!(workspace.lab(["run", file, "--json"]).contains(hash));
}

#[test]
#[ignore = "needs gdb and lldb, and builds the workspace with a bug"]
fn a_debugger_stops_at_the_marked_line_and_does_not_change_the_run() {
    let copy = ScratchCopy::open(root()).unwrap();
    let catalog = bank::load(root()).unwrap();
    let count = if std::env::var_os("LAB_DEBUG_ALL").is_some() { CASES.len() } else { 1 };
    for (number, (name, run, field)) in CASES.into_iter().take(count).enumerate() {
        let bug = catalog.iter().find(|bug| bug.matches(name)).unwrap();
        let workspace = Workspace { folder: copy.root(), program: copy.build(bug, Assertions::Removed).unwrap() };
        let report = workspace.lab(["run"].into_iter().chain(run.split(' ')));
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("it's a \"run\" $HOME.run");
        std::fs::copy(words_after(&report, "= debug: cargo lab debug ")[0], &file).unwrap();
        let file = file.to_str().unwrap();

        check_session(&workspace, "gdb", file, field, &report);
        if number < LLDB_CASES {
            check_session(&workspace, "lldb", file, field, &report);
        }
        if number == 0 {
            // The caller of the marked closure holds the guard.
            let guard = workspace.debug("gdb", &[file], &["up", "print state"]);
            assert!(guard.contains("$1 = raft::state::State {"));
            let latest = workspace.debug("gdb", &["--at", "line:1"], &["lab back"]);
            assert!(latest.contains("] story line 1: ") && latest.contains("no earlier line"));
        }
    }
}
