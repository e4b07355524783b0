//! Formats the report for a single run.
//!
//! A report says what happened, and shows the code, the rule and the story. It ends with suggested next steps, the last
//! of which is the command that reproduces the run. `--verbose` and the HTML page add the notes from `extra_notes.rs`.

use grading::check::{Class, Code, Finding, Kind, RuleId};
use story::Story;

use super::diagnostic::{Diagnostic, MOMENT_WIDTH, Note, SourceLines, Style, suits_as_title};
use super::own_output::Excerpts;
use super::possible_causes::{blocks_test, explanation, further_causes};
use super::{extra_notes, handout_step, run_facts, shrink};
use crate::run::{Job, Report, own_test};

/// The maximum number of lines in the note that gives a finding's details, such as the blocked threads.
const DETAIL_LINES_MAX: usize = 12;
/// The maximum number of lines in the details of a warning that precedes a report.
const WARNING_LINES_MAX: usize = 8;
/// The most rows of source code around the marked line.
const SOURCE_ROWS_MAX: usize = 8;
const CALLERS_MAX: usize = 3;

pub(crate) fn full_report(report: &Report, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    report_of(report, finding, false, Vec::new(), style)
}

/// Formats the full report of a warning, from a strict run that has stopped at it.
pub(crate) fn warning_report(report: &Report, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    report_of(report, finding, true, Vec::new(), style)
}

/// Formats a brief report for a run that has failed with the same bug as the test `earlier`, whose report is above.
pub(super) fn repeated_report(report: &Report, earlier: &str, style: Style) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let elsewhere = vec![Note::of("see", [format!("the same bug as in {earlier}, above")], 0)];
    let is_shown =
        |note: &Note| ["note", "noticed", "noticed after", "run", "see", "page", "again"].contains(&note.name);
    render(report, finding, Context { elsewhere, ..Context::default() }, &is_shown, style)
}

/// Formats the report of a failed run for `lab watch` and `lab next`, starting with any warning that may explain the
/// failure. It omits the step's description and hints, which those commands display separately.
pub(crate) fn guided_report(report: &Report) -> String {
    let Some(finding) = report.run.finding() else { return String::new() };
    let is_explained = finding.class() == Class::Safety || finding.code == Code::Panic;
    let blocking = report.run.warnings.iter().find(|warning| !is_explained && blocks_test(&report.run, warning));
    let leading = explanation(&report.run).filter(|warning| warning.code == Code::WaitUnderLock);
    let leading = leading.or(blocking).or_else(|| explanation(&report.run));
    let is_shown = |note: &Note| !["step", "hints", "more"].contains(&note.name);
    leading_warning(report, leading, Style::default())
        + &render(report, finding, Context { leading, ..Context::default() }, &is_shown, Style::default())
        + &run_facts::stacks(&report.run)
}

/// Formats the verbose report for the run's HTML page. It omits the program's output, which the page shows among the
/// events, and the wall time, so that the page is reproducible.
pub(super) fn report_for_page(report: &Report) -> Option<String> {
    let is_shown = |note: &Note| !["printed", "notes", "time", "page"].contains(&note.name);
    Some(render(report, report.run.finding()?, Context::default(), &is_shown, Style::VERBOSE))
}

