//! Tests that gdb stops where an incorrect result originated: on the right server, at the right time, and in the right
//! critical section.

use std::path::Path;
use std::process::Command;

use course::catalog::{self, Assertions, Bug, Edit, ScratchCopy};

/// A bug in lab 3, a test that finds it, the story line at the time of its origin, and the function that contains it.
const CASES: [(&str, &str, &str, &str); 2] = [
    (include_str!("planted/snapshot-before-command.edit"), "snapshot_recover_3b", "'s service makes the", "apply"),
    (include_str!("planted/get-answered-after-timeout.edit"), "one_partition_3a", "'s handler stops", "execute"),
];

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn the_debugger_stops_where_a_wrong_answer_began() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap();
    let copy = ScratchCopy::open(root).unwrap();
    for (edits, test, words, function) in CASES {
        let bug = Bug { edits: Edit::parse(edits, 1).unwrap(), ..catalog::load(root).unwrap().remove(0) };
        let program = copy.build(&bug, Assertions::Removed).unwrap();
        let lab = |arguments: &[&str]| {
            let mut lab = Command::new(&program);
            lab.current_dir(copy.root()).env("CARGO_TARGET_DIR", root.join("target/bank/target"));
            String::from_utf8(lab.args(arguments).output().unwrap().stdout).unwrap()
        };
        let report = lab(&["run", test, "--seed", "0"]);
        let session = lab(&["debug", "--debugger", "gdb", "--", "--batch", "-ex", "lab bt"]);
        println!("{report}\n{session}");

        let mut line = report.split_once(words).unwrap().0.rsplit(' ');
        let server = line.next().unwrap();
        let time = line.next().unwrap();
        let position = session.lines().find_map(|line| line.strip_prefix("at ")).unwrap();
        assert!(position.starts_with(time) && position.ends_with(server), "{position}");
        let frame = session.lines().find(|line| line.contains('#')).unwrap();
        assert!(frame.contains(function) && frame.contains("server.rs"), "{frame}");
    }
}
