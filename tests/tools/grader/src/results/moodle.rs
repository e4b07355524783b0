//! Reads the grading worksheet for a Moodle assignment, and selects the columns required by Moodle's importer
//! (`mod/assign/feedback/offline/importgradeslib.php`).
//!
//! The headings are localized, so columns are identified by their contents and their order (see
//! `mod/assign/gradingtable.php`). The identifier comes first, followed by the student's name unless blind marking is
//! enabled. The maximum grade comes after the grade. The output omits the feedback column, so importing it preserves
//! any existing feedback.

use std::collections::BTreeMap;

use super::import::{Platform, Roster, Student};
use super::worksheet_status::{self, has_year};
use super::{number, sheet, text};
use crate::grade::Grade;
use crate::submission::Account;

pub(super) const FILE: &str = "moodle.csv";
pub(super) const TEAM_NOTE: &str = "This file works only if Moodle is set to English and the assignment has no \
     groups. Drafts and late submissions are not marked. To avoid these limitations, pass the grading worksheet with \
     --sheet.";
pub(super) const STATUS_NOTE: &str = "Drafts and late submissions are not marked because the worksheet has no \
     \"Status\" column. Rename the column that shows the submission status to \"Status\".";

pub(super) const NO_SHEET_NOTE: &str = "moodle.csv was not written, because only the grading worksheet gives the \
     assignment's maximum grade and its groups. Run `lab report` with --sheet, or with --column Grade for unscaled \
     scores in an assignment without groups.";
/// The heading of the grade column in English.
pub(super) const GRADE: &str = "Grade";

/// The highest maximum grade that a Moodle site can allow (`gradepointmax`).
const POINTS_MAX: f64 = 10_000.0;
/// Moodle's placeholder for a date that is not set.
const NO_DATE: &str = "-";

/// Returns the authors of the submissions that came from a Moodle download, if there are any.
pub(super) fn from_download(grades: &[Grade]) -> Option<Roster> {
    let names = BTreeMap::from_iter(grades.iter().filter_map(|grade| match &grade.submission.account {
        Account::Moodle { participant } => Some((sheet::id(participant)?, &grade.submission.name)),
        _ => None,
    }));
    let students = names.into_iter().map(|(id, name)| {
        let cells = vec![format!("Participant {id}"), cell(name), NO_DATE.to_owned()];
        Student { id: id.to_owned(), name: name.clone(), cells, ..Student::default() }
    });
    let roster = Roster {
        platform: Platform::Moodle,
        headings: ["Identifier", "Full name", "Last modified (grade)"].map(String::from).into(),
        column: GRADE.to_owned(),
        maximum: None,
        students: students.collect(),
    };
    (!roster.students.is_empty()).then_some(roster)
}

/// Parses a worksheet. Returns `None` if the rows are not a Moodle grading worksheet.
pub(super) fn read(rows: &[Vec<String>], wanted: Option<&str>) -> Option<Result<Roster, String>> {
    let filled = |row: &&Vec<String>| row.iter().filter(|cell| !cell.is_empty()).count();
    let first = 1 + rows.iter().skip(1).position(|row| filled(&row) > 2 && participant(&row[0]).is_some())?;
    // The header is the fullest row above the students, since a title or remark has fewer cells.
    let header = rows[..first].iter().rev().max_by_key(filled)?;
    Some(read_students(header, &rows[first..], wanted))
}

fn read_students(header: &[String], rows: &[Vec<String>], wanted: Option<&str>) -> Result<Roster, String> {
    if let Some(row) = rows.iter().find(|row| participant(&row[0]).is_none()) {
        return Err(format!("\"{}\" is not a participant identifier; remove that row", row[0]));
    }
    let maximum_after = |column: usize| {
        let maximum = number::parse(rows[0].get(column + 1)?).filter(|&maximum| maximum > 0.0)?;
        rows.iter().all(|row| number::parse(&row[column + 1]) == Some(maximum)).then_some((column, maximum))
    };
    let is_grade = |&column: &usize| match wanted {
        Some(wanted) => header[column].to_lowercase() == wanted.trim().to_lowercase(),
        None => rows.iter().all(|row| row[column].is_empty() || number::parse(&row[column]).is_some()),
    };
    let Some((grade, maximum)) = (1..header.len()).rev().filter(is_grade).find_map(maximum_after) else {
        return Err(match wanted {
            Some(wanted) => {
                format!(
                    "cannot find a \"{wanted}\" column followed by the same maximum grade in every row; correct \
                     --column, or download the worksheet again"
                )
            }
            None => {
                "cannot find a grade column followed by a maximum grade column; set the assignment's grade type to \
                 Point and download the worksheet again"
                    .into()
            }
        });
    };

    let maximum_cell = &rows[0][grade + 1];
    // A site may show three decimals, as in `100.000`.
    let maximum = if number::as_thousands(maximum_cell).is_some_and(|thousands| thousands > POINTS_MAX) {
        maximum
    } else {
        let decimal_separators = number::decimal_separators(rows.iter().map(|row| &row[grade]));
        number::maximum(maximum_cell, &decimal_separators).map_err(|problem| format!("the maximum grade {problem}"))?
    };

    // Moodle requires "Last modified (grade)", but its heading is localized, so keep every date column after the grade.
    let is_date = |&column: &usize| {
        header[column].ends_with([')', '）']) || rows.iter().all(|row| row[column] == NO_DATE || has_year(&row[column]))
    };
    let dates = Vec::from_iter((grade + 2..header.len()).filter(is_date));
    if dates.is_empty() {
        return Err("Moodle needs the column \"Last modified (grade)\"; download the worksheet again".into());
    }
    let kept = Vec::from_iter([0].into_iter().chain((grade > 1).then_some(1)).chain(dates));
    let status = (1..grade).rfind(|&column| worksheet_status::is_heading(&header[column]));
    let students = rows.iter().map(|row| Student {
        id: participant(&row[0]).unwrap_or_default().to_owned(),
        name: row[1].clone(),
        aliases: row[..grade].iter().skip(2).cloned().collect(),
        // The group is one of the columns between the status and the grade, which also include the marker and dates.
        groups: row[..grade].iter().skip(status.unwrap_or(1) + 1).cloned().collect(),
        status: status.map_or(String::new(), |column| row[column].clone()),
        grade: row[grade].clone(),
        cells: kept.iter().map(|&column| cell(&row[column])).collect(),
    });
    Ok(Roster {
        platform: Platform::Moodle,
        headings: kept.iter().map(|&column| cell(&header[column])).collect(),
        column: cell(&header[grade]),
        maximum: Some(maximum),
        students: students.collect(),
    })
}

/// Returns the number in an identifier, such as `Participant 17` or `Teilnehmer/in17`.
pub(super) fn participant(identifier: &str) -> Option<&str> {
    let (word, number) = identifier.split_at(identifier.find(|character: char| character.is_ascii_digit())?);
    sheet::id(number).filter(|_| !word.is_empty() && !word.contains([',', ';', '\t']))
}

/// Sanitizes a cell. Backslashes are replaced because PHP treats `\"` as an escape, which would merge two rows.
fn cell(text: &str) -> String {
    if text == NO_DATE { text.to_owned() } else { text::cell(text).replace('\\', "/") }
}
