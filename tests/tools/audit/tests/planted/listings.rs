//! Tests `lab why --lines` and `--line`. Each test builds its own program, because a listing shows the source, which
//! must therefore be free of the switches for other bugs. The snapshots are in the folder `listings`.

mod event_loops;
mod limits;
mod origins;
mod values;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use course::catalog::{Edit, ScratchCopy, make_edits};
use course::habits::{Program, programs};
use course::mutants::stand_in;
use grading::suites;
use similar::TextDiff;
use starter::Files;

use crate::root;
use crate::workspace::{own_folder, with_scratch_copy};

const RAFT: &str = "tests/suites/raft/solutions/handout";
/// The solutions that no `lab.toml` lists.
const ACTOR: Program = Program {
    name: "actor",
    folder: "tests/suites/raft/solutions/actor",
    replaces: "raft/src",
    parts: &["2a", "2b", "2c", "2d"],
};
const SINGLE: Program = Program {
    name: "single",
    folder: "tests/suites/single/solutions/handout",
    replaces: "kvraft/single/src",
    parts: &["1a", "1b"],
};
const WITHOUT_VIEW: [&str; 3] = ["view.rs", "watch: &Watch) {", "watch: &Watch) { if true { return; }"];

/// A build of `lab` in the scratch copy.
struct Lab {
    program: PathBuf,
    folder: PathBuf,
}

struct Output {
    text: String,
    errors: String,
    code: i32,
}

impl Lab {
    fn build(copy: &ScratchCopy, change: impl FnOnce(&mut Files) -> Result<(), String>) -> Self {
        Self { program: copy.build_changed(change).unwrap_or_else(|error| panic!("{error}")), folder: copy.root() }
    }

    /// Builds the solution called `name`. Each of `changes` is a file of that solution, a text and its replacement.
    fn of(copy: &ScratchCopy, name: &str, changes: &[[&str; 3]]) -> Self {
        let solution = Program::named(name).unwrap();
        Self::build(copy, |files| stand_in(solution, &edits(solution.folder, changes), files))
    }

    fn command(&self, arguments: &str) -> Command {
        let mut lab = Command::new(&self.program);
        lab.current_dir(&self.folder).args(arguments.split(' '));
        lab.env_remove("CARGO_MANIFEST_DIR").env("CARGO_TARGET_DIR", root().join("target/bank/target"));
        lab
    }

    fn run(&self, arguments: &str) -> Output {
        Output::of(&mut self.command(arguments))
    }

    /// Returns the place of the first line of `file` that contains `code`.
    fn place(&self, file: &str, code: &str) -> String {
        let source = fs::read_to_string(self.folder.join(file)).unwrap();
        format!("{file}:{}", source.lines().position(|line| line.contains(code)).unwrap() + 1)
    }
}

/// Builds a solution with `changes`, passes it to `check`, and compares the result with a `snapshot`.
fn with_bug(solution: &str, changes: &[[&str; 3]], check: impl FnOnce(&Lab) -> Output + Send, snapshot: &str) {
    with_scratch_copy(|copy| check(&Lab::of(copy, solution, changes)).fits_width().matches_snapshot(snapshot));
}

fn edits(folder: &str, changes: &[[&str; 3]]) -> Vec<Edit> {
    let edit = |[file, replace, with]: &[&str; 3]| Edit {
        file: format!("{folder}/{file}"),
        replace: (*replace).to_owned(),
        with: (*with).to_owned(),
    };
    changes.iter().map(edit).collect()
}

impl Output {
    fn of(command: &mut Command) -> Self {
        let output = command.output().unwrap();
        let [text, errors] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        println!("{command:?}\n{errors}{text}");
        Self { text, errors, code: output.status.code().unwrap() }
    }

    /// Checks that one line contains all `parts`, in this order.
    #[track_caller]
    fn has(self, parts: &[&str]) -> Self {
        let has_parts = |line: &str| parts.iter().try_fold(line, |rest, part| Some(rest.split_once(part)?.1)).is_some();
        assert!(self.text.lines().chain(self.errors.lines()).any(has_parts), "no line has {parts:?}");
        self
    }

    #[track_caller]
    fn lacks(self, part: &str) -> Self {
        assert!(!self.text.contains(part) && !self.errors.contains(part), "the output has `{part}`");
        self
    }

    /// Checks that each line fits into 120 columns.
    #[track_caller]
    fn fits_width(self) -> Self {
        assert!(self.text.lines().all(|line| line.chars().count() <= 120), "a line is too wide");
        self
    }

    #[track_caller]
    fn rejects(self, words: &str) {
        assert_eq!((self.code, &*self.text), (2, ""));
        self.has(&["error: ", words]);
    }

