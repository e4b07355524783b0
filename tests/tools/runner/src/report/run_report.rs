//! Formats the report for a single run.
//!
//! A report shows the finding, the relevant source lines, the events that led to the failure, the path to the run's
//! HTML page, and the command that reproduces the run. By default, it is shortened to fit on one screen and states what
//! was omitted. With `--verbose`, it includes every note and has no length limit.

use grading::check::{Class, Code, Finding, Kind};
use story::{Origin, Story};

use super::diagnostic::{Diagnostic, MOMENT_WIDTH, Note, SourceLines, Style, suits_as_title};
use super::own_output::Excerpts;
use super::possible_causes::{blocks_test, explanation, further_causes, other_warnings};
use super::{extra_notes, handout_step, run_facts, scenario, shrink};
use crate::run::{Report, own_test};
use crate::units::timestamp;

/// The height of the screen. Details are shown while the whole output has at most this number of lines.
pub(super) const SCREEN_LINES: usize = 40;
/// The number of screen lines that a report leaves free for cargo's output, the typed command and the shell's prompt.
const LINES_OF_OTHERS: usize = 8;
/// The largest number of lines in a report's note with the further details of a finding, such as the blocked threads.
const DETAIL_LINES_MAX: usize = 12;
/// The largest number of lines for a warning that precedes a report, and for the faults of a saved run.
const FACT_LINES_MAX: usize = 8;
/// The rows around the marked source line. Four are enough for the two most relevant statements and their folds.
const SECTION_ROWS_MIN: usize = 4;
const SECTION_ROWS_MAX: usize = 8;
/// The most steps of a story that leaves room for all other notes.
const SHORT_STORY_STEPS: usize = 4;
const CALLERS_MAX: usize = 3;
/// The height of the note that says what a report omits.
const OMITTED_LINES_MAX: usize = 3;

/// Formats the full report of a failed run.
pub(crate) fn full_report(report: &Report, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    // Under `cargo test`, other tests follow the report, so it never shares the last screen with the prompt.
    let lines_above = if style.is_cargo_test { 0 } else { LINES_OF_OTHERS };
    screen(report, finding, false, Vec::new(), lines_above, style)
}

/// Formats a brief report for a run that has failed with the same bug as the test `earlier`, whose report is above.
pub(super) fn repeated_report(report: &Report, earlier: &str, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let elsewhere = vec![Note::of("see", [format!("the same bug as in {earlier}, above")], 0)];
    let is_shown =
        |note: &Note| ["note", "noticed", "noticed after", "run", "see", "page", "again"].contains(&note.name);
    render(report, finding, Layout { elsewhere, ..Layout::default() }, &is_shown, style)
}

/// Formats the report of a failed run for `lab watch` and `lab next`. It begins with a warning that may explain the
/// failure. It has no notes about the step, its hints and the next run, for which these commands have their own places.
pub(crate) fn guided_report(report: &Report) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let is_explained = finding.class() == Class::Safety || finding.code == Code::Panic;
    let blocking = report.run.warnings.iter().find(|warning| !is_explained && blocks_test(&report.run, warning));
    let leading = blocking.or_else(|| explanation(&report.run));
    let is_shown = |note: &Note| !["step", "hints", "after a fix"].contains(&note.name);
    leading_warning(leading, Style::default())
        + &render(report, finding, Layout { leading, ..Layout::default() }, &is_shown, Style::default())
        + &run_facts::stacks(&report.run)
}

