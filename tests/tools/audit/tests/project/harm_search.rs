//! Tests `lab run --harm` with the sample tests of `other_labs/erased_disk_example.rs`.

use course::cli_testing::{Cli, Finished};

fn cli() -> Cli {
    Cli::new(env!("CARGO_BIN_EXE_other-labs"), env!("CARGO_TARGET_TMPDIR"))
}

/// Asserts that standard output contains each of `parts`, regardless of line wrapping.
#[track_caller]
fn says(finished: &Finished, parts: &[&str]) {
    let words = Vec::from_iter(finished.stdout.split_whitespace()).join(" ");
    parts.iter().for_each(|part| assert!(words.contains(part), "`{part}` is not printed by {finished}"));
}

#[test]
fn the_report_has_the_broken_rule_and_its_harm_and_its_command_repeats_both() {
    let (cli, harm) = (cli(), "a committed command is replaced by another command");
    let both = ["error[term-forgotten]", "error[commands-applied-differ]", "violates PersistedBeforePromised at", harm];
    let found = cli.run("run erased_disk_2c --seed 0 --harm --jobs 1").exits(12);
    says(&found, &both);
    says(&found, &[", shrunk", "-harm.html"]);
    let again = found.stdout.lines().filter_map(|line| line.split_once("again: cargo lab ")).next_back().unwrap().1;
    let file = again.strip_prefix("run ").and_then(|rest| rest.strip_suffix(" --harm")).unwrap();
    says(&cli.run(again).exits(12), &both);
    let plain = cli.run(&format!("run {file}")).exits(12).prints(&["error[term-forgotten]"]);
    assert!(!plain.stdout.contains("commands-applied-differ"), "{plain}");
    // `why` needs no `--harm` flag, because the record stores that the run continues after the violation.
    cli.run(&format!("replay {file} --harm --ndjson harm.ndjson")).exits(10);
    cli.run("why harm.ndjson --server 0 --field commit").exits(10);
}

#[test]
fn faults_are_aimed_at_the_violation_and_the_search_is_the_same_with_any_number_of_workers() {
    let (cli, search) = (cli(), "run erased_and_idle_2c --seed 0 --harm --json --no-shrink --steps 2000000");
    let [one, three] = [1, 3].map(|jobs| {
        let mut line = cli.run(&format!("{search} --jobs {jobs}")).json();
        line[0]["cpu_us"].take();
        line.remove(0)
    });
    assert_eq!(one, three);
    assert_eq!((&one["violation"]["code"], &one["harm"]), (&"term-forgotten".into(), &"replaced_command".into()));
    let again = one["again"].as_str().and_then(|again| again.strip_prefix("cargo lab ")).unwrap();
    assert!(again.contains("-aimed.scenario"), "{again}");
    says(&cli.run(&format!("{again} --steps 0 --no-shrink")).exits(12), &["error[commands-applied-differ]"]);
}

#[test]
fn an_unsuccessful_search_says_what_it_has_tried_and_that_a_panic_is_no_harm() {
    let searched = cli().run("run erased_and_panics_2c --harm --steps 100000 --jobs 1").exits(12);
    says(&searched, &["error[term-forgotten]", "no harm was found in ", "tried: erased_and_panics_2c ("]);
    says(&searched, &["unwritten_2d (1)", "not tried: faults from 2D and later parts, because unwritten_2d fails"]);
    says(&searched, &["A panic does not count as harm", "the log is too short"]);
    says(&searched, &["to search longer: cargo lab run erased_and_panics_2c --seed 0 --harm --steps "]);
}

#[test]
fn without_a_violation_there_is_no_search() {
    let cli = cli();
    says(&cli.run("run two_groups_2c --seeds 2 --harm --jobs 1").exits(0), &["no safety rule was violated in 2 runs"]);
    for flag in ["--real", "--strict", "--failed", "--resume", "--check-determinism"] {
        cli.run(&format!("run --harm {flag}")).rejects("cannot be used with");
    }
    cli.run("run two_groups_2c --steps 5").rejects("--harm");
    cli.with("LAB_STRICT", "harm").run("run erased_disk_2c").rejects("LAB_STRICT");
}
