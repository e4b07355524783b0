//! Generates the grade file for a learning platform to import.
//!
//! The file contains rows only for students who receive a score. Canvas treats an empty cell as a request to delete the
//! grade, whereas a missing row has no effect in either Canvas or Moodle. The accompanying notes list every student who
//! was omitted or whose score the instructor should review.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::exports::Exports;
use super::worksheet_status::{self, States};
use super::{canvas, moodle, number, sheet, text};
use crate::grade::{Assignment, Grade};
use crate::status::Status;
use crate::submission::Account;

const ENTERED_GRADE: &str =
    "Left out, because someone else has set or cleared the grade in the sheet; to replace it, pass --replace-grades";

/// The students on a platform, taken from the `--sheet` file or from the bulk download. Its fields are part of the
/// format of the stored settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Roster {
    pub(super) platform: Platform,
    /// The headings of the columns that precede the score column.
    pub(super) headings: Vec<String>,
    /// The heading of the score column.
    pub(super) column: String,
    /// The points that the assignment is worth on the platform.
    pub(super) maximum: Option<f64>,
    pub(super) students: Vec<Student>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Platform {
    Canvas,
    Moodle,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Student {
    /// The `ID` in Canvas, or the participant's number in Moodle.
    pub(super) id: String,
    pub(super) name: String,
    /// The other cells that can identify the student, such as a login, an e-mail address or a group.
    pub(super) aliases: Vec<String>,
    /// The cells of a Moodle worksheet that may contain the student's group name.
    pub(super) groups: Vec<String>,
    /// The submission status in a Moodle worksheet. It is empty if the sheet has no status column.
    pub(super) status: String,
    /// The student's existing grade in the sheet.
    pub(super) grade: String,
    /// The student's sanitized values for the columns in the roster's `headings`.
    pub(super) cells: Vec<String>,
}

/// A grade file for a platform to import.
pub(super) struct Import {
    pub(super) platform: Platform,
    pub(super) text: String,
    /// True if the folder has exported scores for this assignment before.
    pub(super) is_repeated: bool,
    /// If it has, the same file with only the new and changed rows, unless there are none.
    pub(super) update: Option<String>,
    /// Notes for the instructor about what the file includes and omits.
    pub(super) notes: Vec<String>,
}

/// A remark for the instructor, and the student or submission that it concerns.
pub(super) type Gap = (&'static str, String);

impl Platform {
    /// Returns the name of the import file.
    pub(super) fn file(self) -> &'static str {
        match self {
            Self::Canvas => canvas::FILE,
            Self::Moodle => moodle::FILE,
        }
    }
}

impl Roster {
    /// Parses a Canvas gradebook or a Moodle grading worksheet. `column` is the value of `--column`.
    pub(super) fn read(bytes: &[u8], column: Option<&str>) -> Result<Self, String> {
        let readings = sheet::readings(bytes)?;
        let gradebook = readings.iter().find_map(|table| canvas::read(table, column));
        // With the wrong separator, a cell fragment can look like an identifier, so prefer a reading that has no error.
        let worksheet =
            || readings.iter().filter_map(|table| moodle::read(&table.rows, column)).min_by_key(Result::is_err);
        let roster = gradebook.or_else(worksheet).ok_or(
            "expected a Canvas gradebook (Grades > Export) or a Moodle grading worksheet (Download grading worksheet, \
             in the assignment), with at least one student and the columns in their original order; download the \
             sheet again, or save it as CSV in UTF-8",
        )??;
        let mut ids = BTreeSet::new();
        match roster.students.iter().find(|student| !ids.insert(&student.id)) {
            Some(student) => Err(format!("{} has two rows; remove one of them", student.label())),
            None => Ok(roster),
        }
    }

    /// Marks the grades whose submissions are late or unsubmitted according to the sheet.
    pub(super) fn annotate(&self, grades: &mut [Grade]) {
        let (owners, _) = self.owners(grades);
        let states = self.states(&owners, grades);
        for (student, owned) in self.students.iter().zip(owners) {
            for position in owned {
                let Grade { submission, notes, .. } = &mut grades[position];
                if !matches!(submission.account, Account::Moodle { .. }) {
                    continue;
                }
                submission.is_late = submission.is_late.max(worksheet_status::is_late(&student.status));
                let state = worksheet_status::state(&student.status);
                let note = format!("The status in the worksheet is \"{state}\".");
                if states.is_unsubmitted(state) && !notes.contains(&note) {
                    notes.push(note);
                }
            }
        }
    }

    /// Returns the grades with the sheet's full names in place of the condensed names from Canvas's file names.
    pub(super) fn with_full_names(&self, grades: &[Grade]) -> Vec<Grade> {
        let mut named = grades.to_vec();
        for (student, owned) in self.students.iter().zip(self.owners(grades).0) {
            for position in owned {
                if matches!(named[position].submission.account, Account::Canvas { .. }) {
                    named[position].submission.name.clone_from(&student.name);
                }
            }
        }
        named
    }

    /// Returns the import file, filled in with the scores from `grades`, and adds those to `exports`.
    /// `replace_grades` is the flag of that name.
    pub(super) fn fill_in(
        &self,
        assignment: &Assignment,
        grades: &[Grade],
        exports: &mut Exports,
        replace_grades: bool,
    ) -> Import {
        let is_repeated = !exports.scores.is_empty();
        let (owners, mut gaps) = self.owners(grades);
        let states = self.states(&owners, grades);
        let mut rows = vec![Vec::from_iter(self.headings.iter().chain([&self.column]).cloned())];
        let mut changed_rows = rows.clone();
        for (student, owned) in self.students.iter().zip(&owners) {
            let owned = Vec::from_iter(owned.iter().map(|&position| &grades[position]));
            let grade = match self.grade_of(student, &owned) {
                Ok(grade) => grade,
                Err(gap) => {
                    gaps.push((gap, student.label()));
                    continue;
                }
            };
            let points = self.scale(assignment.tenths(grade), assignment.of());
            let is_entered = exports.protects(student, points);
            if is_entered && !replace_grades {
                let cell = if student.grade.is_empty() { "an empty cell" } else { &student.grade };
                gaps.push((ENTERED_GRADE, format!("{} has {cell}, not {points}", student.label())));
                continue;
            }
            exports.confirmed.extend(is_entered.then(|| (student.id.clone(), points)));
            // Both platforms accept a decimal point in every locale.
            let row = Vec::from_iter(student.cells.iter().cloned().chain([points.to_string()]));
            if exports.add(student, points) || is_entered {
                changed_rows.push(row.clone());
            }
            rows.push(row);
            let is_unsubmitted = matches!(grade.submission.account, Account::Moodle { .. })
                && states.is_unsubmitted(worksheet_status::state(&student.status));
            let is_graded = grade.status == Status::Graded;
            let remarks = [
                (is_unsubmitted, "Imported, although the worksheet marks it as a draft or as not submitted"),
                (!is_graded, "Imported, although the submission is incomplete, does not compile or hangs"),
                (is_graded && !grade.notes.is_empty() && !is_unsubmitted, "Imported with a note; see class.html"),
                (owned.len() > 1, "Imported from the student's only gradable submission"),
                (grade.submission.is_late == Some(true), "Submitted late and imported without a penalty"),
                (
                    !student.grade.is_empty() && number::parse(&student.grade) != Some(points),
                    "The import replaces an earlier grade",
                ),
            ];
            gaps.extend(remarks.into_iter().filter(|(holds, _)| *holds).map(|(_, remark)| (remark, student.label())));
        }
        let notes = self.notes(assignment, rows.len() - 1, gaps);
        let update = (is_repeated && changed_rows.len() > 1).then(|| text::csv(&changed_rows));
        Import { platform: self.platform, text: text::csv(&rows), is_repeated, update, notes }
    }

    /// Describes an import file with `count` students.
    fn notes(&self, assignment: &Assignment, count: usize, mut gaps: Vec<Gap>) -> Vec<String> {
        let file = self.platform.file();
        let team_note = match self.platform {
            Platform::Canvas => canvas::TEAM_NOTE,
            Platform::Moodle => moodle::TEAM_NOTE,
        };
        let (students, of) = (text::count(count, "student"), assignment.of());
        let scale = match self.maximum {
            Some(maximum) if of > 0 && maximum != of as f64 => {
                format!("scaled from {of} to the sheet's {maximum} points")
            }
            Some(_) => format!("out of {of} points"),
            None => format!("out of {of} points (not scaled)"),
        };
        let column = text::line(&self.column);
        let mut notes = vec![format!("{file} contains grades for {students} in the column \"{column}\", {scale}.")];
        gaps.sort_by_key(|(gap, _)| *gap);
        for gaps in gaps.chunk_by(|one, other| one.0 == other.0) {
            let names = Vec::from_iter(gaps.iter().map(|(_, name)| text::short_line(name, 100)));
            notes.push(format!("  {} ({}): {}", gaps[0].0, names.len(), names.join("; ")));
        }
        if self.platform == Platform::Canvas || self.maximum.is_none() {
            notes.push(format!("  {team_note}"));
        } else if self.students.iter().all(|student| student.status.is_empty()) {
            notes.push(format!("  {}", moodle::STATUS_NOTE));
        }
        notes
    }

    /// Selects a student's grade from their submissions in `owned`, or returns the reason why they get no grade.
    fn grade_of<'a>(&self, student: &Student, owned: &[&'a Grade]) -> Result<&'a Grade, &'static str> {
        let has_cell = |cell: &str| self.platform == Platform::Canvas && student.grade.eq_ignore_ascii_case(cell);
        let read = Vec::from_iter(owned.iter().copied().filter(|grade| !grade.status.is_unread()));
        match read[..] {
            // Canvas exports "N/A" for a student who was not given the assignment, and would discard the grade.
            _ if has_cell("N/A") => Err("Not assigned in Canvas (N/A), so no grade is imported"),
            _ if owned.is_empty() => Err("No submission, so the grade is unchanged"),
            _ if has_cell("EX") => Err("Excused, so the grade is unchanged"),
            [] => Err("Unreadable, so no grade is imported; repair the submission or enter the score manually"),
            [grade] => match grade.status {
                Status::MachineFault => Err("Not graded because of a machine fault; run `lab grade` again"),
                Status::Stopped => {
                    Err("Stopped by the sandbox, so no grade is imported; repair the submission or enter the score \
                     manually")
                }
                _ if grade.is_provisional() => Err(super::table::PROVISIONAL),
                _ => Ok(grade),
            },
            _ => Err("Multiple submissions; enter the score manually"),
        }
    }

    /// Returns the submission state of each student who has a Moodle submission.
    fn states(&self, owners: &[Vec<usize>], grades: &[Grade]) -> States<'_> {
        let is_from_moodle = |position: &usize| matches!(grades[*position].submission.account, Account::Moodle { .. });
        let students = self.students.iter().zip(owners).filter(|(_, owned)| owned.iter().any(is_from_moodle));
        States::new(students.map(|(student, _)| student.status.as_str()))
    }

    /// Scales a score to the platform's maximum, rounding to two decimal places.
    fn scale(&self, tenths: u64, of: u64) -> f64 {
        match self.maximum {
            // Clamp the result, because Moodle skips a grade that has been rounded up past the maximum.
            Some(maximum) if of > 0 => ((tenths as f64 * 10.0 * maximum / of as f64).round() / 100.0).min(maximum),
            _ => tenths as f64 / 10.0,
        }
    }
}

impl Student {
    pub(super) fn label(&self) -> String {
        format!("{} ({})", self.name, self.id).trim_start().to_owned()
    }
}
