//! Tests what misbehaving programs do to a `cargo test` process when they run as `#[test]`s.
//!
//! Each program in `course::hostile` has a `#[test]` that runs it as a lab test, but only if [`ENABLED`] is set. The
//! tests at the end of this file rerun the test executable with that variable set. Programs that leave their process
//! intact run together, just as a student's tests share one process. Every other program runs in its own process.

use std::io::{BufRead, BufReader, Read};
use std::process::{Output, Stdio};

use course::cli_testing::{Cli, Finished};
use course::hostile::{self, CPU_LIMIT_MS, Needs, Program, STALL_LIMIT_MS, UnderCargo};

/// The environment variable that makes each generated `#[test]` run the misbehaving program of its name.
const ENABLED: &str = "HOSTILE_UNDER_CARGO";

/// The exit code of libtest after a failure.
const FAILED: i32 = 101;

fn play(name: &str) {
    if std::env::var_os(ENABLED).is_some() {
        tests::run::cargo_test_of(&hostile::find(name).test);
    }
}

macro_rules! programs {
    ($($name:ident)*) => {
        $(
            #[test]
            fn $name() {
                play(stringify!($name));
            }
        )*

        /// Every program in `course::hostile` must be listed in the macro call, or it would get no `#[test]`.
        #[test]
        fn every_program_is_here() {
            let here = [$(stringify!($name)),*];
            let registry: Vec<_> = hostile::all().map(|program| program.test.name).collect();
            assert_eq!(here[..], registry);
        }
    };
}

programs! {
    innocent_first
    thread_panics
    handler_panics
    drop_panics
    crash_panics
    twice_panics
    catches_panics
    knot_panics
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
    opposite_order_locks
    opposite_order_timer_locks
    twice_locks
    leaked_locks
    lost_wake_up_locks
    across_call_locks
    across_sleep_locks
    across_receive_locks
    yield_loops
    lock_loops
    atomic_loops
    bare_loops
    holding_loops
    hook_loops
    everywhere_loops
    slow_loops
    saving_loops
    encoding_loops
    computing_loops
    seldom_loops
    sleep_outside
    spawn_outside
    mutex_outside
    stdin_outside
    pipe_outside
    accept_outside
    recursion_floods
    threads_floods
    channel_floods
    calls_floods
    same_calls_floods
    memory_floods
    memory_calls_floods
    memory_killed_floods
    allocation_floods
    stdout_floods
    stderr_floods
    one_line_floods
    brief_floods
    protocol_pretenders
    half_lines_pretenders
    no_stdout_pretenders
    locked_stdout_pretenders
    forger_pretenders
    disk_write_harmless
    scope_harmless
    send_to_dead_harmless
    call_to_dead_harmless
    starved_harmless
    crowd_harmless
    static_dice
    once_dice
    process_dice
    address_dice
    ending_dice
    panicking_dice
    wordy_dice
    single_dice
    thread_local_dice
    hash_map_dice
    rng_dice
    instant_dice
    innocent_last
}

/// Returns a `Cli` that restarts this test binary with the misbehaving programs enabled, in strict and verbose mode.
fn cli() -> Cli {
    let cli = Cli::new(std::env::current_exe().unwrap(), env!("CARGO_TARGET_TMPDIR"));
    let cli = cli.with("CARGO_PKG_NAME", "course").with("RUST_LOG", "");
    cli.with(ENABLED, "1").with("LAB_SEEDS", "1").with("LAB_STRICT", "1").with("LAB_VERBOSE", "1")
}

/// Runs the `#[test]`s of the programs in `names` (separated by spaces) in one child process, as cargo would.
fn run(cli: &Cli, names: &str) -> Finished {
    // Keep stdin open without writing to it, like an idle terminal, so that reads block.
    let mut command = cli.command(&format!("{names} --exact"));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let (_stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take().unwrap(), child.stderr.take().unwrap());
    let (stdout, stderr) = std::thread::scope(|scope| {
        let stdout = scope.spawn(|| read_start(stdout));
        let stderr = read_start(stderr);
        (stdout.join().unwrap(), stderr)
    });
    Finished::new(names, Output { status: child.wait().unwrap(), stdout, stderr })
}

/// Reads a pipe to its end, and returns only the first 16 MiB, since some programs print until they are stopped.
fn read_start(mut pipe: impl Read) -> Vec<u8> {
    let mut start = Vec::new();
    pipe.by_ref().take(16 << 20).read_to_end(&mut start).unwrap();
    std::io::copy(&mut pipe, &mut std::io::sink()).unwrap();
    start
}

/// Returns the programs that have this `effect` on a `cargo test` process, and need no special limit or option.
fn programs(effect: UnderCargo) -> impl Iterator<Item = &'static Program> {
    hostile::all().filter(move |program| program.under_cargo == effect && program.needs == Needs::Nothing)
}

