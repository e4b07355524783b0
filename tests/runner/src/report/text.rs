//! A failure as a student reads it: the broken rule, the step that broke it, the servers' last
//! notes, and the command that runs it again.
//!
//! Boundary: plain ASCII lines, forty at most.

use std::io::Write as _;
use std::time::Duration;

use labsim::ThreadStack;

use super::small;
use crate::run::{Output, RunResult};
use grading::check::{Broken, Kind, says, section};
use grading::story::{Step, Story};

/// The longest report, in lines.
const LINES_MAX: usize = 40;
/// How many of the last notes are shown.
const NOTES_SHOWN: usize = 15;
/// The same, if there is a story of the events that led to the failure.
const NOTES_SHOWN_BESIDE_STORY: usize = 4;
/// How many lines of a message are shown: a deadlock has a line per thread.
const MESSAGE_LINES_SHOWN: usize = 18;
/// The same, if a story needs room.
const MESSAGE_LINES_SHOWN_BESIDE_STORY: usize = 10;
/// How many frames of a stack are shown.
const FRAMES_SHOWN: usize = 6;
/// How many threads with the same stack are named.
const STACK_THREADS_SHOWN: usize = 4;
/// The longest line that is shown of text from elsewhere.
const LINE_CHARS_MAX: usize = 190;

/// Prints on standard error, at once, that a run begins. This bypasses the output capture of the
/// test runner, so that the seed of a run that is killed is known.
pub fn announce(test: &str, seed: u64) {
    // In one piece, since other threads write there too. If it fails, there is no way to report
    // that.
    to_stderr(&format!("run {test} --seed {seed}\n"));
}

/// Prints on standard error. This bypasses the output capture of the test runner, and std's lock,
/// which a dead thread of a run may still hold.
pub fn to_stderr(text: &str) {
    #[cfg(unix)]
    let stderr = {
        use std::os::fd::AsFd;
        std::io::stderr().as_fd().try_clone_to_owned().map(std::fs::File::from)
    };
    #[cfg(not(unix))]
    let stderr = std::io::Result::Ok(std::io::stderr());
    if let Ok(mut stderr) = stderr {
        let _ = stderr.write_all(text.as_bytes());
    }
}

/// Adds a heading and the lines below it, indented; nothing if there are no lines, or no room for all of them among the
/// `most` that a page has.
fn add_below(page: &mut Vec<String>, most: usize, heading: &str, lines: &[String]) {
    if !lines.is_empty() && page.len() + lines.len() < most {
        page.push(format!("  {heading}"));
        // They are aligned with each other, and stay so.
        let indent = lines.iter().map(|line| line.len() - line.trim_start().len()).min().unwrap_or(0);
        page.extend(lines.iter().map(|line| format!("    {}", cut(line[indent..].trim_end()))));
    }
}

/// The report of a failed run.
pub fn failure(result: &RunResult) -> String {
    let Some(broken) = &result.broken else { return String::new() };
    // The command that runs it again is always included.
    let mut end = printed(&result.output);
    end.extend(again(result, broken));
    end.extend(see(result));
    let plan = if result.saved.is_none() { plan(&result.faults) } else { Vec::new() };
    add_below(&mut end, LINES_MAX, "you need not read this: what the test did, at the end:", &plan);
    let most = LINES_MAX - end.len();
    let mut page = head(result, broken);
    page.extend(details(result, broken));
    page.extend(culprit(result, broken));
    page.extend(result.symptom.map(|(symptom, at)| {
        let at = seconds(at);
        let run = if result.whole.is_some() { "the whole" } else { "this" };
        format!("  found by a look at the disk; without that, {run} run would go on and break {symptom} at {at}")
    }));
    page.extend(small::summary(result));
    let no_story = Story::default();
    let story = result.story.as_ref().unwrap_or(&no_story);
    page.extend(story.beside.iter().map(|line| format!("  {line}")));
    for (heading, lines) in [
        ("how that came (seconds):", &steps(story)),
        ("the servers then:", &story.servers),
        ("the last faults, and the groups of servers that reach each other (seconds):", &story.faults),
    ] {
        add_below(&mut page, most, heading, lines);
    }
    let left = small::story(result, most.saturating_sub(page.len() + 1));
    add_below(&mut page, most, "what is unusual in this run (seconds):", &left);
    page.extend(notes(result, most.saturating_sub(page.len())));
    page.truncate(most);
    page.extend(end);
    // LAB_STACKS asks for the stacks of all threads. Their length is not limited.
    page.join("\n") + "\n" + &stacks(&result.stacks)
}

