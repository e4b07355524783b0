//! Tests that the examples and tables in the scenario file documentation are accurate.

use runner::run::ScenarioFile;
use serde_json::json;
use tests::suites::Registry;

use super::lab_command::solution;
use super::project_file;
use super::scenario_steps::Played;

const MANUAL: &str = "tests/docs/scenarios.md";

fn samples(page: &str) -> Vec<String> {
    project_file(page)
        .split("```scenario\n")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once("```")?.0.to_owned()))
        .collect()
}

#[test]
fn the_solution_passes_each_sample_and_each_moment_comes() {
    let lab = solution();
    let file = |name| project_file(&format!("raft/scenarios/{name}.scenario"));
    let mut samples = samples(MANUAL);
    assert!(!samples.is_empty(), "the page has no samples");
    samples.extend(["figure8", "lost-reply", "overtaking", "duplicate"].map(file));
    for sample in &samples {
        lab.write("sample.scenario", sample);
        let output = lab.run("run sample.scenario --strict").exits(0);
        assert!(!output.stdout.contains("note:"), "{sample}{output}");
    }
}

#[test]
fn figure_8_overwrites_an_entry_that_a_majority_has_stored() {
    for seed in 0..5 {
        let run = Played::of(&solution(), &format!("raft/scenarios/figure8.scenario --seed {seed}"));
        let removal = run.first(&json!({"kind": "truncate", "from": 1}));
        let stored = run.all(&json!({"kind": "append", "from": 1}));
        let old = stored.iter().filter(|event| event["digests"] == stored[0]["digests"]);
        assert_eq!(old.filter(|event| event["number"].as_u64() < removal["number"].as_u64()).count(), 4, "seed {seed}");
    }
}

#[test]
fn the_first_column_of_each_table_is_in_the_language() {
    let (manual, registry) = (project_file(MANUAL), Registry::labs());
    let cells = manual.lines().filter_map(|line| line.strip_prefix("| `")?.split(" | ").next());
    let examples = Vec::from_iter(cells.flat_map(|cell| cell.split('`').step_by(2)).filter(|code| !code.is_empty()));
    assert!(examples.len() > 80, "{examples:?}");
    for example in examples {
        let lines = [
            example.to_owned(),
            format!("snapshot-every 3\n{example}"),
            format!("when {example}: heal"),
            format!("when {example} sends entries: heal"),
            format!("when A sends entries: {example}"),
            format!("when A votes: isolate {example}"),
        ];
        let names = "at 0s: name S0 A, name S1 B";
        let parses = |line| ScenarioFile::new(&registry, "table.scenario", &format!("{names}\n{line}")).is_ok();
        assert!(lines.iter().any(parses), "{example}");
    }
}

#[test]
fn the_quoted_messages_are_printed() {
    let (lab, manual) = (solution(), project_file(MANUAL));
    lab.write("my.scenario", "wait for a leader\nisolat the leader");
    let error = lab.run("run my.scenario").exits(2).stderr;
    assert!(manual.contains(&error[error.find("error: ").expect("it is an error")..]), "{error}");
    lab.write("my.scenario", "wait for a leader as A\nwhen A votes: crash it");
    let output = lab.run("run my.scenario --seed 0").exits(0).stdout;
    assert!(
        manual.contains(output.lines().find(|line| line.starts_with("note: ")).expect("it has a note")),
        "{output}"
    );
}
