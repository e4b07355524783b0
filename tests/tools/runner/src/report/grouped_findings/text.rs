//! Formats the reports of grouped findings.
//!
//! The most severe bug is reported last, because the end of the output is what stays on the screen. If that bug is an
//! error, a short summary of the warnings follows it.

use std::collections::BTreeSet;

use grading::check::{Class, CodeDefinition, Finding};
use grading::watch::Strictness;
use plumbing::place::Place;

use super::{Bug, Bugs, Occurrence};
use crate::report::diagnostic::{COLUMNS, Diagnostic, Note, SourceLines, Style, wrapped};
use crate::report::possible_causes::explanation;
use crate::report::run_facts::runs_of;
use crate::report::run_report::report_of;
use crate::report::source_excerpt::Excerpt;
use crate::report::test_command::test_command;
use crate::run::{Job, Report, Run};

/// The maximum number of errors that get separate reports without `--verbose`. One bug can break a dozen rules, so if
/// there are more errors, all but the worst are reduced to a message and a command.
const ERRORS_SHOWN: usize = 3;
/// The maximum number of warnings that are described after an error. If there are more, only their codes are listed.
const WARNINGS_BESIDE_ERROR: usize = 2;
/// How many other source locations the report of an error lists.
const PLACES_SHOWN: usize = 2;
const TESTS_SHOWN: usize = 2;

impl Bugs {
    /// Formats the first error briefly, for a sweep that is still running. Returns `None` if there is no error yet.
    pub(crate) fn first_error(&self) -> Option<String> {
        let error = self.all.iter().find(|bug| !bug.is_warning && bug.stub.is_none())?;
        Some(error.brief() + "  = note: the remaining runs continue; press Ctrl-C to stop\n")
    }

    /// Formats one report per bug, each preceded by a blank line. The most severe bug comes last, and gets a full
    /// report based on `worst_run`, which is a run with that bug.
    pub(crate) fn render(&self, worst_run: Option<&Report>, style: Style) -> String {
        let ranked = Vec::from_iter(self.ranked().into_iter().map(|number| &self.all[number]));
        let notice = self.stub_notice();
        let Some((worst, others)) = ranked.split_first() else {
            return notice.map_or(String::new(), |notice| format!("\n{notice}"));
        };
        let (mut warnings, mut errors): (Vec<&Bug>, Vec<&Bug>) = others.iter().partition(|bug| bug.is_warning);
        // The rerun that was meant to reproduce a warning may have ended with a different finding.
        let found = worst_run.and_then(|report| Some((report, report.run.finding()?)));
        let found = found.filter(|(_, finding)| !worst.is_warning || finding.definition().name() == worst.name);
        // A shrunk run may fail with another code. Its report then gets the counts of that code, if any run had it.
        let mut reported = Some(*worst);
        if let Some(code) = found.map(|(_, finding)| finding.definition().name()).filter(|code| *code != worst.name) {
            reported = errors.iter().position(|error| error.name == code).map(|own| errors.remove(own));
            errors.insert(0, worst);
        }
        // The full report starts with the warning that explains the failure, so do not list that warning again.
        let leading = worst_run.filter(|_| !worst.is_warning).and_then(|report| explanation(&report.run));
        warnings.retain(|warning| leading.is_none_or(|leading| leading.definition().name() != warning.name));
        let mut reports = Vec::from_iter(notice);
        let mut closing = None;
        if worst.is_warning || style.is_verbose {
            reports.extend(worst.with_warnings(warnings, style));
        } else if !warnings.is_empty() {
            closing = Some(after_errors(&warnings));
        }
        if style.is_verbose || errors.len() < ERRORS_SHOWN {
            reports.extend(errors.iter().rev().map(|error| error.short(SourceLines::None, style)));
        } else {
            reports.push(errors.iter().rev().map(|error| error.brief()).collect());
        }
        reports.push(match found {
            Some((report, finding)) => {
                let elsewhere = reported.map_or(Vec::new(), |bug| bug.elsewhere(finding.place.as_deref()));
                report_of(report, finding, worst.is_warning, elsewhere, style)
            }
            None => worst.short(SourceLines::Marked, style),
        });
        reports.iter().chain(&closing).flat_map(|report| ["\n", report]).collect()
    }