/// Formats the warning with which a report begins because it may explain the failure.
fn leading_warning(warning: Option<&Finding>, style: Style) -> String {
    let Some(warning) = warning else { return String::new() };
    // A long message of labsim has more room below the source line.
    let sentence = warning.sentence();
    let is_moved = warning.quoted.is_some() && sentence != warning.headline();
    let title = if is_moved { warning.headline() } else { sentence.clone() };
    let facts = is_moved.then_some(&*sentence).into_iter().chain(warning.further_lines());
    let notes = vec![
        Note::of("note", facts.map(str::trim), 2).at_most(FACT_LINES_MAX),
        Note::of("guess", &warning.guess, 0),
        Note::of("help", ["fix this warning first: it may cause the error below"], 0),
    ];
    let diagnostic = Diagnostic {
        is_warning: true,
        code: warning.definition().name(),
        title: &title,
        place: warning.place.as_deref(),
        label: None,
        source_lines: SourceLines::Marked,
        notes,
    };
    diagnostic.render(style) + "\n"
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
    let leading = explanation(&report.run).filter(|_| !is_warning);
    let text = leading_warning(leading, style);
    let height = (!style.is_verbose).then(|| SCREEN_LINES.saturating_sub(lines_above + text.lines().count()));
    let layout = Layout { is_warning, elsewhere, height, leading };
    // LAB_STACKS asks for the stacks of all threads. Their length is not limited.
    text + &render(report, finding, layout, &|_| true, style) + &run_facts::stacks(&report.run)
}

/// How a report fits into the output around it.
#[derive(Default)]
struct Layout<'a> {
    is_warning: bool,
    /// The notes about the other runs and source lines that have the finding.
    elsewhere: Vec<Note>,
    /// The number of lines into which the optional notes must fit, if there is a limit.
    height: Option<usize>,
    /// The warning that is printed directly above the report.
    leading: Option<&'a Finding>,
}

/// Formats a report with the notes that `is_shown` accepts.
fn render(
    report: &Report,
    finding: &Finding,
    layout: Layout<'_>,
    is_shown: &dyn Fn(&Note) -> bool,
    style: Style,
) -> String {
    let Layout { is_warning, elsewhere, height, leading } = layout;
    let output = Excerpts::of(report, style);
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
    let traced = report.origin.as_ref();
    let moved = traced.filter(|traced| traced.place != finding.place);
    let mut notes = vec![
        Note::of("origin", traced.filter(|traced| traced.place.is_none()).map(|traced| &traced.label), 0),
        Note::of("noticed after", moved.and(finding.place.as_ref()), 0),
        Note::of("note", facts.filter(|fact| !fact.is_empty()), 2).at_most(style.limit(DETAIL_LINES_MAX)),
        Note::of("called by", run_facts::callers(&report.run).1.iter().take(style.limit(CALLERS_MAX)), 2),
        Note::of("rule", rule_of(finding), 0),
        Note::of("why", (finding.class() != Class::Failure).then(|| finding.definition().reason()), 0),
        Note::of("evidence", run_facts::evidence(finding), 0),
        Note::of("story", run_facts::steps(story, None), MOMENT_WIDTH),
        Note::of("note", run_facts::symptom(report), 0),
        Note::of("possible cause", further_causes(&report.run, leading), 2),
        Note::of("guess", story.hint.as_ref().or(finding.guess.as_ref()), 0),
        output.printed(style),
        output.required_notes(style),
    ];
    let mut details_at = notes.len();
    // A sweep lists its warnings by itself, and the steps have no such list.
    let is_step = report.run.job.case.test.handout_step().is_some();
    if is_step || style.is_verbose {
        notes.push(Note::of("also seen", other_warnings(&report.run, leading), 2));
    }
    notes
        .extend(report.run.job.case.test.handout_step().into_iter().flat_map(|step| handout_step::notes(step, report)));
    if style.is_verbose {
        notes.extend(extra_notes::about_run(report, finding, story));
    }
    notes.push(Note::of("run", [origin(report, finding)], 0));
    notes.extend(elsewhere);
    notes.push(Note::of("note", run_facts::caveats(report), 0));
    notes.push(Note::of("steps", scenario::steps(report), 2));
    let scenario = if report.scenario.is_some() { "scenario" } else { "all steps" };
    notes.push(Note::verbatim(scenario, scenario::command(report)));
    notes.extend(extra_notes::commands(report, style));
    notes.push(Note::verbatim("debug", run_facts::debug_command(report)));
    notes.push(Note::verbatim("page", run_facts::page(report)));
    if style.is_cargo_test && !own_test::is_known_to_lab(report.run.job.case.test) {
        notes.retain(|note| !["debug", "shrink further"].contains(&note.name));
    }
    // The run of a warning is reported whole, and the command would otherwise show a smaller run.
    let whole = if is_warning && report.saved.is_none() { " --no-shrink" } else { "" };
    notes.push(Note::verbatim("again", [run_facts::command(report, style) + whole]));

    let label = mark_label(report, finding);
    let mut diagnostic = Diagnostic {
        is_warning,
        code: finding.definition().name(),
        title: if is_moved { &headline } else { &sentence },
        place: traced.map_or(&finding.place, |traced| &traced.place).as_deref(),
        label: Some(&label),
        source_lines: SourceLines::Around { extra_rows: style.limit(SECTION_ROWS_MAX) },
        notes,
    };
    let mut details = details(report, finding, story, &output, style);
    if let Some(height) = height {
        // One more line is likely to be needed for the note that says what is omitted.
        let excess = (diagnostic.render(style).lines().count() + 1).saturating_sub(height);
        let extra_rows = SECTION_ROWS_MAX.saturating_sub(excess).max(SECTION_ROWS_MIN);
        diagnostic.source_lines = SourceLines::Around { extra_rows };

        // A long story displaces what the excerpt and `lab explain` also say.
        if diagnostic.render(style).lines().count() >= height && story.steps.len() > SHORT_STORY_STEPS {
            let steps = Note::of("story", run_facts::steps(story, diagnostic.place), MOMENT_WIDTH);
            diagnostic.notes.iter_mut().filter(|note| note.name == "story").for_each(|note| *note = steps.clone());
            let why = diagnostic.notes.extract_if(.., |note| note.name == "why");
            details.splice(..0, why);
            details_at -= 1;
            diagnostic.label =
                label.strip_suffix(Origin::SECTION).map(|it| it.trim_end_matches(": ")).or(diagnostic.label);
        }
    }
    let room = height.unwrap_or(usize::MAX).saturating_sub(diagnostic.render(style).lines().count());
    diagnostic.notes.splice(details_at..details_at, fitted(&details, room, report, &output, style));
    diagnostic.notes.retain(is_shown);
    diagnostic.render(style)
}

