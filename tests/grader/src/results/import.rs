//! Matches hand-ins with the students of a platform, and makes the file that the platform imports.
//!
//! The file has a row only for a student who gets points. Canvas takes an empty cell as the order to delete a grade, and a
//! missing row changes nothing on either platform. The notes name everybody who is left out.

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization;

use super::{canvas, moodle, sheet, text, total};
use crate::grade::{Assignment, Grade};
use crate::hand_in::{Account, Identity};

/// The students of a platform, from the instructor's sheet or from the download.
#[derive(Debug, PartialEq)]
pub(super) struct Roster {
    pub(super) platform: Platform,
    /// The headings of the columns that are written before the points.
    pub(super) headings: Vec<String>,
    /// The heading of the points.
    pub(super) column: String,
    /// The points that the assignment is worth on the platform.
    pub(super) maximum: Option<f64>,
    pub(super) students: Vec<Student>,
}

/// A platform that imports grades.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Platform {
    Canvas,
    Moodle,
}

/// A row of a roster.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Student {
    /// The `ID` in Canvas, or the participant's number in Moodle.
    pub(super) id: String,
    pub(super) name: String,
    /// The other cells that can identify the student, such as a login, an e-mail address or a group.
    pub(super) aliases: Vec<String>,
    /// The grade that the sheet has already.
    pub(super) grade: String,
    /// The cells below the roster's `headings`, ready to be written.
    pub(super) cells: Vec<String>,
}

/// A file for a platform.
pub(super) struct Import {
    pub(super) file: &'static str,
    pub(super) text: String,
    /// Lines for the instructor about what the file has and lacks.
    pub(super) notes: Vec<String>,
}

/// The indexes of students in a roster.
type Rows = Vec<usize>;

impl Roster {
    /// Reads a gradebook of Canvas or a grading worksheet of Moodle. `column` is the value of `--column`.
    pub(super) fn read(bytes: &[u8], column: Option<&str>) -> Result<Self, String> {
        let readings = sheet::readings(bytes)?;
        let gradebook = readings.iter().find_map(|rows| canvas::read(rows, column));
        // Under a wrong separator, a piece of a cell can pass for an identifier. So a reading without an error wins.
        let worksheet = || readings.iter().filter_map(|rows| moodle::read(rows, column)).min_by_key(Result::is_err);
        let roster = gradebook.or_else(worksheet).ok_or(
            "this is neither a gradebook of Canvas (Grades, Export) nor a grading worksheet of Moodle (in the \
             assignment, Download grading worksheet) with students and the original order of columns; download the sheet again",
        )??;
        let mut ids = BTreeSet::new();
        match roster.students.iter().find(|student| !ids.insert(&student.id)) {
            Some(student) => Err(format!("{} has two rows; remove one of them", student.label())),
            None => Ok(roster),
        }
    }

    /// Returns the file with the points of `grades`.
    pub(super) fn fill_in(&self, assignment: &Assignment, grades: &[Grade]) -> Import {
        let (owners, mut gaps) = self.owners(grades);
        let mut rows = vec![Vec::from_iter(self.headings.iter().chain([&self.column]).cloned())];
        for (student, owners) in self.students.iter().zip(owners) {
            let gap = match owners[..] {
                [] => "No hand-in, so the grade stays as it is",
                [_] if self.platform == Platform::Canvas && student.grade.eq_ignore_ascii_case("EX") => {
                    "Excused, so the grade stays as it is"
                }
                [grade] => match total(assignment, grade) {
                    None => "A fault of the machine has left the grade open; run `lab grade` again",
                    Some(tenths) => {
                        let points = self.scale(tenths, assignment.of());
                        // Both platforms read a decimal point in every language.
                        rows.push(student.cells.iter().cloned().chain([points.to_string()]).collect());
                        if student.grade.is_empty() || sheet::number(&student.grade) == Some(points) {
                            continue;
                        }
                        "The import replaces an earlier grade"
                    }
                },
                _ => "Several hand-ins, so enter the points yourself",
            };
            gaps.push((gap, student.label()));
        }

        let (file, team_note) = match self.platform {
            Platform::Canvas => (canvas::FILE, canvas::TEAM_NOTE),
            Platform::Moodle => (moodle::FILE, moodle::TEAM_NOTE),
        };
        let (students, of) = (text::count(rows.len() - 1, "student"), assignment.of());
        let scale = match self.maximum {
            Some(maximum) if of > 0 && maximum != of as f64 => {
                format!("scaled from {of} to the sheet's {maximum} points")
            }
            Some(_) => format!("out of {of} points"),
            None => format!("out of {of} points and not scaled"),
        };
        let column = text::line(&self.column);
        let mut notes = vec![format!("{file} has the grades of {students} in the column \"{column}\", {scale}.")];
        gaps.sort_by_key(|(gap, _)| *gap);
        for gaps in gaps.chunk_by(|one, other| one.0 == other.0) {
            let names = Vec::from_iter(gaps.iter().map(|(_, name)| text::short_line(name, 100)));
            notes.push(format!("  {} ({}): {}", gaps[0].0, names.len(), names.join("; ")));
        }
        if self.platform == Platform::Canvas || self.maximum.is_none() {
            notes.push(format!("  {team_note}"));
        }
        Import { file, text: text::csv(&rows), notes }
    }

