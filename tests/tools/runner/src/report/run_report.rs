//! Formats a run's report. It shows the finding, its source lines, the events that led to it, the path of its HTML page,
//! and the command to repeat it. The report fits one screen. With `--verbose` it has all notes, and any height.

use grading::check::{Class, Code, Finding, Kind};
use story::Story;

use super::diagnostic::{Diagnostic, MOMENT_WIDTH, Note, SourceLines, Style, suits_as_title};
use super::possible_causes::{blocks_test, other_warnings, possible_causes};
use super::{extra_notes, handout_step, run_facts, scenario, service_failures, shrink};
use crate::run::{Report, Run};
use crate::units::timestamp;

/// The height of the screen. Details are shown while the whole output has at most this number of lines.
pub(super) const SCREEN_LINES: usize = 40;
/// The number of screen lines that a report leaves free for cargo's output, or for the typed command and the shell's
/// prompt.
const LINES_OF_OTHERS: usize = 8;
/// The largest number of lines in a report's note with the further details of a finding, such as the blocked threads.
const DETAIL_LINES_MAX: usize = 12;
/// The largest number of lines for a warning that precedes a report, and for the faults of a saved run.
const FACT_LINES_MAX: usize = 8;
/// The rows around the marked source line. Four are enough for the two most relevant statements and their folds.
const SECTION_ROWS_MIN: usize = 4;
const SECTION_ROWS_MAX: usize = 8;
const CALLERS_MAX: usize = 3;
const NOTES_MAX: usize = 3;
const OUTPUT_LINES_MAX: usize = 4;
/// Formats the full report of a failed run.
pub(crate) fn full_report(report: &Report, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    screen(report, finding, false, Vec::new(), LINES_OF_OTHERS, style)
}

/// Formats a brief report for a run that has failed with the same mistake as the test `earlier`, whose report is above.
pub(super) fn repeated_report(report: &Report, earlier: &str, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let elsewhere = vec![Note::of("see", [format!("the same bug as in {earlier}, above")], 0)];
    let is_shown = |note: &Note| ["note", "noticed", "noticed at", "run", "see", "page", "again"].contains(&note.name);
    render(report, finding, false, elsewhere, None, is_shown, style)
}

/// Formats the report of a failed run for `lab watch` and `lab next`. It begins with a warning that may explain the
/// failure. It has no notes about the step, its hints and the next run, for which these commands have their own places.
pub(crate) fn guided_report(report: &Report) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let is_explained = finding.class() == Class::Safety || finding.code == Code::Panic;
    let cause = report.run.warnings.iter().find(|warning| !is_explained && blocks_test(&report.run, warning));
    let cause = cause.map_or(String::new(), |cause| {
        let notes = vec![
            Note::of("note", cause.message().lines().map(str::trim), 2).at_most(FACT_LINES_MAX),
            Note::of("help", ["fix this warning first: it may cause the error below"], 0),
        ];
        let (code, title, place) = (cause.definition().name(), &cause.headline(), cause.place.as_deref());
        let source_lines = SourceLines::Marked;
        Diagnostic { is_warning: true, code, title, place, label: None, source_lines, notes }.render(Style::default())
            + "\n"
    });
    let is_shown = |note: &Note| !["step", "hints", "after a fix"].contains(&note.name);
    cause
        + &render(report, finding, false, Vec::new(), None, is_shown, Style::default())
        + &run_facts::stacks(&report.run)
}

/// Formats the report of a finding, on one screen unless `style` is verbose. `elsewhere` lists the other runs and
/// source lines that have the finding. `lines_above` is the number of lines printed before the report.
pub(super) fn screen(
    report: &Report,
    finding: &Finding,
    is_warning: bool,
    elsewhere: Vec<Note>,
    lines_above: usize,
    style: Style,
) -> String {
    let height = (!style.is_verbose).then(|| SCREEN_LINES.saturating_sub(lines_above));
    // LAB_STACKS asks for the stacks of all threads. Their length is not limited.
    render(report, finding, is_warning, elsewhere, height, |_| true, style) + &run_facts::stacks(&report.run)
}

