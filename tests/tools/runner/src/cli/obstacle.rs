//! Collects what `lab watch` and `lab next` show for a failed run: the report, the relevant handout task and the hints.
//!
//! Each handout step has its own task and hints. For a graded test, they come from the "Task" and "Hints" sections of
//! the part's handout.

use std::path::Path;

use course_config::Course;
use course_config::progress::STUB_MARKER;
use grading::check::Kind;
use grading::suites::{Passage, Registry};
use guide::message::Obstacle;

use crate::report;
use crate::run::Report;

/// True if the run failed because it reached an unimplemented stub in the skeleton code.
pub(super) fn reached_stub(report: &Report) -> bool {
    report.run.finding().is_some_and(|finding| finding.message().contains(STUB_MARKER))
}

pub(super) fn obstacle(report: &Report, registry: &Registry, course: &Course, root: &Path) -> Obstacle {
    let test = report.run.job.case.test;
    let steps = Vec::from_iter(registry.steps().filter(|step| step.test.part.name == test.part.name));
    let (part, page) = (test.part.name.to_uppercase(), course.part(test.part.name).map_or("", |part| &part.page));
    let obstacle = Obstacle {
        test: test.name.to_owned(),
        steps: steps.len(),
        report: report::guided_report(report),
        is_unwritten: reached_stub(report),
        page: report.page.clone(),
        exit_code: report.run.kind().unwrap_or(Kind::Harness).exit_code(),
        ..Obstacle::default()
    };
    if let Some((passed, step)) = steps.iter().enumerate().find(|(_, step)| step.test.name == test.name) {
        let (line, task) = step.passage().map_or((1, String::new()), |passage| (passage.line, passage.text));
        return Obstacle {
            situation: step.situation.to_owned(),
            headline: format!("{part}, step {} of {}: {}", passed + 1, steps.len(), test.title),
            steps_passed: passed,
            place: format!("Task {} in {page}:{line}", step.task),
            task,
            hints: step.hints.iter().map(|hint| (*hint).to_owned()).collect(),
            ..obstacle
        };
    }
    let handout = std::fs::read_to_string(root.join(page)).unwrap_or_default();
    // If the part has steps, they have already covered every task except those that name a graded test.
    let (place, task) = match section(&handout, "Task").filter(|_| steps.is_empty()) {
        Some((line, task)) => (format!("The tasks in {page}:{line}"), task),
        None => match Passage::naming(&handout, test.name) {
            Some((number, Passage { line, text, .. })) => (format!("Task {number} in {page}:{line}"), text),
            None => (format!("The handout is {page}."), String::new()),
        },
    };
    let hints = section(&handout, "Hints").map_or(Vec::new(), |(_, hints)| items(&hints));
    let headline = format!("{part}, test {}: {}", test.name, test.title);
    Obstacle { headline, steps_passed: steps.len(), place, task, hints, ..obstacle }
}

/// Returns the line number of the heading `## title` in a handout, and the text of that section.
fn section(handout: &str, title: &str) -> Option<(usize, String)> {
    let mut lines = (1..).zip(handout.lines());
    let (line, _) = lines.find(|(_, line)| line.strip_prefix("## ").is_some_and(|own| own.starts_with(title)))?;
    let text = Vec::from_iter(lines.map(|(_, line)| line).take_while(|line| !line.starts_with("## ")));
    Some((line, text.join("\n").trim().to_owned()))
}

/// Returns the items of a section's bulleted list, joining each item's indented continuation lines.
fn items(section: &str) -> Vec<String> {
    section.replace("\n  ", " ").lines().filter_map(|line| line.strip_prefix("- ")).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hints_are_the_items_of_their_section() {
        let handout =
            "- No.\r\n## Hints\r\n\r\n- One,\r\n  and more.\r\n- Two.\r\n\r\n**Not asked**\r\n## End\r\n- No.";
        let (line, hints) = section(handout, "Hints").expect("it is there");
        assert_eq!((line, items(&hints)), (2, vec!["One, and more.".to_owned(), "Two.".to_owned()]));
        assert_eq!(section(handout, "Task"), None);
    }

    #[test]
    fn every_handout_has_tasks_and_hints() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        for part in Course::read(&root).expect("the course is valid").parts {
            let handout = std::fs::read_to_string(root.join(&part.page)).expect("the page is there");
            let hints = section(&handout, "Hints").map_or(0, |(_, hints)| items(&hints).len());
            assert!(section(&handout, "Task").is_some() && hints > 0, "{}", part.page);
        }
    }

    /// The provided handouts whose tasks `lab watch` shows one at a time.
    const HANDOUTS_WITH_STEPS: [&str; 16] = [
        "kvraft/single/docs/1a.md",
        "kvraft/single/docs/1b.md",
        "raft/docs/2a.md",
        "raft/docs/2b.md",
        "raft/docs/2c.md",
        "raft/docs/2d.md",
        "kvraft/docs/3a.md",
        "kvraft/docs/3b.md",
        "kvraft/shards/docs/4a.md",
        "kvraft/shards/docs/4b.md",
        "kvraft/shards/docs/4c.md",
        "labs/mapreduce/docs/mr.md",
        "labs/paxos/docs/px.md",
        "labs/rsm/docs/rsm.md",
        "labs/rsm/docs/vkv.md",
        "labs/tickets/docs/tk.md",
    ];

    /// Returns the numbered tasks of a handout, each joined into one line.
    fn tasks_of(page: &str) -> Vec<String> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        let handout = std::fs::read_to_string(root.join(page)).expect("the page is there");
        let (_, text) = section(&handout, "Task").expect("the page has tasks");
        let text = text.replace("\n   ", " ");
        let tasks = text.lines().filter(|line| line.starts_with(|first: char| first.is_ascii_digit()));
        tasks.map(str::to_owned).collect()
    }

    #[test]
    fn a_task_fits_the_screen_and_needs_no_table() {
        /// The number of rows available for a task in an 80 by 24 terminal, between the header and the footer.
        const TASK_LINES_MAX: usize = 14;

        for page in HANDOUTS_WITH_STEPS {
            let tasks = tasks_of(page);
            assert!(!tasks.is_empty(), "{page} has no numbered tasks");
            for task in tasks {
                let shown = guide::plain_text(&task, 80);
                assert!(shown.lines().count() <= TASK_LINES_MAX, "{page}: the task is too long:\n{shown}");
                assert!(!task.contains("the table"), "{page}: `lab watch` does not show the table:\n{shown}");
            }
        }
    }

    #[test]
    fn every_task_that_must_restart_the_election_timer_says_so() {
        for (page, number, event) in [
            ("raft/docs/2a.md", 2, "becoming a candidate"),
            ("raft/docs/2a.md", 3, "granting a vote"),
            ("raft/docs/2a.md", 5, "a heartbeat"),
            ("raft/docs/2b.md", 4, "a mismatched `prev`"),
            ("raft/docs/2d.md", 4, "an InstallSnapshot"),
        ] {
            let task = tasks_of(page)[number - 1].to_lowercase();
            assert!(task.contains("restart the election timer"), "{page}, task {number}: {event} restarts the timer");
        }
    }
}
