//! Reads a Canvas gradebook, and selects the columns required by Canvas's importer (`lib/gradebook_importer.rb`).
//!
//! The generated import file contains a single assignment and omits the "Points Possible" row, so importing it changes
//! neither other grades nor the assignment's maximum score.

use std::collections::BTreeMap;

use super::import::{Platform, Roster, Student};
use super::sheet::{self, Table};
use super::{number, text};
use crate::grade::{Assignment, Grade};
use crate::submission::Account;

pub(super) const FILE: &str = "canvas.csv";
pub(super) const TEAM_NOTE: &str = "Canvas identifies only one member of a team. If students work in teams, check the \
     other members' grades after importing.";

const HEADINGS: [&str; 3] = ["Student", "ID", "Section"];
/// Canvas's importer treats any row whose first cell contains these words as the row of maximum scores.
const POINTS_POSSIBLE: &str = "Points Possible";
/// Canvas's importer ignores any column whose heading contains one of these phrases.
const TOTALS: [&str; 8] = [
    "Current Score",
    "Current Points",
    "Current Grade",
    "Final Score",
    "Final Points",
    "Final Grade",
    "Override Score",
    "Override Grade",
];

/// Returns the title of the assignment that an import without a sheet creates. Returns `None` if the column of the folder's
/// `earlier` import file is a title that the instructor chose, because unscaled scores would be wrong there.
pub(super) fn own_title(assignment: &Assignment, earlier: Option<&str>) -> Option<String> {
    let parts = Vec::from_iter(assignment.parts.iter().map(|part| part.name.to_uppercase()));
    let short = format!("Lab {}", parts.join(" "));
    // Canvas would put the unscaled scores in an existing assignment with this title, so choose an unlikely one.
    let title = format!("{short} (out of {})", assignment.of());
    match earlier {
        None => Some(title),
        Some(earlier) => [title, short].into_iter().find(|own| own == earlier),
    }
}

/// Returns the authors of the submissions that came from a Canvas download, if there are any.
pub(super) fn from_download(grades: &[Grade], title: String) -> Option<Roster> {
    let mut names = BTreeMap::new();
    let mut is_from_canvas = false;
    for grade in grades {
        if let Account::Canvas { id } = &grade.submission.account {
            is_from_canvas = true;
            names.extend(id.as_deref().and_then(sheet::id).map(|id| (id, &grade.submission.name)));
        }
    }
    is_from_canvas.then(|| Roster {
        platform: Platform::Canvas,
        headings: HEADINGS.map(String::from).into(),
        column: title,
        maximum: None,
        students: names.into_iter().map(|(id, name)| student(id, name, "")).collect(),
    })
}

/// Fails if the importer would ignore a column with this heading.
pub(super) fn check_title(title: &str) -> Result<(), String> {
    match TOTALS.iter().find(|total| title.contains(*total)) {
        Some(total) => {
            Err(format!("Canvas ignores columns whose name contains \"{total}\"; choose a different --column"))
        }
        None if title.trim().is_empty() => Err("--column is empty; specify the assignment name".into()),
        None => Ok(()),
    }
}

/// Parses a gradebook. Returns `None` if the rows are not a Canvas gradebook.
pub(super) fn read(table: &Table, wanted: Option<&str>) -> Option<Result<Roster, String>> {
    let (first, id, section) = table.rows.iter().enumerate().find_map(|(index, row)| {
        let find = |heading: &str| row.iter().position(|cell| cell.eq_ignore_ascii_case(heading));
        find("Student").or(find("LastName")).filter(|&name| name == 0)?;
        Some((index, find("ID")?, find("Section")?)).filter(|(_, id, section)| id < section)
    })?;
    let (header, rows) = (&table.rows[first], &table.rows[first + 1..]);
    Some(find_column(header, section, wanted).and_then(|column| {
        let mut maxima = Vec::new();
        let mut students = Vec::new();
        for row in rows {
            let name = row[..id].join(", ");
            if row[id].is_empty() && row[0].contains(POINTS_POSSIBLE) {
                maxima.push(row[column].as_str());
            } else if let Some(number) = sheet::id(&row[id]) {
                let (aliases, grade) = (row[id + 1..section].to_vec(), row[column].clone());
                students.push(Student { aliases, grade, ..student(number, &name, &row[section]) });
            } else if row[..=id].iter().any(|cell| !cell.is_empty()) {
                return Err(format!(
                    "the ID of {name} is \"{}\", which is not an integer; export the gradebook again, and do not \
                     resave it in a spreadsheet program",
                    row[id]
                ));
            }
        }
        if students.is_empty() {
            return Err("the gradebook has no students; export it again without a filter".into());
        }
        let scores = rows.iter().flat_map(|row| header.iter().zip(row).skip(section + 1));
        let scores = scores.filter(|(heading, _)| title_and_id(heading).is_some()).map(|(_, cell)| cell);
        let maximum = Some(maximum(&maxima, scores, table.separator)?);
        let headings = HEADINGS.map(String::from).into();
        // Escaping the heading with an apostrophe is safe, because Canvas finds the assignment by the ID at the end.
        Ok(Roster { platform: Platform::Canvas, headings, column: text::cell(&header[column]), maximum, students })
    }))
}