    #[track_caller]
    fn matches_snapshot(self, name: &str) {
        let path = own_folder().join(format!("listings/{name}.txt"));
        if std::env::var_os("LAB_UPDATE").is_some_and(|value| value == "1") {
            return fs::write(path, self.text).unwrap();
        }
        let stored = fs::read_to_string(&path).unwrap_or_default().replace("\r\n", "\n");
        let difference = TextDiff::from_lines(&stored, &self.text).unified_diff().to_string();
        assert!(stored == self.text, "if this change of {name}.txt is intended, use LAB_UPDATE=1:\n{difference}");
    }
}

impl Lab {
    /// Runs `test` until it fails, and then runs the command on the report's `lines` line.
    fn list_failure(&self, test: &str) -> Output {
        self.run(&self.lines_command(test))
    }

    /// Returns the command on the `lines` line of the first failure of `test`.
    fn lines_command(&self, test: &str) -> String {
        let report = self.run(&format!("run {test} --seeds 20 --no-shrink --jobs 1")).text;
        let command = report.lines().find_map(|line| line.trim_start().strip_prefix("= lines: cargo lab "));
        command.expect("the report has a `lines` line").to_owned()
    }

    /// Runs the command with which `listing` ends.
    fn go_further(&self, listing: &Output) -> Output {
        self.run(listing.text.trim_end().rsplit_once("To follow one of them: cargo lab ").expect("it has a command").1)
    }

