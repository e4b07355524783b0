//! What a report says of a run that keeps only some of its seed's decisions.
//!
//! `text.rs` gives them their place in a report.

use std::time::Duration;

use labsim::decision::{Decision, Kind};

use super::text::seconds;
use crate::run::{Run, RunResult, strict_flag};

/// How many lines of its story a report has.
const STORY_LINES_MAX: usize = 10;

/// True if a search has found a run with fewer decisions, and with no more faults and no more preemptions.
pub(super) fn is_smaller(result: &RunResult) -> bool {
    let (own, whole) = (&result.taken, &result.taken_by_whole);
    let has_not_risen = |is_counted: fn(Kind) -> bool| own.count(is_counted) <= whole.count(is_counted);
    result.whole.is_some()
        && own.counts != whole.counts
        && has_not_risen(Kind::is_fault)
        && has_not_risen(Kind::is_preemption)
}

/// How small it is, and the decision without which it passes.
pub(super) fn summary(result: &RunResult) -> Vec<String> {
    if result.saved.is_none() || result.died.is_some() {
        return Vec::new();
    }
    let mut lines = vec![match result.whole {
        Some(_) if result.taken.counts == result.taken_by_whole.counts => {
            format!("  no smaller run was found; this one has {}", result.taken)
        }
        Some(at) => format!(
            "  {} {}; the whole run has {}, and fails in the same way at {}",
            if is_smaller(result) { "made smaller, to" } else { "a search for a smaller run has ended with" },
            result.taken,
            result.taken_by_whole,
            seconds(at)
        ),
        None => format!("  this is the run of {}, with {}", result.arguments(), result.taken),
    }];
    let neighbour = result.story.as_ref().and_then(|story| story.neighbour.as_ref());
    lines.extend(neighbour.map(|step| format!("  it passes without this, at {}: {}", seconds(step.at), step.text)));
    lines
}

/// The last of its faults, repairs, preemptions and operations that there is room for.
pub(super) fn story(result: &RunResult, room: usize) -> Vec<String> {
    let is_shown = |decision: &&Decision| !matches!(decision.name.kind(), Kind::Scenario | Kind::Size | Kind::Pause);
    let decisions = result.taken.story.iter().filter(is_shown).map(|decision| (decision.at, &decision.text));
    let mut shown = Vec::from_iter(decisions.chain(result.repairs.iter().map(|(at, text)| (*at, text))));
    shown.sort_by_key(|(at, _)| *at);
    let line = |same: &[(Duration, &String)]| {
        let times = if same.len() > 1 { format!(", {} times", same.len()) } else { String::new() };
        format!("{} {}{times}", seconds(same[0].0).trim_end_matches('s'), same[0].1)
    };
    let mut lines: Vec<String> = shown.chunk_by(|one, next| one.1 == next.1).map(line).collect();
    let room = room.clamp(2, STORY_LINES_MAX);
    if lines.len() > room {
        lines.splice(..=lines.len() - room, [".. its file has the earlier ones".to_owned()]);
    }
    lines
}

/// The command that plays what it has played, under many seeds.
pub(super) fn sweep_like(result: &Run) -> String {
    let played: Vec<_> = result.taken.names.iter().filter(|name| name.kind() == Kind::Scenario).collect();
    let alone = played.first().filter(|_| played.len() == 1).and_then(|name| result.test.only(name.1).ok());
    format!("cargo lab run {} --seeds 200{}", alone.unwrap_or(result.test).name, strict_flag(result.strictness))
}

/// The line about the run of a file that does not fail; and what that is worth, if the file has lost its meaning.
pub(crate) fn file_verdict(result: &Run) -> String {
    let Some(saved) = &result.saved else { return String::new() };
    // That field of the file begins with the id of the rule.
    let is_own = |rule: &&str| saved.file.breaks.split(' ').next() == Some(rule);
    if result.has_no_verdict() && result.excused.as_ref().and_then(|broken| broken.rule).filter(is_own).is_some() {
        return format!(
            "note: {} has no verdict: the test waits in vain, perhaps for a fault that the file leaves out\n",
            saved.path
        );
    }
    if let Some(warning) = result.warnings.iter().find(|warning| warning.rule.is_some_and(|rule| is_own(&rule.id()))) {
        let (file, code) = (result.arguments(), warning.code);
        return format!(
            "note: {file} is not fixed: it still has a warning of the rule that it was saved for\n  its report: cargo lab run {file} --strict={code}\n"
        );
    }
    match saved.file.misfit(&result.taken.story) {
        None if saved.file.removed > 0 => {
            format!("passed {}, without {} of the decisions that it was written with\n", saved.path, saved.file.removed)
        }
        None if !result.warnings.is_empty() => format!("passed {}, with warnings\n", saved.path),
        None => format!("passed {}\n", saved.path),
        Some(why) => format!(
            "note: {} does not fail, but it no longer fits the program: {why}\n  so it proves nothing, and you may remove it; look for its mistake with: {}\n",
            saved.path,
            sweep_like(result)
        ),
    }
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
        for (faults, is_smaller) in [(130, true), (140, true), (150, false)] {
            let result = RunResult {
                saved: Some(Saved { path: String::new(), file: Default::default() }),
                whole: Some(Duration::ZERO),
                taken: taken(faults, 3),
                taken_by_whole: taken(140, 900),
                ..RunResult::default()
            };
            assert_eq!(summary(&result)[0].contains("made smaller"), is_smaller, "{faults}");
        }
    }
}