/// Parses the assignment's cell in the rows of maximum scores. The sheet's `scores` and `separator` show its locale.
fn maximum<'a>(cells: &[&str], scores: impl Iterator<Item = &'a String>, separator: u8) -> Result<f64, String> {
    let [cell] = cells else {
        let count = cells.len();
        return Err(format!(
            "scaling the scores needs one \"{POINTS_POSSIBLE}\" row, but the gradebook has {count}; export it again"
        ));
    };
    let mut decimal_separators = number::decimal_separators(scores);
    // Canvas writes two decimals, and a spreadsheet program with a decimal comma does not separate cells with commas.
    if decimal_separators.is_empty() && separator == b',' {
        decimal_separators.push('.');
    }
    number::maximum(cell, &decimal_separators)
        .map_err(|problem| format!("the assignment's {POINTS_POSSIBLE} {problem}"))
}

/// Returns true if two headings have the same ID or, unless both have one, the same title.
pub(super) fn is_same_assignment(one: &str, other: &str) -> bool {
    match (title_and_id(one), title_and_id(other)) {
        (Some((_, id)), Some((_, other_id))) => id == other_id,
        (split, other_split) => split.map_or(one, |(title, _)| title) == other_split.map_or(other, |(title, _)| title),
    }
}

/// Splits the heading of an assignment's column, such as `Lab 2 (71)`.
pub(super) fn title_and_id(heading: &str) -> Option<(&str, &str)> {
    heading.strip_suffix(')')?.rsplit_once(" (").filter(|(_, id)| sheet::id(id).is_some())
}

/// Returns true if `wanted` is a column's whole heading, or the title or ID in it.
pub(super) fn is_named(heading: &str, wanted: &str) -> bool {
    let (title, id) = title_and_id(heading).unwrap_or((heading, heading));
    [heading, title, id].iter().any(|name| name.trim().to_lowercase() == wanted.trim().to_lowercase())
}

/// Finds the column whose heading, title or ID matches `wanted`. Without `wanted`, there must be only one assignment.
fn find_column(header: &[String], section: usize, wanted: Option<&str>) -> Result<usize, String> {
    let is_assignment = |heading: &str| title_and_id(heading).is_some_and(|(title, _)| check_title(title).is_ok());
    let columns = header.iter().enumerate().skip(section + 1);
    let assignments = Vec::from_iter(columns.filter(|(_, heading)| is_assignment(heading)));
    let found =
        Vec::from_iter(assignments.iter().filter(|(_, heading)| wanted.is_none_or(|wanted| is_named(heading, wanted))));
    let all = Vec::from_iter(assignments.iter().map(|(_, heading)| format!("\"{heading}\""))).join(", ");
    match (&found[..], wanted) {
        ([(column, _)], _) => Ok(*column),
        _ if assignments.is_empty() => {
            Err("the gradebook has no assignments; publish the assignment in Canvas and export the gradebook again"
                .into())
        }
        ([], Some(wanted)) => Err(format!("no assignment is named \"{wanted}\"; set --column to one of {all}")),
        _ => Err(format!("several assignments match; set --column to one of {all}")),
    }
}

/// Returns a student's row. Canvas matches students by ID, so the name can safely be sanitized.
fn student(id: &str, name: &str, section: &str) -> Student {
    let shown = text::cell(name).replace(POINTS_POSSIBLE, &POINTS_POSSIBLE.to_lowercase());
    let cells = vec![shown, id.to_owned(), text::cell(section)];
    Student { id: id.to_owned(), name: name.to_owned(), cells, ..Student::default() }
}
