//! Writes a recorded run as JSON lines or as an HTML page. The page of each reported failure is kept in
//! `target/lab`.

use std::io::{self, Write};

use grading::suites::page_scripts;
use grading::topology::GroupLayout;
use labsim::record::Record;
use plumbing::output_file;
use serde::Serialize;
use story::events::{Header, Recorded, VERSION, topology, words, write_ndjson};
use story::{Story, labelled};

use super::extra_notes::scheduler_of;
use super::possible_causes::possible_causes;
use super::run_json::{FindingFields, WarningLine};
use super::run_report::report_for_page;
use super::scenario::WhatIf;
use super::source_excerpt::Excerpt;
use crate::run::paths::page_of;
use crate::run::sources::{digest, root};
use crate::run::{Outcome, Report, ScenarioFile, own_test, strictness, submission};
use crate::units::micros;

/// The maximum number of source lines that the page shows on each side of a marked line.
const SECTION_LINES_MAX: usize = 24;

/// The header of a recorded run, with its findings.
#[derive(Serialize)]
struct RunHeader {
    #[serde(flatten)]
    header: Header,
    /// All groups of servers, if the test has added any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    groups: Vec<GroupLayout>,
    #[serde(flatten)]
    finding: FindingFields,
    warnings: Vec<WarningLine>,
    /// The warnings that may have caused the failure, as a report prints them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    possible_causes: Vec<String>,
    /// The strategy that chooses the next thread.
    scheduler: Option<String>,
    /// Which warnings fail the run, as a value of `LAB_STRICT`.
    strict: Option<&'static str>,
    /// The path and the lines of the run's scenario file, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    scenario: Option<String>,
    /// A scenario file that reproduces the run. The page can add a step to it that drops or delays one message.
    what_if: WhatIf,
    /// The source excerpts for the finding and for the steps that led to it. Only an HTML page has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    excerpts: Vec<Excerpt>,
    /// The report's words for the marked place. Only an HTML page has them.
    #[serde(skip_serializing_if = "Option::is_none")]
    mark_label: Option<String>,
    /// The verbose report of a failed run. Only an HTML page has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    report: Option<String>,
    /// The command that opens the page with its code. Only an HTML page has it, and not one that the grader writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    code_command: Option<String>,
}

/// Writes a recorded run as JSON lines: one for the header, and one for each event.
pub(crate) fn write_run_record(report: &Report, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    let header = header(report, record);
    write_ndjson(&header, &header.header.evidence, record, to)
}

/// Writes the HTML page of a recorded run.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub fn write_run_page(report: &Report, record: &Record, to: &mut dyn Write) -> io::Result<()> {
    let mut header = header(report, record);
    let of_steps = report.story.iter().flat_map(|story| &story.steps).filter_map(|step| step.place.as_ref());
    if let Some(mark) = report.own_mark() {
        header.finding.place.clone_from(&mark.place);
        header.mark_label = mark.place.is_some().then(|| mark.label.clone());
    }
    header.report = report_for_page(report);
    let case = report.run.job.case;
    let is_known = case.file.is_some() || own_test::is_known_to_lab(case.test);
    let can_be_listed = is_known && report.run.can_be_recorded() && !submission::is_graded();
    header.code_command = can_be_listed.then(|| format!("cargo lab why {} --lines --open", report.command_arguments()));
    let excerpt_at = |place: &String| match report.marked_statement().filter(|statement| statement.place == *place) {
        Some(statement) => Excerpt::of_statement(statement),
        None => Excerpt::at(place),
    };
    for mut excerpt in header.finding.place.iter().chain(of_steps).filter_map(excerpt_at) {
        if header.excerpts.iter().all(|known| known.place != excerpt.place) {
            excerpt.shorten(SECTION_LINES_MAX);
            header.excerpts.push(excerpt);
        }
    }
    let record = labelled(record, header.header.servers);
    // Every caller passes a `Value`, so that `page::write` is compiled only once.
    page::write(&serde_json::to_value(header)?, &record, words, &Vec::from_iter(page_scripts()), to)
}