/// The report of a failed run whose mistake was reported before.
pub(super) fn in_short(result: &RunResult, earlier: &str) -> String {
    let Some(broken) = &result.broken else { return String::new() };
    let mut lines = head(result, broken);
    lines.extend(culprit(result, broken).into_iter().take(1));
    lines.push(format!("  the same mistake as in {earlier}, above"));
    lines.extend(again(result, broken).into_iter().take(if result.saved.is_some() { 1 } else { usize::MAX }));
    lines.extend(see(result));
    lines.join("\n") + "\n"
}

/// The last notes, or why there are none.
fn notes(result: &RunResult, room: usize) -> Vec<String> {
    if let Some(died) = result.died {
        let before = match died.runs_before {
            0 => String::new(),
            count => format!(", whose run {} it was; an earlier one may have left something behind", count + 1),
        };
        return vec![format!("  its notes ended with its process{before}")];
    }
    if result.notes.is_empty() {
        return vec!["  no notes; labsim::note!(\"topic\", \"..\") leaves one".to_owned()];
    }
    let wanted = if result.story.is_some() { NOTES_SHOWN_BESIDE_STORY } else { NOTES_SHOWN };
    let shown = result.notes.len().min(wanted).min(room.saturating_sub(1));
    let mut lines = vec![format!("  last {shown} of {} notes (seconds, node, thread):", result.notes.len())];
    let last = &result.notes[result.notes.len() - shown..];
    lines.extend(last.iter().map(|note| format!("  {}", cut(&note.to_string().replace('\n', " ")))));
    lines
}

/// The place of each thread; threads at the same place are listed together, after the others.
fn stacks(all: &[ThreadStack]) -> String {
    let mut alike: Vec<(&str, Vec<&str>)> = Vec::new();
    for ThreadStack { thread, stack } in all {
        match alike.iter_mut().find(|(known, _)| known == stack) {
            Some((_, threads)) => threads.push(thread),
            None => alike.push((stack, vec![thread])),
        }
    }
    alike.sort_by_key(|(_, threads)| threads.len());
    let mut text = String::new();
    for (stack, threads) in alike {
        let shown = threads[..threads.len().min(STACK_THREADS_SHOWN)].join(", ");
        let more = threads.len().saturating_sub(STACK_THREADS_SHOWN);
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        text += &format!("stack of {shown}{more}:\n{stack}");
    }
    text
}

/// The name of the run, and its failure.
fn head(result: &RunResult, broken: &Broken) -> Vec<String> {
    let clock = if result.real { "real" } else { "virtual" };
    let title = format!(
        "FAILED {}: part {}, seed {}, {clock} time {}, wall time {}",
        result.test.name,
        result.test.part.name,
        result.seed,
        if result.died.is_some() { "unknown".to_owned() } else { seconds(result.elapsed) },
        seconds(result.wall)
    );
    let name = broken.rule.unwrap_or(broken.kind.name());
    let section = section(name).map_or(String::new(), |section| format!(" ({section})"));
    let first = broken.message.lines().next().unwrap_or_default();
    vec![title, format!("  {name}{section}: {}", without_name(first, name))]
}

/// The steps to a failure, with the source lines that took them; nothing if the failure itself is the only one.
fn steps(story: &Story) -> Vec<String> {
    if story.steps.len() < 2 {
        return Vec::new();
    }
    let line = |step: &Step| {
        let place = step.place.as_ref().map_or(String::new(), |place| format!(" ({place})"));
        format!("{} {}{place}", seconds(step.at).trim_end_matches('s'), step.text.replace('\n', " "))
    };
    story.steps.iter().map(line).collect()
}

/// The rule, and further facts about it.
fn details(result: &RunResult, broken: &Broken) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(rule) = broken.rule.filter(|rule| !says(rule).is_empty()) {
        lines.push(format!("    the rule: {}", says(rule)));
    }
    let hint = result.story.as_ref().and_then(|story| story.hint.as_ref());
    lines.extend(hint.map(|hint| format!("    {hint}")));
    let mut rest: Vec<&str> = broken.message.lines().skip(1).collect();
    if result.story.as_ref().is_some_and(|story| !story.servers.is_empty()) {
        rest.retain(|line| !is_about_a_server(line)); // Each has a better one below.
    }
    let most = if result.story.is_some() { MESSAGE_LINES_SHOWN_BESIDE_STORY } else { MESSAGE_LINES_SHOWN };
    lines.extend(rest.iter().take(most).map(|line| format!("    {}", line.trim_start())));
    if rest.len() > most {
        lines.push(format!("    .. and {} more lines", rest.len() - most));
    }
    lines
}