/// Formats a report with the notes that `is_shown` accepts. It has the details that fit into `height` lines, or all.
fn render(
    report: &Report,
    finding: &Finding,
    is_warning: bool,
    elsewhere: Vec<Note>,
    height: Option<usize>,
    is_shown: impl Fn(&Note) -> bool,
    style: Style,
) -> String {
    let no_story = Story::default();
    let story = report.story.as_ref().unwrap_or(&no_story);
    // A long message of labsim or of a panic has more room below the source lines.
    let (sentence, headline) = (finding.sentence(), finding.headline());
    let is_moved =
        finding.quoted.is_some() && sentence != headline && !suits_as_title(finding.definition().name(), &sentence);
    let facts = is_moved
        .then_some(&*sentence)
        .into_iter()
        .chain(finding.further_lines())
        .chain(story.beside.iter().map(String::as_str))
        .map(str::trim);
    let traced = report.origin.as_ref().filter(|traced| traced.place.is_none() || traced.place != finding.place);
    let mut notes = vec![
        Note::of("origin", traced.filter(|traced| traced.place.is_none()).map(|traced| &traced.label), 0),
        Note::of("noticed at", traced.and(finding.place.as_ref()), 0),
        Note::of("note", facts.filter(|fact| !fact.is_empty()), 2).at_most(style.limit(DETAIL_LINES_MAX)),
        Note::of("called by", run_facts::callers(&report.run).1.iter().take(style.limit(CALLERS_MAX)), 2),
        Note::of("rule", rule_of(finding), 0),
        Note::of("why", (finding.class() != Class::Failure).then(|| finding.definition().reason()), 0),
        Note::of("evidence", run_facts::evidence(finding), 0),
        Note::of("story", run_facts::steps(story), MOMENT_WIDTH),
        Note::of("note", run_facts::symptom(report), 0),
        Note::of("possible cause", possible_causes(&report.run), 2),
        Note::of("help", &story.hint, 0),
        printed(&report.run, style),
    ];
    let details_at = notes.len();
    // A sweep lists its warnings by itself, and the steps have no such list.
    let is_step = report.run.job.case.test.handout_step().is_some();
    if is_step || style.is_verbose {
        notes.push(Note::of("also seen", other_warnings(&report.run), 2));
    }
    notes.extend(report.run.job.case.test.handout_step().into_iter().flat_map(handout_step::notes));
    if style.is_verbose {
        notes.extend(extra_notes::about_run(report, finding, story));
    }
    notes.push(Note::of("run", [origin(report, finding)], 0));
    notes.extend(elsewhere);
    notes.push(Note::of("note", run_facts::caveats(report), 0));
    notes.push(Note::of("steps", scenario::steps(report), 2));
    let scenario = if report.scenario.is_some() { "scenario" } else { "all steps" };
    notes.push(Note::verbatim(scenario, scenario::command(report)));
    if style.is_verbose {
        notes.extend(extra_notes::commands(report));
    }
    notes.push(Note::verbatim("debug", run_facts::debug_command(report)));
    notes.push(Note::verbatim("page", run_facts::page(report)));
    // The run of a warning is reported whole, and the command would otherwise show a smaller run.
    let whole = if is_warning && report.saved.is_none() { " --no-shrink" } else { "" };
    notes.push(Note::verbatim("again", [run_facts::command(report) + whole]));

    let mut diagnostic = Diagnostic {
        is_warning,
        code: finding.definition().name(),
        title: if is_moved { &headline } else { &sentence },
        place: traced.map_or(&finding.place, |traced| &traced.place).as_deref(),
        label: traced.map(|traced| &*traced.label).or_else(|| run_facts::label(&report.run, finding)),
        source_lines: SourceLines::Around { extra_rows: style.limit(SECTION_ROWS_MAX) },
        notes,
    };
    if let Some(height) = height {
        let excess = diagnostic.render(style).lines().count().saturating_sub(height);
        let extra_rows = SECTION_ROWS_MAX.saturating_sub(excess).max(SECTION_ROWS_MIN);
        diagnostic.source_lines = SourceLines::Around { extra_rows };
    }
    let mut room = height.unwrap_or(usize::MAX).saturating_sub(diagnostic.render(style).lines().count());
    let has_room = |note: &Note| room.checked_sub(note.height()).map(|left| room = left).is_some();
    diagnostic
        .notes
        .splice(details_at..details_at, details(report, finding, story, style).into_iter().filter(has_room));
    diagnostic.notes.retain(is_shown);
    diagnostic.render(style)
}

