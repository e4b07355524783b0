//! Formats the long failure report of `--verbose`: the broken rule, the thread and source line that broke it, the
//! servers' last `labsim::note!` messages, and the command that repeats the run.

use labsim::ThreadStack;

use super::possible_causes::{other_warnings, possible_causes};
use super::{scenario, shrink};
use crate::run::{Output, ProcessState, Report, Run, strictness};
use crate::units::{seconds, timestamp};
use grading::check::{Class, Code, Finding, Kind, says};
use story::{Step, Story};

/// The largest number of lines in a verbose failure report.
const LINES_MAX: usize = 40;
/// How many of the program's last `labsim::note!` messages a report shows.
const NOTES_SHOWN: usize = 15;
/// How many `labsim::note!` messages are shown if the report also lists the events that led to the failure.
const NOTES_SHOWN_BESIDE_STORY: usize = 4;
/// How many lines of a message are shown: a deadlock has a line per thread.
const MESSAGE_LINES_SHOWN: usize = 18;
/// How many lines of a failure message are shown if the report also lists the events that led to the failure.
const MESSAGE_LINES_SHOWN_BESIDE_STORY: usize = 10;
/// How many frames of a stack are shown.
const FRAMES_SHOWN: usize = 6;
/// How many threads with the same stack are named.
const STACK_THREADS_SHOWN: usize = 4;
/// The number of characters to which a report truncates quoted text, such as a note or a warning.
const LINE_CHARS_MAX: usize = 190;

/// Appends a heading and its indented lines to a report. Adds nothing if there are no lines, or if the report would
/// exceed `most` lines.
fn add_below(page: &mut Vec<String>, most: usize, heading: &str, lines: &[String]) {
    if !lines.is_empty() && page.len() + lines.len() < most {
        page.push(format!("  {heading}"));
        // They are aligned with each other, and stay so.
        let indent = lines.iter().map(|line| line.len() - line.trim_start().len()).min().unwrap_or(0);
        page.extend(lines.iter().map(|line| format!("    {}", shortened(line[indent..].trim_end()))));
    }
}

/// Says that a finding rests on the view, if it does, and what the view has to show for that check.
pub(super) fn evidence(finding: &Finding) -> Option<String> {
    finding.demand_on_view().map(|demand| format!("your `View`; check also that {demand}"))
}

/// Formats the long report of a failed run, which `--verbose` prints.
pub(crate) fn long_report(report: &Report) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    // The command that runs it again is always included.
    let mut end = printed(&report.run.output);
    end.extend(rerun_commands(report));
    end.extend(page_line(report));
    let fault_summary = if report.saved.is_none() { fault_summary(&report.run.faults) } else { Vec::new() };
    add_below(&mut end, LINES_MAX, "the steps of the scenario:", &scenario::steps(report));
    add_below(&mut end, LINES_MAX, "the test's plan and its last actions:", &fault_summary);
    let most = LINES_MAX - end.len();
    let mut page = title(&report.run, finding);
    page.extend(details(report, finding));
    page.extend(culprit(&report.run, finding));
    page.extend(evidence(finding).map(|evidence| format!("  evidence: {evidence}")));
    page.extend(symptom(report).map(|line| format!("  {line}")));
    page.extend(possible_causes(&report.run).iter().map(|cause| format!("  possible cause: {}", shortened(cause))));
    page.extend(other_warnings(&report.run).iter().map(|other| format!("  also seen: {}", shortened(other))));
    page.extend(shrink::summary(report));
    let no_story = Story::default();
    let story = report.story.as_ref().unwrap_or(&no_story);
    page.extend(story.beside.iter().map(|line| format!("  {line}")));
    for (heading, lines) in [
        ("how it happened (seconds):", &steps(story)),
        ("the servers then:", &story.servers),
        ("the last faults, and the groups of servers that reach each other (seconds):", &story.faults),
    ] {
        add_below(&mut page, most, heading, lines);
    }
    let left = shrink::story(report, most.saturating_sub(page.len() + 1));
    add_below(&mut page, most, "what is unusual in this run (seconds):", &left);
    page.extend(notes(report, most.saturating_sub(page.len())));
    page.truncate(most);
    page.extend(end);
    // LAB_STACKS asks for the stacks of all threads. Their length is not limited.
    page.join("\n") + "\n" + &stacks(&report.run)
}

