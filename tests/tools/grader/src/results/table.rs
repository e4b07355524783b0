//! Formats the grades as a table, either as text for the terminal or as CSV for spreadsheets.

use std::collections::BTreeMap;

use unicode_width::UnicodeWidthStr;

use super::{tenths_by_column, text};
use crate::grade::{Assignment, Grade, points};
use crate::status::Status;
use crate::submission::{Account, Submitter};
use crate::timestamp;

const NAME_WIDTH_MAX: usize = 32;
const NOTE_WIDTH_MAX: usize = 320;
/// The advice for a submission that could not be read or was stopped by the sandbox.
pub(super) const REPAIR: &str = "To repair a downloaded submission, put the sources in a folder named after the \
                                 submission's key (shown in the \"hand-in\" column), then grade that folder together \
                                 with the download.";
/// The heading for the list of submissions whose scores are provisional.
pub(super) const PROVISIONAL: &str =
    "The search for harm did not finish, so the score is provisional; run `lab grade` again";

/// Returns the table for a terminal, with a summary below it.
pub(super) fn text(assignment: &Assignment, grades: &[Grade]) -> String {
    let has_names = grades.iter().any(|grade| grade.submission.name != grade.submission.key);
    let row = |key: &str, name: &str, numbers: Vec<String>, status: String| {
        let name = has_names.then(|| text::short_line(name, NAME_WIDTH_MAX));
        Vec::from_iter([text::line(key)].into_iter().chain(name).chain(numbers).chain([status]))
    };
    let mut rows = vec![row("hand-in", "name", headings(assignment), "status".to_owned())];
    for grade in grades {
        let numbers = tenths_by_column(assignment, grade).into_iter().map(|tenths| tenths.map_or("-".into(), points));
        let notes = Some(notes(grade)).filter(|notes| !notes.is_empty());
        let note = notes.map(|notes| format!(": {}", text::short_line(&notes, NOTE_WIDTH_MAX)));
        let status = status(grade) + &note.unwrap_or_default();
        rows.push(row(&grade.submission.key, &grade.submission.name, numbers.collect(), status));
    }

    let last = rows[0].len() - 1;
    let widths = Vec::from_iter((0..last).map(|column| rows.iter().map(|row| row[column].width()).fold(0, usize::max)));
    let mut table = String::new();
    for row in &rows {
        for (column, (cell, width)) in row.iter().zip(&widths).enumerate() {
            let padding = " ".repeat(width - cell.width());
            let is_number = column > usize::from(has_names);
            table += &if is_number { format!("{padding}{cell}  ") } else { format!("{cell}{padding}  ") };
        }
        table += row[last].trim_end();
        table.push('\n');
    }
    table += &format!("\n{}\n", summary(grades));
    let undecided = grades.iter().filter(|grade| grade.status.is_open() && grade.status != Status::MachineFault);
    let undecided = Vec::from_iter(undecided.map(|grade| text::line(&grade.submission.key)));
    if !undecided.is_empty() {
        let keys = undecided.join("; ");
        table += &format!(
            "Unreadable or stopped by the sandbox; review these manually ({}): {keys}\n{REPAIR}\n",
            undecided.len()
        );
    }
    let provisional = grades.iter().filter(|grade| grade.is_provisional());
    let provisional = Vec::from_iter(provisional.map(|grade| text::line(&grade.submission.key)));
    if !provisional.is_empty() {
        table += &format!("{PROVISIONAL} ({}): {}\n", provisional.len(), provisional.join("; "));
    }
    for part in assignment.parts.iter().filter(|part| !part.is_in_total) {
        table += &format!("Part {} is optional and does not count toward the total.\n", part.name);
    }
    table
}

/// Returns `grades.csv`. Its byte order mark tells Excel that the file is UTF-8.
pub(super) fn csv(assignment: &Assignment, grades: &[Grade]) -> String {
    let mut header = Vec::from(["hand-in", "name", "id", "email"].map(String::from));
    header.extend(assignment.parts.iter().map(|part| text::cell(&part.name)));
    header.extend(["total", "of", "status", "late", "notes", "submitted"].map(String::from));
    let mut rows = vec![header];
    for grade in grades {
        let student = |id: Option<&String>| {
            vec![Submitter { name: grade.submission.name.clone(), sid: id.cloned(), email: None }]
        };
        // Give each team member a row, so that spreadsheet lookups can find every student.
        let students = match &grade.submission.account {
            Account::Gradescope { submitters } if !submitters.is_empty() => submitters.clone(),
            Account::Canvas { id } => student(id.as_ref()),
            Account::Moodle { participant } => student(Some(participant)),
            _ => student(None),
        };
        for Submitter { name, sid, email } in students {
            let mut row = vec![grade.submission.key.clone(), name, sid.unwrap_or_default(), email.unwrap_or_default()];
            row.extend(
                tenths_by_column(assignment, grade).into_iter().map(|tenths| tenths.map_or(String::new(), points)),
            );
            let late = grade.submission.is_late.map_or("", |is_late| if is_late { "yes" } else { "no" });
            row.extend([assignment.of().to_string(), grade.status.words().into(), late.into(), notes(grade)]);
            row.push(grade.submission.submitted_at.map_or(String::new(), timestamp::format));
            rows.push(row.iter().map(|cell| text::cell(cell)).collect());
        }
    }
    format!("\u{feff}{}", text::csv(&rows))
}

/// Joins a grade's notes, adding a full stop between them where one is missing.
fn notes(grade: &Grade) -> String {
    let mut text = String::new();
    for note in &grade.notes {
        if !text.is_empty() {
            text += if text.ends_with('.') { " " } else { ". " };
        }
        text += note;
    }
    text
}

/// Returns the headings of the parts and of the total, such as `2a/20`.
pub(super) fn headings(assignment: &Assignment) -> Vec<String> {
    let parts = assignment.parts.iter().map(|part| format!("{}/{}", part.name, part.of));
    parts.chain([format!("total/{}", assignment.of())]).collect()
}

/// Describes the status, including whether the submission was late.
pub(super) fn status(grade: &Grade) -> String {
    format!("{}{}", grade.status.words(), if grade.submission.is_late == Some(true) { ", late" } else { "" })
}

/// Returns a sentence that counts the submissions by status.
pub(super) fn summary(grades: &[Grade]) -> String {
    let mut counts = BTreeMap::new();
    for grade in grades {
        *counts.entry(grade.status).or_insert(0) += 1;
    }
    let counts = Vec::from_iter(counts.iter().rev().map(|(status, count)| match (status, count) {
        (Status::DoesNotCompile, 2..) => format!("{count} do not compile"),
        (Status::Hangs, 2..) => format!("{count} hang"),
        (Status::MachineFault, 2..) => format!("{count} machine faults"),
        _ => format!("{count} {}", status.words()),
    }));
    let colon = if counts.is_empty() { "" } else { ": " };
    format!("{}{colon}{}.", text::count(grades.len(), "submission"), counts.join(", "))
}