    /// Follows the first row in the tables of `listing` that contains `words`.
    fn follow(&self, listing: &Output, words: &str) -> Output {
        let (_, tables) = listing.text.split_once("\n\n").expect("it has tables");
        let (_, row) = tables.split_once(words).unwrap_or_else(|| panic!("no row has `{words}`"));
        let line = tables[..tables.len() - row.len()].lines().next_back().unwrap_or_default();
        let (_, number) = line.split_once('#').or_else(|| row.split_once('#')).expect("the row has a number");
        let (_, command) = listing.text.trim_end().rsplit_once("cargo lab ").expect("it has a command");
        let (command, _) = command.rsplit_once(' ').expect("the command ends with a number");
        self.run(&format!("{command} {}", number.split(' ').next().unwrap_or_default()))
    }
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_helper_that_computes_the_wrong_majority_index_is_listed() {
    with_scratch_copy(|copy| {
        let lab =
            Lab::of(copy, "raft", &[["state.rs", "matched[matched.len() / 2]", "matched[matched.len() / 2 - 1]"]]);
        let listing = lab.list_failure("fail_no_agree_2b").has(&["len() / 2 - 1]", "by_majority = "]);
        listing.has(&["> state.rs", "self.commit_index = by_majority"]).matches_snapshot("majority");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_listing_marks_the_statement_that_the_report_marks() {
    with_scratch_copy(|copy| {
        let lab =
            Lab::of(copy, "raft", &[["state.rs", "votes * 2 <= self.peers.len()", "votes * 2 > self.peers.len()"]]);
        let place = lab.place("raft/src/lib.rs", "state.stand();");
        lab.run("run initial_election_2a --seed 0").has(&["--> ", &place]);
        lab.list_failure("initial_election_2a").has(&["> lib.rs", "state.stand();"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_helper_that_never_cuts_the_last_entry_is_listed_without_a_view() {
    with_scratch_copy(|copy| {
        let cut = [
            "log.rs",
            "self.entries.truncate(kept);",
            "if kept + 1 < self.entries.len() { self.entries.truncate(kept); }",
        ];
        let lab = Lab::of(copy, "raft", &[cut, WITHOUT_VIEW]);
        lab.list_failure("rejoin_2b").has(&["if kept + 1 <", ": no"]).matches_snapshot("uncut-entry");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_store_that_never_records_a_number_is_listed() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(
            copy,
            "service",
            &[["store.rs", "        self.numbers.insert(command.clerk, command.number);\n", ""]],
        );
        let listing = lab.list_failure("unreliable_3a").has(&["if self.has_executed(command)", "no"]);
        listing.has(&["Operation::Append(value) =>"]).matches_snapshot("unrecorded-number");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_repeated_install_is_listed_although_provided_code_holds_the_lock() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(copy, "shards", &[["shard.rs", "if number > self.number {", "if number >= self.number {"]]);
        let listing = lab.list_failure("join_leave_basic_4a").lacks("replica/");
        lab.follow(&listing, "receives entry 174").has(&["if number >= self.number", "3 >= 3: yes"]);
        listing.matches_snapshot("repeated-install");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn the_start_from_a_copy_of_a_disk_is_listed() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(
            copy,
            "raft",
            &[[
                "state.rs",
                "let (term, voted_for, base, entries) = saved;",
                "let ((term, _, base, entries), voted_for) = (saved, None);",
            ]],
        );
        let listing = lab.list_failure("2c").has(&["A copy of S", "from a copy of its disk"]);
        listing.has(&["(saved, None);"]).has(&["entries = []; voted_for = None"]).matches_snapshot("lost-vote");
        let restore = lab.place("raft/src/state.rs", "decode(&saved)");
        lab.run(&format!("why persist1_2c --seed 0 --line {restore}"))
            .has(&["It ran in a server that the test started"]);
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn the_readme_quotes_a_real_listing() {
    with_scratch_copy(|copy| {
        let bug = edits("raft/src", &[["quorum.rs", "len() / 2 + 1", "len() / 2"]]);
        let lab = Lab::build(copy, |files| make_edits(files, &bug));
        let listing = lab.list_failure("initial_election_2a").text;

        let readme = fs::read_to_string(root().join("README.md")).unwrap();
        let example = readme.split("```text\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
        // The README omits lines and spaces, and shortens the indentation of calls.
        let words = |line: &str| Vec::from_iter(line.split_whitespace().filter(|word| *word != "|")).join(" ");
        let mut lines = listing.lines().map(words);
        for quoted in example.lines().map(words).filter(|line| line != "..") {
            assert!(lines.any(|line| line == quoted), "the listing lacks this line of the README: {quoted}");
        }
        assert!(example.contains("len() / 2"));
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_passing_run_lists_a_call_and_a_line() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(copy, "raft", &[]);
        let why = |options: &str| lab.run(&format!("why basic_agree_2b --seed 0 {options}"));
        let call = why("--lines --call 1").has(&["handles call 1 from"]).has(&["reply to call 1"]);
        assert_eq!(call.code, 0);
        let length = call.text.lines().count();
        call.lacks("view.rs").matches_snapshot("call");
        assert!(
            why("--lines --call 1 --verbose").lacks("--verbose adds").lacks("building a copy").text.lines().count()
                > length
        );

        let commit = lab.place("raft/src/state.rs", "if by_majority > self.commit_index");
        why(&format!("--line {commit}")).has(&["1 > 0: yes"]).matches_snapshot("line");
        let tick = lab.place("raft/src/state.rs", "if term > self.term");
        why(&format!("--line {tick}")).has(&["..", "more"]).has(&["S0"]).has(&["S1"]);
        why(&format!("--line {tick} --server 1")).has(&["times on S1"]).lacks(" S0  ");
        let cut = lab.place("raft/src/log.rs", "self.entries.truncate(kept);");
        why(&format!("--line {cut}")).has(&["This line never ran"]);

        // The test restarts a server, and then calls `start` without waiting.
        let turn_of = |code: &str| {
            lab.go_further(&lab.run(&format!("why persist1_2c --seed 0 --line {}", lab.place("raft/src/lib.rs", code))))
        };
        turn_of("let [votes, entries, snapshots]").lacks("calls `start`");
        turn_of("state.count_myself();").has(&["calls `start` with"]);

        let writes = why("--field matched --lines --server 2").has(&["The writes of `Peer.matched` on S2"]);
        lab.go_further(&writes).has(&["> replication.rs", "peer.matched = "]);
        why("--field unsaved").has(&["S0", "false -> true"]).has(&["S1", "true -> false"]);
        why("--field matched --server 2").lacks("building a copy").has(&["section at"]);

        why("--lines").rejects("this run passes");
        why("--at 99999999").rejects("has no position");
        why("--lines --call 99999").rejects("99999");
        why("--line raft/src/state.rs").rejects("FILE:LINE");
        why("--line raft/src/state.rs:1").rejects("the nearest is line");
        why("--line raft/src/state.rs:99999").rejects("has no line 99999");
        why("--line labsim/src/lib.rs:1").rejects("is provided code");
        why(&format!("--line {tick} --server 9")).rejects("9");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_scenario_and_its_saved_run_are_listed() {
    with_scratch_copy(|copy| {
        let lab = Lab::of(copy, "raft", &[]);
        let scenario = lab.folder.join("target/no-votes.scenario");
        fs::create_dir_all(scenario.parent().unwrap()).unwrap();
        fs::write(&scenario, "test initial_election_2a\nwhenever a server sends RequestVote: drop\n").unwrap();
        lab.run("why target/no-votes.scenario --seed 0 --lines --call 1").has(&["gets no reply to call 1"]);

        lab.run("run target/no-votes.scenario --seeds 1").has(&["= lines: ", "no-votes.scenario-0.run", "--lines"]);
        let list_saved_run = || lab.run("why ../target/lab/no-votes.scenario-0.run --lines");
        let listing = list_saved_run();
        lab.follow(&listing, "`ticker`").has(&["state.stand();"]);
        fs::write(&scenario, "wait for a leader\n").unwrap();
        assert_eq!(list_saved_run().text, listing.text);
    });
}

/// Builds the alternative Raft with a `module` whose function `run` is called whenever a server starts.
fn with_module(copy: &ScratchCopy, module: &str) -> Lab {
    let load = "let state = State::load(";
    let changes =
        [["lib.rs", "mod view;", "mod view;\nmod added;"], ["lib.rs", load, &format!("added::run();\n{load}")]];
    Lab::build(copy, |files| {
        files.insert(format!("{RAFT}/added.rs").into(), module.into());
        stand_in(Program::named("raft").unwrap(), &edits(RAFT, &changes), files)
    })
}

impl Lab {
    /// Lists the executions of the first line in the module of [`with_module`] that contains `code`.
    fn executions(&self, code: &str) -> Output {
        self.run(&format!(
            "why initial_election_2a --seed 0 --server 0 --line {}",
            self.place("raft/src/added.rs", code)
        ))
    }
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn unusual_rust_keeps_its_results_and_shows_true_values() {
    with_scratch_copy(|copy| {
        let lab = with_module(copy, &include_str!("listings/unusual.rs").replace('\n', "\r\n"));
        for (code, values) in [
            ("let Some(inner) = value", &["given value = None", "returns"][..]),
            ("let Some(inner) = value", &["inner = 4"]),
            ("&& número < größe.len()", &["3 < 7: yes"]),
            ("return sum;", &["returns 10"]),
            ("Some(number) if number >= 5", &["9 >= 5: yes; number = 9"]),
            ("Some(number) if number >= 5", &["start", "  1 >= 5: no"]),
            ("let number: i32", &["text = \"x\"", "`?` returns"]),
            ("let number: i32", &["number = 21"]),
            ("best = if value > best", &["value > best: yes"]),
            ("let received = message", &["received = 4"]),
            ("recv(never)", &["never ran"]),
            ("counts[index % 2] += 1", &["counts[index % 2]: 2 -> 3"]),
            ("counts.iter().filter", &["3 > 2: yes", "returns 6"]),
            (".get(0)?", &["given log = [1, 2]", "term = 1"]),
            (".filter(|term| **term > 9)", &["It ran once"]),
            ("let below = ", &["given count = 3; below = 20"]),
            ("let below = ", &["It ran 3 times"]),
            ("let large = ", &["..", "large = 96"]),
            ("let disk = ", &["disk = DiskState(3)"]),
            ("while let Ok(message)", &["at 0.00", "message = 20"]),
            ("let again = ", &["It ran once"]),
            ("let (panics, plain)", &["plain = 8"]),
            ("assert!(*guard + plain", &["8 == 8: yes"]),
        ] {
            // A run whose results differ would panic, and a run whose hash differs would get a note.
            assert_eq!(
                lab.executions(code).has(values).lacks("changes this run").lacks("change this run").code,
                0,
                "{code}"
            );
        }
        // The `Debug` code of this value changes a counter that the function asserts.
        lab.executions("let locks = ").has(&["only integers and booleans"]).has(&["It ran once"]);
        lab.executions("if count > 0").rejects("no statement that can be traced");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn values_whose_formatting_changes_the_run_are_dropped() {
    const MODULE: &str = "
        struct Counts(std::cell::Cell<u64>);
        impl std::fmt::Debug for Counts {
            fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                Ok(self.0.set(1))
            }
        }
        pub(crate) fn run() {
            let (counts, plain) = (Counts(0.into()), 2 + 3);
            labsim::thread::sleep(std::time::Duration::from_millis(plain + counts.0.get()));
        }";
    with_scratch_copy(|copy| {
        let listing = with_module(copy, MODULE).executions("let (counts, plain)");
        listing.has(&["only integers and booleans"]).has(&["plain = 5"]).lacks("counts =");
    });
}

#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_long_turn_has_a_bounded_listing() {
    const MODULE: &str = "
        pub(crate) fn run() {
            let mut sum = 0_u64;
            for step in 0..200_000 {
                sum += step;
            }
            assert!(sum == 0);
        }";
    with_scratch_copy(|copy| {
        let lab = with_module(copy, MODULE);
        let listing = lab.run("why initial_election_2a --seed 0 --lines").has(&["too long to record"]);
        assert!(listing.has(&["19999900000 == 0: no"]).text.lines().count() < 30);
        assert!(lab.run("why initial_election_2a --seed 0 --lines --verbose").text.lines().count() < 1010);
        assert!(lab.executions("sum += step").has(&["It ran 200000 times"]).text.lines().count() < 15);
    });
}

#[cfg(unix)]
#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn a_listing_changes_no_file_or_build_and_uses_the_students_wrapper() {
    use std::os::unix::fs::PermissionsExt;

    with_scratch_copy(|copy| {
        // The comment makes the copy differ from that of an earlier test, so that it is compiled.
        let lab = with_module(copy, &format!("pub(crate) fn run() {{}} // {}", std::process::id()));
        let wrapper = root().join("target/bank/own-wrapper");
        fs::write(&wrapper, "#!/bin/sh\necho \"$@\" >> \"$0.log\"\nexec \"$@\"\n").unwrap();
        fs::set_permissions(&wrapper, fs::Permissions::from_mode(0o755)).unwrap();
        let log = wrapper.with_extension("log");
        fs::write(&log, "").unwrap();

        let sources = fs::read_dir(lab.folder.join("raft/src")).unwrap().map(|entry| entry.unwrap().path());
        let files = Vec::from_iter(sources.chain([lab.program.clone(), lab.folder.join("Cargo.lock")]));
        let times = || Vec::from_iter(files.iter().map(|file| file.metadata().unwrap().modified().unwrap()));
        let before = times();
        let mut command = lab.command("why basic_agree_2b --seed 0 --lines --call 1");
        Output::of(command.env("RUSTC_WRAPPER", &wrapper)).has(&["handles call 1"]).has(&["note: building a copy"]);
        assert!(fs::read_to_string(log).unwrap().contains("lines/copy/raft/src/lib.rs"));

        with_module(copy, &fs::read_to_string(lab.folder.join("raft/src/added.rs")).unwrap());
        assert_eq!(times(), before, "a source has changed, or the ordinary build was repeated");
    });
}

/// By default, this tries the first test of each part. Set `LAB_PROBES=all` to try every test.
#[test]
#[ignore = "builds a scratch copy of the workspace"]
fn every_solution_keeps_its_hashes_with_probes() {
    let tests_per_part = if std::env::var_os("LAB_PROBES").is_some_and(|it| it == "all") { usize::MAX } else { 1 };
    let check = |lab: Lab, parts: &[&str]| {
        for part in parts {
            for test in suites::all().filter(|test| test.part.name == *part).take(tests_per_part) {
                lab.check_probes(test.name);
            }
        }
    };
    with_scratch_copy(|copy| {
        let parts = Vec::from_iter(suites::course().parts.iter().map(|part| &*part.name));
        check(Lab::build(copy, |_| Ok(())), &parts);
        for solution in programs().iter().filter(|solution| solution.folder != solution.replaces) {
            check(Lab::of(copy, solution.name, &[]), solution.parts);
        }
        for solution in [ACTOR, SINGLE] {
            check(Lab::build(copy, |files| stand_in(&solution, &[], files)), solution.parts);
        }
    });
}

impl Lab {
    /// Checks that seed 0 of `test` is the same with probes, and that the compiler rejects at most 5 % of them.
    fn check_probes(&self, test: &str) {
        let why = |options: &str| self.run(&format!("why {test} --seed 0 {options}"));
        let word_after =
            |text: &str, words: &str| Some(text.split_once(words)?.1.split_whitespace().next()?.to_owned());
        // The listing of a line compares the whole run, whereas that of a call stops early.
        let advised = word_after(&why("--line none.rs:1").errors, "such as ").unwrap();
        let folder = Path::new(&advised).parent().unwrap();
        let files =
            BTreeSet::from_iter(fs::read_dir(self.folder.join(folder)).unwrap().map(|it| it.unwrap().file_name()));
        let place = files.iter().map(|file| folder.join(file).display().to_string()).find_map(|file| {
            Some(format!("{file}:{}", word_after(&why(&format!("--line {file}:1")).errors, "the nearest is line ")?))
        });
        let listing = why(&format!("--line {}", place.unwrap()));
        assert!(listing.code == 0 && !listing.errors.contains("this run"), "{test}");
        let call = why("--lines --call 1");
        assert!(!call.errors.contains("with probes, this run") && !call.errors.contains("changes this run"), "{test}");
        if let Some((_, counts)) = listing.errors.split_once("rejects ") {
            let numbers = Vec::from_iter(counts.split(' ').filter_map(|word| word.parse::<usize>().ok()));
            assert!(numbers[0] * 20 <= numbers[1], "{test}: {counts}");
        }
    }
}
