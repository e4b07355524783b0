//! Formats the details in a run's report: the callers of the failing function, the events that led to the failure,
//! stack traces, and the commands that reproduce the run and open its HTML page.

use grading::check::{Class, Code, Finding, Kind};
use grading::watch::Strictness;
use labsim::ThreadStack;
use labsim::shared_sort;
use story::{Mark, Step, Story};

use super::diagnostic::Style;
use super::test_command::{Runs, test_command};
use crate::run::{Job, Report, Run, strictness};
use crate::units::{seconds, timestamp};

const STACK_THREADS_SHOWN: usize = 4;

/// If the finding depends on the student's `View`, says so and states the requirement that the view must meet.
pub(super) fn evidence(finding: &Finding) -> Option<String> {
    finding.demand_on_view().map(|requirement| format!("your `View`; also check that {requirement}"))
}

/// Lists the stack traces of a failed run. Threads with identical stacks share an entry, and shared entries come last.
pub(super) fn stacks(run: &Run) -> String {
    let mut alike: Vec<(&str, Vec<&str>)> = Vec::new();
    for ThreadStack { thread, stack } in run.failure().iter().flat_map(|failure| &failure.stacks) {
        match alike.iter_mut().find(|(known, _)| known == stack) {
            Some((_, threads)) => threads.push(thread),
            None => alike.push((stack, vec![thread])),
        }
    }
    shared_sort::by_key(&mut alike, |(_, threads)| threads.len());
    let mut text = String::new();
    for (stack, threads) in alike {
        let shown = threads[..threads.len().min(STACK_THREADS_SHOWN)].join(", ");
        let more = threads.len().saturating_sub(STACK_THREADS_SHOWN);
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        text += &format!("stack of {shown}{more}:\n{stack}");
    }
    text
}

/// Formats the steps that led to a failure, with their source lines. Returns nothing if the failure is the only step.
pub(super) fn steps(story: &Story) -> Vec<String> {
    if story.steps.len() < 2 {
        return Vec::new();
    }
    let line = |step: &Step| {
        let place = step.place.as_ref().map_or(String::new(), |place| format!(" ({place})"));
        format!("{} {}{place}", timestamp(step.at), step.text.replace('\n', " "))
    };
    story.steps.iter().map(line).collect()
}

/// Formats a note for a run that failed because a check of the disk found unsaved state. The note says which rule the
/// run would have broken later without that check, and when.
pub(super) fn symptom(report: &Report) -> Option<String> {
    let (symptom, at) = report.symptom?;
    let run = if report.original.is_some() { "the original" } else { "this" };
    Some(format!(
        "detected by checking the disk; otherwise, {run} run would have violated {symptom} at {}",
        seconds(at)
    ))
}

/// True if the finding's source location is a lock acquisition. Safety checks run when a lock is released, so they
/// blame the whole critical section.
fn is_critical_section(run: &Run, finding: &Finding) -> bool {
    let is_watched = matches!(finding.kind, Kind::Safety | Kind::PromisedBeforePersisted) && !finding.is_omission;
    is_watched && run.caused_by().is_some_and(|by| by.place == finding.place)
}

/// Returns the label for a finding's marked source line, if the line needs one.
pub(super) fn label(run: &Run, finding: &Finding) -> Option<&'static str> {
    if is_critical_section(run, finding) {
        return Some(Mark::SECTION);
    }
    if finding.code == Code::Registered && finding.thread.is_some() {
        return Some("the thread's last lock call, or its start");
    }
    is_of_restart(finding).then_some("the last sync before the crash")
}

/// True if the finding is about state that a server restored after a crash. Its location is the last sync, if any.
pub(super) fn is_of_restart(finding: &Finding) -> bool {
    use Code::*;
    matches!(finding.code, TermForgotten | VoteForgotten | EntryForgotten | RestartWithOtherLog)
        && finding.thread.is_none()
}

/// Returns the function in which the run failed and its callers in the student's code, if the stack is known.
pub(super) fn callers(run: &Run) -> (Option<&str>, Vec<&str>) {
    let Some(by) = run.caused_by().filter(|_| !run.finding().is_some_and(is_of_restart)) else {
        return (None, Vec::new());
    };
    let stack = by.backtrace.as_deref().unwrap_or_default();
    let mut frames = stack.lines().map(str::trim).filter(|frame| is_students(frame)).peekable();
    let is_here = |frame: &&str| {
        frame.split_once(" at ").zip(by.place.as_ref()).is_some_and(|((_, line), place)| place.starts_with(line))
    };
    (frames.next_if(is_here).and_then(|frame| frame.split(" at ").next()), frames.collect())
}

/// True if a stack frame is not in code that the course provides.
fn is_students(frame: &str) -> bool {
    frame.rsplit_once(" at ").is_none_or(|(_, place)| !course_config::layout::is_given(place))
}

/// Returns the path of the run's HTML page, or the command that writes that page.
pub(super) fn page(report: &Report) -> Option<String> {
    let is_recorded = report.story.is_some() && report.run.has_ended_cleanly();
    let command = || is_recorded.then(|| format!("cargo lab replay {} --open", report.command_arguments()));
    report.page.clone().or_else(command)
}

