//! Tests that a step needs only the tasks up to its own, on a skeleton that is built up task by task.
//!
//! `handout_stages.edit` has that Raft. It is built once, and a variable says which tasks are done. `LAB_SEEDS` chooses
//! other seeds. The same build contains the [mistakes] that the steps have to catch.

mod mistakes;

use course::bank::{Edit, ScratchCopy, make_edits};
use course::habits::{Grade, Grader, Program};
use starter::Files;
use tests::run::SeedRange;
use tests::suites::{HandoutStep, handout_steps};

use super::root;

const SKELETON: Program =
    Program { name: "skeleton", folder: "raft/skeleton/src", replaces: "raft/src", parts: &["2a", "2b", "2c", "2d"] };

/// Legal election timeouts and heartbeat intervals, besides the usual ones.
const TIMEOUTS: [&str; 4] = ["short", "long", "wide", "narrow"];

const ONE_SEED: SeedRange = SeedRange { first: 0, end: 1 };

fn seeds() -> SeedRange {
    std::env::var("LAB_SEEDS").as_deref().unwrap_or("3").parse().expect("LAB_SEEDS")
}

fn steps() -> impl Iterator<Item = &'static HandoutStep> {
    handout_steps().filter(|step| SKELETON.parts.contains(&step.test.part.name))
}

fn task_of(step: &HandoutStep) -> String {
    format!("{}.{}", step.test.part.name, step.task)
}

/// Returns the names of all tasks, in the order of the handouts.
fn tasks() -> Vec<String> {
    let mut tasks = Vec::from_iter(steps().map(task_of));
    tasks.dedup();
    tasks
}

/// Adds the code of all tasks and mistakes to the skeleton in `files`.
fn edit_skeleton(files: &mut Files) -> Result<(), String> {
    make_edits(files, &Edit::parse(include_str!("handout_stages.edit"), 1)?)?;
    for mistake in mistakes::all() {
        make_edits(files, &mistake.edits).map_err(|error| format!("cannot apply {}: {error}", mistake.name))?;
    }
    Ok(())
}

/// Builds the edited skeleton in the scratch copy, unless it is up to date, and calls `test` with its grader.
fn with_staged_raft(test: impl FnOnce(&Grader)) {
    // Only one test at a time can open the scratch copy.
    static TURN: parking_lot::Mutex<()> = parking_lot::Mutex::new(());
    let _turn = TURN.lock();
    let copy = ScratchCopy::open(root()).unwrap();
    let built = copy.build_changed(|files| edit_skeleton(files).and_then(|()| SKELETON.stand_in(files, &[])));
    test(&Grader { lab: built.unwrap_or_else(|error| panic!("{error}")), root: copy.root(), workers: 2 });
}

/// Runs the steps for which `is_meant` is true, on the Raft in which the tasks and habits in `switches` are on.
fn run(grader: &Grader, switches: &[&str], seeds: SeedRange, is_meant: impl Fn(&HandoutStep) -> bool) -> Grade {
    let names = Vec::from_iter(steps().filter(|step| is_meant(step)).map(|step| step.test.name));
    let grade = || grader.grade(switches, &names, Some(seeds.first..seeds.end)).unwrap();
    if names.is_empty() { Grade::default() } else { grade() }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_stage_passes_just_the_steps_up_to_its_task() {
    with_staged_raft(check_stages);
}

fn check_stages(grader: &Grader) {
    let seeds = seeds();
    let tasks = tasks();
    let tasks = Vec::from_iter(tasks.iter().map(String::as_str));

    let mut objections = Vec::new();
    for count in 0..=tasks.len() {
        let done = &tasks[..count];
        let stage = done.last().copied().unwrap_or("the skeleton");
        let failures = run(grader, done, ONE_SEED, |_| true).failures;
        for step in steps() {
            match (done.contains(&&*task_of(step)), failures.get(step.test.name)) {
                (true, Some(run)) => objections.push(format!("{stage} fails {run}")),
                (false, None) => objections.push(format!("{stage} passes {} already", step.test.name)),
                _ => {}
            }
        }
        // The steps of the task that was just done ask for nothing of a later task, not even with a warning.
        for timeouts in ["usual"].into_iter().chain(TIMEOUTS) {
            let reports = run(grader, &[done, &[timeouts]].concat(), seeds, |step| task_of(step) == stage).reports;
            objections.extend(reports.iter().map(|(report, run)| format!("{stage}, {timeouts}: {report} in {run}")));
        }
    }
    for habit in ["no-op", "no-view"].into_iter().chain(TIMEOUTS) {
        let failures = run(grader, &[&tasks[..], &[habit]].concat(), seeds, |_| true).failures;
        objections.extend(failures.values().map(|run| format!("the whole Raft with {habit} fails {run}")));
    }
    let graded = grader.grade(&tasks, &["2a", "2b", "persist", "snapshot_install_crash"], Some(0..1)).unwrap();
    objections.extend(graded.failures.values().map(|run| format!("the whole Raft fails {run}")));
    assert!(objections.is_empty(), "{}\nto see a run: {}", objections.join("\n"), grader.command_line(&["TASKS"]));

    // After task 4 most of the later steps panic, and the report is about the first red step all the same.
    let mut lab = std::process::Command::new(&grader.lab);
    lab.current_dir(&grader.root).env("RAFTLAB_HABITS", tasks[..4].join(",")).args(["run", "steps_2a", "--seeds", "1"]);
    let report = String::from_utf8(lab.output().unwrap().stdout).unwrap();
    assert!(report.contains("cargo lab explain step_heartbeats_2a") && !report.contains("error[panic]"), "{report}");
}

#[test]
fn the_stages_and_mistakes_fit_the_skeleton() {
    let mut files = starter::collect(root(), [SKELETON.folder, "tests/src"]).unwrap();
    edit_skeleton(&mut files).unwrap_or_else(|error| panic!("{error}"));
}
