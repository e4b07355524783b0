//! Tests that the steps and the graded tests check what the handouts say.
//!
//! The inventory of [`Promise`]s must cover each sentence of a handout's goal, tasks and limits, and each other sentence
//! that mentions a test, a step or a warning. Its bugs must be detected in every program in which they are planted, with
//! and without a no-op.

use std::collections::BTreeSet;

use course::catalog;
use course::habits::{self, Detection, Grader, Program, Promise, StagedSkeleton, StepBug};

use super::bugs::{NO_OP, is_step, objection};
use super::{borrowed, chosen_skeletons, edited_programs, root, skeletons, with_grader_of};
use crate::project_file;

/// The sections in which every sentence needs a line in the inventory.
const BINDING_SECTIONS: [&str; 3] = ["Task", "Limits", "Guarantees and requirements"];
/// The paragraphs outside those sections to which the same applies.
const BINDING_PARAGRAPHS: [&str; 3] = ["**Goal.**", "**Shutdown.**", "**Not allowed:**"];
/// The words that may announce a check elsewhere.
const CHECK_WORDS: [&str; 8] = ["test", "tests", "step", "steps", "warn", "warns", "warning", "violation"];
/// The sections that only explain commands, scores or names.
const OTHER_SECTIONS: [&str; 3] = ["Running the tests", "Points", "MIT lab numbers"];

/// The bugs that only a view shows, which the `actor` solution does not publish.
const ONLY_IN_VIEW: [&str; 7] = [
    "leader-elected-again",
    "vote-kept-after-reply",
    "match-index-lowered",
    "leader-commit-lowered",
    "candidate-ignores-snapshot",
    "snapshot-reply-lowers-match",
    "unstored-snapshot-counted",
];

/// A sentence of a handout, on one line.
struct Sentence {
    text: String,
    needs_promise: bool,
}

fn sentences(page: &str) -> Vec<Sentence> {
    let mut sentences = Vec::new();
    for section in project_file(page).split("\n## ") {
        let (heading, body) = section.split_once('\n').unwrap_or((section, ""));
        // A line that lists a task's steps is checked by `handout_steps.rs`.
        let lines = body.lines().map(str::trim).filter(|line| !line.starts_with("Step"));
        let body = Vec::from_iter(lines).join("\n").replace("\n- ", "\n\n").replace("\n|", "\n\n");
        for paragraph in body.split("\n\n").map(|paragraph| paragraph.trim().replace('\n', " ")) {
            let is_binding =
                BINDING_SECTIONS.contains(&heading) || BINDING_PARAGRAPHS.iter().any(|it| paragraph.starts_with(it));
            for text in paragraph.split_inclusive(". ").map(str::trim) {
                let announces_check = text.split(|c: char| !c.is_alphabetic()).any(|word| CHECK_WORDS.contains(&word));
                let is_prose = text.contains(char::is_alphabetic) && !text.starts_with("To run the [steps]");
                let needs_promise = is_prose && (is_binding || announces_check) && !OTHER_SECTIONS.contains(&heading);
                sentences.push(Sentence { text: text.to_owned(), needs_promise });
            }
        }
    }
    sentences
}

fn all_promises() -> Vec<Promise> {
    skeletons().into_iter().flat_map(|skeleton| skeleton.promises).collect()
}

#[test]
fn the_inventory_quotes_each_requirement_and_each_announced_check() {
    let promises = all_promises();
    let pages = BTreeSet::from_iter(promises.iter().map(|promise| &*promise.page));
    for part in ["2a", "2b", "2c", "2d", "2e", "3a", "3b"] {
        assert!(pages.contains(&*grading::suites::course().part(part).unwrap().page), "{part} has no inventory");
    }

    let mut objections = Vec::new();
    for page in pages {
        let sentences = sentences(page);
        let quotes = Vec::from_iter(promises.iter().filter(|promise| promise.page == page).map(|it| &it.quote));
        for quote in &quotes {
            let count = sentences.iter().filter(|sentence| sentence.text.contains(*quote)).count();
            if count != 1 {
                objections.push(format!("{page} has {count} sentences with \"{quote}\""));
            }
        }
        for Sentence { text, .. } in sentences.iter().filter(|sentence| sentence.needs_promise) {
            if !quotes.iter().any(|quote| text.contains(*quote)) {
                objections.push(format!("{page} has a sentence that is not in the inventory: {text}"));
            }
        }
    }
    assert!(objections.is_empty(), "{}\nupdate the lab's handouts.txt", objections.join("\n"));
}