/// Formats a warning that is printed above a report because it may explain the failure.
fn leading_warning(report: &Report, warning: Option<&Finding>, style: Style) -> String {
    let Some(warning) = warning else { return String::new() };
    // Move a long quoted message, such as one from labsim, from the title to a note.
    let sentence = warning.sentence();
    let is_moved = warning.quoted.is_some() && sentence != warning.headline();
    let title = if is_moved { warning.headline() } else { sentence.clone() };
    let facts = is_moved.then_some(&*sentence).into_iter().chain(warning.further_lines());
    let notes = vec![
        Note::list("note", facts.map(str::trim)).at_most(WARNING_LINES_MAX),
        Note::of("why", [warning.definition().reason()], 0),
        Note::of("guess", &warning.guess, 0),
        Note::of("help", ["fix this warning first: it may cause the error below"], 0),
        Note::verbatim("report", [run_facts::warning_command(report, warning, style)]),
    ];
    let statement = report.statement.as_ref().filter(|statement| warning.place.as_ref() == Some(&statement.section));
    let diagnostic = Diagnostic {
        is_warning: true,
        code: warning.definition().name(),
        title: &title,
        place: statement.map(|statement| &*statement.place).or(warning.place.as_deref()),
        label: statement.map(|statement| &*statement.label),
        source_lines: SourceLines::Marked,
        statement,
        notes,
        ..Diagnostic::default()
    };
    diagnostic.render(style) + "\n"
}

/// Formats the report of a finding. `elsewhere` lists the other runs and source lines that have the finding.
pub(super) fn report_of(
    report: &Report,
    finding: &Finding,
    is_warning: bool,
    elsewhere: Vec<Note>,
    style: Style,
) -> String {
    let leading = explanation(&report.run).filter(|_| !is_warning);
    // `LAB_STACKS` requests the stack traces of all threads, which are printed in full.
    leading_warning(report, leading, style)
        + &render(report, finding, Context { is_warning, elsewhere, leading }, &|_| true, style)
        + &run_facts::stacks(&report.run)
}

/// How a report relates to the output around it.
#[derive(Default)]
struct Context<'a> {
    is_warning: bool,
    /// The notes about the other runs and source lines that have the finding.
    elsewhere: Vec<Note>,
    /// The warning that is printed directly above the report.
    leading: Option<&'a Finding>,
}

fn render(
    report: &Report,
    finding: &Finding,
    context: Context<'_>,
    is_shown: &dyn Fn(&Note) -> bool,
    style: Style,
) -> String {
    let Context { is_warning, elsewhere, leading } = context;
    let no_story = Story::default();
    let story = report.story.as_ref().unwrap_or(&no_story);
    let step = report.run.job.case.test.handout_step();
    let place = report.own_mark().map_or(&finding.place, |mark| &mark.place).as_deref();
    let noticed_after = finding.place.as_deref().filter(|own| Some(*own) != place);
    let second_lock = noticed_after.filter(|_| finding.code == Code::Deadlock && finding.blame.is_some());

    // Move a long quoted message, such as one from labsim or a panic, from the title to a note.
    let (sentence, headline) = (finding.sentence(), finding.headline());
    let is_moved =
        finding.quoted.is_some() && sentence != headline && !suits_as_title(finding.definition().name(), &sentence);
    let facts = is_moved
        .then_some(&*sentence)
        .into_iter()
        .chain(finding.further_lines())
        .chain(story.beside.iter().map(String::as_str))
        .map(str::trim);

    let causes = further_causes(&report.run, leading);
    let account = report.account.as_ref();

    // The line where a check failed may be correct, so a short report shows it only if it has no other location.
    let has_location = place.is_some() || story.steps.iter().any(|step| step.place.is_some());

    let mut notes = vec![
        Note::of("origin", report.own_mark().filter(|_| place.is_none()).map(|mark| &mark.label), 0),
        Note::of("noticed after", noticed_after.filter(|_| !has_location || style.is_verbose), 0),
        Note::list("note", facts.filter(|fact| !fact.is_empty())).at_most(style.limit(DETAIL_LINES_MAX)),
        Note::of("called by", run_facts::callers(&report.run).1.iter().take(style.limit(CALLERS_MAX)), 2),
        Note::of("rule", story::TimeAccount::rule_for(account, finding).map(rule_text), 0),
        Note::of("why", (finding.class() != Class::Failure).then(|| finding.definition().reason()), 0),
        Note::of("story", run_facts::steps(story), MOMENT_WIDTH),
        Note::of("slow", account.iter().flat_map(|account| &account.lines), 2),
        Note::verbatim("entry", entry_command(report, style)),
        Note::of("possible cause", causes, 2),
        Note::of("guess", story.hint.as_ref().or(finding.guess.as_ref()), 0),
        servers(finding, story, place.is_some(), style),
    ];
    notes.extend(Excerpts::of(report, style).into_notes());
    notes.extend(step.map(|step| handout_step::description(step, report)));
    if style.is_verbose {
        notes.extend(extra_notes::about_run(report, finding, story, leading));
    }
    notes.push(Note::of("run", [origin(report, finding, style)], 0));
    notes.extend(elsewhere);
    notes.push(Note::of("note", run_facts::caveats(report), 0));
    notes.extend(next_steps(report, is_warning, style));
    notes.retain(is_shown);

    let diagnostic = Diagnostic {
        is_warning,
        code: finding.definition().name(),
        title: if is_moved { &headline } else { &sentence },
        place,
        label: Some(&mark_label(report, finding)),
        source_lines: SourceLines::Around { extra_rows: style.limit(SOURCE_ROWS_MAX) },
        statement: report.marked_statement(),
        second_mark: second_lock.map(|place| (place, "and takes it again here")),
        notes,
    };
    diagnostic.render(style)
}