    /// Lists the parts that are not implemented yet, if the runs reached any stubs.
    fn stub_notice(&self) -> Option<String> {
        let stubs = Vec::from_iter(self.all.iter().filter_map(|bug| bug.stub.as_ref()));
        let lines = String::from_iter(stubs.iter().map(|stub| format!("{stub}\n")));
        Some(format!("{lines}{}\n", stubs.first()?.next_step()))
    }
}

/// Briefly formats the warnings that follow the errors. They are often side effects of those errors.
fn after_errors(warnings: &[&Bug]) -> String {
    if warnings.len() <= WARNINGS_BESIDE_ERROR {
        return warnings.iter().map(|warning| warning.brief()).collect();
    }
    let mut seen = BTreeSet::new();
    let names =
        Vec::from_iter(warnings.iter().map(|warning| &*warning.name).filter(|name| seen.insert(*name))).join(", ");
    let line = format!(
        "{} warnings are hidden until the errors are fixed (use --verbose to see them): {names}",
        warnings.len()
    );
    wrapped(&line, COLUMNS, 2).join("\n") + "\n"
}

impl Bug {
    /// Formats the reports of `warnings`, least severe first, to be printed before the report of this bug.
    fn with_warnings(&self, warnings: Vec<&Self>, style: Style) -> Vec<String> {
        // Warnings at the same source line are assumed to share a cause, so only the most severe one gets a report.
        let mut places = BTreeSet::from_iter(self.occurrences[0].place.clone());
        let is_new = |warning: &&Self| {
            style.is_verbose || warning.occurrences[0].place.clone().is_none_or(|place| places.insert(place))
        };
        let (warnings, repeats): (Vec<&Self>, Vec<&Self>) = warnings.into_iter().partition(is_new);
        let has_room = self.is_warning && warnings.len() <= 1;
        let source_lines = if has_room { SourceLines::Marked } else { SourceLines::None };
        let mut reports = Vec::from_iter(warnings.iter().rev().map(|warning| warning.short(source_lines, style)));
        if !repeats.is_empty() {
            let with_reason = |warning: &&Self| {
                let reason = CodeDefinition::find(&warning.name).map_or("", CodeDefinition::reason);
                wrapped(reason, COLUMNS - 2, 0).iter().fold(warning.line(), |text, line| format!("{text}  {line}\n"))
            };
            reports.push(repeats.iter().rev().map(with_reason).collect());
        }
        reports
    }

    /// Formats the bug's message and source location, followed by the command that prints its full report.
    fn brief(&self) -> String {
        let Occurrence { sentence, place, arguments, flags, .. } = &self.occurrences[0];
        let level = if self.is_warning { "warning" } else { "error" };
        let noticed = if self.class == Class::Safety { "noticed after " } else { "" };
        let place = place.as_deref().and_then(|place| Place::parse(place).file_and_line());
        let place = place.map_or(String::new(), |(file, line)| format!(" ({noticed}{file}:{line})"));
        let title = wrapped(&format!("{level}[{}]: {sentence}{place}", self.name), COLUMNS, 2).join("\n");
        format!("{title}\n  = report: cargo lab run {arguments}{flags}\n")
    }

    /// Formats a warning briefly, as its code, its source location and the arguments that repeat its run.
    fn line(&self) -> String {
        let Occurrence { place, arguments, .. } = &self.occurrences[0];
        let place = place.as_deref().and_then(|place| Place::parse(place).file_and_line());
        let place = place.map_or(String::new(), |(file, line)| format!("{file}:{line}, "));
        let start = format!("warning[{}]: {place}", self.name);
        if start.len() + arguments.len() <= COLUMNS {
            format!("{start}{arguments}\n")
        } else {
            format!("{}\n  {arguments}\n", start.trim_end())
        }
    }

