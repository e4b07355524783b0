//! Tests debugging failed runs with the gdb and lldb executables on the `PATH`.

use std::process::Command;

use crate::root;
use crate::workspace::{Workspace, batch_arguments, output_of};

const DEBUGGERS: [&str; 2] = ["gdb", "lldb"];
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
    ("57", "persist_partition_3a --seed 3", "request.number"),
];
/// The number of `CASES`, counted from the first, that run under lldb as well as gdb.
const LLDB_CASES: usize = 3;
/// The maximum number of lines between the marked line, which takes a lock, and the line where the debugger stops.
const LINES_BELOW_MAX: u32 = 4;

#[track_caller]
fn assert_prints(output: &str, expected: &str) {
    assert!(output.contains(expected), "the output lacks `{expected}`");
}

/// Returns the word after each occurrence of `prefix`.
fn words_after<'a>(text: &'a str, prefix: &str) -> Vec<&'a str> {
    text.split(prefix).skip(1).filter_map(|rest| rest.split_whitespace().next()).collect()
}

/// Parses the number of a debugger stop. For example, returns 3 for a line that begins with `[3/4]`.
fn stop_number(line: &str) -> Option<u32> {
    line.strip_prefix('[')?.split_once('/')?.0.parse().ok()
}

/// Returns the time and the thread of each stop, such as ``0.305s, thread `elections` of S2``.
fn positions(session: &str) -> Vec<&str> {
    session.lines().filter_map(|line| line.strip_prefix("at ")).collect()
}

/// Asserts that one line of the report has both the time and the server of `position`.
#[track_caller]
fn assert_reported(report: &str, position: &str) {
    let time = &position[..position.find('.').unwrap() + 4];
    let node = position.rsplit(' ').next().unwrap();
    assert!(report.lines().any(|line| line.contains(time) && line.contains(node)), "the report lacks {position}");
}

fn check_session(workspace: &Workspace, debugger: &str, file: &str, field: &str, report: &str) {
    let print = format!("lab print {field}");
    let commands = ["lab bt", &print, "lab back", "lab next", &print, "lab threads", "continue"];
    let session = workspace.debug(debugger, &[file], &commands);

    let place = Vec::from_iter(words_after(report, "--> ")[0].rsplit('/').next().unwrap().split(':'));
    let line: u32 = place[1].parse().unwrap();
    let first_stop = &session[..session.match_indices("\nat ").nth(1).unwrap().0];
    let frames = Vec::from_iter(first_stop.lines().filter(|frame| frame.contains('#'))).join("\n");
    assert!((line..=line + LINES_BELOW_MAX).any(|line| frames.contains(&format!("{}:{line}", place[0]))));

    // Two stops may have the same time and thread, but not the same number.
    let numbers = Vec::from_iter(session.lines().filter_map(stop_number));
    assert_eq!(numbers, [numbers[0], numbers[0] - 1, numbers[0]]);
    let positions = positions(&session);
    let [first, _, again, listed] = positions[..] else { panic!("four stops were expected: {positions:?}") };
    assert!(first == again && first == listed, "{positions:?}");
    assert_reported(report, first);
    assert!(session.contains(" is running\n") && session.contains(" waits at "));

    let values = Vec::from_iter(session.lines().filter_map(|line| line.strip_prefix(field)?.strip_prefix(" = ")));
    assert!(values.len() == 2 && values[0] == values[1] && !values[0].contains("optimized"), "{values:?}");

    assert_eq!(words_after(&session, "error[")[0], words_after(report, "error[")[0]);
    let hash = words_after(&session, "with hash ")[0];
    assert!(workspace.lab(["run", file, "--json"]).contains(hash));
}

