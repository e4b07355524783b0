//! Writes a student's feedback: a text report, and an HTML page that shows the worst run.
//!
//! This module reruns the student's code, but the score is already final by then, so that code can affect only its own
//! report.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use course_config::progress::STUB_MARKER;
use plumbing::run_json::Class;
use starter::Files;

use crate::class::REPORT;
use crate::files::{self, at};
use crate::grade::{Assignment, Grade, points};
use crate::grader::Build;
use crate::program::Program;
use crate::status::Status;

/// The time limit for each stage of preparing a report, such as shrinking the worst run.
pub(crate) const STEP_TIME_MAX: Duration = Duration::from_secs(90);
const SHRUNK: &str = "This command shrinks the run, so server and term numbers may differ from those above.\n\
     It also saves the .run file mentioned at the end of the report.";
const PAGE: &str = "run.html";
/// The file name of the shrunk run that the page shows. The page's replay command refers to this file.
pub(crate) const SAVED_RUN: &str = "worst.run";
/// The exit code with which `lab` reports an unreadable file.
const UNREADABLE: i32 = 2;

/// Returns the text report for the build's latest grade, omitting any sections that are not ready by the `deadline`.
pub(crate) fn report(
    build: &mut Build,
    assignment: &Assignment,
    grade: &Grade,
    deadline: Instant,
) -> Result<String, String> {
    let mut sections = vec![summary(assignment, grade), build.compiler_messages.clone()];
    if let Some(program) = &mut build.program {
        sections.push(lost_points(assignment, grade));
        let mut print = |arguments: &[&str]| {
            let done = program.supervise(arguments, deadline.min(Instant::now() + STEP_TIME_MAX))?;
            Ok::<_, String>(String::from_utf8_lossy(&done.stdout).into_owned())
        };
        sections.push(print(&["report", "target/lab/last.ndjson"])?);
        if let Some(worst) = grade.findings.first() {
            let text = print(&worst.example.with_verb("run"))?;
            sections.extend(report_in(&text).map(|story| {
                format!("The worst run, as reported by `{}`:\n{SHRUNK}\n\n{story}", worst.example.command())
            }));
        }
    }
    sections.retain(|section| !section.is_empty());
    Ok(sections.join("\n").replace(|char: char| char.is_control() && char != '\n', " "))
}

/// Returns the failure report that follows the report card in the output of `lab run`. Returns `None` if the run only
/// reached a stub, because the student's report already contains that notice.
fn report_in(output: &str) -> Option<&str> {
    let (_card, report) = output.split_once("\n\n")?;
    let first_line = report.lines().next()?;
    let is_notice = first_line.starts_with("Part ") && first_line.contains(STUB_MARKER);
    (!is_notice).then_some(report)
}

/// Returns the HTML page and the `.run` file for the worst run, which [`report`] must already have shrunk. The
/// student's program only records the run, and the supervisor renders the record, so a student cannot inject scripts
/// into an instructor's browser.
pub(crate) fn page(program: &mut Program, grade: &Grade) -> Result<Files, String> {
    let Some(worst) = grade.findings.first() else { return Ok(Files::new()) };
    let saved = fs::read_dir(program.results_file("lab")).into_iter().flatten().flatten();
    let saved = saved.filter_map(|entry| entry.file_name().into_string().ok()).find(|name| name.ends_with(".run"));
    let saved = saved.and_then(|name| fs::read(program.results_file("lab").join(name)).ok());
    let mut files = Files::from_iter(saved.map(|bytes| (SAVED_RUN.into(), bytes)));
    program.write(&files)?;
    let mut replay = if files.is_empty() { worst.example.with_verb("replay") } else { vec!["replay", SAVED_RUN] };
    replay.push("--ndjson=-");
    let printed = program.run_unsupervised(&replay, Instant::now() + STEP_TIME_MAX)?.stdout;
    let Some(recorded) = record_in(&printed) else { return Ok(Files::new()) };
    let (record, page) = (program.results_file("run.ndjson"), program.results_file("run.html"));
    fs::write(&record, recorded).map_err(at(&record))?;
    let drawn = program
        .supervise(&["replay", "target/run.ndjson", "--html=target/run.html"], Instant::now() + STEP_TIME_MAX)?;
    // The exit code is that of the recorded run, unless the record cannot be read.
    let page = fs::read(page).ok().filter(|_| drawn.status.code().is_some_and(|code| code != UNREADABLE));
    let Some(page) = page else { return Ok(Files::new()) };
    files.insert(PAGE.into(), page);
    Ok(files)
}