/// Returns the command that repeats the run. If `is_whole` is true, the command does not shrink a seed's run.
pub(super) fn command(report: &Report, is_whole: bool, style: Style) -> String {
    let is_whole = is_whole && report.saved.is_none();
    if style.is_cargo_test {
        // If the transcript lacks the printed lines, only `--nocapture` shows them all. Omit the flag for a saved run,
        // because it would prevent variations of the run from being tried after an edit.
        let has_transcript = report.transcript.as_ref().is_some_and(|transcript| transcript.includes_prints);
        let runs = if is_whole { Runs::WholeSeed } else { runs_of(report) };
        return test_command(report.run.job, runs, !has_transcript && report.saved.is_none());
    }
    // Nondeterminism shows only when two runs are compared.
    let twice = if report.run.kind() == Some(Kind::NotDeterministic) { " --check-determinism" } else { "" };
    let whole = if is_whole { " --no-shrink" } else { "" };
    format!("cargo lab run {}{twice}{whole}", report.command_arguments())
}

/// Returns the command that stops the run at `warning`, and prints the full report of that warning.
pub(super) fn warning_command(report: &Report, warning: &Finding, style: Style) -> String {
    let job = Job { strictness: Strictness::only(warning.definition()), ..report.run.job };
    if style.is_cargo_test {
        return test_command(job, runs_of(report), false);
    }
    format!("cargo lab run {}{}", report.arguments(), strictness::flag(job.strictness))
}

/// Returns what a `cargo test` command selects in order to repeat the run.
pub(crate) fn runs_of(report: &Report) -> Runs<'_> {
    report.saved.as_ref().map_or(Runs::Seed, |saved| Runs::Saved(&saved.path))
}

/// Returns the command that opens a failed run in a debugger, if that run was recorded.
pub(super) fn debug_command(report: &Report) -> Option<String> {
    report.story.as_ref().and(report.run.failure()).filter(|_| crate::debug::is_available())?;
    Some(format!("cargo lab debug {}", report.command_arguments()))
}

/// Says why the command in the report may not repeat the run, or why the failure may not be the program's fault.
pub(super) fn caveats(report: &Report) -> Vec<String> {
    let mut lines = Vec::from_iter(super::recurrence(report));
    lines.extend(labsim::missing_lines_note().filter(|_| report.run.caused_by().is_some()).map(str::to_owned));
    if report.is_too_long {
        let run = report.command_arguments();
        lines.push(format!("this run is too long for a story; `cargo lab replay {run}` tries to record it anyway"));
    }
    if report.run.stats.is_real {
        lines.push("a run on OS threads cannot be reproduced from its seed; try the simulator".to_owned());
    }
    let has_added_steps =
        report.run.job.case.file.is_some_and(|file| file.script.test.is_some() && !file.script.steps.is_empty());
    let is_expectation = |finding: &Finding| {
        // These checks rely on the test's own partitions and log indexes, which added steps can heal or shift.
        matches!(finding.code, Code::MinorityAnswers | Code::AppliedWithoutMajority | Code::LeaderWithoutQuorum)
            || finding.class() == Class::Failure && matches!(finding.kind, Kind::Liveness | Kind::Safety)
    };
    if has_added_steps && report.run.finding().is_some_and(is_expectation) {
        lines.push("the test does not expect the added statements, so even a correct Raft may fail".to_owned());
    }
    if let Some(ending) = &report.isolated_ending {
        lines.push(format!("the seed alone does not reproduce this failure: in a fresh process, {ending}"));
        lines.push(
            "state may leak between runs or vary by process; rerun all seeds with --check-determinism".to_owned(),
        );
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::Failure;

    fn failed(finding: Finding, edit: impl FnOnce(&mut Failure)) -> Run {
        let mut run = Run::sample("many_elections_2a", 1, Some(finding));
        edit(run.failure_mut().expect("it has failed"));
        run
    }

    #[test]
    fn threads_at_the_same_place_have_one_stack() {
        let thread = |name: &str, stack: &str| ThreadStack { thread: name.to_owned(), stack: format!("  {stack}\n") };
        let mut all: Vec<_> = (0..9).map(|number| thread(&format!("append {number}"), "call")).collect();
        all.push(thread("elections", "wait"));
        assert_eq!(
            stacks(&failed(Finding::new(Code::Panic), |failure| failure.stacks = all)),
            "stack of elections:\n  wait\nstack of append 0, append 1, append 2, append 3 and 5 more:\n  call\n"
        );
    }

    #[test]
    fn the_line_of_a_labs_own_watcher_is_only_the_last_lock() {
        let mut finding =
            grading::check::CodeDefinition::safety("own", "Linearizable", "It is wrong.").finding("it is wrong");
        let run = Run::sample("reelection_2a", 0, Some(finding.clone()));
        assert_eq!(label(&run, &finding), None);
        finding.thread = Some("Write".to_owned());
        assert_eq!(label(&run, &finding), Some("the thread's last lock call, or its start"));
    }
}
