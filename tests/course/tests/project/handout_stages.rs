//! Tests that a step needs only the tasks up to its own, on a skeleton that is built up task by task.
//!
//! `handout_stages.edit` has that Raft. It is built once, and a variable says which tasks are done. `LAB_SEEDS` chooses
//! other seeds.

use std::collections::BTreeSet;

use course::bank::{Edit, ScratchCopy, make_edits};
use course::habits::{Grade, Grader, Program};
use tests::run::SeedRange;
use tests::suites::{HandoutStep, handout_steps};

use super::root;

const SKELETON: Program =
    Program { name: "skeleton", folder: "raft/skeleton/src", replaces: "raft/src", parts: &["2a", "2b", "2c", "2d"] };

/// Legal election timeouts and heartbeat intervals, besides the usual ones.
const TIMEOUTS: [&str; 4] = ["short", "long", "wide", "narrow"];

fn task_of(step: &HandoutStep) -> String {
    format!("{}.{}", step.test.part.name, step.task)
}

/// Runs `steps` on the Raft in which the tasks and habits in `switches` are on.
fn run(grader: &Grader, switches: &[&str], steps: &[&HandoutStep]) -> Grade {
    let seeds: SeedRange = std::env::var("LAB_SEEDS").as_deref().unwrap_or("3").parse().expect("LAB_SEEDS");
    let names = Vec::from_iter(steps.iter().map(|step| step.test.name));
    if names.is_empty() {
        Grade::default()
    } else {
        grader.grade(switches, &names, Some(seeds.first..seeds.end)).unwrap()
    }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_stage_passes_just_the_steps_up_to_its_task() {
    let (copy, edits) =
        (ScratchCopy::open(root()).unwrap(), Edit::parse(include_str!("handout_stages.edit"), 1).unwrap());
    let built = copy.build_changed(|files| make_edits(files, &edits).and_then(|()| SKELETON.stand_in(files, &[])));
    let grader = Grader { lab: built.unwrap_or_else(|error| panic!("{error}")), root: copy.root(), workers: 2 };
    let steps = Vec::from_iter(handout_steps().filter(|step| SKELETON.parts.contains(&step.test.part.name)));
    let mut tasks = Vec::from_iter(steps.iter().copied().map(task_of));
    tasks.dedup();
    let tasks = Vec::from_iter(tasks.iter().map(String::as_str));

    let mut objections = Vec::new();
    for count in 0..=tasks.len() {
        let done = &tasks[..count];
        let stage = done.last().copied().unwrap_or("the skeleton");
        let is_due = |step: &&HandoutStep| done.contains(&&*task_of(step));
        let due = BTreeSet::from_iter(steps.iter().copied().filter(is_due).map(|step| step.test.name));
        let failed = run(&grader, done, &steps).failures;
        for name in steps.iter().map(|step| step.test.name) {
            match (due.contains(name), failed.get(name)) {
                (true, Some(run)) => objections.push(format!("{stage} fails {run}")),
                (false, None) => objections.push(format!("{stage} passes {name} already")),
                _ => {}
            }
        }
        // The steps of the task that was just done ask for nothing of a later task, not even with a warning.
        let own = Vec::from_iter(steps.iter().copied().filter(|step| task_of(step) == stage));
        for timeouts in ["usual"].into_iter().chain(TIMEOUTS) {
            let reports = run(&grader, &[done, &[timeouts]].concat(), &own).reports;
            objections.extend(reports.iter().map(|(report, run)| format!("{stage}, {timeouts}: {report} in {run}")));
        }
    }
    for habit in ["no-op", "no-view"].into_iter().chain(TIMEOUTS) {
        let failures = run(&grader, &[&tasks[..], &[habit]].concat(), &steps).failures;
        objections.extend(failures.values().map(|run| format!("the whole Raft with {habit} fails {run}")));
    }
    let graded = grader.grade(&tasks, SKELETON.parts, Some(0..1)).unwrap();
    objections.extend(graded.failures.values().map(|run| format!("the whole Raft fails {run}")));
    assert!(objections.is_empty(), "{}\nto see a run: {}", objections.join("\n"), grader.command_line(&["TASKS"]));
}

#[test]
fn the_stages_fit_the_skeleton() {
    let mut files = starter::collect(root(), [SKELETON.folder, "tests/src"]).unwrap();
    make_edits(&mut files, &Edit::parse(include_str!("handout_stages.edit"), 1).unwrap()).unwrap();
}
