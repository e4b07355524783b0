//! Tests that no step depends on a later handout task, using a skeleton that is filled in one task at a time.
//!
//! Each lab's [`StagedSkeleton`] is built once, and an environment variable selects which tasks are done. The same
//! build contains the [bugs] that the steps must catch. Set `LAB_SEEDS` to use other seeds, or `LAB_STAGES=kvraft` to
//! restrict the slow tests to the skeleton in `kvraft.stages`.

mod bugs;
mod marks;
mod promises;
mod survivors;

use course::catalog::ScratchCopy;
use course::habits::{Grade, Grader, Program, StagedSkeleton};
use runner::run::SeedRange;
use tests::suites::HandoutStep;

use super::root;

const ONE_SEED: SeedRange = SeedRange { first: 0, end: 1 };

/// Only one test at a time can open the scratch copy.
static TURN: parking_lot::Mutex<()> = parking_lot::Mutex::new(());

fn seeds() -> SeedRange {
    std::env::var("LAB_SEEDS").as_deref().unwrap_or("3").parse().expect("LAB_SEEDS")
}

fn skeletons() -> Vec<StagedSkeleton> {
    let skeletons = StagedSkeleton::load_all(root()).unwrap_or_else(|error| panic!("{error}"));
    assert!(!skeletons.is_empty(), "no lab has a `.stages` file");
    skeletons
}

/// Returns the skeletons that the slow tests build.
fn chosen_skeletons() -> Vec<StagedSkeleton> {
    let mut skeletons = skeletons();
    if let Ok(name) = std::env::var("LAB_STAGES") {
        skeletons.retain(|skeleton| skeleton.program.name == name);
        assert!(!skeletons.is_empty(), "no lab has a file `{name}.stages`");
    }
    skeletons
}

/// Returns the skeleton, followed by the alternative solutions that its bugs edit.
fn edited_programs(skeleton: &StagedSkeleton) -> Vec<Program> {
    let mut programs = vec![skeleton.program];
    for program in skeleton.bugs.iter().flat_map(|bug| skeleton.programs_with(&bug.name)) {
        if !programs.contains(&program) {
            programs.push(program);
        }
    }
    programs
}

/// Builds the edited skeleton in the scratch copy, unless it is up to date, and calls `test` with its grader.
fn with_grader<T>(skeleton: &StagedSkeleton, test: impl FnOnce(&Grader) -> T) -> T {
    with_grader_of(skeleton, skeleton.program, test)
}

/// Like [`with_grader`], for the skeleton or one of the alternative solutions that its bugs edit.
fn with_grader_of<T>(skeleton: &StagedSkeleton, program: Program, test: impl FnOnce(&Grader) -> T) -> T {
    let _turn = TURN.lock();
    let copy = ScratchCopy::open(root()).unwrap();
    let built = copy.build_changed(|files| skeleton.stand_in(program, files));
    test(&Grader { lab: built.unwrap_or_else(|error| panic!("{error}")), root: copy.root(), workers: 2 })
}

fn borrowed(words: &[String]) -> Vec<&str> {
    words.iter().map(String::as_str).collect()
}

/// Runs `steps` on the program in which the tasks and variants in `switches` are on.
fn run(
    grader: &Grader,
    switches: &[&str],
    seeds: SeedRange,
    steps: impl Iterator<Item = &'static HandoutStep>,
) -> Grade {
    let names = Vec::from_iter(steps.map(|step| step.test.name));
    let grade = || grader.grade(switches, &names, Some(seeds.first..seeds.end)).unwrap();
    if names.is_empty() { Grade::default() } else { grade() }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_stage_passes_just_the_steps_up_to_its_task() {
    for skeleton in chosen_skeletons() {
        with_grader(&skeleton, |grader| {
            let mut objections = stage_objections(&skeleton, grader);
            objections.extend(final_objections(&skeleton, grader));
            let command = grader.command_line(&["TASKS"]);
            assert!(objections.is_empty(), "{}\nto see a run: {command}", objections.join("\n"));
        });
    }
}

/// Returns a message for each step that a stage passes too early, fails, or passes only with a warning.
fn stage_objections(skeleton: &StagedSkeleton, grader: &Grader) -> Vec<String> {
    let tasks = skeleton.tasks();
    let tasks = borrowed(&tasks);

    let mut objections = Vec::new();
    for count in 0..=tasks.len() {
        let done = &tasks[..count];
        let stage = done.last().copied().unwrap_or("the skeleton");
        let failures = run(grader, done, ONE_SEED, skeleton.steps()).failures;
        for step in skeleton.steps() {
            match (done.contains(&&*StagedSkeleton::task_of(step)), failures.get(step.test.name)) {
                (true, Some(run)) => objections.push(format!("{stage} fails {run}")),
                (false, None) => objections.push(format!("{stage} passes {} already", step.test.name)),
                _ => {}
            }
        }
        // In every variant, the steps of the newest task must pass without warnings, although later tasks are not done.
        for variant in ["usual"].into_iter().chain(borrowed(&skeleton.variants)) {
            let own_steps = skeleton.steps().filter(|step| StagedSkeleton::task_of(step) == stage);
            let reports = run(grader, &[done, &[variant]].concat(), seeds(), own_steps).reports;
            objections.extend(reports.iter().map(|(report, run)| format!("{stage}, {variant}: {report} in {run}")));
        }
    }
    objections
}

/// Returns a message for each step or graded test that the finished program fails, in any of its variants.
fn final_objections(skeleton: &StagedSkeleton, grader: &Grader) -> Vec<String> {
    let tasks = skeleton.tasks();
    let tasks = borrowed(&tasks);

    let mut objections = Vec::new();
    for variant in skeleton.final_variants.iter().chain(&skeleton.variants) {
        let failures = run(grader, &[&tasks[..], &[variant]].concat(), seeds(), skeleton.steps()).failures;
        objections.extend(failures.values().map(|run| format!("the finished program with {variant} fails {run}")));
    }
    let graded = grader.grade(&tasks, &borrowed(&skeleton.graded), Some(0..1)).unwrap();
    objections.extend(graded.failures.values().map(|run| format!("the finished program fails {run}")));
    objections
}

/// After task 4 of 2A, most of the later steps panic.
#[test]
#[ignore = "builds a copy of the workspace"]
fn a_report_is_about_the_first_failing_step_even_if_later_steps_panic() {
    for skeleton in chosen_skeletons().iter().filter(|skeleton| skeleton.program.parts.contains(&"2a")) {
        let output = with_grader(skeleton, |grader| {
            let mut lab = std::process::Command::new(&grader.lab);
            lab.current_dir(&grader.root).env("RAFTLAB_HABITS", skeleton.tasks()[..4].join(","));
            lab.args(["run", "steps_2a", "--seeds", "1"]).output().unwrap()
        });
        let report = String::from_utf8(output.stdout).unwrap();
        assert!(
            report.contains("cargo lab explain step_heartbeats_2a") && !report.contains("error[panic]"),
            "{report}"
        );
    }
}

#[test]
fn the_stages_and_bugs_fit_their_skeletons() {
    for skeleton in skeletons() {
        for program in edited_programs(&skeleton) {
            let mut files = starter::collect(root(), [program.folder, "tests/src"]).unwrap();
            skeleton.stand_in(program, &mut files).unwrap_or_else(|error| panic!("{}: {error}", program.name));
        }
    }
}
