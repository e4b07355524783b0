//! Tests the order in which a round runs its checks, using a mock student whose code fails a given list of checks.

use super::*;
use crate::message::RunName;

/// The name, crate and prerequisites of each part.
const COURSE: [(&str, &str, &str); 6] = [
    ("1a", "single", ""),
    ("1b", "single", "1a"),
    ("2a", "raft", ""),
    ("2b", "raft", "2a"),
    ("2e", "raft", "2a 2b"),
    ("3a", "kvraft", "2a 2b"),
];

#[derive(Default)]
struct Student {
    /// The parts that are implemented. All others fail their first step.
    written: &'static str,
    /// The checks that fail even though their part is implemented, such as `tests 2a Graded`.
    failing: &'static str,
    /// The checks, such as `steps 2a`, whose runs continue after a skipped violation.
    with_skips: &'static str,
    /// The parts that `lab run` has graded with the current sources.
    swept: &'static str,
    /// The parts that another command has seen fail.
    refuted: &'static str,
    met: Vec<SkippedViolation>,
    /// The crate that each save so far has changed.
    saves: Vec<&'static str>,
    memory: Option<Memory>,
    /// The checks and the results of the last round.
    log: Vec<String>,
    notes: String,
    states: Vec<PartState>,
}

impl Student {
    /// Saves a change in one crate, runs a round, and returns its log.
    fn round(&mut self, saved: &'static str, chosen: Option<&str>) -> String {
        self.saves.push(saved);
        let stages = COURSE.map(|(name, own, needs)| {
            let uses = |saved: &&&str| **saved == own || **saved == "raft" && !needs.is_empty() && own != "single";
            let needs = needs.split_whitespace().map(str::to_owned).collect();
            let digest = self.saves.iter().filter(uses).count().to_string();
            let evidence = self.refuted.matches(name).collect();
            Stage { name: name.to_owned(), page: format!("{name}.md"), needs, is_bonus: name == "2e", digest, evidence }
        });
        let mut memory = self.memory.take().unwrap_or_default();
        follow(&stages, chosen, &mut memory, self);
        self.memory = Some(memory);
        std::mem::take(&mut self.log).join(", ")
    }

    fn check(&mut self, stage: &Stage, check: String) -> Result<(), Failed<String>> {
        self.log.push(check.clone());
        if self.with_skips.contains(&check[.."steps 2a".len()]) {
            self.met.push(entry(if check.starts_with("steps") { Scope::Steps } else { Scope::Tests }));
        }
        let passes = self.written.contains(&stage.name) && !self.failing.contains(&check);
        if passes { Ok(()) } else { Err(Failed { test: "test".to_owned(), seed: 17, run: stage.name.clone() }) }
    }
}

impl Examiner for Student {
    type Run = String;

    fn is_begun(&mut self, stage: &Stage) -> bool {
        self.written.contains(&stage.name)
    }

    fn has_grading(&mut self, stage: &Stage) -> bool {
        self.swept.contains(&stage.name)
    }

    fn run_steps(&mut self, stage: &Stage, depth: Depth) -> Result<(), Failed<String>> {
        self.check(stage, format!("steps {} {depth:?}", stage.name))
    }

    fn run_tests(
        &mut self,
        stage: &Stage,
        depth: Depth,
        first: Option<(String, u64)>,
    ) -> Result<Grade, Failed<String>> {
        self.log.extend(first.map(|(_, seed)| format!("seed {seed}")));
        let warnings = Vec::from_iter((stage.name == "1a").then(|| "late at a.rs:7".to_owned()));
        self.check(stage, format!("tests {} {depth:?}", stage.name))
            .map(|()| Grade { points: "9/10".to_owned(), warnings })
    }

    fn take_skipped_violations(&mut self) -> Vec<SkippedViolation> {
        std::mem::take(&mut self.met)
    }

    fn announce_grading(&mut self, _: Vec<(String, PartState)>) {}

