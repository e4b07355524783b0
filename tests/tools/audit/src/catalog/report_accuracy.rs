//! Measures whether a failure report points the student to the planted bug.

use std::path::Path;
use std::process::Command;

use serde::Serialize;
use starter::{Files, collect};

use super::alternative_solutions::{edited_folders, replaced_by};
use super::faulty_functions::{Function, faulty_functions};
use super::{Edit, make_edits, story_claims};

/// How accurately a report locates the faulty code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Accuracy {
    /// The report's main location, its first `-->` line, is in the faulty code.
    Main,
    /// Only a secondary location in the report is in the faulty code.
    Elsewhere,
    /// No location in the report is in the faulty code.
    Nowhere,
}

impl Accuracy {
    /// Returns the name of this accuracy in result tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Main => "main",
            Self::Elsewhere => "elsewhere",
            Self::Nowhere => "nowhere",
        }
    }

    /// Counts the reports of each accuracy, as in `3 main, 1 elsewhere, 0 nowhere`.
    pub fn summary(all: &[Self]) -> String {
        let count = |kind: Self| format!("{} {}", all.iter().filter(|other| **other == kind).count(), kind.name());
        [Self::Main, Self::Elsewhere, Self::Nowhere].map(count).join(", ")
    }

    fn of(report: &str, faulty: &[Function]) -> Self {
        let main = report.lines().find(|line| line.trim_start().starts_with("--> "));
        match main {
            Some(line) if points_to(line, faulty) => Self::Main,
            _ if points_to(report, faulty) => Self::Elsewhere,
            _ => Self::Nowhere,
        }
    }
}

/// A failure report for a planted bug, with the results of checking it against the bug and the recorded run.
#[derive(Clone, Debug, Serialize)]
pub struct MeasuredReport {
    /// How accurately the report locates the faulty code.
    pub accuracy: Accuracy,
    /// The lines of the story that the record of the run contradicts.
    pub false_lines: Vec<String>,
    faulty: Vec<Function>,
    text: String,
}

impl MeasuredReport {
    /// Returns a one-line summary: the number of reports per accuracy.
    pub fn summary(all: &[&Self]) -> String {
        Accuracy::summary(&Vec::from_iter(all.iter().map(|report| report.accuracy)))
    }

    /// Measures the report of `lab run ARGUMENTS`. `lab` was built in `copy`, which is `workspace` plus `edits`.
    pub(super) fn of(
        lab: &Path,
        arguments: &str,
        workspace: &Path,
        copy: &Path,
        edits: &[Edit],
    ) -> Result<Self, String> {
        let text = output_of(lab, copy, &format!("run {arguments}"))?;
        let false_lines = false_story_lines(&text, |arguments| output_of(lab, copy, arguments))?;

        // Ignore the edit that `--no-view` adds, because it is not part of the bug.
        let edits = &Vec::from_iter(edits.iter().filter(|edit| !edit.replace.starts_with("Mutex::observed(")).cloned());
        let folders = edited_folders(edits);
        let mut files = collect(workspace, folders.iter().copied())?;
        let original = functions_in(&files);
        make_edits(&mut files, edits)?;
        let edited = faulty_functions(&original, &functions_in(&files));

        // Take line numbers from the copy, where removed assertions or a substituted solution may have shifted them.
        let built = functions_in(&collect(copy, folders.iter().map(|folder| replaced_by(folder).unwrap_or(folder)))?);
        let faulty = Vec::from_iter(built.into_iter().filter(|own| edited.iter().any(|other| own.is_copy_of(other))));
        Ok(Self { accuracy: Accuracy::of(&text, &faulty), false_lines, faulty, text })
    }
}

fn output_of(lab: &Path, folder: &Path, arguments: &str) -> Result<String, String> {
    let output = Command::new(lab).current_dir(folder).args(arguments.split(' ')).output();
    let output = output.map_err(|error| format!("cannot start {}: {error}", lab.display()))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the lines of the story in `report` that the record of its run contradicts. `lab` runs the program with the
/// given arguments, and returns its standard output.
///
/// # Errors
///
/// If the report lacks an expected label. Otherwise, renaming a label would silently disable this check.
pub fn false_story_lines(
    report: &str,
    lab: impl FnOnce(&str) -> Result<String, String>,
) -> Result<Vec<String>, String> {
    let again = report.lines().rev().find_map(|line| Some(line.split_once("= again: cargo lab run ")?.1));
    let run = again.ok_or_else(|| missing_label("= again: cargo lab run", report))?;
    let has_story = report.contains("= story: ");
    let ndjson = lab(&format!("replay {run} --ndjson -"))?;
    let mut run = match story::events::read_ndjson(ndjson.as_bytes()) {
        // A run that had to be killed has no record.
        Err(_) if !has_story => return Ok(Vec::new()),
        run => run?,
    };
    let story = serde_json::from_value::<story::Story>(run.header.remove("story").unwrap_or_default());
    let steps = story.map_err(|error| format!("the record contains no story: {error}"))?.steps;
    // A report omits a story that consists only of the finding.
    if !has_story && steps.len() > 1 {
        return Err(missing_label("= story:", report));
    }
    Ok(steps.into_iter().filter(|step| !story_claims::is_true(step, &run.record)).map(|step| step.text).collect())
}

fn missing_label(label: &str, report: &str) -> String {
    format!("this report lacks the label `{label}`; if it was renamed, update report_accuracy.rs\n{report}")
}

pub(super) fn functions_in(files: &Files) -> Vec<Function> {
    let sources = files.iter().filter(|(path, _)| !path.to_string_lossy().ends_with("tests.rs"));
    let functions = sources.flat_map(|(path, bytes)| {
        Function::all_in(&path.to_string_lossy().replace('\\', "/"), &String::from_utf8_lossy(bytes))
    });
    functions.collect()
}

/// Returns true if `text` contains a `FILE:LINE` in one of the `faulty` functions.
pub(super) fn points_to(text: &str, faulty: &[Function]) -> bool {
    text.split(|letter: char| letter.is_whitespace() || "(`".contains(letter)).any(|word| {
        let Some((file, rest)) = word.split_once(':').filter(|(file, _)| file.ends_with(".rs")) else { return false };
        let line = rest.split(|letter: char| !letter.is_ascii_digit()).next().and_then(|line| line.parse().ok());
        faulty.iter().any(|own| Path::new(&own.file).ends_with(file) && own.lines.contains(&line.unwrap_or(0)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_without_an_expected_label_is_an_error() {
        let record = include_str!("../../tests/records/2.ndjson");
        let check = |report| false_story_lines(report, |_| Ok(record.to_owned()));
        assert!(check("= story: a\n= repeat: cargo lab run a").unwrap_err().contains("lacks the label `= again:"));
        assert!(check("= events: a\n= again: cargo lab run a").unwrap_err().contains("lacks the label `= story:"));
        assert!(check("= story: a\n= again: cargo lab run a").is_ok());
    }

    #[test]
    fn only_the_first_arrow_is_the_main_location() {
        let faulty = Function::all_in("kvraft/src/a.rs", "fn a() {\n}\n");
        for (report, expected) in [
            (" --> kvraft/src/a.rs:2:5", Accuracy::Main),
            (" --> kvraft/src/a.rs:21:1\n --> kvraft/src/a.rs:2", Accuracy::Elsewhere),
            ("S0 saves (a.rs:1).", Accuracy::Elsewhere),
            (" --> raft/src/a.rs:2:5", Accuracy::Nowhere),
        ] {
            assert_eq!(Accuracy::of(report, &faulty), expected, "{report}");
        }
    }
}