/// Returns the optional notes of a report, the most useful first. Each is shown only if the screen has room.
fn details(report: &Report, finding: &Finding, story: &Story, style: Style) -> Vec<Note> {
    let Style { is_verbose, .. } = style;
    let neighbour = story
        .neighbour
        .iter()
        .map(|step| if is_verbose { format!("{} {}", timestamp(step.at), step.text) } else { step.text.clone() });
    let fault_lines = if is_verbose { extra_notes::FAULT_LINES_MAX } else { FACT_LINES_MAX };
    let faults = if report.saved.is_some() { shrink::story(report, fault_lines) } else { story.faults.clone() };
    let servers = Note::verbatim("servers", if story.servers.is_empty() { &finding.servers } else { &story.servers });
    let has_sweep = report.saved.is_some() || is_verbose && report.run.job.case.setup().only.is_some();
    let notes = if is_verbose { extra_notes::program_notes(&report.run) } else { last_notes(&report.run) };
    let has_calls = report.saved.is_some() && shrink::lists_calls(report, &faults);
    let mut details = vec![
        Note::of("passes without", neighbour, 0),
        Note::of(if has_calls { "inputs" } else { "faults" }, faults.iter().map(|fault| fault.trim()), MOMENT_WIDTH),
        if is_verbose { servers } else { servers.cut() },
        Note::verbatim("after a fix", has_sweep.then(|| shrink::sweep_command(&report.run))),
        Note::of("notes", notes, MOMENT_WIDTH),
    ];
    // If a test has waited in vain, no line is at fault, and the servers' states say most.
    if finding.waited_since.is_some() {
        details[..3].rotate_right(1);
    }
    details
}

/// Formats the last notes of a failed run. A step's own notes give way to the notes of the student's program.
fn last_notes(run: &Run) -> Vec<String> {
    let all = run.failure().map_or(&[][..], |failure| &failure.notes);
    let is_above_raft = run.finding().is_some_and(story::is_above_raft);
    let all = Vec::from_iter(all.iter().filter(|note| !is_above_raft || !service_failures::is_note_of_raft(note)));
    let is_step = run.job.case.test.handout_step().is_some();
    let prefers_program = is_step && all.iter().any(|note| note.topic != "step");
    let notes = Vec::from_iter(all.iter().filter(|note| !prefers_program || note.topic != "step"));
    let lines = notes[notes.len().saturating_sub(NOTES_MAX)..].iter().map(|note| {
        format!("{} {} {}: {}", timestamp(note.at), note.node.as_deref().unwrap_or("-"), note.topic, note.text)
    });
    let mut lines = Vec::from_iter(lines);
    if is_step && lines.len() < all.len() {
        lines.push(format!("({} more; see the run page for all notes)", all.len() - lines.len()));
    }
    lines
}

/// Formats the rule that a finding breaks: its id, its place in the paper, and its summary.
fn rule_of(finding: &Finding) -> Option<String> {
    let rule = finding.rule_id()?;
    let place = rule.rule().place().map_or(String::new(), |place| format!(" ({place})"));
    Some(format!("{rule}{place}: {}", rule.summary()))
}

