//! Formats a handout step's task, test setup and hints for reports and for `lab explain`.

use grading::suites::HandoutStep;

use super::diagnostic::{COLUMNS, Note, wrapped};

/// Formats the step's task and its place, such as `task 3 of raft/docs/2a.md:19`.
fn task(step: &HandoutStep) -> String {
    let line = step.passage().map_or(String::new(), |passage| format!(":{}", passage.line));
    format!("task {} of {}{line}", step.task, step.page())
}

/// Returns the notes that the report of a step's run has besides those of any run.
pub(super) fn notes(step: &HandoutStep) -> [Note; 2] {
    let about = format!("{} ({}). {}", step.test.title, task(step), step.situation);
    [
        Note::of("step", [about.trim_end()], 0),
        Note::verbatim("hints", [format!("cargo lab explain {}", step.test.name)]),
    ]
}

/// Formats all that is known of a step, for `cargo lab explain`.
pub(crate) fn explanation(step: &HandoutStep) -> String {
    let heading = format!("{}: {} ({})", step.test.name, step.test.title, task(step));
    let hints = (1..).zip(step.hints).map(|(number, hint)| format!("Hint {number}: {hint}"));
    let paragraphs = [heading, step.situation.to_owned()].into_iter().chain(hints).filter(|text| !text.is_empty());
    Vec::from_iter(paragraphs.map(|text| wrapped(&text, COLUMNS, 0).join("\n") + "\n")).join("\n")
}
