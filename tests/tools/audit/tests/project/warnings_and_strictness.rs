//! Tests how `cargo lab` handles warnings, `--strict`, points and the final report.
//!
//! The commands run programs from `course::hostile`. For example, `across_sleep_locks` sleeps while holding a lock,
//! which triggers a warning.

use course::cli_testing::Cli;
use serde_json::{Value, json};

use super::lab_command::hostile;
use super::root;

const WARNED: &str = "across_sleep_locks";

/// Returns the arguments of the `cargo lab` command that a report suggests at its end.
fn last_command(report: &str) -> &str {
    report.trim_end().rsplit_once("cargo lab ").unwrap().1
}

fn summary(cli: &Cli, words: &str) -> Value {
    cli.run(&format!("{words} --json")).exits(0).json().pop().unwrap()
}

#[test]
fn a_warning_passes_and_its_command_gives_a_report_that_repeats() {
    let cli = hostile();
    let parts =
        ["0.1 points lost for warnings about LockHeld", "thread::sleep(", "^^^", "= why: ", "in 3 runs of", "= page: "];
    let warned = cli.run(&format!("run {WARNED} --seeds 3")).exits(0).prints(&parts).stdout;
    assert_eq!(warned.matches("warning[wait-under-lock]").count(), 1, "{warned}");
    assert!(warned.lines().count() <= 40 && !warned.contains('\x1b'), "{warned}");

    let strict = cli.run(last_command(&warned)).exits(13).prints(&["error[wait-under-lock]", "= story: "]).stdout;
    cli.run(last_command(&strict)).exits(13).prints(&["error[wait-under-lock]"]);
    let path = strict.lines().find_map(|line| line.split_once("= page: ")).expect("the report has a page").1;
    let page = std::fs::read_to_string(root().join(path)).unwrap();
    assert!(page.contains("\"excerpts\":[") && page.contains("Duration::from_millis(1));"));
    cli.run(&format!("run {WARNED} --seed 0 --strict=heartbeat-late")).exits(0).prints(&["warning[wait-under-lock]"]);
}

#[test]
#[ignore = "takes several seconds"]
fn each_command_takes_the_strictness_and_no_file_looks_fixed() {
    let cli = hostile();
    let run = format!("{WARNED} --seed 0");
    cli.run(&format!("replay {run}")).exits(0).prints(&["warning[wait-under-lock]", "passed "]);
    cli.run(&format!("replay {run} --strict --ndjson strict.ndjson")).exits(13).prints(&["error[wait-under-lock]"]);
    cli.run("replay strict.ndjson").exits(13).prints(&["error[wait-under-lock]"]);
    cli.run(&format!("diff {WARNED} 0 0 --strict")).exits(0).prints(&["fails with LockHeld"]);
    cli.run(&format!("shrink {run} -o a.run")).exits(2).warns(&["add --strict=wait-under-lock"]);
    let shrunk = cli.run(&format!("shrink {run} -o a.run --strict")).exits(13).stdout;
    cli.run(last_command(&shrunk)).exits(13).prints(&["error[wait-under-lock]"]);
    // The saved run does not store `--strict`, so running it without that flag must not suggest that the bug is fixed.
    let lenient = cli.run("run a.run").exits(0).prints(&["a.run is not fixed", "warning[wait-under-lock]"]).stdout;
    cli.run(last_command(&lenient)).exits(13).prints(&["error[wait-under-lock]"]);
}

/// Cuts a sweep's record after its first run, as if the sweep had been interrupted.
fn interrupt(cli: &Cli, sweep: u32) {
    let record = format!("target/lab/{sweep}.ndjson");
    cli.write(&record, cli.read(&record).split_inclusive('\n').take(2).collect::<String>());
}

#[test]
fn a_resumed_sweep_keeps_its_strictness() {
    let cli = hostile();
    cli.run(&format!("run {WARNED} --seeds 3 --strict")).exits(13);
    interrupt(&cli, 1);
    cli.run("run --resume").exits(13).prints(&["0/3", "error[wait-under-lock]"]);
}

#[test]
#[ignore = "takes several seconds"]
fn a_sweep_keeps_its_strictness_and_its_warnings_when_it_is_resumed_or_joined() {
    let cli = hostile();
    cli.run(&format!("run {WARNED} innocent_last --seeds 1")).exits(0);
    interrupt(&cli, 1);
    cli.run("run --resume").exits(0).prints(&["1.9/2", "warning[wait-under-lock]", "= story: "]);
    cli.run("report 1").exits(0).prints(&["1.9/2", "warning[wait-under-lock]"]);

    cli.run(&format!("run {WARNED} --seeds 3 --strict")).exits(13);
    cli.run("report 1 2").exits(2).warns(&["their --strict settings differ"]);
    cli.run("run --failed").exits(13).prints(&["0/3", " --strict\n"]);
}

#[test]
fn the_weights_decide_the_points() {
    let sweep = format!("run {WARNED} --seeds 2");
    let (cli, course) = (hostile(), "tests/course.toml");
    assert_eq!(summary(&cli, &sweep)["points"], 0.9, "a workspace may lack the file");
    cli.write(course, "[points]\nwarning_percent = 30\nwarnings_max_percent = 40\n");
    let part = &summary(&cli, &sweep)["parts"][0];
    assert_eq!(part["lost"], json!({"failures": 0.0, "warnings": 0.3, "safety_cap": 0.0}));
    assert_eq!((&part["points"], &part["warned_rules"]), (&json!(0.7), &json!(["LockHeld"])));
    cli.write(course, "[points]\nwarning_percent = two\n");
    cli.run(&sweep).exits(2).warns(&["tests/course.toml: ", "line 2"]);
}

#[test]
fn a_failure_comes_before_its_warnings_and_names_them_as_possible_causes() {
    let cli = hostile();
    let text = cli
        .run(&format!("run lost_wake_up_locks {WARNED} --seeds 2"))
        .exits(16)
        .prints(&["possible cause: warning[missed-notification]"])
        .stdout;
    assert!(text.find("\nwarning[") > text.find("\nerror[time-limit]"), "{text}");
    let (error, _) = text.split_once("\n\nwarning[").expect("the warning follows");
    assert!(error.contains("`main` starts waiting for another thread"), "{text}");
    cli.run(last_command(error)).exits(16).prints(&["error[time-limit]"]);
    cli.run(&format!("{} --html page.html", last_command(error).replacen("run ", "replay ", 1))).exits(16);
    let page = cli.read("page.html");
    assert!(page.contains("\"possible_causes\":[\"warning[missed-notification]"));
    std::fs::write(super::html_pages::failure_path("waits.html"), page).expect("the folder takes files");
}