    fn show(&mut self, parts: Vec<(String, PartState)>, notes: Vec<String>, failed: Option<String>) {
        self.log.push(failed.map_or("ALL DONE".to_owned(), |part| format!("RED {part}")));
        (self.states, self.notes) = (parts.into_iter().map(|(_, state)| state).collect(), notes.join(" "));
    }
}

fn entry(scope: Scope) -> SkippedViolation {
    SkippedViolation { code: "gap".to_owned(), scope, run: RunName { test: "red".to_owned(), seed: 3 } }
}

/// Returns a student who has finished these parts in an earlier round.
fn after(written: &'static str) -> Student {
    let mut student = Student { written, ..Student::default() };
    student.round("", None);
    student
}

#[test]
fn a_newcomer_begins_with_the_first_part_and_is_told_how_to_skip_it() {
    let mut student = Student::default();
    assert_eq!(student.round("", None), "steps 1a Graded, RED 1a");
    assert_eq!(student.notes, "To skip 1A, do the first task in 2a.md, or run `cargo lab watch 2a`.");
    student.written = "1a";
    assert_eq!(student.round("single", None), "steps 1a Graded, tests 1a Graded, steps 1b Graded, RED 1b");
    assert!(student.notes.ends_with("`cargo lab run 1a` to see them."), "{}", student.notes);
}

#[test]
fn a_student_who_has_begun_a_part_is_not_told_how_to_skip_it() {
    let mut student = Student { written: "1a", failing: "steps 1a Graded", ..Student::default() };
    assert_eq!(student.round("", None), "steps 1a Graded, RED 1a");
    assert_eq!(student.notes, "");
}

#[test]
fn a_finished_part_shows_its_points_and_warnings_until_its_sources_change() {
    let mut student = after("1a");
    assert!(student.notes.starts_with("1A is done: 9/10 points and a warning: late at a.rs:7"), "{}", student.notes);
    student.round("single", None);
    assert!(student.notes.starts_with("To skip 1B"), "{}", student.notes);
}

#[test]
fn parts_that_nothing_needs_are_skipped_by_choice_or_by_beginning_a_later_part() {
    use PartState::{Ahead, Bonus, Current, Skipped};
    let mut student = Student::default();
    assert_eq!(student.round("", Some("2a")), "steps 2a Graded, RED 2a");
    (student.written, student.failing) = ("2a", "steps 2a Graded");
    assert_eq!(student.round("raft", None), "steps 2a Graded, RED 2a");
    assert_eq!((&*student.states, &*student.notes), (&[Skipped, Skipped, Current, Ahead, Bonus, Ahead][..], ""));
    student.written = "1a 2a";
    assert!(student.round("single", Some("1a")).ends_with("RED 1b"));
}

#[test]
fn a_chosen_part_still_needs_its_earlier_parts_but_does_not_grade_them() {
    let mut student = Student::default();
    assert_eq!(student.round("", Some("2b")), "steps 2a Sample, RED 2a");
    assert_eq!(student.notes, "2B depends on 2A, which is failing.");
    student.written = "2a";
    assert_eq!(student.round("raft", Some("2b")), "steps 2a Sample, steps 2b Graded, RED 2b, tests 2a Sample");
}

#[test]
fn a_bonus_is_run_only_if_it_is_begun_or_chosen() {
    let mut student = after("2a 2b 3a");
    assert_eq!(student.round("", None), "ALL DONE");
    let open = "To work on 1A, run `cargo lab watch 1a`. To work on 2E, run `cargo lab watch 2e`.";
    assert_eq!(student.notes, format!("3A is done: 9/10 points. {open}"));
    assert!(student.round("", Some("2e")).ends_with("RED 2e"));
    (student.written, student.failing) = ("2a 2b 2e 3a", "tests 2e Graded");
    assert!(student.round("", None).ends_with("RED 2e"));
}

#[test]
fn late_in_the_course_the_result_comes_before_the_tests_of_earlier_parts() {
    let mut student = after("1a 1b 2a 2b");
    assert_eq!(student.round("kvraft", None), "steps 3a Graded, RED 3a");
    let expected = "steps 2a Sample, steps 2b Sample, steps 3a Graded, RED 3a, tests 2a Sample, tests 2b Sample";
    assert_eq!(student.round("raft", None), expected);
    assert_eq!(student.round("kvraft", None), "steps 3a Graded, RED 3a");
}