    /// Formats a short report of the bug from the stored data, without running the test again.
    fn short(&self, source_lines: SourceLines, style: Style) -> String {
        let Occurrence { arguments, flags, .. } = &self.occurrences[0];
        self.short_with(format!("cargo lab run {arguments}{flags}"), source_lines, style)
    }

    /// Formats a short report that ends with `command`, which prints the full report.
    fn short_with(&self, command: String, source_lines: SourceLines, style: Style) -> String {
        let first = &self.occurrences[0];
        let mut place = first.place.as_deref();
        // Only a full report traces a violation to its origin, so this line may not be at fault.
        let mut notes = vec![Note::of("noticed after", place.take_if(|_| self.class == Class::Safety), 0)];
        if self.class == Class::Warning {
            notes.push(Note::of("why", CodeDefinition::find(&self.name).map(CodeDefinition::reason), 0));
            notes.push(Note::of("guess", &first.guess, 0));
        }
        notes.extend(self.elsewhere(None));
        notes.push(Note::verbatim("report", [command]));
        let title = &first.sentence;
        let is_warning = self.is_warning;
        // Label a marked `lock` call as the start of a critical section. Otherwise the call itself would seem wrong.
        let marks_lock = place.and_then(Excerpt::at).is_some_and(|excerpt| excerpt.marked[1] == "lock");
        let label = (marks_lock && matches!(source_lines, SourceLines::Marked)).then_some(story::Mark::SECTION);
        Diagnostic { is_warning, code: &self.name, title, place, label, source_lines, notes, ..Diagnostic::default() }
            .render(style)
    }

    /// Returns the `seen` and `also` notes, which count the runs and tests with this bug and list its other source
    /// locations and measurements. `reported` is a location that the report already shows.
    fn elsewhere(&self, reported: Option<&str>) -> Vec<Note> {
        let tests = match &self.tests[..] {
            few if few.len() <= TESTS_SHOWN => few.join(" and "),
            many => format!("{} tests", many.len()),
        };
        let seen = (self.runs > 1).then(|| format!("in {} runs of {tests}", self.runs));
        let other = |case: &Occurrence| {
            let what = match (&case.place, case.figure == self.occurrences[0].figure) {
                (Some(place), true) if self.class == Class::Safety => format!("noticed after {place}"),
                (Some(place), true) => format!("at {place}"),
                (Some(place), false) => format!("{}, at {place}", case.sentence),
                (None, _) => case.sentence.clone(),
            };
            format!("{what} ({})", case.arguments)
        };
        let mut others = Vec::from_iter(&self.occurrences[1..]);
        others.retain(|case| self.is_warning || reported.is_none() || case.place.as_deref() != reported);
        let shown = if self.is_warning { others.len() } else { others.len().min(PLACES_SHOWN) };
        let more = (shown < others.len()).then(|| format!("at {} more lines", others.len() - shown));
        vec![Note::of("seen", seen, 0), Note::of("also", others[..shown].iter().copied().map(other).chain(more), 2)]
    }
}

/// Formats the warnings of a run that `is_wanted` accepts, each followed by an empty line.
pub(crate) fn warnings(report: &Report, style: Style, mut is_wanted: impl FnMut(&Finding) -> bool) -> String {
    let warnings = Vec::from_iter(report.run.warnings.iter().filter(|warning| is_wanted(warning)).cloned());
    if warnings.is_empty() {
        return String::new();
    }
    let mut bugs = Bugs::default();
    let run = Run { warnings, outcome: Default::default(), ..report.run.clone() };
    bugs.add(Report { saved: report.saved.clone(), ..run.into() });
    let mut text = String::new();
    for bug in &bugs.all {
        text += &match CodeDefinition::find(&bug.name).filter(|_| style.is_cargo_test) {
            Some(code) => {
                let job = Job { strictness: Strictness::only(code), ..report.run.job };
                bug.short_with(test_command(job, runs_of(report), false), SourceLines::Marked, style)
            }
            None => bug.short(SourceLines::Marked, style),
        };
        text += "\n";
    }
    text
}
