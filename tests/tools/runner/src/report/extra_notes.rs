//! Builds the additional notes that `--verbose` adds to a report.

use grading::check::Finding;
use story::Story;

use super::diagnostic::{MOMENT_WIDTH, Note, Style};
use super::possible_causes::other_warnings;
use super::test_command::{Runs, test_command};
use super::{run_facts, scenario, shrink};
use crate::run::{ProcessState, Report, Run, once, own_test, strictness};
use crate::units::{seconds, timestamp};

/// How many of the last faults, repairs and preemptions are shown. A whole run may have thousands.
const FAULT_LINES_MAX: usize = 30;

/// The description of the scheduling strategies, relative to the workspace.
const SCHEDULER_PAGE: &str = "labsim/docs/scheduler.md#points-and-ranks";

/// Returns the name of the strategy that chooses the run's next thread, unless the operating system does.
pub(super) fn scheduler_of(run: &Run) -> Option<String> {
    (!run.stats.is_real).then(|| format!("{:?}", once::scheduler_of(run.job)))
}

/// Returns the notes that describe the run: its faults, its warnings, the result of shrinking, and where and when it
/// failed. `leading` is the warning that is printed above the report.
pub(super) fn about_run(report: &Report, finding: &Finding, story: &Story, leading: Option<&Finding>) -> Vec<Note> {
    let neighbour = story.neighbour.iter().map(|step| format!("{} {}", timestamp(step.at), step.text));
    let mut notes = vec![
        Note::of("evidence", run_facts::evidence(finding), 0),
        Note::of("note", run_facts::symptom(report), 0),
        Note::of("also seen", other_warnings(&report.run, leading), 2),
        Note::of("passes without", neighbour, 0),
    ];
    notes.extend(faults(report, story));
    notes.extend([
        Note::of("steps", scenario::steps(report), 2),
        Note::of("shrinking", shrink::summary(report), 2),
        Note::of("kind", [format!("{} (class: {})", finding.kind.name(), finding.class().name())], 0),
        Note::of("noticed", noticed(&report.run, finding), 0),
        Note::of("scheduler", scheduler_of(&report.run).map(|name| format!("{name}; see {SCHEDULER_PAGE}")), 0),
        Note::of("time", [times(&report.run)], 0),
        Note::of("process", death(&report.run), 0),
    ]);
    notes
}

/// Lists the decisions that a saved run keeps, or the last faults of any other run.
fn faults(report: &Report, story: &Story) -> Vec<Note> {
    let decisions = shrink::story(report, FAULT_LINES_MAX);
    let last_faults = story.faults.iter().map(|fault| fault.trim());
    if report.saved.is_none() {
        return vec![
            Note::of("faults", last_faults, MOMENT_WIDTH),
            Note::of("unusual", decisions, MOMENT_WIDTH),
            Note::of("plan", plan_and_last_action(&report.run.faults), 2),
        ];
    }
    let name = if shrink::lists_calls(report, &decisions) { "inputs" } else { "faults" };
    vec![
        Note::of(name, decisions.iter().map(|decision| decision.trim()), MOMENT_WIDTH),
        Note::of("partitions", last_faults, MOMENT_WIDTH),
    ]
}

/// Returns additional commands for examining the run or checking a fix.
pub(super) fn commands(report: &Report, style: Style) -> Vec<Note> {
    let job = report.run.job;
    let is_known_to_lab = !style.is_cargo_test || own_test::is_known_to_lab(job.case.test);
    let has_sweep = report.saved.is_some() || job.case.setup().only.is_some();
    let can_shrink = is_known_to_lab && report.original.as_ref().is_some_and(|original| !original.is_fully_shrunk);
    let whole = report.original.as_ref().map(|_| match style.is_cargo_test {
        true => test_command(job, Runs::WholeSeed, false),
        false => format!("cargo lab run {job} --no-shrink{}", strictness::flag(job.strictness)),
    });
    vec![
        Note::verbatim("after a fix", has_sweep.then(|| shrink::sweep_command(&report.run, style))),
        Note::verbatim(if report.scenario.is_some() { "scenario" } else { "all steps" }, scenario::command(report)),
        Note::verbatim(
            "shrink further",
            can_shrink.then(|| format!("cargo lab shrink {}", report.command_arguments())),
        ),
        Note::verbatim("whole run", whole),
        Note::verbatim("debug", run_facts::debug_command(report).filter(|_| is_known_to_lab)),
    ]
}

/// Describes when the run failed, and which thread and function were running.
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
