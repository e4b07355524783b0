//! Formats a handout step's task and situation for reports.

use grading::suites::HandoutStep;
use labsim::decision::{Kind, Taken};

use super::diagnostic::Note;
use crate::run::Report;

/// Formats the step's task number and its location in the handout, such as `task 3 of raft/docs/2a.md:19`.
pub(super) fn task(step: &HandoutStep) -> String {
    let line = step.passage().map_or(String::new(), |passage| format!(":{}", passage.line));
    format!("task {} of {}{line}", step.task, step.page())
}

/// Returns the note that names the step's task, and says what the step does.
pub(super) fn description(step: &HandoutStep, report: &Report) -> Note {
    let mut about = format!("{} ({}). {}", step.test.title, task(step), step.situation);
    if lacks_faults(report) {
        about += " Shrinking removed some of the step's faults from this run.";
    }
    Note::of("step", [about.trim_end()], 0)
}

pub(super) fn hints(step: &HandoutStep) -> Note {
    Note::verbatim("hints", [format!("cargo lab explain {}", step.test.name)])
}

/// Returns true if the reported run omits a crash or a partition that the test asks for.
fn lacks_faults(Report { run, original, .. }: &Report) -> bool {
    let faults = |decisions: &Taken| decisions.count(|kind| kind == Kind::Fault);
    run.stats.is_off_script
        || original.as_ref().is_some_and(|original| faults(&run.decisions) < faults(&original.decisions))
}
