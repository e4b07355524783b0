//! Tests that gdb stops where an incorrect result originated: on the right server, at the right time, and in the right
//! critical section.

use super::stalls::stall;
use crate::workspace::Workspace;

/// Each case lists a bug, a test that finds it, text from the story line of its origin, and the faulty function.
const CASES: [(&str, &str, &str, &str); 2] = [
    ("snapshot-before-command", "snapshot_recover_3b", "'s service makes the", "apply"),
    ("get-answered-after-timeout", "one_partition_3a", "'s thread `Execute` wakes", "execute"),
];

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn the_debugger_stops_where_a_wrong_answer_began() {
    for (bug, test, words, function) in CASES {
        let workspace = Workspace::with(bug);
        let report = workspace.report(&format!("{test} --seed 0"));
        let session = workspace.debug("gdb", &[], &["lab bt"]);

        let mut line = report.split_once(words).unwrap().0.rsplit(' ');
        let server = line.next().unwrap();
        let time = line.next().unwrap();
        let position = session.lines().find_map(|line| line.strip_prefix("at ")).unwrap();
        assert!(position.starts_with(time) && position.ends_with(server), "{position}");
        let frame = session.lines().find(|line| line.contains('#')).unwrap();
        assert!(frame.contains(function) && frame.contains("server.rs"), "{frame}");
    }
}

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn the_debugger_stops_at_the_mark_of_a_stall() {
    stall("same-server", "one_partition_vkv").stops_in_gdb_at("C0 sends PutArgs");
    stall("waits-under-lock", "basic_3a").stops_in_gdb_at("`Execute` of S2 waits");
    stall("silent-tally", "basic_px").stops_in_gdb_at("`call` of C1 takes the lock");
}

#[test]
#[ignore = "needs gdb and lldb, and builds the workspace with bugs"]
fn the_debugger_stops_at_the_marked_statement() {
    let workspace = Workspace::with("commits-past-request");
    workspace.report("step_catches_up_2b --seed 0");
    for debugger in ["gdb", "lldb"] {
        let session = workspace.debug(debugger, &[], &[]);
        assert!(session.contains("state.commit_index = "), "{debugger}");
    }
}