/// Returns the words beside the marked line. They begin with how far the mark can be trusted.
fn mark_label(report: &Report, finding: &Finding) -> String {
    let origin = report.origin.as_ref();
    let trust = if origin.is_some_and(|origin| origin.is_proven) { "proven origin" } else { "place to start" };
    let words = origin.map(|origin| &*origin.label).or_else(|| run_facts::label(&report.run, finding));
    words.map_or(trust.to_owned(), |words| format!("{trust}: {words}"))
}

/// Returns the `details` that fit into `room` lines, followed by a note that says what the report omits.
fn fitted(details: &[Note], room: usize, report: &Report, output: &Excerpts, style: Style) -> Vec<Note> {
    // That note needs room too, and its height depends on what else fits.
    let mut reserved = 0;
    loop {
        let mut left = room.saturating_sub(reserved);
        let has_room = |note: &Note| left.checked_sub(note.height()).map(|rest| left = rest).is_some();
        let (mut shown, dropped): (Vec<Note>, Vec<Note>) = details.iter().cloned().partition(has_room);
        let omitted = omitted(&dropped, report, output, style);
        if omitted.height() <= reserved || reserved == OMITTED_LINES_MAX {
            shown.push(omitted);
            return shown;
        }
        reserved += 1;
    }
}

/// Returns the note that names the `dropped` notes, counts the omitted lines of `output`, and says how to see both.
fn omitted(dropped: &[Note], report: &Report, output: &Excerpts, style: Style) -> Note {
    let names = Vec::from_iter(dropped.iter().map(|note| note.name).filter(|name| *name != "notes"));
    let has_notes = names.len() == dropped.len();
    let option = if style.is_cargo_test { "set LAB_VERBOSE=1" } else { "use --verbose" };
    let lines = output.omitted(report, has_notes, style);
    let note_with = |details: String| {
        let details = (!names.is_empty()).then(|| format!("{details} ({option})"));
        let parts = Vec::from_iter(details.into_iter().chain(lines.clone()));
        Note::of("omitted", (!parts.is_empty()).then(|| parts.join("; ")), 0)
    };
    // The screen is already full, so a list of names is not worth a second line.
    let named = note_with(names.join(", "));
    if named.height() > 1 && names.len() > 1 { note_with(format!("{} details", names.len())) } else { named }
}

