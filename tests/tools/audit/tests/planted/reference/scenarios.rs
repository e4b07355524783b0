//! Tests what scenario files and swarm tests report about a Raft that commits entries of older terms.

use course::catalog::switch;
use course::cli_testing::Cli;

use crate::workspace::Workspace;

#[test]
#[ignore = "builds the workspace with bugs"]
fn figure_8_and_the_file_of_a_swarm_run_find_the_bug() {
    let workspace = Workspace::with("02");
    let mut lab = Cli::new(workspace.program(), env!("CARGO_TARGET_TMPDIR")).with(switch::VARIABLE, "02");
    lab.folder = workspace.folder();

    let figure = lab.run("run raft/scenarios/figure8.scenario --json").exits(10).json();
    assert!(figure.iter().filter(|run| run["rule"] == "Leaders.4").count() >= 15, "{figure:?}");

    let runs = lab.run("run swarm_2c --seeds 10 --json").exits(10).json();
    let failed = runs.iter().find(|run| run["rule"] == "Leaders.4").unwrap();
    let seed = failed["seed"].as_str().unwrap();
    let file = format!("target/lab/swarm_2c-{seed}.scenario");
    let report = lab.run(&format!("run swarm_2c --seed {seed} --verbose")).exits(10);
    let report = report.prints(&["= steps: ", &format!("= scenario: cargo lab run {file}\n")]);
    assert!(!report.stdout.contains("--only"), "{report}");
    let text = lab.read(&file);
    let steps = text.split_once("\n\n").unwrap().1.lines();
    assert!(steps.clone().all(|step| report.stdout.contains(step)), "{text}{report}");
    assert_eq!(lab.run(&format!("run {file} --json")).exits(10).json()[0]["code"], failed["code"]);

    lab.run(&format!("run swarm_2c --seed {seed} --no-shrink --verbose")).exits(10).prints(&[&file]);
    assert_eq!(lab.run(&format!("run {file} --json")).json()[0]["hash"], failed["hash"]);
    lab.run(&format!("shrink swarm_2c --seed {seed} --steps 1000000")).exits(10).prints(&[&file]);
}
