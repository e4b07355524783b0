//! Formats the grades as JUnit XML, with one test suite per submission and one test case per lab test.
//!
//! Any status other than `Graded` is reported as an extra test case with an error. A part that was not run is reported
//! as a skipped test case.

use super::text::markup;
use super::total;
use crate::grade::{Assignment, Grade, points};
use crate::status::Status;

#[derive(Default)]
struct Counts {
    tests: usize,
    failures: usize,
    errors: usize,
}

pub(super) fn text(assignment: &Assignment, grades: &[Grade]) -> String {
    let mut all = Counts::default();
    let suites = String::from_iter(grades.iter().map(|grade| suite(assignment, grade, &mut all)));
    let Counts { tests, failures, errors } = all;
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuites name=\"raftlab\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\">\n{suites}</testsuites>\n"
    )
}

/// Returns the test suite for a submission, and adds its counts to `all`.
fn suite(assignment: &Assignment, grade: &Grade, all: &mut Counts) -> String {
    let key = markup(&grade.submission.key);
    let case = |class: &str, name: &str, outcome: &str| {
        format!("    <testcase classname=\"{key}.{}\" name=\"{}\">{outcome}</testcase>\n", markup(class), markup(name))
    };
    let mut cases = Vec::new();
    let (mut failures, mut skipped) = (0, 0);
    let errors = usize::from(grade.status != Status::Graded);
    if errors > 0 {
        let status = grade.status.words();
        let message = markup(grade.notes.first().map_or(status, String::as_str));
        let notes = markup(&grade.notes.join(" "));
        cases.push(case(
            "hand-in",
            "hand-in",
            &format!("<error type=\"{status}\" message=\"{message}\">{notes}</error>"),
        ));
    }
    for part in &grade.parts {
        if part.tests.is_empty() {
            skipped += 1;
            cases.push(case(&part.name, &part.name, "<skipped message=\"The part was not run.\"/>"));
        }
        for test in &part.tests {
            let outcome = if test.failed > 0 {
                failures += 1;
                let runs = format!("{} of {} runs failed.", test.failed, test.failed + test.passed);
                let message = markup(test.failure.as_ref().map_or(&runs, |failure| &failure.headline));
                let again = test.failure.as_ref().map(|failure| format!("\nagain: {}", markup(&failure.command())));
                format!("<failure message=\"{message}\">{runs}{}</failure>", again.unwrap_or_default())
            } else if test.passed == 0 {
                skipped += 1;
                "<skipped message=\"No run produced a result.\"/>".to_owned()
            } else {
                String::new()
            };
            cases.push(case(&part.name, &test.name, &outcome));
        }
    }

    let tests = cases.len();
    *all = Counts { tests: all.tests + tests, failures: all.failures + failures, errors: all.errors + errors };
    let properties = [
        ("name", markup(&grade.submission.name)),
        ("points", total(assignment, grade).map_or(String::new(), points)),
        ("of", assignment.of().to_string()),
    ];
    let properties = properties.map(|(name, value)| format!("<property name=\"{name}\" value=\"{value}\"/>")).concat();
    format!(
        "  <testsuite name=\"{key}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\">\n    \
         <properties>{properties}</properties>\n{}  </testsuite>\n",
        cases.concat()
    )
}