/// Returns the optional notes of a report, the most useful first. Each is shown only if the screen has room.
fn details(report: &Report, finding: &Finding, story: &Story, output: &Excerpts, style: Style) -> Vec<Note> {
    let Style { is_verbose, .. } = style;
    let neighbour = story
        .neighbour
        .iter()
        .map(|step| if is_verbose { format!("{} {}", timestamp(step.at), step.text) } else { step.text.clone() });
    let fault_lines = if is_verbose { extra_notes::FAULT_LINES_MAX } else { FACT_LINES_MAX };
    let faults = if report.saved.is_some() { shrink::story(report, fault_lines) } else { story.faults.clone() };
    let servers = Note::verbatim("servers", if story.servers.is_empty() { &finding.servers } else { &story.servers });
    let has_sweep = report.saved.is_some() || is_verbose && report.run.job.case.setup().only.is_some();
    let has_calls = report.saved.is_some() && shrink::lists_calls(report, &faults);
    let mut details = vec![
        Note::of("passes without", neighbour, 0),
        Note::of(if has_calls { "inputs" } else { "faults" }, faults.iter().map(|fault| fault.trim()), MOMENT_WIDTH),
        if is_verbose { servers } else { servers.cut() },
        Note::verbatim("after a fix", has_sweep.then(|| shrink::sweep_command(&report.run, style))),
        output.optional_notes(),
    ];
    // When a wait times out, the servers' states are the most useful detail.
    if finding.waited_since.is_some() {
        details[..3].rotate_right(1);
    }
    details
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
        None if report.saved.is_some() => ", saved",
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{CausedBy, Outcome, ProcessState, Run};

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
        assert!(text(STEP, Code::WaitUnderLock).starts_with("warning[wait-under-lock]"));
    }

    #[test]
    fn a_report_begins_with_the_warning_that_explains_a_missed_expectation() {
        let mut run = Run::sample("step_follows_2a", 0, Some(Finding::new(Code::ExpectationMissed)));
        run.warnings = vec![Finding::new(Code::FirstHeartbeatLate), Finding::new(Code::ElectionTooEarly)];
        let report = Report::from(run);
        for text in [full_report(&report, Style::default()), guided_report(&report)] {
            assert!(text.starts_with("warning[election-too-early]"), "{text}");
            assert_eq!(text.matches("election-too-early").count(), 1, "{text}");
            assert!(text.contains("error[expectation-missed]") && text.contains("also seen: warning[first-"), "{text}");
        }
    }

    #[test]
    fn log_records_are_shown_even_on_a_full_screen() {
        let mut report = timed_out("reelection_2a", Code::FirstHeartbeatLate);
        for (topic, count) in [("election", 0), ("INFO raft", 1)] {
            report.run.failure_mut().unwrap().notes.iter_mut().for_each(|note| note.topic = topic.to_owned());
            let finding = report.run.finding().unwrap();
            let text = screen(&report, finding, false, Vec::new(), SCREEN_LINES, Style::default());
            assert_eq!(text.matches("= notes: ").count(), count, "{text}");
        }
    }

    #[test]
    fn a_report_says_what_does_not_fit_on_the_screen() {
        let mut report = timed_out("reelection_2a", Code::FirstHeartbeatLate);
        report.story = Some(Story { servers: vec!["server".to_owned(); 50], ..Story::default() });
        report.page = Some("run.html".to_owned());
        let text = full_report(&report, Style::default());
        assert!(text.contains("= omitted: servers (use --verbose); 1 note (see the page)\n"), "{text}");
        assert!(!full_report(&report, Style::VERBOSE).contains("= omitted:"));

        (0..20).for_each(|_| report.run.output.add(b"line"));
        let text = full_report(&report, Style::default().under_cargo_test(false));
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(words.contains("servers (set LAB_VERBOSE=1); 1 note, 16 printed lines (use --nocapture)"), "{text}");
    }

    #[test]
    fn a_long_story_displaces_the_reason_and_the_repetitions_of_the_marked_line() {
        let mut finding = Finding::new(Code::TermFalls);
        finding.place = Some("a.rs:7:1".to_owned());
        let mut report = Report::from(Run::sample("reelection_2a", 0, Some(finding)));
        for (count, has_room) in [(5, true), (40, false)] {
            let step = |place: &str| story::Step {
                event: 1,
                at: Default::default(),
                text: "S0 acts".to_owned(),
                place: Some(place.to_owned()),
            };
            let steps = [vec![step("a.rs:7"); count], vec![step("a.rs:70")]].concat();
            report.story = Some(Story { steps, ..Story::default() });
            let text = full_report(&report, Style::default());
            assert_eq!(["= why: ", "(a.rs:7)"].map(|part| text.contains(part)), [has_room; 2], "{text}");
            assert!(text.contains("(a.rs:70)"), "{text}");
        }
    }

    #[test]
    fn the_notes_of_a_step_give_way_to_those_of_the_program() {
        let text = full_report(&timed_out(STEP, Code::HeartbeatLate), Style::default());
        assert!(text.contains("mine: text") && text.contains("= omitted: 3 notes ("), "{text}");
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
            assert!(text.contains(expected) && text.contains("= noticed after: noticed.rs:2:1"), "{text}");
            assert!(!text.contains("--> noticed.rs"), "{text}");
        }
    }

    #[test]
    fn a_mark_is_either_the_proven_origin_or_a_place_to_start() {
        let mut report = timed_out("reelection_2a", Code::HeartbeatLate);
        report.run.failure_mut().unwrap().finding.place = Some("a.rs:1:1".to_owned());
        assert!(full_report(&report, Style::default()).contains(": place to start\n"));
        for (is_proven, expected) in [(true, "proven origin: label"), (false, "place to start: label")] {
            let origin = serde_json::json!({ "place": "a.rs:1:1", "label": "label", "is_proven": is_proven });
            report.origin = serde_json::from_value(origin).unwrap();
            let text = full_report(&report, Style::default());
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn a_report_has_one_guess() {
        let finding = Finding::new(Code::NotLinearizable).guess("of the check");
        let mut report = Report::from(Run::sample("reelection_2a", 0, Some(finding)));
        assert!(full_report(&report, Style::default()).contains("= guess: of the check\n"));
        report.story = Some(Story { hint: Some("of the walk".to_owned()), ..Story::default() });
        let text = full_report(&report, Style::default());
        assert!(text.contains("= guess: of the walk\n") && !text.contains("of the check"), "{text}");
    }

    #[test]
    fn the_description_of_a_step_says_if_shrinking_removed_its_faults() {
        for is_off_script in [true, false] {
            let mut report = timed_out(STEP, Code::HeartbeatLate);
            report.run.stats.is_off_script = is_off_script;
            let text = Vec::from_iter(full_report(&report, Style::default()).split_whitespace()).join(" ");
            assert_eq!(text.contains("Shrinking removed some of the step's faults"), is_off_script, "{text}");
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
