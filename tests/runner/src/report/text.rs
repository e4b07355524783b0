//! The long report of a failure, which `--verbose` prints: the broken rule, the step that broke it, the servers' last
//! notes, and the command that runs it again.

use std::io::Write as _;
use std::time::Duration;

use labsim::ThreadStack;

use super::small;
use crate::run::{Output, Run, RunResult, has_ended, strict_flag};
use grading::check::{Class, Code, Finding, Kind, says};
use story::{Step, Story};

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
/// How many of the warnings before a failure are named.
const CAUSES_SHOWN: usize = 3;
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

/// The long report of a failed run.
pub(crate) fn long_report(result: &Run) -> String {
    let Some(finding) = &result.finding else { return String::new() };
    // The command that runs it again is always included.
    let mut end = printed(&result.output);
    end.extend(again(result));
    end.extend(see(result));
    let plan = if result.saved.is_none() { plan(&result.faults) } else { Vec::new() };
    add_below(&mut end, LINES_MAX, "you need not read this: what the test did, at the end:", &plan);
    let most = LINES_MAX - end.len();
    let mut page = head(result, finding);
    page.extend(details(result, finding));
    page.extend(culprit(result, finding));
    page.extend(symptom(result).map(|line| format!("  {line}")));
    page.extend(possible_causes(result).iter().map(|cause| format!("  possible cause: {}", cut(cause))));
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
pub(super) fn in_short(result: &Run, earlier: &str) -> String {
    let Some(finding) = &result.finding else { return String::new() };
    let mut lines = head(result, finding);
    lines.extend(culprit(result, finding).into_iter().take(1));
    lines.push(format!("  the same mistake as in {earlier}, above"));
    lines.extend(again(result).into_iter().take(if result.saved.is_some() { 1 } else { usize::MAX }));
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
pub(super) fn stacks(all: &[ThreadStack]) -> String {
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
fn head(result: &RunResult, finding: &Finding) -> Vec<String> {
    let clock = if result.real { "real" } else { "virtual" };
    let title = format!(
        "FAILED {}: part {}, seed {}, {clock} time {}, wall time {}",
        result.test.name,
        result.test.part.name,
        result.seed,
        if result.died.is_some() { "unknown".to_owned() } else { seconds(result.elapsed) },
        seconds(result.wall)
    );
    let name = finding.rule.map_or(finding.kind.name(), |rule| rule.id());
    let section = finding.rule.and_then(|rule| rule.place()).map_or(String::new(), |section| format!(" ({section})"));
    vec![title, format!("  {name}{section}: {}", finding.sentence())]
}

/// The steps to a failure, with the source lines that took them; nothing if the failure itself is the only one.
pub(super) fn steps(story: &Story) -> Vec<String> {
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
fn details(result: &RunResult, finding: &Finding) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(rule) = finding.rule.map(|rule| says(rule.id())).filter(|sentence| !sentence.is_empty()) {
        lines.push(format!("    the rule: {rule}"));
    }
    // These two codes say only that the finding came as a message.
    if !matches!(finding.code, Code::TestFails | Code::TestFindsViolation) {
        let why = if finding.class() == Class::Failure { "" } else { finding.code.reason() };
        lines.push(format!("    the code: {} ({}). {why}", finding.code, finding.class().name()).trim_end().to_owned());
    }
    let hint = result.story.as_ref().and_then(|story| story.hint.as_ref());
    lines.extend(hint.map(|hint| format!("    {hint}")));
    let mut rest: Vec<&str> = finding.further_lines().collect();
    // A story has a better table of the servers.
    if result.story.as_ref().is_none_or(|story| story.servers.is_empty()) {
        rest.extend(finding.servers.iter().map(String::as_str));
    }
    let most = if result.story.is_some() { MESSAGE_LINES_SHOWN_BESIDE_STORY } else { MESSAGE_LINES_SHOWN };
    lines.extend(rest.iter().take(most).map(|line| format!("    {}", line.trim_start())));
    if rest.len() > most {
        lines.push(format!("    .. and {} more lines", rest.len() - most));
    }
    lines
}

/// The first warning before the failure and the last warnings, each with another code.
pub(super) fn possible_causes(run: &Run) -> Vec<String> {
    let mut causes: Vec<&Finding> = Vec::new();
    for warning in run.warnings.iter().take(1).chain(run.warnings.iter().rev()) {
        if causes.len() < CAUSES_SHOWN && causes.iter().all(|known| known.code != warning.code) {
            causes.push(warning);
        }
    }
    causes.sort_by_key(|warning| warning.at);
    let line = |warning: &&Finding| {
        let place = warning.place.as_ref().map_or(String::new(), |place| format!(" ({place})"));
        format!("warning[{}] at {}: {}{place}", warning.code, seconds(warning.at), warning.headline())
    };
    causes.iter().map(line).collect()
}

/// How the run would have failed if no disk had been checked.
pub(super) fn symptom(result: &RunResult) -> Option<String> {
    let (symptom, at) = result.symptom?;
    let run = if result.whole.is_some() { "the whole" } else { "this" };
    Some(format!(
        "found by a look at the disk; without that, {run} run would go on and break {symptom} at {}",
        seconds(at)
    ))
}

/// True if the finding's place is where a critical section began: a watcher sees a critical section when it ends, and
/// labsim names the lock that the thread held then. The place of another finding is a call or a wait.
pub(super) fn is_critical_section(result: &RunResult, finding: &Finding) -> bool {
    let is_watched = matches!(finding.kind, Kind::Safety | Kind::PromisedBeforePersisted) && !finding.is_omission;
    is_watched && result.caused_by.as_ref().is_some_and(|by| by.place == finding.place)
}

/// The thread that broke the rule, and the place.
fn culprit(result: &RunResult, finding: &Finding) -> Vec<String> {
    let Some(by) = &result.caused_by else { return Vec::new() };
    let mut lines = vec![if finding.is_omission {
        format!("  noticed at {}", seconds(by.at))
    } else {
        format!("  in thread `{}` of {}, at {}", by.thread, by.node.as_deref().unwrap_or("the test"), seconds(by.at))
    }];
    let (function, frames) = if finding.is_omission { (None, Vec::new()) } else { callers(result) };
    if let Some(place) = &finding.place {
        let begin = if is_critical_section(result, finding) { "in the critical section that began at" } else { "at" };
        let function = function.map_or(String::new(), |function| format!(", in {function}"));
        lines.push(format!("  {begin} {place}{function}"));
    }
    lines.extend(frames.iter().take(FRAMES_SHOWN).map(|frame| format!("    called by {frame}")));
    lines
}

/// The function at the place of the failure, and the student's frames that have called it, if the stack is known.
pub(super) fn callers(result: &RunResult) -> (Option<&str>, Vec<&str>) {
    let Some(by) = &result.caused_by else { return (None, Vec::new()) };
    let stack = by.backtrace.as_deref().unwrap_or_default();
    let mut frames = stack.lines().map(str::trim).filter(|frame| is_students(frame)).peekable();
    let is_here = |frame: &&str| {
        frame.split_once(" at ").zip(by.place.as_ref()).is_some_and(|((_, line), place)| place.starts_with(line))
    };
    (frames.next_if(is_here).and_then(|frame| frame.split(" at ").next()), frames.collect())
}

/// True for a frame of a stack that is not in code that the course provides.
fn is_students(frame: &str) -> bool {
    ["labrpc/src/", "labsim/src/", "tests/grading/src/", "tests/runner/src/"]
        .iter()
        .all(|given| !frame.contains(&format!(" at {given}")))
}

/// The page that shows it, or the command that writes one.
pub(super) fn page(run: &Run) -> Option<String> {
    let is_recorded = run.story.is_some() && has_ended(run);
    run.page.clone().or_else(|| is_recorded.then(|| format!("cargo lab replay {} --open", run.command_arguments())))
}

fn see(run: &Run) -> Option<String> {
    page(run).map(|page| format!("  see it: {page}"))
}

/// The command that runs it again.
pub(super) fn command(run: &Run) -> String {
    // A single run would pass: only two runs can differ.
    let is_twice = run.finding.as_ref().is_some_and(|finding| finding.kind == Kind::NotDeterministic);
    format!("cargo lab run {}{}", run.command_arguments(), if is_twice { " --check-determinism" } else { "" })
}

/// Why that command may not repeat the run.
pub(super) fn caveats(run: &Run) -> Vec<String> {
    let mut lines = Vec::new();
    if run.real {
        lines.push("on OS threads no seed runs it again; try it simulated".to_owned());
    }
    if let Some(alone) = &run.alone {
        lines.push(format!("it does not fail so by its seed alone: in a process that made no other run, {alone}"));
        lines.push(
            "something outlives a run, or the process decides; --check-determinism with all seeds finds it".to_owned(),
        );
    }
    lines
}

/// The commands that run it again.
fn again(run: &Run) -> Vec<String> {
    let mut end = vec![format!("  again: {}", command(run))];
    if run.may_shrink {
        end.push(format!("  a longer search may make it smaller: cargo lab shrink {}", run.command_arguments()));
    }
    if run.whole.is_some() {
        let strict = strict_flag(run.strictness);
        end.push(format!("  the whole run: cargo lab run {} --seed {} --no-shrink{strict}", run.test.name, run.seed));
    }
    if run.test.setup.only.is_some() || run.saved.is_some() {
        end.push(format!("  after your fix: {}", small::sweep_like(run)));
    }
    end.extend(caveats(run).iter().map(|line| format!("  {line}")));
    end
}

/// A line that is not too long.
fn cut(line: &str) -> String {
    if line.chars().count() <= LINE_CHARS_MAX {
        return line.to_owned();
    }
    line.chars().take(LINE_CHARS_MAX - 3).chain(" ..".chars()).collect()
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
    use crate::report::failure;
    use crate::run::{CausedBy, Mode};
    use grading::check::Violation;

    /// However long a report is, it has the command that runs the test again.
    #[test]
    fn a_report_has_forty_lines_at_most_and_its_last_ones() {
        let test = grading::suites::find("many_elections_2a").expect("it is there");
        let lines = |count: usize| (0..count).map(|line| format!("line {line}")).collect::<Vec<_>>();
        let broken = Violation::new(Kind::Safety, "Leaders.4", lines(50).join("\n"));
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
        result.broken = Some(Violation::unnamed(Kind::Panic, "panicked: the end"));
        let backtrace =
            "  slot at raft/src/log.rs:9\n  answer at raft/src/peer.rs:3\n  method at labrpc/src/service.rs:50\n";
        let (thread, place) = ("AppendEntries".to_owned(), Some("raft/src/log.rs:9:5".to_owned()));
        let (node, backtrace) = (Some("S1".to_owned()), Some(backtrace.to_owned()));
        result.caused_by = Some(CausedBy { node, thread, at: Duration::ZERO, place, backtrace });
        let run = Run::from(result);
        assert_eq!(
            culprit(&run, run.finding.as_ref().expect("it has failed")),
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
}
