//! Builds the additional notes that `--verbose` adds to a report, and the longer versions of the standard notes.

use grading::check::Finding;
use story::Story;

use super::diagnostic::{MOMENT_WIDTH, Note, Style};
use super::test_command::{Runs, test_command};
use super::{run_facts, shrink};
use crate::run::{ProcessState, Report, Run, strictness};
use crate::units::seconds;

/// How many of the last faults, repairs and preemptions are shown. A whole run may have thousands.
pub(super) const FAULT_LINES_MAX: usize = 30;

/// Returns the notes about the run: its other faults, what shrinking has done, and where and when it has failed.
pub(super) fn about_run(report: &Report, finding: &Finding, story: &Story) -> Vec<Note> {
    // The note `faults` has the decisions of a saved run, and the story's faults of any other run.
    let faults = match report.saved {
        Some(_) => vec![Note::of("partitions", story.faults.iter().map(|fault| fault.trim()), MOMENT_WIDTH)],
        None => vec![
            Note::of("unusual", shrink::story(report, FAULT_LINES_MAX), MOMENT_WIDTH),
            Note::of("plan", plan_and_last_action(&report.run.faults), 2),
        ],
    };
    let others = [
        Note::of("shrinking", shrink::summary(report), 2),
        Note::of("kind", [format!("{} (class: {})", finding.kind.name(), finding.class().name())], 0),
        Note::of("noticed", noticed(&report.run, finding), 0),
        Note::of("time", [times(&report.run)], 0),
        Note::of("process", death(&report.run), 0),
    ];
    faults.into_iter().chain(others).collect()
}

/// Returns the commands that shrink a shrunk run further, and that repeat its whole run. Under `cargo test`, even a
/// short report has the second command, which shows how to select a seed.
pub(super) fn commands(report: &Report, style: Style) -> Vec<Note> {
    let Some(original) = &report.original else { return Vec::new() };
    let job = report.run.job;
    let can_shrink = style.is_verbose && !original.is_fully_shrunk;
    let longer = can_shrink.then(|| format!("cargo lab shrink {}", report.command_arguments()));
    let whole = if style.is_cargo_test {
        Some(test_command(job, Runs::WholeSeed, false))
    } else {
        style.is_verbose.then(|| format!("cargo lab run {job} --no-shrink{}", strictness::flag(job.strictness)))
    };
    vec![Note::verbatim("shrink further", longer), Note::verbatim("whole run", whole)]
}

/// Says when the run has failed, and which thread was running in which function.
fn noticed(run: &Run, finding: &Finding) -> Option<String> {
    let by = run.caused_by()?;
    let mut text = format!("at {}", seconds(by.at));
    if !finding.is_omission && !run_facts::is_of_restart(finding) {
        text += &format!(", in thread `{}` of {}", by.thread, by.node.as_deref().unwrap_or("the test"));
        if let (Some(function), _) = run_facts::callers(run) {
            text += &format!(", in {function}");
        }
    }
    Some(text)
}

fn times(run: &Run) -> String {
    let clock = if run.stats.is_real { "real" } else { "virtual" };
    let elapsed = if run.process.has_died() { "unknown".to_owned() } else { seconds(run.stats.elapsed) };
    format!("{clock} time {elapsed}, wall time {}", seconds(run.stats.wall))
}

/// Describes the death of the run's process, if it died, including how many runs it had completed.
fn death(run: &Run) -> Option<String> {
    let ProcessState::Died { runs_before } = run.process else { return None };
    let mut text = "the process died, so the run's notes were lost".to_owned();
    if runs_before > 0 {
        text += &format!(
            "; this was run {} in that process, and an earlier run may have left state behind",
            runs_before + 1
        );
    }
    Some(text)
}

/// Shortens a run's list of injected faults to its first line, which is the test's plan, and its last line, which is
/// the latest fault.
fn plan_and_last_action(faults: &[String]) -> Vec<&str> {
    match faults {
        [first, .., last] => vec![first.trim(), last.trim()],
        _ => faults.iter().map(|fault| fault.trim()).collect(),
    }
}
