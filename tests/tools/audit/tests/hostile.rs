//! Tests that the runner's pool of worker processes survives and correctly reports misbehaving programs.
//!
//! `course::hostile` defines the programs and their expected reports. They first run together in one sweep. Each
//! program that can damage its process then runs again between two well-behaved programs in the same worker.
//! `hostile_under_cargo.rs` runs the same programs as `#[test]`s.

use std::fs;
#[cfg(target_os = "linux")]
use std::process::Command;
use std::time::{Duration, Instant};

use course::cli_testing::{Cli, Finished, report_of};
use course::hostile::{self, CPU_LIMIT_MS, Needs, Program, STALL_LIMIT_MS};
use serde_json::json;
use tests::check::Kind;

/// Lowers each run's memory limit to 1 GiB, so that programs that hoard memory do not strain the machine. That is still
/// enough to load the debug information for a backtrace.
const MEMORY: &str = "--limit-memory-mib 1024";
/// A time limit in milliseconds that no test reaches.
const AN_HOUR_MS: &str = "3600000";

/// Returns a `Cli` for the `hostile` binary in strict mode, where every warning is an error.
fn cli() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_hostile"), env!("CARGO_TARGET_TMPDIR")).with("LAB_STRICT", "1")
}

/// Returns a `Cli` whose stall and CPU limits are so high that labsim's watchdog never stops a run.
fn without_watchdog() -> Cli {
    cli().with("LAB_STALL_LIMIT_MS", AN_HOUR_MS).with("LAB_CPU_LIMIT_MS", AN_HOUR_MS)
}

/// A short wall-time limit that a well-behaved program does not reach on this machine.
struct WallLimit {
    /// The command-line option that sets the limit.
    option: String,
    /// The failure message of a run that exceeds the limit.
    message: String,
}

impl WallLimit {
    /// Times a command that runs one well-behaved program, and sets the limit to five times that duration.
    fn measure() -> Self {
        // The runner skips a test's remaining seeds only after timeouts of more than a second.
        const SHORTEST_MS: u64 = 1100;
        let begun = Instant::now();
        run(&without_watchdog(), "innocent_last --seeds 1").exits(0);
        let limit_ms = SHORTEST_MS.max(5 * begun.elapsed().as_millis() as u64);
        Self {
            option: format!("--limit-wall-ms {limit_ms}"),
            message: format!(
                "the run did not finish within {} s of wall time",
                Duration::from_millis(limit_ms).as_secs_f64()
            ),
        }
    }
}

/// Runs `hostile run --verbose` with these arguments. Adds the memory limit `MEMORY` unless they set their own.
fn run(cli: &Cli, arguments: &str) -> Finished {
    cli.run(&format!("run {arguments} --verbose {}", if arguments.contains("--limit-memory") { "" } else { MEMORY }))
}

fn needing(needs: Needs) -> impl Iterator<Item = &'static Program> {
    hostile::all().filter(move |program| program.needs == needs)
}

fn names(needs: Needs) -> String {
    Vec::from_iter(needing(needs).map(|program| program.test.name)).join(" ")
}

/// Returns whether the printed report card has a row that begins with these cells.
fn has_row(output: &Finished, cells: [&str; 3]) -> bool {
    output.stdout.lines().any(|line| line.split_whitespace().take(3).eq(cells))
}

#[track_caller]
fn assert_passed(output: &Finished, test: &str, seeds: u32) {
    assert!(has_row(output, [test, "1.0/1", &format!("{seeds}/{seeds}")]), "{test} has not passed {output}");
}

/// Asserts that `output` shows the expected verdict and failure report for each of `programs`.
#[track_caller]
fn assert_reported<'a>(programs: impl IntoIterator<Item = &'a Program>, output: &Finished, seeds: u32) {
    for program in programs {
        let name = program.test.name;
        assert!(report_of(&output.stdout, name).len() <= 20_000, "the report on {name} is a flood: {output}");
        assert_eq!(
            has_row(output, [name, "1.0/1", &format!("{seeds}/{seeds}")]),
            program.kind.is_none(),
            "{name}: {output}"
        );
        program.assert_reported(&output.stdout);
    }
}