/// Formats a brief report for a run that failed with the same mistake as an earlier run. It refers the reader to
/// `earlier`, the name of the run that was reported in full.
pub(super) fn repeated_report(report: &Report, earlier: &str) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let mut lines = title(&report.run, finding);
    lines.extend(culprit(&report.run, finding).into_iter().take(1));
    lines.push(format!("  the same mistake as in {earlier}, above"));
    lines.extend(rerun_commands(report).into_iter().take(if report.saved.is_some() { 1 } else { usize::MAX }));
    lines.extend(page_line(report));
    lines.join("\n") + "\n"
}

/// Formats the last `labsim::note!` messages of a failed run in at most `room` lines. If there are none, it returns one
/// line that says why.
fn notes(report: &Report, room: usize) -> Vec<String> {
    if let ProcessState::Died { runs_before } = report.run.process {
        let before = match runs_before {
            0 => String::new(),
            count => format!(", whose run {} it was; an earlier one may have left something behind", count + 1),
        };
        return vec![format!("  its notes ended with its process{before}")];
    }
    let notes = report.run.failure().map_or(&[][..], |failure| &failure.notes);
    if notes.is_empty() {
        return vec!["  no notes; labsim::note!(\"topic\", \"..\") leaves one".to_owned()];
    }
    let wanted = if report.story.is_some() { NOTES_SHOWN_BESIDE_STORY } else { NOTES_SHOWN };
    let shown = notes.len().min(wanted).min(room.saturating_sub(1));
    let mut lines = vec![format!("  last {shown} of {} notes (seconds, node, thread):", notes.len())];
    let last = &notes[notes.len() - shown..];
    lines.extend(last.iter().map(|note| format!("  {}", shortened(&note.to_string().replace('\n', " ")))));
    lines
}