    /// Returns the hand-ins of each student, and the hand-ins and members of teams that have no row, with the reason.
    fn owners<'a>(&self, grades: &'a [Grade]) -> (Vec<Vec<&'a Grade>>, Vec<(&'static str, String)>) {
        let aliases = Vec::from_iter(self.students.iter().map(|student| {
            BTreeSet::from_iter(student.aliases.iter().chain([&student.name]).map(|alias| comparable(alias)))
        }));
        let mut owners = vec![Vec::new(); self.students.len()];
        let mut gaps = Vec::new();
        for grade in grades {
            let mut all = BTreeSet::new();
            for (who, rows) in self.rows_of(&grade.hand_in, &aliases) {
                if rows.is_empty() {
                    gaps.push(("A hand-in fits no single student, so enter its points yourself", who));
                }
                all.extend(rows);
            }
            all.into_iter().for_each(|row| owners[row].push(grade));
        }
        (owners, gaps)
    }

    /// Returns the rows of each author of a hand-in. `aliases` has the comparable names of each student.
    fn rows_of(&self, hand_in: &Identity, aliases: &[BTreeSet<String>]) -> Vec<(String, Rows)> {
        let with_id = |id: &str| {
            let id = sheet::id(id).unwrap_or(id);
            self.students.iter().position(|student| student.id == id)
        };
        let with_alias = |alias: &str| {
            let alias = comparable(alias);
            let mut rows = (0..aliases.len()).filter(|&row| !alias.is_empty() && aliases[row].contains(&alias));
            rows.next().filter(|_| rows.next().is_none())
        };
        let rows = match (&hand_in.account, self.platform) {
            (Account::Gradescope { submitters }, _) if !submitters.is_empty() => {
                let rows = submitters.iter().map(|member| {
                    let row = member.email.iter().chain(&member.sid).find_map(|alias| with_alias(alias));
                    (format!("{} in {}", member.name, hand_in.key), Vec::from_iter(row))
                });
                return rows.collect();
            }
            (Account::Canvas { id }, Platform::Canvas) => Vec::from_iter(id.as_deref().and_then(with_id)),
            (Account::Moodle { participant }, Platform::Moodle) => {
                moodle::rows_of(&hand_in.name, with_id(participant), &self.students)
            }
            (Account::None, _) => Vec::from_iter(with_alias(&hand_in.name)),
            _ => Vec::new(),
        };
        vec![(hand_in.key.clone(), rows)]
    }

    /// Returns the points on the platform, to two decimals.
    fn scale(&self, tenths: u64, of: u64) -> f64 {
        match self.maximum {
            // Moodle skips a grade that rounding has lifted above the maximum.
            Some(maximum) if of > 0 => ((tenths as f64 * 10.0 * maximum / of as f64).round() / 100.0).min(maximum),
            _ => tenths as f64 / 10.0,
        }
    }
}

impl Student {
    /// Returns the name and the id, for a message.
    fn label(&self) -> String {
        format!("{} ({})", self.name, self.id).trim_start().to_owned()
    }
}

/// Returns the form in which names, logins and ids are compared. A Mac may have split the accents off a folder's name.
pub(super) fn comparable(alias: &str) -> String {
    sheet::id(alias.trim()).unwrap_or(alias.trim()).to_lowercase().nfc().collect()
}