#[test]
fn the_inventory_names_bugs_that_the_promised_kind_of_test_detects() {
    // `cargo lab habits` and `cargo lab bugs` check these with the graded tests.
    let mut graded = BTreeSet::from_iter(catalog::load(root()).unwrap().into_iter().map(|bug| bug.name));
    let habits = habits::load(root()).unwrap().into_iter();
    graded.extend(habits.filter(|habit| habit.findings.iter().any(|it| it.is_required)).map(|habit| habit.name));

    for skeleton in skeletons() {
        for Promise { page, quote, bugs, .. } in &skeleton.promises {
            let promises_grading = quote.contains("graded");
            for name in bugs.iter().filter(|name| !graded.contains(*name)) {
                let entries = skeleton.bugs.iter().filter(|bug| bug.name == *name);
                let tests = Vec::from_iter(entries.flat_map(detecting_tests));
                assert!(!tests.is_empty(), "{page}: no test detects a bug called {name}");
                assert!(!promises_grading || !tests.iter().all(|test| is_step(test)), "no graded test detects {name}");
            }
        }
        for StepBug { name, test, .. } in bugs_of_handouts(&skeleton) {
            assert!(tests::suites::find(test).is_some(), "{name}: there is no test {test}");
            assert!(skeleton.promises.iter().any(|it| it.bugs.contains(name)), "{name} is not in the inventory");
        }
    }
}

fn detecting_tests(bug: &StepBug) -> &[String] {
    match &bug.detection {
        Detection::Failure => std::slice::from_ref(&bug.test),
        Detection::Warning { tests, .. } => tests,
        _ => &[],
    }
}

fn bugs_of_handouts(skeleton: &StagedSkeleton) -> impl Iterator<Item = &StepBug> {
    skeleton.bugs.iter().filter(|bug| bug.quote.is_none())
}

#[test]
fn each_bug_of_the_raft_handouts_is_planted_in_both_designs() {
    let raft = skeletons().into_iter().find(|skeleton| skeleton.program.name == "raft").unwrap();
    // Only the reference solution implements 2E.
    let of_2e = Vec::from_iter(raft.promises.iter().filter(|it| it.page.ends_with("2e.md")).flat_map(|it| &it.bugs));
    for StepBug { name, .. } in bugs_of_handouts(&raft).filter(|bug| !of_2e.contains(&&bug.name)) {
        let programs = Vec::from_iter(raft.programs_with(name).iter().map(|program| program.name));
        assert!(programs.contains(&"handout"), "{name} is not planted in `handout`");
        assert_ne!(programs.contains(&"actor"), ONLY_IN_VIEW.contains(&&**name), "{name} and `actor`");
    }
}

#[test]
#[ignore = "builds a copy of the workspace"]
fn each_bug_of_a_handout_is_detected_in_every_design() {
    let mut objections = Vec::new();
    for skeleton in chosen_skeletons() {
        for program in edited_programs(&skeleton) {
            let is_planted = |bug: &&StepBug| skeleton.programs_with(&bug.name).contains(&program);
            let bugs = Vec::from_iter(bugs_of_handouts(&skeleton).filter(is_planted));
            if !bugs.is_empty() {
                let check = |grader: &Grader| program_objections(&skeleton, program, grader, &bugs);
                objections.extend(with_grader_of(&skeleton, program, check));
            }
        }
    }
    assert!(objections.is_empty(), "{}", objections.join("\n"));
}

/// Returns a message for each of the `bugs` that is not detected in `program`, and for each finding that their tests
/// report without a bug.
fn program_objections(skeleton: &StagedSkeleton, program: Program, grader: &Grader, bugs: &[&StepBug]) -> Vec<String> {
    let tasks = skeleton.tasks();
    let tests = BTreeSet::from_iter(bugs.iter().flat_map(|bug| detecting_tests(bug)).map(String::as_str));
    let has_no_op = skeleton.final_variants.iter().any(|variant| variant == NO_OP);

    let mut objections = Vec::new();
    for variant in ["usual"].into_iter().chain(has_no_op.then_some(NO_OP)) {
        let design = format!("{}, {variant}", program.name);
        let switches = [&borrowed(&tasks)[..], &[variant]].concat();
        let reports = grader.grade(&switches, &Vec::from_iter(tests.clone()), Some(0..3)).unwrap().reports;
        objections.extend(reports.iter().map(|(report, run)| format!("{design}, without a bug: {report} in {run}")));
        for bug in bugs {
            let objection = objection(grader, &[&switches[..], &[&bug.name]].concat(), bug);
            objections.extend(objection.map(|objection| format!("{design}, with {}: {objection}", bug.name)));
        }
    }
    objections
}
