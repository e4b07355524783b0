//! Tests that `lab run` waits in full for an endless loop or a flood only once, and cuts short only what it may.
//!
//! The programs come from `course::hostile`. `hangs_under_cargo.rs` tests the same for `cargo test`.

use course::cli_testing::{Cli, Finished};
use course::hostile::STALL_LIMIT_MS;
use serde_json::Value;

fn cli() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_hostile"), env!("CARGO_TARGET_TMPDIR")).with("LAB_STALL_LIMIT_MS", STALL_LIMIT_MS)
}

/// Runs a sweep in one worker, and returns its output and the stored result of each run, in the order of the runs.
fn sweep(cli: &Cli, arguments: &str) -> (Finished, Vec<Value>) {
    let output = cli.run(&format!("run {arguments} --jobs 1 --no-shrink --limit-wall-ms 600000"));
    let record = cli.read("target/lab/last.ndjson");
    let runs = record.lines().skip(1).map(|line| serde_json::from_str(line).expect("a record contains JSON"));
    (output, runs.collect())
}

fn codes(runs: &[Value]) -> Vec<&str> {
    runs.iter().map(|run| run["code"].as_str().unwrap_or("pass")).collect()
}

fn points<'a>(output: &'a Finished, row: &str) -> &'a str {
    let cells = output.stdout.lines().find_map(|line| line.strip_prefix(row));
    cells.and_then(|cells| cells.split_whitespace().next()).unwrap_or_else(|| panic!("no row for {row}: {output}"))
}

/// Asserts that the program's first seed fails with `code` and is reported, and that its second seed is cut short.
/// Returns the results of both.
#[track_caller]
fn assert_waits_once(cli: &Cli, program: &str, code: &str) -> Vec<Value> {
    let (output, runs) = sweep(cli, &format!("{program} --seeds 2"));
    assert_eq!(codes(&runs), [code, "cut-short"], "{output}");
    assert_eq!(runs[1]["verdict"], "fail");
    assert_eq!(runs[1]["kind"], runs[0]["kind"], "the kind decides the exit code");
    let message = format!("the run was stuck at the same place as {program} --seed 0, which had the full wait");
    assert_eq!(runs[1]["message"], *message);
    assert_eq!([points(&output, program), points(&output, "total")], ["?/1"; 2]);
    output.prints(&["1 run was cut short", &format!("error[{code}]"), &format!("= run: {program}, seed 0")]);
    runs
}

#[test]
fn a_loop_with_operations_and_each_kind_of_flood_cost_one_wait() {
    let cases = [
        ("yield_loops", "busy-loop"),
        ("calls_floods", "message-storm"),
        ("threads_floods", "machine-limit"),
        ("channel_floods", "machine-limit"),
    ];
    for (program, code) in cases {
        let runs = assert_waits_once(&cli(), program, code);
        let [full, cut_short] = [&runs[0], &runs[1]].map(|run| run["steps"].as_u64().expect("a run has a count"));
        assert!(5 * cut_short < full, "{program} was cut short after {cut_short} of {full} operations");
    }
}

/// Other systems measure these limits in wall time, so a busy machine gives every run the full wait there.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "waits for real timeouts"]
fn a_loop_that_computes_or_allocates_costs_one_wait() {
    assert_waits_once(&cli(), "bare_loops", "busy-loop");
    assert_waits_once(&cli().with("LAB_CPU_LIMIT_MS", course::hostile::CPU_LIMIT_MS), "slow_loops", "machine-limit");
    assert_waits_once(&cli(), "memory_calls_floods", "machine-limit");
}

/// Both loops run in a thread named `spins`.
#[test]
#[ignore = "waits for real timeouts"]
fn a_loop_at_another_place_and_a_blocked_thread_get_the_full_wait() {
    let cli = cli().with("LAB_CPU_LIMIT_MS", "3600000");
    let (output, runs) = sweep(&cli, "bare_loops holding_loops --seeds 2");
    assert_eq!(codes(&runs)[..2], ["busy-loop"; 2], "{output}");
    let (output, runs) = sweep(&cli, "yield_loops mutex_outside --seeds 2");
    assert!(runs.iter().all(|run| run["test"] == "yield_loops" || run["code"] != "cut-short"), "{output}");
}

#[test]
fn a_correct_program_passes_after_a_hang_even_if_it_exceeds_a_short_limit() {
    let (output, runs) = sweep(&cli(), "threads_floods crowd_harmless innocent_last --seeds 2");
    assert_eq!(codes(&runs), ["machine-limit", "pass", "pass", "cut-short", "pass", "pass"], "{output}");
    assert_eq!(["crowd_harmless", "innocent_last", "total"].map(|row| points(&output, row)), ["1.0/1", "1.0/1", "?/3"]);
}

#[test]
fn json_a_shard_and_a_single_seed_cut_nothing_short() {
    for arguments in ["--seeds 2 --json", "--seeds 2 --shard 1/1"] {
        let (output, runs) = sweep(&cli(), &format!("calls_floods {arguments}"));
        assert_eq!(codes(&runs), ["message-storm"; 2], "{output}");
    }
    // These two tests run the same program, so the first cuts the second short unless they have only one seed.
    for (seeds, second) in [("--seed 0", "message-storm"), ("--seeds 2", "cut-short")] {
        let (output, runs) = sweep(&cli(), &format!("calls_floods same_calls_floods {seeds}"));
        assert_eq!(codes(&runs)[..2], ["message-storm", second], "{output}");
    }
}

#[test]
fn the_stored_results_of_a_sweep_that_was_cut_short_are_undetermined_too() {
    let cli = cli();
    sweep(&cli, "calls_floods --seeds 2");
    assert_eq!(points(&cli.run("report target/lab/last.ndjson"), "total"), "?/1");
    let lines = cli.run("report target/lab/last.ndjson --json").json();
    assert_eq!(lines.last().expect("there is a summary")["provisional"], true);
}

#[test]
fn runs_that_are_cut_short_count_toward_skipping_a_test() {
    let (output, runs) = sweep(&cli(), "calls_floods --seeds 5");
    assert_eq!(codes(&runs)[4], "not-tried", "{output}");
    assert_eq!(points(&output, "total"), "?/1");
}

#[test]
fn skipped_runs_give_way_to_the_results_of_another_sweep() {
    let cli = cli();
    sweep(&cli, "calls_floods --seeds 6");
    // Here, the other sweep finds that the runs would have passed.
    let passing = cli.run("run innocent_last --seeds 1..6 --json").stdout.replace("innocent_last", "calls_floods");
    cli.write("full.ndjson", &passing);
    for files in ["1 full.ndjson", "full.ndjson 1"] {
        let output = cli.run(&format!("report {files}"));
        assert!(points(&output, "total") == "0.8/1" && !output.stderr.contains("conflicting"), "{output}");
    }

    // The runs that were cut short have passed, so the later ones were skipped without a reason.
    let partial = cli.run("run innocent_last --seeds 1..5 --json").stdout.replace("innocent_last", "calls_floods");
    cli.write("partial.ndjson", partial);
    cli.run("report 1 partial.ndjson").prints(&["4/5"]).warns(&["1 planned runs are missing"]);
}
