//! Plants stalls in the alternative solutions, and checks their reports and where gdb stops.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use course::catalog::{self, Assertions, Bug, Edit, ScratchCopy};
use parking_lot::{Mutex, MutexGuard};

const SCREEN_LINES: usize = 40;

/// The build that contains all stalls. The tests take turns, because `lab debug` opens the latest failure.
static BUILD: LazyLock<Mutex<(ScratchCopy, PathBuf)>> = LazyLock::new(|| {
    let copy = ScratchCopy::open(root()).unwrap();
    let edits = Edit::parse(include_str!("planted/stalls.edit"), 1).unwrap();
    let program = copy.build(&Bug { edits, ..catalog::load(root()).unwrap().remove(0) }, Assertions::Kept).unwrap();
    Mutex::new((copy, program))
});

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap()
}

struct Stall {
    build: MutexGuard<'static, (ScratchCopy, PathBuf)>,
    switches: &'static str,
    /// The report, with single spaces between its words.
    report: String,
}

impl Stall {
    /// Runs seed 0 of a test with the named switches on. Panics if the report does not fit on a screen.
    fn of(switches: &'static str, test: &str) -> Self {
        let mut stall = Self { build: BUILD.lock(), switches, report: String::new() };
        let output = stall.lab(&Vec::from_iter(format!("run {test} --seed 0").split(' ')));
        let (_, error) = output.split_once("error[").expect("the test fails");
        let (report, _) = error.split_once("= again:").expect("the report is complete");
        assert!(report.lines().count() < SCREEN_LINES);
        stall.report = Vec::from_iter(report.split_whitespace()).join(" ");
        stall
    }

    fn lab(&self, arguments: &[&str]) -> String {
        let mut lab = Command::new(&self.build.1);
        lab.current_dir(self.build.0.root()).env("CARGO_TARGET_DIR", root().join("target/bank/target"));
        lab.envs(self.switches.split(' ').map(|name| (format!("PLANTED_{name}"), "1")));
        let output = String::from_utf8(lab.args(arguments).output().unwrap().stdout).unwrap();
        println!("{output}");
        output
    }

    /// Returns the file and the line of the first location after `words`.
    fn place_after(&self, words: &str) -> (&str, usize) {
        let (_, rest) = self.report.split_once(words).unwrap_or_else(|| panic!("the report lacks `{words}`"));
        let mut parts = rest.split([' ', '(', ')']).find(|word| word.contains(".rs:")).unwrap().split(':');
        (parts.next().unwrap(), parts.next().unwrap().parse().unwrap())
    }

    /// Checks that the first location after `words` is a line with `code`, in the named function.
    #[track_caller]
    fn locates(self, words: &str, function: &str, code: &str) -> Self {
        let (file, line) = self.place_after(words);
        let source = fs::read_to_string(self.build.0.root().join(file)).unwrap();
        let lines = Vec::from_iter(source.lines().take(line));
        let (_, signature) = lines.iter().rev().find_map(|line| line.split_once("fn ")).unwrap();
        assert!(signature.starts_with(function) && lines[line - 1].contains(code), "{file}:{line} is in {signature}");
        self
    }

    #[track_caller]
    fn marks(self, function: &str, code: &str) -> Self {
        self.locates("-->", function, code)
    }

    #[track_caller]
    fn says(self, words: &str) -> Self {
        assert!(self.report.contains(words), "the report lacks `{words}`");
        self
    }

    #[track_caller]
    fn omits(self, words: &str) -> Self {
        assert!(!self.report.contains(words), "the report contains `{words}`");
        self
    }