/// Lists the stacks of a failed run. Threads with the same stack are listed together, after the others.
pub(super) fn stacks(run: &Run) -> String {
    let mut alike: Vec<(&str, Vec<&str>)> = Vec::new();
    for ThreadStack { thread, stack } in run.failure().iter().flat_map(|failure| &failure.stacks) {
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

/// Returns the two lines that name the run and its failure.
fn title(run: &Run, finding: &Finding) -> Vec<String> {
    let clock = if run.stats.is_real { "real" } else { "virtual" };
    let title = format!(
        "FAILED {}: part {}, seed {}, {clock} time {}, wall time {}",
        run.job.case,
        run.job.case.test.part.name,
        run.job.seed,
        if run.process.has_died() { "unknown".to_owned() } else { seconds(run.stats.elapsed) },
        seconds(run.stats.wall)
    );
    let name = finding.rule.map_or(finding.kind.name(), |rule| rule.id());
    let section = finding.rule.and_then(|rule| rule.place()).map_or(String::new(), |section| format!(" ({section})"));
    vec![title, format!("  {name}{section}: {}", finding.sentence())]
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

/// Formats the lines that explain a finding: its rule, its code, a hint, and the rest of its message.
fn details(report: &Report, finding: &Finding) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(rule) = finding.rule.map(|rule| says(rule.id())).filter(|sentence| !sentence.is_empty()) {
        lines.push(format!("    the rule: {rule}"));
    }
    // These two codes say only that the finding came as a message.
    if !matches!(finding.code, Code::TestFails | Code::TestFindsViolation) {
        let why = if finding.class() == Class::Failure { "" } else { finding.code.reason() };
        lines.push(format!("    the code: {} ({}). {why}", finding.code, finding.class().name()).trim_end().to_owned());
    }
    let hint = report.story.as_ref().and_then(|story| story.hint.as_ref());
    lines.extend(hint.map(|hint| format!("    {hint}")));
    let mut rest: Vec<&str> = finding.further_lines().collect();
    // A story has a better table of the servers.
    if report.story.as_ref().is_none_or(|story| story.servers.is_empty()) {
        rest.extend(finding.servers.iter().map(String::as_str));
    }
    let most = if report.story.is_some() { MESSAGE_LINES_SHOWN_BESIDE_STORY } else { MESSAGE_LINES_SHOWN };
    lines.extend(rest.iter().take(most).map(|line| format!("    {}", line.trim_start())));
    if rest.len() > most {
        lines.push(format!("    .. and {} more lines", rest.len() - most));
    }
    lines
}

/// Formats a note for a run that failed because a check of the disk found unsaved state. The note says which rule the
/// run would have broken later without that check, and when.
pub(super) fn symptom(report: &Report) -> Option<String> {
    let (symptom, at) = report.symptom?;
    let run = if report.original.is_some() { "the whole" } else { "this" };
    Some(format!(
        "found by a look at the disk; without that, {run} run would go on and break {symptom} at {}",
        seconds(at)
    ))
}

/// True if the finding's source location is where a lock was taken, and not a call or a wait. That is so for safety
/// findings, because those checks run when the lock is released, and blame the whole critical section.
fn is_critical_section(run: &Run, finding: &Finding) -> bool {
    let is_watched = matches!(finding.kind, Kind::Safety | Kind::PromisedBeforePersisted) && !finding.is_omission;
    is_watched && run.caused_by().is_some_and(|by| by.place == finding.place)
}

/// Returns the words beside the marked source line of a finding, if the line needs any.
pub(super) fn label(run: &Run, finding: &Finding) -> Option<&'static str> {
    if is_critical_section(run, finding) {
        return Some("in the critical section that begins here");
    }
    is_of_restart(finding).then_some("the last sync before the crash")
}

/// True if the finding is about what a server has read from its disk. It marks the server's last sync, if there was any.
fn is_of_restart(finding: &Finding) -> bool {
    use Code::*;
    matches!(finding.code, TermForgotten | VoteForgotten | EntryForgotten | RestartWithOtherLog)
        && finding.thread.is_none()
}

/// Formats the thread that broke the rule, its source location and its callers.
fn culprit(run: &Run, finding: &Finding) -> Vec<String> {
    let Some(by) = run.caused_by() else { return Vec::new() };
    if let Some(place) = finding.place.as_ref().filter(|_| is_of_restart(finding)) {
        return vec![format!("  its last sync before the crash was at {place}")];
    }
    let mut lines = vec![if finding.is_omission {
        format!("  noticed at {}", seconds(by.at))
    } else {
        format!("  in thread `{}` of {}, at {}", by.thread, by.node.as_deref().unwrap_or("the test"), seconds(by.at))
    }];
    let (function, frames) = if finding.is_omission { (None, Vec::new()) } else { callers(run) };
    if let Some(place) = &finding.place {
        let begin = if is_critical_section(run, finding) { "in the critical section that began at" } else { "at" };
        let function = function.map_or(String::new(), |function| format!(", in {function}"));
        lines.push(format!("  {begin} {place}{function}"));
    }
    lines.extend(frames.iter().take(FRAMES_SHOWN).map(|frame| format!("    called by {frame}")));
    lines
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

/// True for a frame of a stack that is not in code that the course provides.
fn is_students(frame: &str) -> bool {
    frame.rsplit_once(" at ").is_none_or(|(_, place)| !course_config::layout::is_given(place))
}

/// Returns the path of the run's HTML page, or the command that writes that page.
pub(super) fn page(report: &Report) -> Option<String> {
    let is_recorded = report.story.is_some() && report.run.has_ended_cleanly();
    let command = || is_recorded.then(|| format!("cargo lab replay {} --open", report.command_arguments()));
    report.page.clone().or_else(command)
}

fn page_line(report: &Report) -> Option<String> {
    page(report).map(|page| format!("  see it: {page}"))
}

/// Returns the command that repeats the run.
pub(super) fn command(report: &Report) -> String {
    // A single run would pass: only two runs can differ.
    let twice = if report.run.kind() == Some(Kind::NotDeterministic) { " --check-determinism" } else { "" };
    format!("cargo lab run {}{twice}", report.command_arguments())
}

/// Says why the command in the report may not repeat the run, or why the failure may not be the program's fault.
pub(super) fn caveats(report: &Report) -> Vec<String> {
    let mut lines = Vec::new();
    if report.run.stats.is_real {
        lines.push("on OS threads no seed runs it again; try it simulated".to_owned());
    }
    let has_added_steps =
        report.run.job.case.file.is_some_and(|file| file.script.test.is_some() && !file.script.steps.is_empty());
    let is_expectation = |finding: &Finding| {
        // An added step that repairs links may also end the test's own partition, and added commands move its indexes.
        matches!(finding.code, Code::MinorityAnswers | Code::AppliedWithoutMajority | Code::LeaderWithoutQuorum)
            || finding.class() == Class::Failure && matches!(finding.kind, Kind::Liveness | Kind::Safety)
    };
    if has_added_steps && report.run.finding().is_some_and(is_expectation) {
        lines.push("the test does not expect the added steps, so a correct Raft may fail it too".to_owned());
    }
    if let Some(ending) = &report.isolated_ending {
        lines.push(format!("it does not fail so by its seed alone: in a process that made no other run, {ending}"));
        lines.push(
            "something outlives a run, or the process decides; --check-determinism with all seeds finds it".to_owned(),
        );
    }
    lines
}

/// Returns the commands that repeat the run, shrink it further, and check a fix.
fn rerun_commands(report: &Report) -> Vec<String> {
    let (mut end, job) = (vec![format!("  again: {}", command(report))], report.run.job);
    if let Some(original) = &report.original {
        if !original.is_fully_shrunk {
            end.push(format!("  a longer search may make it smaller: cargo lab shrink {}", report.command_arguments()));
        }
        end.push(format!("  the whole run: cargo lab run {job} --no-shrink{}", strictness::flag(job.strictness)));
    }
    end.extend(scenario::command(report).map(|command| format!("  as a scenario: {command}")));
    if job.case.setup().only.is_some() || report.saved.is_some() {
        end.push(format!("  after your fix: {}", shrink::sweep_command(&report.run)));
    }
    end.extend(caveats(report).iter().map(|line| format!("  {line}")));
    end
}

/// Truncates a line to `LINE_CHARS_MAX` characters, and marks the cut with ` ..`.
fn shortened(line: &str) -> String {
    if line.chars().count() <= LINE_CHARS_MAX {
        return line.to_owned();
    }
    line.chars().take(LINE_CHARS_MAX - 3).chain(" ..".chars()).collect()
}

/// Shortens a run's list of injected faults to its first line, which is the test's plan, and its last line, which is
/// the latest fault.
fn fault_summary(faults: &[String]) -> Vec<String> {
    match faults {
        [first, .., last] => vec![first.clone(), last.clone()],
        _ => faults.to_vec(),
    }
}

/// Formats the first and the last lines that the run printed.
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labsim::note::Note;

    use super::*;
    use crate::run::{CausedBy, Failure};
    use grading::check::Violation;

    fn failed(finding: Finding, edit: impl FnOnce(&mut Failure)) -> Run {
        let mut run = Run::sample("many_elections_2a", 1, Some(finding));
        edit(run.failure_mut().expect("it has failed"));
        run
    }

    #[test]
    fn a_report_has_at_most_forty_lines_and_keeps_its_command() {
        let lines = |count: usize| (0..count).map(|line| format!("line {line}")).collect::<Vec<_>>();
        let finding = Finding::from(&Violation::new(Kind::Safety, "Leaders.4", lines(50).join("\n")));
        let (at, thread, topic) = (Duration::ZERO, "elections".to_owned(), "vote".to_owned());
        let notes = vec![Note { at, node: None, thread, topic, text: "none".to_owned() }; 50];
        let mut report = Report::from(Run { faults: lines(30), ..failed(finding, |failure| failure.notes = notes) });
        for (events, servers) in [(5, 7), (40, 7), (0, 0)] {
            let steps = lines(events).into_iter().map(|text| Step { event: 1, at, text, place: None }).collect();
            report.story = Some(Story { steps, servers: lines(servers), faults: lines(4), ..Story::default() });
            let text = long_report(&report);
            assert!(text.lines().count() <= LINES_MAX, "{text}");
            assert!(text.contains("  again: cargo lab run many_elections_2a --seed 1\n"), "{text}");
            assert!(text.contains("the rule: a leader commits"), "{text}");
        }
    }

    #[test]
    fn a_panic_is_reported_with_the_students_callers() {
        let backtrace =
            "  slot at raft/src/log.rs:9\n  answer at raft/src/peer.rs:3\n  method at labrpc/src/service.rs:50\n";
        let (thread, place) = ("AppendEntries".to_owned(), Some("raft/src/log.rs:9:5".to_owned()));
        let (node, backtrace) = (Some("S1".to_owned()), Some(backtrace.to_owned()));
        let run = failed(Finding::quoting(Code::Panic, "panicked: the end"), |failure| {
            failure.finding.place.clone_from(&place);
            failure.caused_by = Some(CausedBy { node, thread, at: Duration::ZERO, place, backtrace });
        });
        assert_eq!(
            culprit(&run, run.finding().expect("it has failed")),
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
            stacks(&failed(Finding::new(Code::Panic), |failure| failure.stacks = all)),
            "stack of elections:\n  wait\nstack of append 0, append 1, append 2, append 3 and 5 more:\n  call\n"
        );
    }
}