/// Returns the label for the marked line.
fn mark_label(report: &Report, finding: &Finding) -> String {
    let words = report.own_mark().map(|mark| &*mark.label).or_else(|| run_facts::label(&report.run, finding));
    words.map_or("place to start".to_owned(), |words| format!("place to start: {words}"))
}

/// Returns the table of the servers' states. A short report includes it only if the servers did not meet an expectation
/// of the test and no source line is marked.
fn servers(finding: &Finding, story: &Story, has_mark: bool, style: Style) -> Note {
    let table = if story.servers.is_empty() { &finding.servers } else { &story.servers };
    if style.is_verbose {
        return Note::verbatim("servers", table);
    }
    let is_expectation =
        finding.waited_since.is_some() || finding.code == Code::ExpectationMissed && !story.steps.is_empty();
    let is_needed = is_expectation && !has_mark;
    Note::verbatim("servers", table.iter().filter(|_| is_needed)).cut()
}

/// Returns the notes that suggest what to do next. A short report has at most four, of one line each.
fn next_steps(report: &Report, is_warning: bool, style: Style) -> Vec<Note> {
    let mut notes = Vec::from_iter(report.run.job.case.test.handout_step().map(handout_step::hints));
    notes.extend(lines_command(report).map(|command| Note::verbatim("lines", [command])));
    if style.is_verbose {
        notes.extend(extra_notes::commands(report, style));
    } else if notes.is_empty() {
        let option = if style.is_cargo_test { "set LAB_VERBOSE=1" } else { "add --verbose" };
        notes.push(Note::verbatim("more", [format!("{option} for faults, server states and more commands")]));
    }
    notes.push(Note::verbatim("page", run_facts::page(report)));
    // A warning's run is reported without shrinking, so the command must not shrink it either.
    notes.push(Note::verbatim("again", [run_facts::command(report, is_warning, style)]));
    notes
}

/// Returns the command that lists the code behind the failure. The run must be recorded, or end in an endless loop.
fn lines_command(report: &Report) -> Option<String> {
    let Job { case, .. } = report.run.job;
    let is_known = case.file.is_some() || own_test::is_known_to_lab(case.test);
    let can_list = is_known && (report.story.is_some() && report.run.can_be_recorded() || report.run.loops_forever());
    can_list.then(|| format!("cargo lab why {} --lines", report.command_arguments()))
}

/// Returns the command that shows the life of a typical entry in a run that was too slow.
fn entry_command(report: &Report, style: Style) -> Option<String> {
    let flags = report.account.as_ref()?.why_flags.as_ref()?;
    let is_known_to_lab = !style.is_cargo_test || own_test::is_known_to_lab(report.run.job.case.test);
    is_known_to_lab.then(|| format!("cargo lab why {} {flags}", report.command_arguments()))
}

