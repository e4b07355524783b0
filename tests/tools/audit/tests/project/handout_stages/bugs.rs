//! Tests that each step of a staged skeleton catches the bugs that its title and hints mention.
//!
//! The bugs are listed in the [`StepBug`] format. With a bug enabled, the step must fail on every seed, both when the
//! program is implemented only up to that step's task and when it is complete. The same holds if a new Raft leader
//! appends a no-op. By default, these tests use the first three seeds. Set `LAB_SEEDS=20` to cover all the seeds that
//! `lab watch` and `cargo test` use.

use std::collections::BTreeSet;

use course::habits::{Detection, Grade, Grader, StagedSkeleton, StepBug};
use tests::suites::{HandoutStep, handout_steps};

use super::{borrowed, chosen_skeletons, seeds, skeletons, with_grader};

/// The steps whose titles and hints name no bug, each with the reason.
const WITHOUT_BUG: &[(&str, &str)] = &[];

/// The switch that makes a new leader append a no-op.
pub(super) const NO_OP: &str = "no-op";

/// The bugs that have no effect if a new leader appends a no-op, each with the reason.
const HARMLESS_WITH_NO_OP: &[(&str, &str)] = &[
    ("entry-has-old-term", "the entry before a command always has the leader's term"),
    ("heartbeats-unchecked", "every request carries entries until the follower has accepted the no-op"),
];

/// Returns the bugs that the steps mention. `promises.rs` tests the others.
pub(super) fn bugs_of_steps(skeleton: &StagedSkeleton) -> impl Iterator<Item = &StepBug> {
    skeleton.bugs.iter().filter(|bug| bug.quote.is_some())
}

pub(super) fn step_of(skeleton: &StagedSkeleton, bug: &StepBug) -> &'static HandoutStep {
    let step = skeleton.steps().find(|step| step.test.name == bug.test);
    step.unwrap_or_else(|| panic!("{}: {} is not a step of {}", bug.name, bug.test, skeleton.program.name))
}

#[test]
fn each_step_has_a_bug_or_a_reason_to_have_none() {
    for skeleton in skeletons() {
        for name in skeleton.steps().map(|step| step.test.name) {
            let can_fail = |bug: &StepBug| bug.test == name && bug.detection == Detection::Failure;
            let has_bug = bugs_of_steps(&skeleton).any(can_fail);
            let is_exempt = WITHOUT_BUG.iter().any(|(step, _)| *step == name);
            assert_ne!(has_bug, is_exempt, "{name} needs either a mistake or a reason to have none");
        }
    }
}