/// Runs these test programs as `#[test]`s in one process. Asserts that the misbehaving ones fail, each with its
/// expected failure report, and that all others pass.
fn assert_survives(cli: &Cli, programs: Vec<&Program>) {
    let output = run(cli, &Vec::from_iter(programs.iter().map(|program| program.test.name)).join(" ")).exits(FAILED);
    let failures = Vec::from_iter(output.stdout.rsplit("\nfailures:\n").next().unwrap().lines().map(str::trim));
    for program in &programs {
        assert_eq!(failures.contains(&program.test.name), program.kind.is_some(), "{}: {output}", program.test.name);
        program.assert_reported(&output.stdout);
    }
    let bad = programs.iter().filter(|program| program.kind.is_some()).count();
    output.prints(&[&format!("{} passed; {bad} failed; 0 ignored", programs.len() - bad)]);
}

#[test]
#[ignore = "waits for the default limits of the watchdog"]
fn a_process_survives_what_it_can_and_its_innocent_tests_pass() {
    assert_survives(&cli(), programs(UnderCargo::Survives).collect());
}

#[test]
fn a_process_survives_panics_and_deadlocks() {
    let quick = ["first", "panics", "locks", "harmless", "dice", "last"];
    // For speed, run only two programs per group. The ignored test above runs all of them.
    let first_two = |part: &str| {
        Vec::from_iter(programs(UnderCargo::Survives).filter(|program| program.test.part.name == part).take(2))
    };
    assert_survives(&cli(), quick.into_iter().flat_map(first_two).collect());
}

#[test]
fn a_process_survives_programs_that_use_up_their_cpu_time() {
    let slow = hostile::all().filter(|program| program.needs == Needs::CpuLimit);
    assert_survives(
        &cli().with("LAB_CPU_LIMIT_MS", CPU_LIMIT_MS),
        slow.chain([hostile::find("innocent_last")]).collect(),
    );
}

/// When a program forces the test process to end, its report goes to stderr first, since libtest's captured output is
/// lost.
#[test]
#[ignore = "waits for real timeouts"]
fn a_process_that_must_end_reports_first() {
    let usual = cli();
    let impatient = usual.with("LAB_STALL_LIMIT_MS", STALL_LIMIT_MS);
    // Several programs wait for a timeout, so all run at the same time.
    std::thread::scope(|scope| {
        for program in programs(UnderCargo::Ends) {
            let cli = if program.test.part.name == "loops" { &impatient } else { &usual };
            scope.spawn(move || assert_reports_and_ends(cli, program));
        }
    });
}

#[test]
fn a_process_that_exits_or_crashes_reports_first() {
    for name in ["exit_endings", "fault_endings"] {
        assert_reports_and_ends(&cli(), hostile::find(name));
    }
}

fn assert_reports_and_ends(cli: &Cli, program: &Program) {
    let output = run(cli, program.test.name).exits(FAILED).warns(&["ended the test process"]);
    match program.thread {
        Some(_) => program.assert_reported(&output.stderr),
        None if program.kind.is_none() => _ = output.warns(&["never released the lock on standard output"]),
        // libtest buffers captured output, so these printing loops are reported for the memory that they use.
        None => _ = output.warns(&["without calling into labsim"]),
    }
}

#[test]
fn a_failure_that_ends_the_process_is_recorded_for_the_debugger() {
    let cli = cli();
    let cli = cli.with("CARGO_TARGET_DIR", cli.folder.join("target"));
    let killed = programs(UnderCargo::Dies).next().unwrap().test.name;
    for name in ["thread_panics", "exit_endings", killed] {
        run(&cli, name);
        let latest = cli.read("target/lab/latest-failure-1");
        assert!(latest.lines().last().is_some_and(|line| line.contains(name)), "{name} is not recorded: {latest}");
    }
}

#[test]
fn a_killed_process_records_every_run_that_was_in_progress() {
    let cli = cli().with("LAB_SEEDS", "100000000");
    let cli = cli.with("CARGO_TARGET_DIR", cli.folder.join("target"));
    let names = ["innocent_first", "innocent_last"];
    let mut command = cli.command(&format!("{} --exact --nocapture --test-threads=2", names.join(" ")));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    for name in names {
        assert!(lines.any(|line| line.contains(&format!("-- run {name} "))), "{name} has not started");
    }
    child.kill().unwrap();
    // Standard error stays open until the runs have been recorded.
    child.wait_with_output().unwrap();
    let latest = cli.read("target/lab/latest-failure-1");
    assert!(names.iter().all(|name| latest.contains(name)), "{latest}");
}