#[test]
#[ignore = "needs gdb and lldb, and builds the workspace with bugs"]
fn a_debugger_stops_at_the_marked_line_and_does_not_change_the_run() {
    for (number, (name, run, field)) in CASES.into_iter().enumerate() {
        let workspace = Workspace::with(name);
        let report = workspace.report(run);
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("it's a \"run\" $HOME.run");
        std::fs::copy(words_after(&report, "= again: cargo lab run ")[0], &file).unwrap();
        let file = file.to_str().unwrap();

        check_session(&workspace, "gdb", file, field, &report);
        if number < LLDB_CASES {
            check_session(&workspace, "lldb", file, field, &report);
        }
        if number == 0 {
            let latest = workspace.debug("gdb", &["--at", "line:1"], &["lab back"]);
            assert!(latest.contains("] story line 1: ") && latest.contains("no earlier line"));
        }
    }
}

#[test]
#[ignore = "needs gdb and lldb, and builds the workspace with bugs"]
fn fields_are_printed_through_every_guard() {
    // The state behind the nth guard in this list has term n, and holds the command `set x=n`.
    let guards = "mutex fair reentrant read write upgradable mapped mapped_read mapped_write std_mutex std_read \
                  std_write own server.inner";
    let commands_behind_guards = guards
        .split(' ')
        .zip(1..)
        .map(|(guard, term)| (format!("{guard}.journal[1].command"), format!("b\"set x={term}\"")));
    let others = [
        ("borrowed.term", "1".to_owned()),
        ("numbers[1]", "16".to_owned()),
        ("mutex.journal.0[0].command", r#"b"""#.to_owned()),
        ("mutex.pending[0].command", r#"b"\x00\xff\"""#.to_owned()),
        ("mutex.pending[1].command", format!("b\"{}\"... (1000 bytes)", "a".repeat(200))),
    ];
    let paths = Vec::from_iter(commands_behind_guards.chain(others.map(|(path, value)| (path.to_owned(), value))));
    let prints = Vec::from_iter(paths.iter().map(|(path, _)| format!("lab print {path}")));

    let workspace = Workspace::with("guards");
    for debugger in DEBUGGERS {
        let mut commands = Vec::from_iter(prints.iter().map(String::as_str));
        commands.push(if debugger == "gdb" { "print write" } else { "frame variable write" });
        // The invalid `lab print` must come last, because lldb aborts a batch at the first error.
        commands.extend(["lab bt", "lab print mutex.log"]);
        let session = workspace.debug(debugger, &["initial_election_2a", "--seed=0"], &commands);

        for (path, value) in &paths {
            assert_prints(&session, &format!("\n{path} = {value}\n"));
        }
        assert!(session.contains("\n  term: 5,\n") || session.contains("\n  term = 5\n"), "the guard is not indented");
        assert_prints(&session, "`mutex` has no field `log`; its fields are term, journal, pending, newest");
        let frames = Vec::from_iter(session.lines().filter(|line| line.starts_with('#')));
        assert!(frames.iter().all(|frame| frame.contains(" at raft/src/")), "{frames:?}");
        assert_prints(&session, " hold_all at raft/src/guards.rs:");
    }
}

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn gdb_lists_only_the_students_frames_and_rejects_bad_paths() {
    let prints = ["mutex.newest.command", "mutex.journal[2]", "mutex.journal.len()", "missing"];
    let prints = prints.map(|path| format!("lab print {path}"));
    let commands = Vec::from_iter(prints.iter().map(String::as_str).chain(["bt", "lab continue"]));
    let session = Workspace::with("guards").debug("gdb", &["initial_election_2a", "--seed=0"], &commands);

    let frames = Vec::from_iter(session.lines().filter(|line| line.starts_with('#')));
    assert!(frames.len() >= 3 && frames.iter().all(|frame| frame.contains(" at raft/src/")), "{frames:?}");
    assert_prints(&session, "mutex.newest.command = b\"newest\"");
    assert_prints(&session, "`mutex.journal` is not a sequence with an element 2");
    assert_prints(&session, "expected a variable with fields and indexes");
    assert_prints(&session, "the selected frame has no variable `missing`");
    assert_prints(&session, "`lab continue` is not a command");
}

#[test]
#[ignore = "needs gdb and lldb, and builds the workspace with bugs"]
fn a_stop_is_in_the_reported_thread_if_others_run_while_it_holds_the_lock() {
    let workspace = Workspace::with("slow-holders");
    let run = ["initial_election_2a", "--seed=0"];
    let log = workspace.lab([&["replay", "--log=short"], &run[..]].concat());
    // Both followers are in the same critical section at the same time. The columns of a log line are the event's
    // number, time, server, kind and thread.
    let events = log.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    let votes = Vec::from_iter(events.filter(|words| words.get(3..5) == Some(&["vote", "RequestVote"])));
    let [first, second] = &votes[..] else { panic!("two votes were expected: {votes:?}") };
    let gap_seconds = second[1].parse::<f64>().unwrap() - first[1].parse::<f64>().unwrap();
    assert!(gap_seconds < 0.003, "the critical sections do not overlap");

    let at = format!("--at=event:{}", second[0]);
    let server = second[2];
    for debugger in DEBUGGERS {
        let session = workspace.debug(debugger, &[&run[..], &[&at]].concat(), &["lab print state.me.0"]);
        assert_prints(positions(&session)[0], &format!("thread `RequestVote` of {server}"));
        assert_prints(&session, &format!("state.me.0 = {}\n", &server[1..]));
    }
}

#[test]
#[ignore = "needs lldb, and builds the workspace with bugs"]
fn an_editor_gets_a_stop_event_after_each_move() {
    let workspace = Workspace::with("14");
    workspace.report("rejoin_2b --seed 0");
    let import = format!("command script import \"{}/tests/debugged/editor.py\"", env!("CARGO_MANIFEST_DIR"));
    let session = workspace.debug("lldb", &[], &[&import]);
    for (command, count) in [("start", 1), ("back", 1), ("threads", 0), ("next", 1)] {
        assert_prints(&session, &format!("`lab {command}` sent {count} stop events"));
    }
    // Sending the stop events must neither resume the run nor change the selected frame.
    let places = words_after(&session, "editor: selected ");
    let [start, back, threads, next] = places[..] else { panic!("four places were expected: {places:?}") };
    assert!(start.starts_with("replication.rs:") && start == next && start != back && back == threads, "{places:?}");
}

/// Runs the manual's commands on a program that uses labsim without the lab framework.
#[test]
#[ignore = "needs gdb and lldb, and builds an example"]
fn the_threads_of_any_labsim_program_can_be_listed() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(root()).args(["build", "--package=labsim", "--example=lost_update", "--message-format=json"]);
    let messages = output_of(&mut cargo);
    let program = messages.split("\"executable\":\"").nth(1).unwrap().split('"').next().unwrap();
    let manual = std::fs::read_to_string(root().join("labsim/docs/debugger.md")).unwrap();
    for debugger in DEBUGGERS {
        let prompt = format!("({debugger}) ");
        let mut documented = manual.lines().filter_map(|line| line.strip_prefix(&prompt));
        let list = documented.find(|command| command.contains("labsim_threads")).unwrap();
        let commands = match debugger {
            "gdb" => ["set print thread-events off", "rbreak add_carelessly", "run", list],
            _ => ["settings set target.disable-aslr false", "breakpoint set --func-regex add_carelessly", "run", list],
        };
        let session = output_of(Command::new(debugger).args(batch_arguments(debugger, &commands)).arg(program));
        assert!(session.contains("* `adder ") && session.contains(" waits at "), "{debugger} lists no threads");
    }

    let commands = ["source labsim/docs/lab.py", "rbreak add_carelessly", "run", "lab"];
    let mut gdb = Command::new("gdb");
    gdb.current_dir(root()).args(batch_arguments("gdb", &commands)).arg(program);
    assert_prints(&output_of(&mut gdb), "* `adder ");
}
