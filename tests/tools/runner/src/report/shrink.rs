//! Formats the parts of a report that describe a shrunk run or a saved `.run` file. These runs keep only some of the
//! random decisions, such as faults, that their seed would normally produce.

use std::time::Duration;

use grading::watch::Strictness;
use labsim::decision::{Decision, Kind};
use labsim::shared_sort;

use super::diagnostic::Style;
use super::service_failures;
use super::test_command::{Runs, test_command};
use crate::run::{Job, Original, Report, Run, TestCase, strictness};
use crate::units::{seconds, timestamp};

/// True if shrinking made the run smaller: the decision counts changed, and neither faults nor preemptions increased.
pub(super) fn has_shrunk(report: &Report) -> bool {
    let Some(Original { decisions: before, .. }) = &report.original else { return false };
    let after = &report.run.decisions;
    let has_not_risen = |is_counted: fn(Kind) -> bool| after.count(is_counted) <= before.count(is_counted);
    after.counts != before.counts && has_not_risen(Kind::is_fault) && has_not_risen(Kind::is_preemption)
}

/// Says how large a shrunk or saved run is, and how large it was before shrinking.
pub(super) fn summary(report: &Report) -> Option<String> {
    if report.saved.is_none() || report.run.process.has_died() {
        return None;
    }
    Some(match &report.original {
        Some(original) if report.run.decisions.counts == original.decisions.counts => {
            format!("no smaller run was found; this one has {}", report.run.decisions)
        }
        Some(original) => format!(
            "{} {}; the original run has {} and fails in the same way at {}",
            if has_shrunk(report) { "shrunk to" } else { "shrinking ended with" },
            report.run.decisions,
            original.decisions,
            seconds(original.elapsed)
        ),
        None => format!("replayed from {}, with {}", report.arguments(), report.run.decisions),
    })
}

/// Lists the run's last faults, repairs, preemptions and operations, in at most `room` lines.
pub(super) fn story(report: &Report, room: usize) -> Vec<String> {
    let is_shown = |decision: &&Decision| !matches!(decision.name.kind(), Kind::Scenario | Kind::Size | Kind::Pause);
    let mut decisions = Vec::from_iter(report.run.decisions.story.iter().filter(is_shown));
    if report.run.finding().is_some_and(story::is_above_raft) {
        let is_crowded = decisions.len() > room;
        decisions.retain(|decision| service_failures::is_worth_a_line(decision, is_crowded));
    }
    let decisions = decisions.into_iter().map(|decision| (decision.at, &decision.text));
    let mut shown = Vec::from_iter(decisions.chain(report.repairs.iter().map(|(at, text)| (*at, text))));
    shared_sort::by_key(&mut shown, |(at, _)| *at);
    if let Some(answered) = wrong_answer_at(report) {
        shown.retain(|(at, _)| *at <= answered);
    }
    let line = |same: &[(Duration, &String)]| {
        let times = if same.len() > 1 { format!(", {} times", same.len()) } else { String::new() };
        let [first, last] = [same[0].0, same[same.len() - 1].0].map(timestamp);
        let until = if first == last { String::new() } else { format!(" until {}", last.trim_start()) };
        format!("{first} {}{times}{until}", same[0].1)
    };
    let mut lines: Vec<String> = shown.chunk_by(|one, next| one.1 == next.1).map(line).collect();
    let room = room.max(2);
    if lines.len() > room {
        lines.splice(..=lines.len() - room, [".. see the saved run for earlier ones".to_owned()]);
    }
    lines
}

/// Returns true if one of the `lines` from [`story()`] is a client's call, which is not a fault.
pub(super) fn lists_calls(report: &Report, lines: &[String]) -> bool {
    let mut calls = report.run.decisions.story.iter().filter(|decision| decision.name.kind() == Kind::Operation);
    calls.any(|call| lines.iter().any(|line| line.contains(&call.text)))
}

/// For a linearizability failure, returns the time of the story's last event before the check. The history is checked
/// much later, and faults after that event cannot have caused the wrong answer.
fn wrong_answer_at(report: &Report) -> Option<Duration> {
    let finding = report.run.finding().filter(|finding| finding.kind == grading::check::Kind::NotLinearizable)?;
    let times = || report.story.iter().flat_map(|story| &story.steps).map(|step| step.at);
    times().filter(|at| *at < finding.at).max()
}

/// Returns the command that checks a fix, by running the test of `run` with 200 seeds. If `run` played
/// just one of the adversary's scenarios, the command selects only that one.
pub(super) fn sweep_command(run: &Run, style: Style) -> String {
    let Job { case, strictness, .. } = run.job;
    let played: Vec<_> = run.decisions.names.iter().filter(|name| name.kind() == Kind::Scenario).collect();
    let only = played.first().filter(|_| played.len() == 1 && case.is_whole());
    let case = only.and_then(|name| TestCase::new(case.test, Some(name.1)).ok()).unwrap_or(case);
    if style.is_cargo_test {
        return test_command(Job { case, ..run.job }, Runs::Seeds(200), false);
    }
    if strictness == Strictness::UntilHarm {
        // A fix must remove the violation and not just its harm, so run the original test without the added faults.
        let test = case.file.and_then(|file| file.script.test.clone()).unwrap_or_else(|| case.to_string());
        return format!("cargo lab run {test} --seeds 200");
    }
    format!("cargo lab run {case} --seeds 200{}", strictness::flag(strictness))
}

#[cfg(test)]
mod tests {
    use labsim::decision::Taken;

    use super::*;
    use crate::run::Saved;

    #[test]
    fn a_run_with_more_faults_is_not_called_smaller() {
        let taken = |faults, preemptions| {
            let mut taken = Taken::default();
            taken.counts.extend([(Kind::Fault, faults), (Kind::Preemption, preemptions)]);
            taken
        };
        for (faults, has_shrunk) in [(130, true), (140, true), (150, false)] {
            let report = Report {
                saved: Some(Saved { path: String::new(), file: Default::default() }),
                original: Some(Original { elapsed: Duration::ZERO, decisions: taken(140, 900), is_fully_shrunk: true }),
                ..Run { decisions: taken(faults, 3), ..Run::sample("reelection_2a", 0, None) }.into()
            };
            assert_eq!(summary(&report).unwrap().contains("shrunk to"), has_shrunk, "{faults}");
        }
    }
}
