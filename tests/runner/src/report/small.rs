//! What a report says of a run that keeps only some of its seed's decisions.
//!
//! Boundary: lines. `text.rs` gives them their place in a report.

use labsim::decision::{Decision, Kind};

use super::text::seconds;
use crate::run::RunResult;

/// How many lines of its story a report has.
const STORY_LINES_MAX: usize = 8;

/// How small it is, and the decision without which it passes.
pub(super) fn summary(result: &RunResult) -> Vec<String> {
    if result.saved.is_none() || result.died.is_some() {
        return Vec::new();
    }
    let mut lines = vec![match result.whole {
        Some(at) => format!(
            "  made smaller, to {}; the whole run has {}, and fails in the same way at {}",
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

/// The last of its faults, preemptions and operations that there is room for.
pub(super) fn story(result: &RunResult, room: usize) -> Vec<String> {
    let is_shown = |decision: &&Decision| !matches!(decision.name.kind(), Kind::Scenario | Kind::Size | Kind::Pause);
    let shown: Vec<&Decision> = result.taken.story.iter().filter(is_shown).collect();
    let line = |same: &[&Decision]| {
        let times = if same.len() > 1 { format!(", {} times", same.len()) } else { String::new() };
        format!("{} {}{times}", seconds(same[0].at).trim_end_matches('s'), same[0].text)
    };
    let mut lines: Vec<String> = shown.chunk_by(|one, next| one.text == next.text).map(line).collect();
    let room = room.clamp(2, STORY_LINES_MAX);
    if lines.len() > room {
        lines.splice(..=lines.len() - room, [".. its file has the earlier ones".to_owned()]);
    }
    lines
}

/// The command that plays what it has played, under many seeds.
pub(super) fn sweep_like(result: &RunResult) -> String {
    let played: Vec<_> = result.taken.names.iter().filter(|name| name.kind() == Kind::Scenario).collect();
    let alone = played.first().filter(|_| played.len() == 1).and_then(|name| result.test.only(name.1).ok());
    format!("cargo lab run {} --seeds 200", alone.unwrap_or(result.test).name)
}

/// The line about the run of a file that does not fail; and what that is worth, if the file has lost its meaning.
pub fn passed(result: &RunResult) -> String {
    let Some(saved) = &result.saved else { return String::new() };
    let is_own = |rule: &&str| saved.file.breaks.split(' ').next() == Some(rule);
    let excused =
        result.excused.as_ref().filter(|broken| broken.waited_since.is_some() && broken.rule.filter(is_own).is_some());
    let excused =
        excused.map(|_| "the test waits in vain, perhaps for lack of a fault that the file leaves out".to_owned());
    match saved.file.misfit(&result.taken.story).or(excused) {
        None => format!("passed {}\n", saved.path),
        Some(why) => format!(
            "note: {} does not fail, but it no longer fits the program: {why}\n  so it proves nothing, and you may remove it; look for its mistake with: {}\n",
            saved.path,
            sweep_like(result)
        ),
    }
}