/// Finds the run's record, which follows anything that the run printed. The header is matched on two keys, because an
/// event may also have a `version` field.
fn record_in(output: &[u8]) -> Option<&[u8]> {
    let is_header = |text: &[u8]| {
        let after_version = text.strip_prefix(br#"{"version":"#).and_then(|rest| rest.get(1..));
        after_version.is_some_and(|rest| rest.starts_with(br#","fingerprint":"#))
    };
    (0..output.len()).rev().map(|start| &output[start..]).find(|text| is_header(text))
}

/// Replaces the name that [`summary`] has put in the heading of the report in `folder`, if there is a report.
pub(crate) fn update_name(folder: &Path, grade: &Grade) -> Result<(), String> {
    let path = folder.join(REPORT);
    let Ok(report) = fs::read_to_string(&path) else { return Ok(()) };
    let name = printed_name(grade);
    match report.lines().next().and_then(|heading| heading.rsplit_once(": ")) {
        Some((old, _)) if old != name => files::replace(&path, (name + &report[old.len()..]).as_bytes()),
        _ => Ok(()),
    }
}

fn printed_name(grade: &Grade) -> String {
    grade.submission.name.replace(char::is_control, " ")
}

/// Formats the score and any problems with the submission.
pub(crate) fn summary(assignment: &Assignment, grade: &Grade) -> String {
    let name = printed_name(grade);
    let mut text = format!("{name}: {} of {} points\n", points(assignment.tenths(grade)), assignment.of());
    if grade.status.is_unread() {
        text = format!("{name}: not graded\n");
    }
    for (part, earned) in assignment.parts.iter().zip(&grade.parts).filter(|_| !grade.status.is_unread()) {
        let apart = if part.is_in_total { "" } else { " (not in the total)" };
        text += &format!("  part {}, {}: {} of {}{apart}\n", part.name, part.title, points(earned.tenths), part.of);
        text.extend(earned.safety_sentence().map(|sentence| format!("    {sentence}\n")));
    }
    for (number, note) in grade.notes.iter().enumerate() {
        let label = if number == 0 && grade.status != Status::Graded { grade.status.words() } else { "note" };
        text += &format!("{label}: {note}\n");
    }
    if grade.status.is_unread() {
        text += "Run `cargo lab submit` and upload the archive that it creates, or ask your instructor for help.\n";
    } else if grade.status == Status::Stopped {
        text += "Run `cargo lab submit` to find the calls that the sandbox blocks. Remove them and resubmit, or ask \
                 your instructor for help.\n";
    }
    text
}

/// Lists the command that repeats all graded runs, and a command that reproduces each failing test and warning.
fn lost_points(assignment: &Assignment, grade: &Grade) -> String {
    let Assignment { tests, toolchain, .. } = assignment;
    let sandbox = if grade.status == Status::Stopped { ", but without the sandbox" } else { "" };
    let mut text = format!(
        "This submission was graded on Linux with test version {tests} and {toolchain}.\n\
         Given the same tests and sources, this command repeats all graded runs{sandbox}:\n  {}\n",
        assignment.command()
    );
    for test in grade.parts.iter().flat_map(|part| &part.tests) {
        if let Some(failure) = &test.failure {
            let (failed, all) = (test.failed, test.failed + test.passed);
            text += &format!(
                "{} failed on {failed} of {all} seeds: {}\n  {}\n",
                test.name,
                failure.headline,
                failure.command()
            );
        }
    }
    for warning in grade.findings.iter().filter(|finding| finding.class == Class::Warning) {
        text += &format!("warning[{}]: {}\n  {}\n", warning.code, warning.example.headline, warning.example.command());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_notice_of_a_stub_is_omitted() {
        let notice = "card\n\nPart 2A is not implemented yet (stub at raft/src/election.rs:18:9).\n";
        assert_eq!(report_in(notice), None);
        for report in [
            "error[two-leaders]: two leaders\n7 | lead(); // Part 2B is not implemented yet\n",
            "error[panic]: panicked: compaction is not implemented yet\n",
        ] {
            assert_eq!(report_in(&format!("card\n\n{report}")), Some(report));
        }
    }

    #[test]
    fn the_record_is_found_behind_printed_lines() {
        let record = "{\"version\":2,\"fingerprint\":\"ab\"}\n{\"fields\":{\"version\":1,\"term\":3}}\n";
        assert_eq!(record_in(format!("{record}half a line{record}").as_bytes()), Some(record.as_bytes()));
        assert_eq!(record_in(b"{\"version\":"), None);
    }
}
