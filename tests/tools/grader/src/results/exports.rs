//! Remembers the scores that an output folder has exported, to tell them from the grades that people have entered.
//!
//! The grader never learns whether a file was imported, except from a later sheet. It therefore keeps every score that
//! may be on the platform. A sheet may also be older than the latest import, so each command that changes a score
//! writes an *update file*, which contains only the new and changed rows. Update files are numbered and never
//! rewritten: merging two could repeat an imported row, and replacing one could lose a row that was not imported. A new sheet
//! shows what is on the platform, so the full file then replaces them all.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::import::{Platform, Roster, Student};
use super::{canvas, moodle, number, sheet};

/// The scores that were exported for one assignment. Its fields are part of the format of the stored settings.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Exports {
    pub(super) platform: Platform,
    /// The heading of the score column.
    pub(super) column: String,
    /// For each student's ID, the exported scores that may be on the platform, oldest first.
    pub(super) scores: BTreeMap<String, Vec<f64>>,
    /// The students for whom a sheet has shown an exported score. Their cells become empty only if someone clears them.
    imported: BTreeSet<String>,
    /// The scores with which the instructor has agreed to replace grades in the stored sheet.
    pub(super) confirmed: BTreeMap<String, f64>,
}

impl Exports {
    /// Returns the record in `all` for the roster's assignment, and adds one if there is none.
    pub(super) fn select<'a>(all: &'a mut Vec<Self>, roster: &Roster) -> &'a mut Self {
        let exports = match all.iter().position(|exports| exports.is_for(roster)) {
            Some(position) => &mut all[position],
            None => all.push_mut(Self::new(roster.platform, String::new())),
        };
        exports.column.clone_from(&roster.column);
        exports
    }

    /// Reads the import file in `out`, which is all that earlier releases recorded. Its rows count as confirmed, so
    /// that the stored sheet gives the same file again.
    pub(super) fn from_import_file(out: &Path, platform: Platform) -> Option<Self> {
        let bytes = fs::read(out.join(platform.file())).ok()?;
        let table = sheet::readings(&bytes).ok()?.into_iter().next()?;
        let (header, rows) = table.rows.split_first()?;
        let mut exports = Self::new(platform, header.last()?.clone());
        for row in rows {
            let id = match platform {
                Platform::Canvas => row.get(1).and_then(|cell| sheet::id(cell)),
                Platform::Moodle => moodle::participant(&row[0]),
            };
            if let Some((id, score)) = id.zip(number::parse(row.last()?)) {
                exports.scores.insert(id.to_owned(), vec![score]);
                exports.confirmed.insert(id.to_owned(), score);
            }
        }
        Some(exports)
    }

    /// Returns true if importing `score` would replace a grade that this folder has not exported, or fill a cell that
    /// someone has cleared, without the instructor's consent.
    pub(super) fn protects(&self, student: &Student, score: f64) -> bool {
        let mut own_scores = self.scores.get(&student.id).into_iter().flatten().chain([&score]);
        let is_own = number::parse(&student.grade).is_some_and(|grade| own_scores.any(|own| *own == grade));
        let is_entered = if student.grade.is_empty() { self.imported.contains(&student.id) } else { !is_own };
        is_entered && self.confirmed.get(&student.id) != Some(&score)
    }

    /// Records that `score` is exported, and returns true if it is new or differs from the student's previous one.
    pub(super) fn add(&mut self, student: &Student, score: f64) -> bool {
        let scores = self.scores.entry(student.id.clone()).or_default();
        let is_change = scores.last() != Some(&score);
        scores.extend(is_change.then_some(score));
        // Once the sheet shows a score, an older one can return to the platform only if a person enters it.
        let grade = number::parse(&student.grade);
        let imported = scores.iter().position(|score| Some(*score) == grade);
        scores.drain(..imported.unwrap_or(0));
        self.imported.extend(imported.map(|_| student.id.clone()));
        is_change
    }

    fn new(platform: Platform, column: String) -> Self {
        Self { platform, column, scores: BTreeMap::new(), imported: BTreeSet::new(), confirmed: BTreeMap::new() }
    }

    fn is_for(&self, roster: &Roster) -> bool {
        // Moodle's participant numbers differ between assignments, so one record can serve them all.
        self.platform == roster.platform
            && (self.platform == Platform::Moodle || canvas::is_same_assignment(&self.column, &roster.column))
    }
}

/// The update files of one platform in an output folder.
pub(super) struct UpdateFiles {
    /// The start of each file's name, such as `canvas-update-`.
    prefix: String,
    numbers: BTreeSet<u32>,
}

impl UpdateFiles {
    pub(super) fn find(out: &Path, platform: Platform) -> Self {
        let prefix = platform.file().replace(".csv", "-update-");
        let names = fs::read_dir(out).into_iter().flatten().flatten().map(|entry| entry.file_name());
        let numbers = names.filter_map(|name| name.to_str()?.strip_circumfix(&prefix, ".csv")?.parse().ok()).collect();
        Self { prefix, numbers }
    }

    /// Returns the name for the next file.
    pub(super) fn add(&mut self) -> String {
        let number = self.numbers.last().map_or(1, |last| last.saturating_add(1));
        self.numbers.insert(number);
        self.name(number)
    }

    /// Deletes the files, and returns a line that says so if there were any.
    pub(super) fn withdraw(self, out: &Path) -> Result<String, String> {
        let names = self.names();
        for path in names.iter().map(|name| out.join(name)) {
            fs::remove_file(&path).map_err(crate::files::at(&path))?;
        }
        let line = format!("Deleted the updates for the previous sheet, so do not import them: {}\n", names.join(", "));
        Ok(if names.is_empty() { String::new() } else { line })
    }

    /// Returns the names of the files, oldest first.
    pub(super) fn names(&self) -> Vec<String> {
        self.numbers.iter().map(|&number| self.name(number)).collect()
    }

    fn name(&self, number: u32) -> String {
        format!("{}{number}.csv", self.prefix)
    }
}