#[test]
fn a_regression_leads_back_to_its_part() {
    let mut student = after("2a 2b");
    student.failing = "steps 2a Sample";
    assert_eq!(student.round("raft", None), "steps 2a Sample, RED 2a");
    student.failing = "tests 2a Sample";
    assert!(student.round("raft", None).ends_with("RED 3a, tests 2a Sample, RED 2a"));
    assert_eq!(student.notes, "2A passed earlier, but this run fails.");
    student.failing = "";
    assert!(student.round("raft", None).starts_with("steps 2a Graded, seed 17, tests 2a Graded, steps 2b Sample"));
}

#[test]
fn finishing_a_part_checks_the_earlier_ones_briefly() {
    let mut student = after("2a");
    student.written = "2a 2b";
    assert!(student.round("raft", None).ends_with("tests 2b Graded, tests 2a Sample, steps 3a Graded, RED 3a"));
    let brief = "The last grading of 2A used other code or settings, so only a few seeds are checked. \
        For points, run `cargo lab run 2a`.";
    assert_eq!(student.notes, format!("2B is done: 9/10 points. {brief}"));
}

#[test]
fn after_the_last_part_a_save_gives_no_points_until_a_sweep_has_graded_it() {
    let mut student = after("2a 2b 3a");
    assert!(!student.round("raft", None).contains("Graded"));
    assert!(student.notes.contains("run `cargo lab run 2a 2b 3a`") && !student.notes.contains("9/10"));
    assert_eq!(student.round("", None), "ALL DONE");

    assert_eq!(student.states[2..4], [PartState::Rechecked; 2]);

    student.swept = "2a 3a";
    assert_eq!(student.round("", None), "tests 2a Graded, tests 3a Graded, ALL DONE");
    assert!(
        student.notes.starts_with("3A is done: 9/10 points. The last grading of 2B")
            && student.notes.contains("run 2b`")
    );
}

#[test]
fn new_evidence_against_a_finished_part_is_checked_once() {
    let mut student = after("2a 2b 3a");
    student.refuted = "2b";
    assert_eq!(student.round("", None), "steps 2b Sample, tests 2b Sample, ALL DONE");
    assert_eq!((&*student.round("", None), student.states[3]), ("ALL DONE", PartState::Done));
    (student.refuted, student.failing) = ("2a 2b", "tests 2a Sample");
    assert!(student.round("", None).ends_with("RED 2a"));
}

#[test]
fn a_skipped_violation_stays_listed_until_no_run_has_it() {
    let mut student = after("2a");
    let memory = student.memory.as_mut().unwrap();
    memory.skip_violation("2a", entry(Scope::Steps));
    memory.skip_violation("2b", entry(Scope::Tests));
    student.written = "2a 2b";
    student.with_skips = "steps 2a, tests 2b";
    assert!(student.round("raft", None).ends_with("RED 3a"));
    assert_eq!(student.states[2..4], [PartState::PassedOver; 2]);
    assert!(student.notes.starts_with("2B has skipped violations: at most 9/10 points."), "{}", student.notes);
    assert!(student.notes.ends_with("Still to fix in 2A, 2B: `gap`. See `cargo lab run red --seed 3`."));

    // The steps immediately run with all seeds. The tests are only sampled, which does not prove a fix.
    student.with_skips = "";
    assert!(student.round("raft", None).starts_with("steps 2a Graded, steps 2b Sample"));
    assert_eq!(student.states[2..4], [PartState::Rechecked, PartState::PassedOver]);
    assert_eq!(student.memory.as_ref().unwrap().skipped_violations("2b"), [entry(Scope::Tests)]);
    student.written = "2a 2b 3a";
    assert!(student.round("kvraft", None).ends_with("ALL DONE"));
    assert!(student.states[3] == PartState::Done && !student.notes.contains("to fix"), "{}", student.notes);
}