/// Runs the named program between two well-behaved ones in one worker, and asserts that each gets its expected result.
fn survives(name: &str) {
    let program = hostile::find(name);
    let memory = if program.needs == Needs::LittleMemory { "--limit-memory-mib 64" } else { MEMORY };
    let output = run(&cli(), &format!("innocent_first {name} innocent_last --seeds 2 --jobs 1 {memory}"));
    let programs = [program, hostile::find("innocent_first"), hostile::find("innocent_last")];
    assert_reported(programs, &output.exits(program.kind.map_or(0, Kind::exit_code).into()), 2);
}

macro_rules! hard_on_their_process {
    ($($(#[$attribute:meta])* $name:ident)*) => {
        $(
            #[test]
            $(#[$attribute])*
            fn $name() {
                survives(stringify!($name));
            }
        )*

        /// Programs that need a low memory limit run only through this macro, so all of them must be listed.
        #[test]
        fn every_program_with_a_limit_is_here() {
            let here = [$(stringify!($name)),*];
            let with_limit = needing(Needs::LittleMemory).map(|program| program.test.name);
            let missing: Vec<_> = with_limit.filter(|name| !here.contains(name)).collect();
            assert!(missing.is_empty(), "{missing:?}");
        }
    };
}

hard_on_their_process! {
    exit_endings
    exit_0_endings
    now_and_then_endings
    abort_endings
    midway_endings
    allocating_endings
    fault_endings
    another_endings
    another_0_endings
    killed_endings
    sent_fault_endings
    terminated_endings
    crash_panics
    recursion_floods
    memory_killed_floods
    allocation_floods
    stdout_floods
    #[ignore = "takes several seconds"]
    stderr_floods
    #[ignore = "takes several seconds"]
    one_line_floods
    brief_floods
    protocol_pretenders
    half_lines_pretenders
    no_stdout_pretenders
    locked_stdout_pretenders
    forger_pretenders
}

/// Uses eight worker processes, so that the programs that block can time out in parallel.
#[test]
#[ignore = "waits for the default limits of the watchdog"]
fn programs_in_one_sweep_do_not_affect_each_other() {
    let output = cli().run(&format!("run {} --seeds 1 --jobs 8 --verbose", names(Needs::Nothing)));
    assert_reported(needing(Needs::Nothing), &output.exits(13), 1);
}

#[test]
#[ignore = "waits for a real timeout in each program"]
fn the_watchdog_names_the_place_where_a_program_hangs() {
    let tests = "bare_loops holding_loops hook_loops mutex_outside stdin_outside pipe_outside accept_outside";
    assert_hangs_are_named(tests, 13);
}

#[test]
fn the_watchdog_names_an_endless_loop() {
    assert_hangs_are_named("bare_loops", 15);
}

fn assert_hangs_are_named(tests: &str, exit_code: i32) {
    let output = run(&cli().with("LAB_STALL_LIMIT_MS", STALL_LIMIT_MS), &format!("{tests} --seeds 1 --jobs 4"));
    assert_reported(tests.split(' ').map(hostile::find), &output.exits(exit_code), 1);
}

/// The wall-time limit is set high, because a busy machine may take a long time to reach the CPU limit.
#[test]
#[ignore = "waits for the CPU limit, which hostile_under_cargo also tests"]
fn a_slow_program_is_stopped_after_its_cpu_time() {
    let arguments = format!("{} innocent_last --seeds 1 --jobs 2 --limit-wall-ms 600000", names(Needs::CpuLimit));
    let output = run(&cli().with("LAB_CPU_LIMIT_MS", CPU_LIMIT_MS), &arguments).exits(17);
    assert_reported(needing(Needs::CpuLimit), &output, 1);
    assert_passed(&output, "innocent_last", 1);
    for program in needing(Needs::CpuLimit) {
        assert!(report_of(&output.stdout, program.test.name).contains(": its operations are too slow"), "{output}");
    }
}

/// Runs a program until it exceeds the CPU limit, and returns the output of the command.
#[cfg(target_os = "linux")]
fn run_out_of_cpu_time(program: &str) -> String {
    let arguments = format!("{program} --seeds 1 --limit-wall-ms 600000");
    run(&cli().with("LAB_CPU_LIMIT_MS", CPU_LIMIT_MS), &arguments).exits(17).stdout
}

/// The time is spent in labrpc and in a derived `serialize`, but the report marks the line that calls them.
#[test]
#[cfg(target_os = "linux")]
#[ignore = "waits for the CPU limit"]
fn a_report_of_the_cpu_limit_marks_the_programs_line() {
    let output = run_out_of_cpu_time("saving_loops");
    assert!(output.contains("--> tests/tools/audit/src/hostile/loops.rs:"), "{output}");
    assert!(output.contains("disk.save(labrpc::encode(log), Vec::new())"), "{output}");
    assert!(!output.contains("labrpc/src"), "{output}");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "waits for the CPU limit"]
fn a_report_of_the_cpu_limit_blames_saving_only_if_it_is_the_cause() {
    for (program, is_cause) in [("saving_loops", true), ("encoding_loops", false), ("computing_loops", false)] {
        let report = report_of(&run_out_of_cpu_time(program), program);
        assert!(report.contains("its operations are too slow"), "{report}");
        assert_eq!(report.contains("`disk.append`"), is_cause, "{report}");
    }
}

/// Each kind of failure has its own exit code. The programs run separately, since a command exits with the lowest code.
#[test]
fn each_kind_has_its_exit_code() {
    for (test, code) in [
        ("thread_panics", 13),
        ("across_call_locks", 13),
        ("sleep_outside", 13),
        ("opposite_order_locks", 14),
        ("lost_wake_up_locks", 15),
        ("atomic_loops", 15),
        ("channel_floods", 17),
        ("threads_floods", 17),
        ("harmless", 0),
    ] {
        cli().run(&format!("run {test} --seed 0 --json")).exits(code);
    }
}

#[test]
fn what_the_seed_does_not_decide_is_found_by_running_twice() {
    let output = run(&cli(), "dice --seeds 3 --jobs 1 --check-determinism").exits(18);
    assert_reported(needing(Needs::CheckDeterminism), &output, 3);

    // If the two runs have identical operations, the report describes their outcomes instead.
    let [panicking, ending] = ["panicking_dice", "ending_dice"].map(|test| report_of(&output.stdout, test));
    assert!(panicking.contains("the two outcomes: it passed; "), "{panicking:?}");
    assert!(ending.contains("in the other: it passed"), "{ending:?}");

    run(&cli(), "dice --seeds 3 --jobs 1").exits(0);
}

/// `--check-determinism` detects a nondeterministic program with a single seed and any number of workers, and says
/// where the two runs diverge. It compares two processes that differ in what they have run before.
#[test]
fn two_processes_differ_immediately_and_at_a_place() {
    let cli = cli();
    let temporary = cli.folder.join("temporary");
    fs::create_dir(&temporary).unwrap();
    let cli = cli.with("TMPDIR", &temporary);
    for test in ["static_dice", "once_dice", "process_dice", "address_dice"] {
        for jobs in [1, 3] {
            let again = format!("again: cargo lab run {test} --seed 7 --strict --check-determinism");
            let output = run(&cli, &format!("{test} --seed 7 --jobs {jobs} --check-determinism")).exits(18);
            assert_eq!(output.stderr, format!("run {test} --seed 7\n"), "it is announced once");
            let report = report_of(&output.stdout, test);
            for part in ["diverge at context switch ", "`decides` at ", "/dice.rs:", "ran just before", &again] {
                assert!(report.contains(part), "{part}: {output}");
            }
        }
    }
    // Each test needs its own warm-up run (rehearsal), even if the worker has already run another test.
    run(&cli, "innocent_first static_dice --seed 7 --jobs 1 --check-determinism").exits(18);
    assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0, "the traces are removed");
}

#[cfg(unix)]
#[test]
fn without_room_for_traces_a_difference_is_still_found() {
    let output = run(&cli().with("TMPDIR", "no/such/folder"), "process_dice --seed 7 --check-determinism");
    output.prints(&["two runs with the same seed differ", "a trace is missing: "]);
}

#[test]
fn one_process_finds_only_what_changes_from_run_to_run() {
    let output = run(&cli(), "static_dice process_dice --seed 0 --check-determinism --debug");
    assert_passed(&output.prints(&["= run: static_dice, seed 0", "diverge at context switch "]), "process_dice", 1);
}

/// Asserts that the JSON in `output` has the right verdict for each of `seeds` seeds of `now_and_then_endings`. That
/// program exits its process for two of every eight seeds. Those runs must fail, and the others must pass.
fn assert_each_seed_counts(output: &Finished, seeds: usize) {
    let lines = output.json();
    assert_eq!(lines.len(), seeds + 1, "{output}");
    for (seed, line) in lines[..seeds].iter().enumerate() {
        let (verdict, kind) = if seed % 8 < 2 { ("fail", Some("panic")) } else { ("pass", None) };
        assert_eq!(json!([line["seed"], line["verdict"], line["kind"]]), json!([seed.to_string(), verdict, kind]));
    }
    assert_eq!([&lines[seeds]["passed"], &lines[seeds]["failed"]], [seeds / 4 * 3, seeds / 4]);
}

#[test]
#[ignore = "takes several seconds"]
fn a_run_that_fails_twice_in_the_same_way_is_deterministic() {
    let limit = format!("--limit-wall-ms {AN_HOUR_MS}");
    let tests = "thread_panics exit_endings another_endings terminated_endings threads_floods innocent_last";
    let output = run(&without_watchdog(), &format!("{tests} --seeds 2 --jobs 2 --check-determinism {limit}"));
    assert_reported(tests.split(' ').map(hostile::find), &output, 2);
    for jobs in [1, 3] {
        let arguments = format!("now_and_then --seeds 32 --jobs {jobs} --check-determinism {limit} --json");
        assert_each_seed_counts(&run(&without_watchdog(), &arguments), 32);
    }
}

#[test]
fn the_runs_after_a_death_are_made_by_another_process() {
    for jobs in [1, 2] {
        assert_each_seed_counts(&run(&cli(), &format!("now_and_then --seeds 16 --jobs {jobs} --json")), 16);
    }
}

/// After the first hang, the pool needs other runs than those that it has sent ahead.
#[test]
fn a_hang_in_a_batch_of_runs_fails_only_its_own_seed() {
    for jobs in [1, 2] {
        let lines = run(&cli(), &format!("seldom_loops --seeds 170 --jobs {jobs} --json")).json();
        let failed = lines[..170].iter().filter(|line| line["verdict"] != "pass");
        assert_eq!(Vec::from_iter(failed.map(|line| &line["seed"])), ["30", "80", "130"]);
    }
}

#[test]
fn one_worker_makes_one_of_two_runs_at_a_time() {
    run(&cli().with("HOSTILE_SINGLE", "running"), "single_dice --seeds 27 --jobs 1 --check-determinism").exits(0);
}

#[test]
#[ignore = "takes more than a second"]
fn a_timeout_is_no_difference_between_two_runs() {
    let WallLimit { option, message } = WallLimit::measure();
    let output = run(&without_watchdog(), &format!("bare_loops --seed 0 --check-determinism {option}"));
    assert!(report_of(&output.stdout, "bare_loops").contains(&format!("]: {message}")), "{output}");
}

#[test]
fn a_report_says_if_its_seed_fails_only_after_other_runs() {
    let output = run(&cli(), "panicking_dice thread_panics --seeds 8 --jobs 1");
    let [leftover, alone] = ["panicking_dice", "thread_panics"].map(|test| report_of(&output.stdout, test));
    let caveat = "the seed alone does not reproduce this failure: in a fresh process, it passed";
    assert!(leftover.contains("panicking_dice, seed 3") && leftover.contains(caveat), "{output}");
    assert!(!alone.is_empty() && !alone.contains("the seed alone does not"), "{output}");
}

/// The runner kills a hung program's worker process at the wall-time limit, even if labsim's watchdog in that process
/// has not yet reported the hang.
#[test]
#[ignore = "takes more than a second"]
fn a_program_that_stands_still_is_killed_at_the_time_limit() {
    let WallLimit { option, message } = WallLimit::measure();
    let tests = "bare_loops everywhere_loops mutex_outside";
    let output = run(&without_watchdog(), &format!("{tests} innocent_last --seeds 1 --jobs 3 {option}")).exits(15);
    for test in tests.split(' ') {
        assert!(report_of(&output.stdout, test).contains(&format!("]: {message}")), "{output}");
    }
    assert_passed(&output, "innocent_last", 1);
}

/// The runner skips a test's remaining seeds after three in a row time out. It prints the first report without waiting.
#[test]
#[ignore = "takes several seconds"]
fn a_test_that_only_costs_time_is_given_up() {
    let WallLimit { option, message } = WallLimit::measure();
    let cli = without_watchdog();
    let output = run(&cli, &format!("bare_loops mutex_outside innocent_last --seeds 40 --jobs 3 {option}"));
    for test in ["bare_loops", "mutex_outside"] {
        assert!(has_row(&output, [test, "0.0/1", "0/40"]), "{output}");
        let [report, note] =
            [format!("= run: {test}, seed "), format!("note: {test} seed 3: not tried: the previous 3 seeds ")];
        assert!(output.stdout.find(&report).unwrap() < output.stdout.find(&note).unwrap(), "{output}");
    }
    assert_eq!(output.stdout.matches("= run: ").count(), 2, "{output}");
    assert_passed(&output, "innocent_last", 40);
    let record = cli.read("target/lab/last.ndjson");
    let counts =
        [&format!("\"message\":\"{message}"), "\"code\":\"not-tried\""].map(|part| record.matches(part).count());
    assert_eq!(counts, [6, 74], "{record}");
}

#[test]
fn the_output_of_a_failed_run_is_in_its_report_and_nowhere_else() {
    let output = run(&cli(), "innocent_first exit_endings stderr_floods --seeds 1 --jobs 1");
    assert!(!output.stdout.contains("nobody needs to read this"), "{output}");
    assert!(output.stderr.lines().all(|line| line.starts_with("run ")), "{output}");
    output.prints(&["= printed: so long\n", "= printed: line 0 of very many\n"]);
}

/// Several tests that fail at the same source line share one full report. The same error at another line gets its own.
#[test]
fn a_bug_that_many_tests_find_is_reported_once() {
    let tests = ["drop_panics", "crash_panics", "spawn_outside", "sleep_outside"];
    let output = run(&cli(), &format!("{} --seeds 1 --jobs 1", tests.join(" ")));
    let reports = tests.map(|test| report_of(&output.stdout, test));
    assert_eq!(
        reports.each_ref().map(|report| report.contains("the same bug")),
        [false, true, false, false],
        "{output}"
    );
    let [first, second, ..] = reports;
    assert!(first.contains("= notes: none") && !second.contains("= notes: none"), "{output}");
    for part in
        ["panicked: in a destructor", "as in drop_panics, above", "again: cargo lab run crash_panics --seed 0 --strict"]
    {
        assert!(second.contains(part), "{part}: {second}");
    }
}

/// A run that fails because the program starts a real OS thread still gets a story and a record, since its worker
/// process survives.
#[test]
fn a_run_that_leaves_the_simulation_has_steps_and_a_record() {
    run(&cli(), "spawn_outside --seeds 1").prints(&["= story: ", "= page: "]);
    cli().run("replay spawn_outside --seed 0 --log short").exits(13).prints(&["begins `starts`"]);
}

#[test]
fn a_run_whose_record_dies_with_its_process_is_still_reported() {
    let cli = cli();
    for flags in ["", "--log short", "--ndjson lost.ndjson"] {
        let output = cli.run(&format!("replay exit_endings --seed 3 --verbose {flags}"));
        let output = output.exits(13).warns(&["no events were recorded"]);
        // Standard output is reserved for a log.
        hostile::find("exit_endings").assert_reported(if flags.contains("--log") {
            &output.stderr
        } else {
            &output.stdout
        });
    }
    assert!(!cli.folder.join("lost.ndjson").exists(), "an empty record is left");
}

/// A failing seed gets the same report whether it is run alone, run in a sweep, or replayed.
#[test]
fn a_seed_has_one_report_alone_in_a_sweep_and_replayed() {
    // Remove the wall time, which varies. A `page` line in the report shows that the run was recorded.
    let [alone, in_sweep, replayed] =
        ["run _ --seed 1", "run _ --seeds 1..3 --jobs 1", "replay _ --seed 1"].map(|words| {
            let output = cli().run(&(words.replace('_', "across_call_locks") + " --verbose"));
            let report = report_of(&output.stdout, "across_call_locks");
            let (before, after) = report.split_once("wall time ").expect("it has the times");
            before.to_owned() + after.split_once(' ').expect("more notes follow").1
        });
    assert!(alone.contains("= page: target/lab/across_call_locks-seed-1-strict.html"), "{alone}");
    assert_eq!([in_sweep, replayed], [alone.as_str(); 2]);
}

#[test]
fn a_single_run_shows_its_output_immediately() {
    let output = run(&cli(), "exit_endings --seed 3");
    assert_eq!(output.stderr, "run exit_endings --seed 3\nso long\n");
    assert!(!output.stdout.contains("= printed:") && !output.stdout.contains("so long\n"), "{output}");
    let shown = run(&cli(), "stdout_floods --seed 3").exits(17).stderr.len();
    assert!((3 << 20..5 << 20).contains(&shown), "{shown} bytes were shown");
}

/// With `--debug`, tests run in the `lab` process itself instead of a worker process. If a test calls `process::exit`,
/// `lab` still reports the failure and exits with its own exit code for it.
#[test]
fn a_debugger_gets_the_code_in_this_very_process() {
    let output = run(&cli(), "innocent_first exit_endings innocent_last --seeds 1 --jobs 1 --debug");
    assert_reported(["innocent_first", "exit_endings"].map(hostile::find), &output, 1);
    assert!(!output.stderr.contains("innocent_last"), "{output}");
    output.exits(13).prints(&["so long\n"]).warns(&["terminated the process; 1 runs were skipped"]);
}

#[test]
fn workers_that_cannot_start_are_the_machines_fault() {
    // The first worker to create this file survives, and all other workers die.
    let (cli, file) = (cli().with("HOSTILE_WORKERS_DIE", "started"), "started");
    assert_passed(&run(&cli, "innocent_last --seeds 9 --jobs 3").exits(0), "innocent_last", 9);
    let parts = ["died before starting a run", "code 9", "does not even start", "200 runs were skipped"];
    run(&cli, "innocent --seeds 100 --jobs 2").exits(70).warns(&parts);

    // Only the first pass of the determinism check gets a worker. The workers for the second pass die.
    fs::remove_file(cli.folder.join(file)).unwrap();
    run(&cli, "innocent_last --seeds 2 --jobs 1 --check-determinism").exits(70).warns(&["2 runs were skipped"]);
}

#[test]
fn a_run_that_died_is_recorded_and_can_be_run_again() {
    let cli = cli();
    let lines = run(&cli, "innocent_first exit_endings --seeds 2 --json").json();
    let verdicts = Vec::from_iter(lines.iter().map(|line| (line["test"].as_str(), line["verdict"].as_str())));
    let (passed, failed) = ((Some("innocent_first"), Some("pass")), (Some("exit_endings"), Some("fail")));
    assert_eq!(verdicts, [passed, passed, failed, failed, (None, None)]);
    assert_eq!([&lines[2]["kind"], &lines[2]["rule"]], ["panic", "OutsideWorld"]);
    assert_eq!([&lines[4]["passed"], &lines[4]["failed"]], [2, 2]);
    assert_eq!(run(&cli, "--failed --json").json().len(), 3);
}

/// A run that times out because busy loops starve it of CPU gets the verdict `unknown` instead of failing.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "waits for three real timeouts"]
fn a_run_without_a_processor_is_unknown() {
    let WallLimit { option, .. } = WallLimit::measure();
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let allowed = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).unwrap();
    let processor = allowed.trim().split([',', '-']).next().unwrap();
    let spin = || Command::new("taskset").args(["-c", processor, "sh", "-c", "while :; do :; done"]).spawn();
    // Linux gives an idle-priority process 3/1024 of a busy loop's CPU share. Six loops push its share below 1/1000,
    // which counts as starvation.
    let busy = [(); 6].map(|()| spin().expect("Linux has taskset"));
    let cli = without_watchdog().with("HOSTILE_STARVES", processor);
    let output = run(&cli, &format!("starved_harmless innocent_last --seeds 1 --jobs 1 {option}"));
    for mut spinner in busy {
        spinner.kill().and_then(|()| spinner.wait()).unwrap();
    }

    let parts =
        ["starved_harmless seed 0: inconclusive after 3 attempts", "starved_harmless: 1 of 1 runs were inconclusive"];
    assert_passed(&output.exits(70).prints(&parts), "innocent_last", 1);
    let line: serde_json::Value =
        serde_json::from_str(cli.read("target/lab/1.ndjson").lines().nth(1).unwrap()).unwrap();
    assert_eq!(json!([line["verdict"], line["kind"]]), json!(["unknown", null]));
    let summary = &cli.run("report 1 --json").exits(70).json()[0];
    assert_eq!(["runs", "passed", "failed", "unknown", "of"].map(|key| &summary[key]), [2, 1, 0, 1, 1], "{summary}");
}

#[cfg(target_os = "linux")]
#[test]
fn workers_die_with_their_pool() {
    use std::process::Stdio;

    /// Returns the process id and parent process id of every running process on the machine, read from `/proc`.
    fn processes() -> Vec<(u32, u32)> {
        let read = |pid: u32| {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            let mut after_name = stat.rsplit_once(") ")?.1.split(' ');
            after_name.next().filter(|state| *state != "Z")?; // A zombie uses no processor.
            Some((pid, after_name.next()?.parse().ok()?))
        };
        fs::read_dir("/proc")
            .unwrap()
            .flatten()
            .filter_map(|entry| read(entry.file_name().to_str()?.parse().ok()?))
            .collect()
    }

    /// Waits for a condition, for at most half an hour.
    fn wait_until(mut condition: impl FnMut() -> bool) {
        assert!((0..180_000).inspect(|_| std::thread::sleep(Duration::from_millis(10))).any(|_| condition()));
    }

    for (test, signal) in [("bare_loops", "-KILL"), ("mutex_outside", "-KILL"), ("bare_loops", "-INT")] {
        let mut command = cli().command(&format!("run {test} --seeds 2 --jobs 2"));
        let mut pool = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let mut workers = Vec::new();
        wait_until(|| {
            workers = processes().into_iter().filter(|(_, parent)| *parent == pool.id()).collect();
            workers.len() == 2
        });
        // Give both workers time to start their runs. They must exit even if they have not started.
        std::thread::sleep(Duration::from_millis(300));
        assert!(Command::new("kill").args([signal, &pool.id().to_string()]).status().unwrap().success());
        pool.wait().unwrap();
        wait_until(|| processes().iter().all(|(pid, _)| workers.iter().all(|(worker, _)| worker != pid)));
    }
}
