//! Writes Gradescope's `results.json`, as specified at
//! <https://gradescope-autograders.readthedocs.io/en/latest/specs/>.
//!
//! Only the tests that run with secret seeds are worth points. Gradescope hides their results, along with the total
//! score, until grades are published. Everything that students see immediately is derived from the public [`Outcome`]
//! alone.

use serde_json::{Value, json};

use crate::grade::{AssignedPart, Assignment, Grade, PartGrade, points};
use crate::status::Status;
use crate::student_report;

const FAULT: &str = "Autograder fault: your submission was not graded. This does not mean that your code is wrong. \
     Ask the instructor to run the autograder again.";
/// The maximum size of an output field. Most of its text may come from a student's program.
pub(super) const TEXT_BYTES_MAX: usize = 48 << 10;

/// The result of running either the public or the secret seeds.
pub(super) struct Outcome {
    pub(super) assignment: Assignment,
    /// `None` if the runs have not finished.
    pub(super) grade: Option<Grade>,
    pub(super) report: String,
}

/// Returns the `results.json` to use if the grader produces no result at all.
pub(super) fn of_fault() -> String {
    json!({ "score": 0, "output": FAULT, "output_format": "text", "stdout_visibility": "hidden" }).to_string()
}

pub(super) fn text(public: &Outcome, secret: &Outcome) -> String {
    let mut tests = public.tests("public seeds", "visible", false);
    tests.extend(secret.tests("graded", "after_published", true));
    let mut output =
        public.grade.as_ref().map_or_else(String::new, |grade| student_report::summary(&public.assignment, grade));
    output.extend(public.is_faulty().then(|| format!("{FAULT}\n")));
    output +=
        "\nYour grade is based on the same tests with different seeds. It will appear when grades are published.\n";
    if let Some(count) = public.assignment.seed_count.filter(|count| Some(*count) != secret.assignment.seed_count) {
        let all = Assignment { seed_count: secret.assignment.seed_count, ..public.assignment.clone() }.command();
        output +=
            &format!("To save time, each test ran with only {count} of the public seeds. To run them all: {all}\n");
    }
    let file = json!({
        "output": bounded(&output),
        "output_format": "text",
        "test_output_format": "text",
        "test_name_format": "text",
        "stdout_visibility": "hidden",
        "tests": tests,
    });
    file.to_string()
}

impl Outcome {
    pub(super) fn is_faulty(&self) -> bool {
        self.grade.as_ref().is_none_or(|grade| grade.status == Status::MachineFault)
    }

    /// Returns a Gradescope test entry for each part, plus one that contains the report.
    fn tests(&self, label: &str, visibility: &str, has_points: bool) -> Vec<Value> {
        let test = |name: String, (tenths, of): (u64, u64), has_passed: bool, output: &str| {
            let (label, fault) = if self.is_faulty() { ("autograder fault", FAULT) } else { (label, "") };
            let open = self.grade.as_ref().filter(|grade| grade.is_open() && !self.is_faulty());
            let open = open.map(|grade| if grade.status.is_open() { grade.status.words() } else { "provisional" });
            let open = open.map_or(String::new(), |reason| format!(": {reason}"));
            json!({
                "name": format!("{name} ({label}){open}"),
                "score": tenths as f64 / 10.0,
                "max_score": of,
                "status": if has_passed && !self.is_faulty() { "passed" } else { "failed" },
                "output": bounded(format!("{fault}\n{output}").trim()),
                "visibility": visibility,
            })
        };
        let (mut tests, mut has_all) = (Vec::new(), true);
        for (position, part) in self.assignment.parts.iter().enumerate() {
            let earned = self.grade.as_ref().map(|grade| (grade, &grade.parts[position]));
            let tenths = earned.map_or(0, |(_, earned)| earned.tenths);
            // Check the runs as well as the score, because a bonus part's tests are worth no points.
            let runs = earned.map_or(&[][..], |(_, earned)| &earned.tests);
            let has_passed = tenths == part.of * 10 && !runs.is_empty() && runs.iter().all(|test| test.failed == 0);
            let score = if has_points && part.is_in_total { (tenths, part.of) } else { (0, 0) };
            let output = earned.map(|(grade, earned)| self.details(grade, part, earned)).unwrap_or_default();
            tests.push(test(format!("Part {}, {}", part.name, part.title), score, has_passed, &output));
            has_all &= has_passed;
        }
        tests.extend((!self.report.is_empty()).then(|| test("Report".to_owned(), (0, 0), has_all, &self.report)));
        tests
    }

    /// Describes a part's score, and lists the command that reproduces each failing test.
    fn details(&self, grade: &Grade, part: &AssignedPart, earned: &PartGrade) -> String {
        let apart = if part.is_in_total { "" } else { ", not in the total" };
        let mut text = format!("{} of {} points{apart}\n", points(earned.tenths), part.of);
        if earned.tests.is_empty() {
            return text + &format!("The tests for this part were not run: {}\n", grade.notes.join("; "));
        }
        text.extend(earned.safety_sentence().map(|sentence| sentence + "\n"));
        for (test, failure) in earned.tests.iter().filter_map(|test| Some((test, test.failure.as_ref()?))) {
            let (name, failed, all) = (&test.name, test.failed, test.failed + test.passed);
            text +=
                &format!("{name} failed on {failed} of {all} seeds: {}\n  {}\n", failure.headline, failure.command());
        }
        let alone = Assignment { parts: vec![part.clone()], ..self.assignment.clone() };
        text + &format!("To repeat all runs for this part and see any warnings:\n  {}\n", alone.command())
    }
}

/// Truncates `text` to about `TEXT_BYTES_MAX` bytes, and replaces control characters other than newlines with spaces.
fn bounded(text: &str) -> String {
    let kept = text.char_indices().take_while(|(offset, _)| *offset < TEXT_BYTES_MAX).map(|(_, char)| char);
    let kept = String::from_iter(kept);
    let cut = if kept.len() < text.len() { "\n[output truncated]" } else { "" };
    kept.replace(|char: char| char.is_control() && char != '\n', " ") + cut
}