/// Formats a rule's id, its place in the paper, and its summary.
fn rule_text(rule: RuleId) -> String {
    let place = rule.rule().place().map_or(String::new(), |place| format!(" ({place})"));
    format!("{rule}{place}: {}", rule.summary())
}

/// Formats the test and the seed of a run, and the thread at fault if one is known.
fn origin(report: &Report, finding: &Finding, style: Style) -> String {
    let smaller = match &report.original {
        Some(original) if original.decisions.counts != report.run.decisions.counts => {
            let change = if shrink::has_shrunk(report) { "shrunk" } else { "changed by shrinking" };
            let other = if original.elapsed > report.run.stats.elapsed { "longer" } else { "different" };
            format!(", {change} (the seed alone gives a {other} run)")
        }
        None if report.saved.is_some() => ", saved".to_owned(),
        _ => String::new(),
    };
    // For these findings, the thread that happened to be running is not at fault.
    let is_by_chance = finding.is_omission || finding.kind == Kind::NotLinearizable || finding.code == Code::TimeLimit;
    // A finding may blame an earlier critical section or message rather than the running thread.
    let by = report.run.caused_by().filter(|by| !is_by_chance && finding.thread.as_ref() == Some(&by.thread));
    let by = by.filter(|by| by.node.is_some() || finding.place.is_some());
    let thread = by.map_or(String::new(), |by| {
        format!("; thread `{}` of {}", by.thread, by.node.as_deref().unwrap_or("the test"))
    });
    let Job { case, seed, .. } = report.run.job;
    // `cargo test` has no flag `--only`.
    let scenario = case.scenario.filter(|_| style.is_cargo_test);
    let test = scenario.map_or(case.to_string(), |number| format!("{}, scenario {number}", case.test.name));
    format!("{test}, seed {seed}{smaller}{thread}")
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
        assert!(short.lines().count() <= 32, "{short}");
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
            assert!(!short.contains(part), "{part}: {short}");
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
        let text = |test, warning| full_report(&timed_out(test, warning), Style::VERBOSE);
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
            assert_eq!(text.matches("[election-too-early]").count(), 1, "{text}");
            assert!(text.contains("error[expectation-missed]") && !text.contains("warning[first-"), "{text}");
        }
    }

    #[test]
    fn a_short_report_ends_with_three_lines_on_how_to_continue_and_a_step_adds_its_hints() {
        // A run without a story has no listing.
        let cases = [
            ("reelection_2a", true, &["lines"][..]),
            (STEP, true, &["hints", "lines"]),
            ("reelection_2a", false, &["more"]),
            (STEP, false, &["hints"]),
        ];
        for (test, has_story, first) in cases {
            let mut report = timed_out(test, Code::FirstHeartbeatLate);
            report.story = has_story.then(Story::default);
            report.page = Some("run.html".to_owned());
            let text = full_report(&report, Style::default());
            let (_, end) = text.split_once("= run: ").unwrap();
            let labels = end.lines().skip(1).map(|line| line.split([' ', ':', '=']).find(|word| !word.is_empty()));
            assert!(labels.eq(first.iter().copied().chain(["page", "again"]).map(Some)), "{text}");
        }
    }

    #[test]
    fn a_report_quotes_the_last_printed_lines_and_says_where_the_others_are() {
        let mut report = timed_out("reelection_2a", Code::FirstHeartbeatLate);
        (0..20).for_each(|number| report.run.output.add(format!("line {number}.").as_bytes()));
        let text = full_report(&report, Style::default().under_cargo_test());
        assert!(text.contains("= printed: .. 16 earlier lines; use --nocapture to see them\n"), "{text}");
        assert!(text.contains("line 16.") && text.contains("line 19.") && !text.contains("line 15."), "{text}");
    }

    #[test]
    fn a_short_report_has_the_notes_of_the_program_but_not_those_of_a_step() {
        let text = full_report(&timed_out(STEP, Code::HeartbeatLate), Style::default());
        assert!(text.contains("mine: text") && !text.contains("step: text") && !text.contains("earlier"), "{text}");
    }

    #[test]
    fn a_short_report_shows_the_servers_only_after_a_wait_without_a_mark() {
        for (has_waited, place, is_shown) in [(true, None, true), (true, Some("a.rs:1:1"), false), (false, None, false)]
        {
            let mut finding = Finding::new(Code::NoLeader);
            finding.waited_since = has_waited.then(Default::default);
            finding.place = place.map(str::to_owned);
            finding.servers = vec!["S0 is a follower".to_owned()];
            let text = full_report(&Run::sample("reelection_2a", 0, Some(finding)).into(), Style::default());
            assert_eq!(text.contains("= servers: S0"), is_shown, "{text}");
        }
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

    fn mark_at(place: Option<&str>) -> story::Mark {
        let kind = if place.is_some() { story::MarkKind::Action } else { story::MarkKind::Unknown };
        story::Mark { kind, event: None, place: place.map(str::to_owned), label: "label".to_owned(), dispatcher: None }
    }

    #[test]
    fn the_mark_of_a_failure_is_its_main_location() {
        let mut report = timed_out("reelection_2a", Code::HeartbeatLate);
        report.run.failure_mut().unwrap().finding.place = Some("noticed.rs:2:1".to_owned());
        for (place, expected) in [(Some("origin.rs:1:1"), "--> origin.rs:1:1"), (None, "= origin: label")] {
            report.mark = Some(mark_at(place));
            let text = full_report(&report, Style::VERBOSE);
            assert!(text.contains(expected) && text.contains("= noticed after: noticed.rs:2:1"), "{text}");
            assert!(!text.contains("--> noticed.rs"), "{text}");
            assert_eq!(full_report(&report, Style::default()).contains("noticed.rs"), place.is_none());
        }
    }

    #[test]
    fn every_mark_is_a_place_to_start() {
        let mut report = timed_out("reelection_2a", Code::HeartbeatLate);
        report.run.failure_mut().unwrap().finding.place = Some("a.rs:1:1".to_owned());
        assert!(full_report(&report, Style::default()).contains(": place to start\n"));

        report.mark = Some(mark_at(Some("a.rs:1:1")));
        let text = full_report(&report, Style::default());
        assert!(text.contains("place to start: label"), "{text}");
    }

    #[test]
    fn a_verbose_report_names_the_scheduler_of_its_seed() {
        let report = timed_out("reelection_2a", Code::HeartbeatLate);
        let expected = format!("= scheduler: {:?}", labsim::Config::seed(0).chosen_scheduler());
        let text = full_report(&report, Style::VERBOSE);
        assert!(text.contains(&expected) && text.contains("labsim/docs/scheduler.md#points-and-ranks"), "{text}");
        assert!(!full_report(&report, Style::default()).contains("scheduler"));
    }

    #[test]
    fn a_report_names_the_running_thread_only_if_the_finding_blames_it() {
        for (blamed, is_named) in [("sender", true), ("AppendEntries", false)] {
            let mut run = Run::sample("reelection_2a", 0, Some(Finding::new(Code::GapAccepted)));
            let failure = run.failure_mut().unwrap();
            failure.finding.thread = Some(blamed.to_owned());
            let node = Some("S1".to_owned());
            let thread = "sender".to_owned();
            failure.caused_by = Some(CausedBy { node, thread, at: Default::default(), place: None, backtrace: None });
            let text = full_report(&run.into(), Style::default());
            assert_eq!(text.contains("thread `sender` of S1"), is_named, "{text}");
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
        // With an even number of servers, an entry stored on exactly half of them cannot be lost in an election.
        assert!(!text(Code::CommitWithoutMajority).contains("lost"));
        assert!(text(Code::NotLinearizable).contains("= rule: Linearizable: "));
    }
}
