//! Tests the listings of runs at the limits, and of a student's own tests.

use course::habits::Program;
use course::mutants::stand_in;

use super::{Lab, Output, RAFT, edits, with_module, with_scratch_copy};

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn an_endless_loop_is_marked_in_the_report_and_listed() {
    let endless = "while std::hint::black_box(state.term) < args.term {\n            state.save();\n        }";
    with_scratch_copy(|copy| {
        let lab = Lab::of(copy, "raft", &[["election.rs", "state.see_term(args.term);", endless]]);
        let place = lab.place("raft/src/election.rs", "while std::hint");
        let report = lab.run("run initial_election_2a --seed 0").has(&["--> ", &place]).has(&["= lines: "]);
        assert_eq!(report.code, 15);
        let listing = lab.run("why initial_election_2a --seed 0 --lines").has(&["> election.rs", "while std::hint"]);
        listing.has(&["0 < 1: yes"]).has(&["still repeating"]).lacks(" test  ").matches_snapshot("endless-loop");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_busy_loop_that_is_stopped_in_a_wait_is_listed() {
    let changes = [
        ["state.rs", "if self.last_applied < index {", "if self.last_applied == index {"],
        ["view.rs", "watch: &Watch) {", "watch: &Watch) { if true { return; }"],
    ];
    with_scratch_copy(|copy| {
        let listing = Lab::of(copy, "raft", &changes).run("why initial_election_2a --seed 0 --lines");
        listing.has(&["thread `applier`"]).has(&["if self.last_applied == index {", "0 == 0: yes"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_deep_recursion_is_listed_and_a_long_loop_is_reported_as_a_limit() {
    const MODULE: &str = "
        fn depth(count: u64) -> u64 {
            if count == 0 { 0 } else { depth(count - 1) + 1 }
        }
        pub(crate) fn run() {
            let deep = depth(5_000);
            if std::env::var_os(\"LONG_LOOP\").is_some() {
                for _ in 0..deep * 100_000_000 {} // Only an optimized build skips this loop.
            }
        }";
    with_scratch_copy(|copy| {
        let lab = with_module(copy, MODULE);
        lab.executions("let deep").has(&["deep = 5000"]);
        let mut command = lab.command("why initial_election_2a --seed 0 --lines --call 1");
        let output = Output::of(command.env("LONG_LOOP", "1").env("LAB_STALL_LIMIT_MS", "300"));
        output.lacks("determinism").has(&["without calling into labsim"]).rejects("exceeds a limit");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_students_own_test_is_listed() {
    const TEST: &str = r#"
        use tests::suites::{LabTest, PART_2A, Setup};

        #[test]
        fn mine() {
            const TEST: &LabTest = &LabTest {
                name: "my_election_2a",
                part: PART_2A,
                title: "a leader is elected",
                points: 0,
                setup: Setup::reliable(3).volatile(),
                must_see: &[],
                body: |lab| _ = lab.check_one_leader(),
            };
            tests::run::cargo_test_of(TEST);
        }"#;
    with_scratch_copy(|copy| {
        let lab = Lab::build(copy, |files| {
            files.insert("tests/tests/mine.rs".into(), TEST.into());
            let bug = edits(RAFT, &[["state.rs", "votes * 2 <= self.peers.len()", "votes * 4 <= self.peers.len()"]]);
            stand_in(Program::named("raft").unwrap(), &bug, files)
        });
        lab.list_failure("my_election_2a").has(&["if votes * 4 <=", "4 <= 3: no"]);
    });
}