/// The thread that broke the rule, and the place.
fn culprit(result: &RunResult, broken: &Broken) -> Vec<String> {
    let Some(by) = &result.caused_by else { return Vec::new() };
    if broken.is_omission {
        return vec![format!("  noticed at {}", seconds(by.at))];
    }
    let node = by.node.as_deref().unwrap_or("the test");
    let mut lines = vec![format!("  in thread `{}` of {node}, at {}", by.thread, seconds(by.at))];
    let stack = by.backtrace.as_deref().unwrap_or_default();
    let mut frames = stack.lines().map(str::trim).filter(|frame| is_students(frame)).peekable();
    if let Some(place) = &by.place {
        // A watcher sees a critical section when it ends.
        let is_watched = matches!(broken.kind, Kind::Safety | Kind::PromisedBeforePersisted);
        let begin = if is_watched { "in the critical section that began at" } else { "at" };
        let is_here = |frame: &&str| frame.split_once(" at ").is_some_and(|(_, line)| place.starts_with(line));
        let function = frames.next_if(is_here).and_then(|frame| frame.split(" at ").next());
        let function = function.map_or(String::new(), |function| format!(", in {function}"));
        lines.push(format!("  {begin} {place}{function}"));
    }
    lines.extend(frames.take(FRAMES_SHOWN).map(|frame| format!("    called by {frame}")));
    lines
}

/// True for a frame of a stack that is not in code that the course provides.
fn is_students(frame: &str) -> bool {
    ["labrpc/src/", "labsim/src/", "tests/grading/src/", "tests/runner/src/"]
        .iter()
        .all(|given| !frame.contains(&format!(" at {given}")))
}

/// The page that shows it, or the command that writes one.
fn see(result: &RunResult) -> Option<String> {
    if let Some(page) = &result.page {
        return Some(format!("  see it: {page}"));
    }
    let is_recorded = result.story.is_some() && crate::run::has_ended(result);
    is_recorded.then(|| format!("  see it: cargo lab replay {} --open", result.arguments()))
}

/// The command that runs it again.
fn again(result: &RunResult, broken: &Broken) -> Vec<String> {
    let mut end = Vec::new();
    if result.real {
        end.push("  on OS threads no seed runs it again; try it simulated:".to_owned());
    }
    // A single run would pass: only two runs can differ.
    let twice = if broken.kind == Kind::NotDeterministic { " --check-determinism" } else { "" };
    end.push(format!("  again: cargo lab run {}{twice}", result.arguments()));
    if result.may_shrink {
        end.push(format!("  a longer search may make it smaller: cargo lab shrink {}", result.arguments()));
    }
    if result.whole.is_some() {
        end.push(format!("  the whole run: cargo lab run {} --seed {} --no-shrink", result.test.name, result.seed));
    }
    if result.test.setup.only.is_some() || result.saved.is_some() {
        end.push(format!("  after your fix: {}", small::sweep_like(result)));
    }
    if let Some(alone) = &result.alone {
        end.push(format!("  but not by this seed alone: in a process that made no other run, {alone}"));
        let why = "something outlives a run, or the process decides; --check-determinism with all seeds finds it";
        end.push(format!("  {why}"));
    }
    end
}

/// A line that is not too long.
fn cut(line: &str) -> String {
    if line.chars().count() <= LINE_CHARS_MAX {
        return line.to_owned();
    }
    line.chars().take(LINE_CHARS_MAX - 3).chain(" ..".chars()).collect()
}

/// True for a line of `Lab::describe`.
fn is_about_a_server(line: &str) -> bool {
    let name = line.trim_start().split(':').next().unwrap_or_default();
    name.strip_prefix('S').is_some_and(|number| number.parse::<u32>().is_ok())
}

/// A message without the name of its kind, if it begins with that, as labsim's do.
fn without_name<'a>(message: &'a str, name: &str) -> &'a str {
    match message.split_once(": ") {
        Some((first, rest)) if first.replace(' ', "").eq_ignore_ascii_case(name) => rest,
        Some(("panicked", rest)) => rest,
        _ => message,
    }
}

/// Of the faults that a test has recorded, the first line, which describes the whole run, and the last one, which was
/// still in progress.
fn plan(faults: &[String]) -> Vec<String> {
    match faults {
        [first, .., last] => vec![first.clone(), last.clone()],
        _ => faults.to_vec(),
    }
}