#[test]
fn each_bug_quotes_its_step_and_has_edits() {
    for skeleton in skeletons() {
        let mut edited = BTreeSet::new();
        for bug in &skeleton.bugs {
            let StepBug { name, quote, .. } = bug;
            if let Some(quote) = quote {
                let step = step_of(&skeleton, bug);
                let is_quoted = step.test.title.contains(quote) || step.hints.iter().any(|hint| hint.contains(quote));
                assert!(is_quoted, "{name}: neither the title nor a hint of {} says \"{quote}\"", bug.test);
            }

            assert!(bug.edits.is_empty() || edited.insert(name), "two mistakes are named {name}");
            assert!(edited.contains(name) || bug.detection == Detection::Nothing, "{name} has no edits");

            if let Detection::Warning { tests, .. } = &bug.detection {
                assert!(tests.contains(&bug.test), "{name}: {} itself must report the warning", bug.test);
            }
        }
    }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_step_catches_its_bugs_if_a_new_leader_appends_a_no_op() {
    let has_no_op = |skeleton: &&StagedSkeleton| skeleton.final_variants.iter().any(|variant| variant == NO_OP);
    for skeleton in chosen_skeletons().iter().filter(has_no_op) {
        let objections = with_grader(skeleton, |grader| no_op_objections(skeleton, grader));
        assert!(objections.is_empty(), "{}", objections.join("\n"));
    }
}

/// Returns a message for each bug that does not fail its step in the finished program with a no-op.
fn no_op_objections(skeleton: &StagedSkeleton, grader: &Grader) -> Vec<String> {
    let tasks = skeleton.tasks();
    let mut objections = Vec::new();
    for bug in bugs_of_steps(skeleton).filter(|bug| bug.detection == Detection::Failure) {
        let switches = [&borrowed(&tasks)[..], &[NO_OP, &bug.name]].concat();
        let is_harmless = HARMLESS_WITH_NO_OP.iter().any(|(name, _)| *name == bug.name);
        let objection = match objection(grader, &switches, bug) {
            None if is_harmless => "it is listed as harmless, but fails its step".to_owned(),
            Some(objection) if !is_harmless => objection,
            _ => continue,
        };
        objections.push(format!("{}: {objection}\n  to see a run: {}", bug.name, grader.command_line(&switches)));
    }
    objections
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_step_catches_the_bugs_that_it_names() {
    for skeleton in chosen_skeletons() {
        let objections = with_grader(&skeleton, |grader| objections(&skeleton, grader));
        assert!(objections.is_empty(), "{}", objections.join("\n"));
    }
}

/// Returns a message for each bug that is not detected at one of its stages.
fn objections(skeleton: &StagedSkeleton, grader: &Grader) -> Vec<String> {
    let tasks = skeleton.tasks();
    let mut objections = Vec::new();
    for bug in bugs_of_steps(skeleton) {
        let stages = stages(skeleton, bug);
        for (position, stage) in tasks.iter().enumerate().filter(|(_, task)| stages.contains(task)) {
            let mut switches = borrowed(&tasks[..=position]);
            switches.push(&bug.name);
            let Some(objection) = objection(grader, &switches, bug) else { continue };
            let command = grader.command_line(&switches);
            objections.push(format!("{} after task {stage}: {objection}\n  to see a run: {command}", bug.name));
        }
    }
    objections
}

/// Returns the stages at which `bug` is tested, each identified by its last completed task.
fn stages(skeleton: &StagedSkeleton, bug: &StepBug) -> Vec<String> {
    let step = step_of(skeleton, bug);
    let stages = match bug.detection {
        // Warnings are tested only at the end of the part, because graded tests need all of its tasks.
        Detection::Warning { .. } => [skeleton.steps().filter(|other| other.test.part == step.test.part).last(), None],
        _ => [Some(step), skeleton.steps().last()],
    };
    stages.into_iter().flatten().map(StagedSkeleton::task_of).collect()
}

/// Runs the program with these `switches`. Returns a message if the bug is not detected as its entry claims.
pub(super) fn objection(grader: &Grader, switches: &[&str], bug: &StepBug) -> Option<String> {
    let test = &bug.test;
    let seeds = seeds();
    match &bug.detection {
        Detection::Failure if is_step(test) => {
            let passing = grader.passing_seeds(switches, test, seeds.first..seeds.end).unwrap();
            (!passing.is_empty()).then(|| format!("{test} passes with the seeds {}", passing.join(", ")))
        }
        Detection::Failure => {
            (!shows(grader, switches, test, |grade| !grade.failures.is_empty())).then(|| format!("{test} passes"))
        }
        Detection::Warning { code, tests } => tests.iter().find_map(|test| {
            let warns = shows(grader, switches, test, |grade| grade.reports.keys().any(|report| report.code == *code));
            (!warns).then(|| format!("{test} does not report {code}"))
        }),
        _ => None,
    }
}

pub(super) fn is_step(test: &str) -> bool {
    handout_steps().any(|step| step.test.name == test)
}

/// Returns true if `is_detected` holds for `test` with the seeds of grading. The first few seeds usually suffice.
fn shows(grader: &Grader, switches: &[&str], test: &str, is_detected: impl Fn(&Grade) -> bool) -> bool {
    [Some(0..3), None].into_iter().any(|seeds| is_detected(&grader.grade(switches, &[test], seeds).unwrap()))
}