#[test]
fn a_failure_that_ends_the_process_does_not_blame_a_parallel_test() {
    // Use enough seeds that `innocent_first` is still running when `exit_endings` ends the process.
    let cli = cli().with("LAB_SEEDS", "100000000");
    let output = run(&cli, "exit_endings innocent_first --test-threads=2 --show-output").exits(FAILED);
    assert!(!output.stderr.contains("innocent_first"), "{output}");
    output.warns(&["any captured output is lost"]);
}

#[test]
fn a_failure_that_ends_the_process_lists_the_earlier_failures() {
    let output = run_plainly("crash_panics exit_endings --test-threads=1 --nocapture").exits(FAILED);
    assert_eq!(output.stderr.matches(" in crash_panics: LAB_SEED=0 ").count(), 1, "{output}");
}

#[test]
#[cfg(unix)]
fn an_interrupted_process_lists_its_failures() {
    use std::os::unix::process::CommandExt;

    let cli = cli().with("LAB_SEEDS", "100000000").with("LAB_VERBOSE", "").with("LAB_STRICT", "");
    let mut command = cli.command("crash_panics drop_panics innocent_last --exact --test-threads=1");
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.contains("drop_panics ... FAILED")));

    // A terminal signals the whole process group. SIGINT is ignored in a background job, so SIGTERM stands in for it.
    std::process::Command::new("sh").args(["-c", &format!("kill -TERM -{}", child.id())]).status().unwrap();
    let line = |test| format!(" in {test}: LAB_SEED=0 cargo test -p course {test} -- --exact\n");
    Finished::new("", child.wait_with_output().unwrap()).warns(&[
        "  error[panic] ",
        &line("crash_panics"),
        &line("drop_panics"),
    ]);
}

#[test]
fn the_last_line_after_a_death_names_the_run() {
    for name in programs(UnderCargo::Dies).map(|program| program.test.name) {
        let output = run(&cli(), name);
        let commands = format!(
            "LAB_SEED=0 LAB_STRICT=1 cargo test -p course {name} -- --exact --nocapture\n\
             for a report: cargo lab run {name} --seed 0 --strict\n"
        );
        assert!(output.code != Some(0) && output.stderr.ends_with(&commands), "{output}");
    }
}

#[test]
#[ignore = "waits for the default limits of the watchdog"]
fn a_process_that_spoils_its_output_ends() {
    for program in programs(UnderCargo::Spoils) {
        assert!(run(&cli(), program.test.name).code.is_some(), "{}", program.test.name);
    }
}

/// Runs tests as a student does: without `LAB_STRICT` and `LAB_VERBOSE`, and with three seeds.
fn run_plainly(names: &str) -> Finished {
    run(&cli().with("LAB_STRICT", "").with("LAB_VERBOSE", "").with("LAB_SEEDS", "3"), names)
}

#[test]
fn a_test_that_passes_prints_nothing_but_each_warning_once() {
    assert_eq!(run_plainly("innocent_first innocent_last").exits(0).stderr, "");
    let output = run_plainly("across_sleep_locks innocent_last").exits(0);
    assert_eq!(output.stderr.matches("warning[wait-under-lock]").count(), 1, "{output}");
    output.warns(&[
        "/locks.rs:",
        "thread::sleep(",
        "= rule: ",
        "= why: ",
        "LAB_SEED=0 LAB_SHRINK=0 LAB_STRICT=wait-under-lock cargo test -p course across_sleep_locks -- --exact\n",
    ]);
}

#[test]
fn a_command_has_one_full_report_at_its_end_with_any_number_of_threads() {
    let tests = "drop_panics crash_panics twice_locks across_sleep_locks innocent_first";
    let endings = [1, 2, 8].map(|threads| {
        let output = run_plainly(&format!("{tests} --test-threads={threads}")).exits(FAILED);
        let (_, ending) = output.stdout.split_once("filtered out; finished in ").unwrap_or_else(|| panic!("{output}"));
        assert_eq!(output.stdout.matches("= again: ").count(), 1, "{output}");
        assert!(!output.stderr.contains("twice_locks: "), "the failures are listed twice: {output}");
        ending.split_once('\n').unwrap().1.to_owned()
    });
    let ending = &endings[0];
    for part in [
        "error[deadlock] in twice_locks: LAB_SEED=0 cargo test -p course twice_locks -- --exact\n",
        "warning[wait-under-lock] in across_sleep_locks: LAB_SEED=0 LAB_STRICT=wait-under-lock cargo test ",
        "It appears in crash_panics, drop_panics:\nerror[panic]",
    ] {
        assert!(ending.contains(part), "{part}: {ending}");
    }
    assert!(ending.trim_end().lines().last().unwrap().contains("= again: "), "{ending}");
    assert_eq!([&endings[1], &endings[2]], [ending; 2]);
}

/// nextest runs each test in its own process, with `--nocapture`.
#[test]
fn a_test_that_runs_alone_has_its_full_report() {
    run_plainly("thread_panics --nocapture").exits(FAILED).prints(&["error[panic]", "= again: "]);
}