/// Saves the HTML page of a failed run under `name`, and returns its path relative to the workspace. Returns `None` if the
/// run passed, there is no workspace, or writing fails.
pub(crate) fn store_page(name: &str, report: &Report, record: &Record) -> Option<String> {
    report.run.failure()?;
    let root = root()?;
    let path = page_of(name);
    let written = output_file::replace(&root.join(&path), |to| write_run_page(report, record, to));
    written.is_ok().then_some(path)
}

/// Writes the HTML page for a run that was read from an event file, which may come from any release.
///
/// # Errors
///
/// Returns any error from writing to `to`.
pub(crate) fn write_page_of(recorded: &Recorded, to: &mut dyn Write) -> io::Result<()> {
    let mut header = recorded.header.clone();
    // Rebuild the story if it is damaged or missing, as it is in version 1 of the format.
    if header.get("story").is_none_or(|story| serde_json::from_value::<Story>(story.clone()).is_err()) {
        let broken = recorded.finding();
        let mut story = Story::of_finding(&recorded.record, recorded.servers(), broken.as_ref());
        if broken.is_none() && header.get("verdict").is_none_or(|verdict| verdict != "pass") {
            story.headline = "The file does not say how the run ended".to_owned();
        }
        header.insert("story".to_owned(), serde_json::to_value(story)?);
    }
    header.extend(recorded.ends_at.as_ref().map(|why| ("ends_at".to_owned(), why.as_str().into())));
    let header = serde_json::Value::Object(header);
    page::write(&header, &labelled(&recorded.record, recorded.servers()), words, &Vec::from_iter(page_scripts()), to)
}

/// Writes a page that says why a file cannot be shown.
pub(crate) fn write_page_of_error(name: &str, error: &str, to: &mut dyn Write) -> io::Result<()> {
    let story = Story { headline: "This file cannot be shown".to_owned(), ..Story::default() };
    let header =
        serde_json::json!({"test": name, "servers": 0, "events": 0, "end_us": 0, "error": error, "story": story});
    page::write(&header, &Record::default(), words, &[], to)
}

fn header(report: &Report, record: &Record) -> RunHeader {
    let (run, case) = (&report.run, report.run.job.case);
    let mut header = Header {
        version: VERSION,
        fingerprint: digest().to_owned(),
        // The field needs a `&'static str`. Leaking is acceptable because a process writes few headers.
        test: case.to_string().leak(),
        part: case.test.part.name,
        seed: run.job.seed.to_string(),
        rerun: format!("cargo lab replay {}", report.command_arguments()),
        run: report.saved.as_ref().map(|saved| saved.file.to_string()),
        servers: run.stats.servers,
        faults: run.faults.clone(),
        end_us: micros(run.stats.elapsed),
        steps: run.stats.steps,
        rpcs: run.stats.rpcs,
        bytes: run.stats.bytes,
        hash: format!("{:016x}", run.stats.hash),
        ..Header::default()
    };
    header.take(record, run.finding());
    let mut story = report.story.clone().unwrap_or_else(|| Story::of_finding(record, header.servers, run.finding()));
    if report.lacks_fault_of_test() || matches!(run.outcome, Outcome::Excused(_)) {
        header.verdict = "unknown";
        "The test's checks depend on a fault that this run omits".clone_into(&mut story.headline);
    }
    header.story = serde_json::to_value(story).expect("it has no maps");
    let groups = topology(record, header.servers).groups;
    RunHeader {
        header,
        groups: if groups.iter().any(|group| !group.is_of_setup()) { groups } else { Vec::new() },
        finding: run.finding().map(FindingFields::of).unwrap_or_default(),
        warnings: run.warnings.iter().map(WarningLine::of).collect(),
        possible_causes: possible_causes(run),
        scheduler: scheduler_of(run),
        strict: strictness::value(run.job.strictness),
        scenario: case.file.map(ScenarioFile::stored),
        what_if: WhatIf::of(report),
        excerpts: Vec::new(),
        report: None,
        mark_label: None,
        code_command: None,
    }
}