    /// Checks that gdb stops at the marked line, at the time of the story line that begins with `words`.
    fn stops_in_gdb_at(self, words: &str) {
        let session = self.lab(&["debug", "--debugger", "gdb", "--", "--batch", "-ex", "lab bt"]);
        let time = self.report.split_once(words).unwrap().0.split_whitespace().next_back().unwrap();
        assert!(session.lines().find_map(|line| line.strip_prefix("at ")).unwrap().starts_with(time));
        let (file, line) = self.place_after("-->");
        // In a critical section, gdb stops once the lock is taken.
        let line = line + usize::from(words.ends_with("takes the lock"));
        assert!(session.lines().find(|line| line.contains('#')).unwrap().contains(&format!("{file}:{line}")));
    }
}

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn a_clerk_that_stays_with_one_server_is_shown_with_the_leader() {
    Stall::of("same_server", "one_partition_vkv")
        .marks("call", ".call::<")
        .says("times to S2, and gets no reply; the latest leader is S0")
        .stops_in_gdb_at("C0 sends PutArgs");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_repeated_rejection_is_shown_with_its_hint_and_both_sections() {
    Stall::of("useless_hint", "rejoin_2b")
        .marks("append_entries", ".lock()")
        .says("times to S2, and gets \"no, retry at 3\"")
        .locates("handles the reply", "answered", ".lock()")
        .omits("waited up to");
    Stall::of("hint_ignored", "rejoin_2b").marks("answered", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn candidates_that_never_ask_again_are_shown_without_a_view() {
    Stall::of("only_followers_time_out no_view", "reelection_2a")
        .marks("tick", ".lock()")
        .says("S1 sends RequestVote, and then no other")
        .says("S2 sends RequestVote, and then no other")
        .says("its thread `ticker` keeps running")
        .omits("applier");
}

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn a_handler_that_waits_under_the_lock_is_shown_with_the_thread_that_needs_it() {
    Stall::of("waits_under_lock", "basic_3a")
        .marks("execute", "recv_timeout")
        .locates("times while it holds a lock that blocks `service`", "apply", ".lock()")
        .stops_in_gdb_at("`Execute` of S2 waits");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_call_that_polls_for_an_applied_entry_is_shown_with_the_line_where_it_stalled() {
    Stall::of("registers_late", "adversary_rsm").marks("submit", "recv_timeout").says("S2 applies #").locates(
        "`submit` stalls",
        "submit",
        "self.raft.start(",
    );
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_thread_that_exits_is_marked_at_its_last_wait_for_input() {
    Stall::of("ticker_exits", "reelection_2a --strict").marks("tick", "sleep");
    Stall::of("applier_exits", "basic_agree_2b").marks("apply", ".wait(");
    Stall::of("service_exits", "snapshot_recover_3b --no-shrink").marks("apply", "for message in log");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_applier_that_wakes_but_never_applies_is_marked() {
    Stall::of("applies_nothing", "basic_agree_2b").marks("apply", ".wait(");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn a_service_that_drops_a_waiting_handler_is_marked_where_it_handles_the_entry() {
    Stall::of("answer_dropped", "basic_3a --no-shrink").marks("apply", ".lock()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn retries_through_provided_code_are_marked_in_the_students_loop() {
    Stall::of("polls_store", "join_leave_basic_4a --no-shrink").marks("change_to", "self.query()");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn an_exchange_between_rafts_is_marked_on_the_side_that_should_act() {
    Stall::of("votes_denied no_view", "initial_election_2a").marks("request_vote", ".lock()");
    Stall::of("votes_ignored no_view", "initial_election_2a").marks("ask", ".lock()");
    Stall::of("never_commits", "basic_agree_2b").marks("answered", ".lock()");
    Stall::of("awaits_lost_reply", "fail_agree_2b --strict").marks("send", "state");
}

#[test]
#[ignore = "needs gdb, and builds the workspace with bugs"]
fn a_lost_wakeup_is_marked_where_it_should_have_been_sent() {
    Stall::of("answer_withheld", "basic_3a").marks("apply", ".lock()");
    Stall::of("silent_reassignment", "crashes_mr").marks("beat", ".lock()");
    Stall::of("silent_tally", "basic_px").marks("phase", ".lock()").stops_in_gdb_at("`call` of C1 takes the lock");
}

#[test]
#[ignore = "builds the workspace with bugs"]
fn endless_retries_are_marked_in_the_function_with_the_loop() {
    Stall::of("old_configuration", "join_leave_basic_4a --no-shrink").marks("call_owner", ".call(");
    Stall::of("endless_rounds", "basic_px").marks("run", "PREPARE");
}