/// Formats the test and the seed of a run, and the thread at fault if one is known.
fn origin(report: &Report, finding: &Finding) -> String {
    let smaller = match &report.original {
        _ if shrink::has_shrunk(report) => ", shrunk",
        Some(original) if original.decisions.counts != report.run.decisions.counts => ", changed by shrinking",
        _ => "",
    };
    // Any thread may be the one that runs when a history is judged, or when the time is over.
    let is_by_chance = finding.is_omission || finding.kind == Kind::NotLinearizable || finding.code == Code::TimeLimit;
    // A finding that leads back to an earlier critical section names no thread.
    let by = report
        .run
        .caused_by()
        .filter(|by| !is_by_chance && finding.thread.is_some() && (by.node.is_some() || finding.place.is_some()));
    let thread = by.map_or(String::new(), |by| {
        format!("; thread `{}` of {}", by.thread, by.node.as_deref().unwrap_or("the test"))
    });
    format!("{}, seed {}{smaller}{thread}", report.run.job.case, report.run.job.seed)
}

/// Returns the note with what the run has printed.
fn printed(run: &Run, style: Style) -> Note {
    if style.is_verbose {
        return Note::of("printed", extra_notes::printed(&run.output), 2);
    }
    let kept = Vec::from_iter(run.output.first.iter().chain(&run.output.last));
    Note::of("printed", &kept[kept.len().saturating_sub(OUTPUT_LINES_MAX)..], 2).at_most(2 * OUTPUT_LINES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{CausedBy, Outcome, ProcessState};

    const STEP: &str = "step_steps_down_2a";

    /// Returns a run that has timed out after a warning, with a note of the program and three notes of a step.
    fn timed_out(test: &str, warning: Code) -> Report {
        let mut run = Run::sample(test, 0, Some(Finding::new(Code::TimeLimit)));
        run.warnings.push(Finding::quoting(warning, "release it first"));
        run.warnings[0].place = Some("a.rs:7:1".to_owned());
        let Outcome::Failed(failure) = &mut run.outcome else { unreachable!() };
        failure.notes = Vec::from(["mine", "step", "step", "step"].map(|topic| labsim::note::Note {
            at: Default::default(),
            node: None,
            thread: String::new(),
            topic: topic.to_owned(),
            text: "text".to_owned(),
        }));
        run.into()
    }

    #[test]
    fn a_verbose_report_is_the_same_diagnostic_with_all_its_notes() {
        let lines = |name: &str| Vec::from_iter((0..50).map(|line| format!("{name} {line}.")));
        let mut report = timed_out("reelection_2a", Code::FirstHeartbeatLate);
        report.run.failure_mut().expect("it has failed").finding =
            Finding::quoting(Code::Panic, lines("fact").join("\n"));
        report.run.faults = lines("action");
        report.run.output.first = lines("first");
        report.run.output.left_out = 7;
        report.run.output.last = lines("last").into();
        report.story = Some(Story { servers: lines("server"), ..Story::default() });
        let short = full_report(&report, Style::default());
        let long = full_report(&report, Style::VERBOSE);
        assert!(short.lines().count() <= SCREEN_LINES, "{short}");
        assert_eq!(short.lines().next(), long.lines().next());
        assert_eq!(short.lines().last(), long.lines().last());
        for part in [
            "fact 49.",
            "server 49.",
            "= plan: action 0.",
            "action 49.",
            "= printed: first 0.",
            ".. 7 lines ..",
            "= also seen: warning[first-",
            "= time: virtual time ",
            "step: text",
        ] {
            assert!(long.contains(part), "{part}: {long}");
            assert_eq!(short.contains(part), part == "step: text", "{part}: {short}");
        }
        report.run.process = ProcessState::Died { runs_before: 2 };
        assert!(full_report(&report, Style::VERBOSE).contains("this was run 3"));
    }

    #[test]
    fn a_verbose_report_has_all_callers_in_the_students_code() {
        let callers = String::from_iter((1..9).map(|line| format!("  answer at raft/src/peer.rs:{line}\n")));
        let backtrace = Some(format!("  slot at raft/src/log.rs:9\n{callers}  method at labrpc/src/service.rs:50\n"));
        let place = Some("raft/src/log.rs:9:5".to_owned());
        let mut run = Run::sample("reelection_2a", 1, Some(Finding::quoting(Code::Panic, "panicked: the end")));
        let failure = run.failure_mut().expect("it has failed");
        failure.finding.place.clone_from(&place);
        let thread = "AppendEntries".to_owned();
        failure.caused_by =
            Some(CausedBy { node: Some("S1".to_owned()), thread, at: Default::default(), place, backtrace });
        let report = Report::from(run);
        let count = |style| full_report(&report, style).matches("answer at raft/src/peer.rs").count();
        assert_eq!([Style::default(), Style::VERBOSE].map(count), [CALLERS_MAX, 8]);
        let text = full_report(&report, Style::VERBOSE);
        assert!(text.contains("= noticed: at 0.000s, in thread `AppendEntries` of S1, in slot\n"), "{text}");
        assert!(!text.contains("labrpc"), "{text}");
    }

    #[test]
    fn a_step_offers_no_harmless_warning_as_a_cause() {
        let text = |test, warning| full_report(&timed_out(test, warning), Style::default());
        let harmless = text(STEP, Code::FirstHeartbeatLate);
        assert!(harmless.contains("also seen: warning[first-") && !harmless.contains("possible cause"), "{harmless}");
        assert!(text(STEP, Code::WaitUnderLock).contains("possible cause"));
    }

    #[test]
    fn the_notes_of_a_step_give_way_to_those_of_the_program() {
        let text = full_report(&timed_out(STEP, Code::HeartbeatLate), Style::default());
        assert!(text.contains("mine: text") && text.contains("(3 more"), "{text}");
    }

    #[test]
    fn the_report_of_watch_begins_with_a_wait_under_a_lock() {
        let text = guided_report(&timed_out(STEP, Code::WaitUnderLock));
        let (cause, error) = text.split_once("error[time-limit]").expect("it has the error");
        assert!(
            ["warning[wait-under-lock]", "a.rs:7", "release it first"].iter().all(|part| cause.contains(part)),
            "{text}"
        );
        assert!(!error.contains("= step:") && error.contains("= again:"), "{text}");
        assert!(guided_report(&timed_out(STEP, Code::VoteLeftOver)).starts_with("warning[vote-left-over]"));
        assert!(guided_report(&timed_out(STEP, Code::HeartbeatLate)).starts_with("error"));
    }

    #[test]
    fn the_origin_of_a_failure_is_its_main_location() {
        let mut report = timed_out("reelection_2a", Code::HeartbeatLate);
        report.run.failure_mut().unwrap().finding.place = Some("noticed.rs:2:1".to_owned());
        for (place, expected) in [(Some("origin.rs:1:1"), "--> origin.rs:1:1"), (None, "= origin: label")] {
            report.origin = serde_json::from_value(serde_json::json!({ "place": place, "label": "label" })).unwrap();
            let text = full_report(&report, Style::default());
            assert!(text.contains(expected) && text.contains("= noticed at: noticed.rs:2:1"), "{text}");
            assert!(!text.contains("--> noticed.rs"), "{text}");
        }
    }

    #[test]
    fn a_report_claims_only_what_holds_in_every_cluster_and_lab() {
        let text =
            |code| full_report(&Run::sample("reelection_2a", 0, Some(Finding::new(code))).into(), Style::default());
        // Every majority intersects half of an even cluster.
        assert!(!text(Code::CommitWithoutMajority).contains("lost"));
        assert!(text(Code::NotLinearizable).contains("= rule: Linearizable: "));
    }
}
