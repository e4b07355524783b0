//! Tests that each step of 2A to 2D catches the mistakes that its title and hints name.
//!
//! The files in this folder list the mistakes, in the format of [`StepMistake`]. A step must fail on every seed, both
//! for the Raft that has just reached the step's task and for the finished Raft. The test tries the first three seeds,
//! and `LAB_SEEDS=20` tries all that `lab watch` and `cargo test` use.

use std::collections::BTreeSet;

use course::habits::{Detection, Grader, StepMistake};
use tests::suites::HandoutStep;

use super::{seeds, steps, task_of, tasks, with_staged_raft};

/// The steps whose titles and hints name no mistake, each with the reason.
const WITHOUT_MISTAKE: &[(&str, &str)] = &[];

const FILES: [(&str, &str); 4] = [
    ("2a.edit", include_str!("2a.edit")),
    ("2b.edit", include_str!("2b.edit")),
    ("2c.edit", include_str!("2c.edit")),
    ("2d.edit", include_str!("2d.edit")),
];

/// Returns all mistakes, in the order in which their edits are applied.
pub(super) fn all() -> Vec<StepMistake> {
    let parse = |(name, text)| StepMistake::parse_all(text).unwrap_or_else(|error| panic!("{name}: {error}"));
    FILES.into_iter().flat_map(parse).collect()
}

fn step_of(mistake: &StepMistake) -> &'static HandoutStep {
    let step = steps().find(|step| step.test.name == mistake.step);
    step.unwrap_or_else(|| panic!("{}: {} is not a step of 2A to 2D", mistake.name, mistake.step))
}

#[test]
fn each_step_has_a_mistake_or_a_reason_to_have_none() {
    let mistakes = all();
    for name in steps().map(|step| step.test.name) {
        let can_fail = |mistake: &StepMistake| mistake.step == name && mistake.detection == Detection::Failure;
        let is_exempt = WITHOUT_MISTAKE.iter().any(|(step, _)| *step == name);
        assert_ne!(mistakes.iter().any(can_fail), is_exempt, "{name} needs either a mistake or a reason to have none");
    }
}

#[test]
fn each_mistake_quotes_its_step_and_has_edits() {
    let mut edited = BTreeSet::new();
    for mistake in all() {
        let StepMistake { name, quote, .. } = &mistake;
        let step = step_of(&mistake);
        let is_quoted = step.test.title.contains(quote) || step.hints.iter().any(|hint| hint.contains(quote));
        assert!(is_quoted, "{name}: neither the title nor a hint of {} says \"{quote}\"", mistake.step);

        assert!(mistake.edits.is_empty() || edited.insert(name.clone()), "two mistakes are named {name}");
        assert!(edited.contains(name) || mistake.detection == Detection::Nothing, "{name} has no edits");

        if let Detection::Warning { tests, .. } = &mistake.detection {
            assert!(tests.contains(&mistake.step), "{name}: {} itself must report the warning", mistake.step);
        }
    }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_step_catches_the_mistakes_that_it_names() {
    let tasks = tasks();
    with_staged_raft(|grader| {
        let mut objections = Vec::new();
        for mistake in all() {
            for stage in stages(&mistake) {
                let done = tasks.iter().filter(|task| **task <= stage);
                let switches = Vec::from_iter(done.chain([&mistake.name]).map(String::as_str));
                let Some(objection) = objection(grader, &switches, &mistake) else { continue };
                let command = grader.command_line(&switches);
                objections.push(format!("{} after task {stage}: {objection}\n  to see a run: {command}", mistake.name));
            }
        }
        assert!(objections.is_empty(), "{}", objections.join("\n"));
    });
}

/// Returns the last completed task of each Raft to which the mistake is added.
fn stages(mistake: &StepMistake) -> BTreeSet<String> {
    let step = step_of(mistake);
    let stages = match mistake.detection {
        // The graded tests that report a warning need all tasks of their part.
        Detection::Warning { .. } => [steps().filter(|other| other.test.part == step.test.part).last(), None],
        _ => [Some(step), steps().last()],
    };
    stages.into_iter().flatten().map(task_of).collect()
}

/// Runs the Raft with these `switches`. Returns a message if the mistake is not detected as its entry claims.
fn objection(grader: &Grader, switches: &[&str], mistake: &StepMistake) -> Option<String> {
    let step = &mistake.step;
    let seeds = seeds();
    match &mistake.detection {
        Detection::Failure => {
            let passing = grader.passing_seeds(switches, step, seeds.first..seeds.end).unwrap();
            (!passing.is_empty()).then(|| format!("{step} passes with the seeds {}", passing.join(", ")))
        }
        Detection::Warning { code, tests } => tests.iter().find_map(|test| {
            let reports = grader.grade(switches, &[test], None).unwrap().reports;
            reports.keys().all(|report| report.code != *code).then(|| format!("{test} does not report {code}"))
        }),
        _ => None,
    }
}