/// The output of the run, as far as it was kept.
fn printed(output: &Output) -> Vec<String> {
    if output.is_empty() {
        return Vec::new();
    }
    let count = if output.lines() == 1 { "a line".to_owned() } else { format!("{} lines", output.lines()) };
    let mut lines = vec![format!("  it printed {count}:")];
    lines.extend(output.first.iter().map(|line| format!("  | {line}")));
    if output.left_out > 0 {
        lines.push(format!("  .. {} lines ..", output.left_out));
    }
    lines.extend(output.last.iter().map(|line| format!("  | {line}")));
    lines
}

/// Seconds with three decimals.
pub(crate) fn seconds(duration: Duration) -> String {
    let millis = duration.as_millis();
    format!("{}.{:03}s", millis / 1000, millis % 1000)
}

#[cfg(test)]
mod tests {
    use labsim::note::Note;

    use super::*;
    use crate::run::{CausedBy, Mode};

    /// However long a report is, it has the command that runs the test again.
    #[test]
    fn a_report_has_forty_lines_at_most_and_its_last_ones() {
        let test = grading::suites::find("many_elections_2a").expect("it is there");
        let lines = |count: usize| (0..count).map(|line| format!("line {line}")).collect::<Vec<_>>();
        let broken = Broken::new(Kind::Safety, "Leaders.4", lines(50).join("\n"));
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        result.broken = Some(broken);
        result.faults = lines(30);
        let (at, thread, topic) = (Duration::ZERO, "elections".to_owned(), "vote".to_owned());
        result.notes = vec![Note { at, node: None, thread, topic, text: "none".to_owned() }; 50];
        for (events, servers) in [(5, 7), (40, 7), (0, 0)] {
            let step = |text| Step { event: 1, at: Duration::ZERO, text, place: None };
            result.story = Some(Story {
                steps: lines(events).into_iter().map(step).collect(),
                servers: lines(servers),
                faults: lines(4),
                ..Story::default()
            });
            let text = failure(&result);
            assert!(text.lines().count() <= LINES_MAX, "{text}");
            assert!(text.contains("  again: cargo lab run many_elections_2a --seed 1\n"), "{text}");
            assert!(text.contains("the rule: a leader commits"), "{text}");
        }
    }

    /// The student's own functions, from the line that panics outwards.
    #[test]
    fn a_panic_is_told_with_the_way_there() {
        let test = grading::suites::find("reelection_2a").expect("it is there");
        let mut result = crate::run::run_once(test, 1, Mode::Simulated);
        let broken = Broken::unnamed(Kind::Panic, "panicked: the end");
        let backtrace =
            "  slot at raft/src/log.rs:9\n  answer at raft/src/peer.rs:3\n  method at labrpc/src/service.rs:50\n";
        let (thread, place) = ("AppendEntries".to_owned(), Some("raft/src/log.rs:9:5".to_owned()));
        let (node, backtrace) = (Some("S1".to_owned()), Some(backtrace.to_owned()));
        result.caused_by = Some(CausedBy { node, thread, at: Duration::ZERO, place, backtrace });
        assert_eq!(
            culprit(&result, &broken),
            [
                "  in thread `AppendEntries` of S1, at 0.000s",
                "  at raft/src/log.rs:9:5, in slot",
                "    called by answer at raft/src/peer.rs:3",
            ]
        );
    }

    #[test]
    fn threads_at_the_same_place_have_one_stack() {
        let thread = |name: &str, stack: &str| ThreadStack { thread: name.to_owned(), stack: format!("  {stack}\n") };
        let mut all: Vec<_> = (0..9).map(|number| thread(&format!("append {number}"), "call")).collect();
        all.push(thread("elections", "wait"));
        assert_eq!(
            stacks(&all),
            "stack of elections:\n  wait\nstack of append 0, append 1, append 2, append 3 and 5 more:\n  call\n"
        );
    }

    #[test]
    fn a_name_is_said_once() {
        let rows = [
            ("deadlock: every thread waits", "Deadlock", "every thread waits"),
            ("busy loop: 7 steps", "BusyLoop", "7 steps"),
            ("two leaders in term 3: S1", "Figure3.ElectionSafety", "two leaders in term 3: S1"),
            ("panicked: the end", "panic", "the end"),
            ("stuck", "Stuck", "stuck"),
        ];
        for (message, name, expected) in rows {
            assert_eq!(without_name(message, name), expected);
        }
    }
}
