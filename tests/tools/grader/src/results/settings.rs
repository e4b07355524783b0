//! Remembers `--sheet`, `--column` and `--due` in the output folder, so that a later command without these flags
//! writes results with the same meaning, and so that scores do not go to another assignment by accident. It also
//! stores the [`Exports`].

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::exports::Exports;
use super::import::{Platform, Roster};
use super::{canvas, json, text};
use crate::files;

const FILE: &str = "result-settings.json";
/// The format version. Increment it when an older program would misread a newer file.
const VERSION: u64 = 2;
/// Earlier releases stored no settings, but created this file if they were given a sheet.
const FORMER_SHEET_NOTE: &str = "last-sheet.txt";

/// The settings with which a folder's results are written.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Settings {
    version: u64,
    pub(super) sheet: Sheet,
    /// The value of `--column`. Without a sheet, it requests Moodle's import file.
    pub(super) column: Option<String>,
    pub(super) due: Option<i64>,
    /// One record for each assignment that the folder has filled in. Version 1 lacks them.
    #[serde(default)]
    pub(super) exports: Vec<Exports>,
    /// True if this command has passed a sheet that differs from the stored one.
    #[serde(skip)]
    pub(super) has_new_sheet: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Sheet {
    Unused,
    /// The students in the sheet, with the one assignment that receives the scores.
    Stored(Roster),
    /// An earlier release used a sheet without storing it or its maximum, so the import file cannot be regenerated.
    Lost,
}

impl Settings {
    /// Returns the settings of the last command that wrote results to `out`.
    pub(super) fn read(out: &Path) -> Result<Self, String> {
        let path = out.join(FILE);
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::from_import_files(out)),
            read => read.map_err(crate::files::at(&path))?,
        };
        let stored: serde_json::Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let path = path.display();
        let settings: Self = match stored["version"].as_u64() {
            Some(version) if version > VERSION => Err(format!(
                "{path} uses format version {version}, but this grader reads version {VERSION}; update `lab`"
            )),
            _ => serde_json::from_value(stored)
                .map_err(|_| format!("{path} is corrupt; delete it, and pass any --sheet, --column and --due again")),
        }?;
        if settings.version == VERSION {
            return Ok(settings);
        }
        let sheet = match settings.sheet {
            Sheet::Stored(Roster { maximum: None, .. }) => Sheet::Lost,
            sheet => sheet,
        };
        Ok(Self { version: VERSION, sheet, exports: exports_in_import_files(out), ..settings })
    }

    /// Infers the settings of a folder that has stored none.
    fn from_import_files(out: &Path) -> Self {
        let exports = exports_in_import_files(out);
        let is_from_gradebook = exports.iter().any(|exports| assignment_id(&exports.column).is_some());
        let has_used_sheet = is_from_gradebook || out.join(FORMER_SHEET_NOTE).exists();
        let sheet = if has_used_sheet { Sheet::Lost } else { Sheet::Unused };
        Self { version: VERSION, sheet, column: None, due: None, exports, has_new_sheet: false }
    }

    /// Stores a sheet. The instructor's consent to replace the grades of the previous one does not extend to it.
    pub(super) fn use_sheet(&mut self, roster: &Roster) {
        self.has_new_sheet = self.roster() != Some(roster);
        self.sheet = Sheet::Stored(roster.clone());
        self.exports.iter_mut().for_each(|exports| exports.confirmed.clear());
    }

    pub(super) fn write(&self, out: &Path) -> Result<(), String> {
        let text = serde_json::to_string(self).expect("text and finite numbers are valid JSON");
        files::replace(&out.join(FILE), text.as_bytes())
    }

    pub(super) fn roster(&self) -> Option<&Roster> {
        match &self.sheet {
            Sheet::Stored(roster) => Some(roster),
            Sheet::Unused | Sheet::Lost => None,
        }
    }

    /// Fails if `roster`, whose column the instructor has not named, may belong to a different assignment.
    pub(super) fn check_unnamed(&self, roster: &Roster, out: &Path) -> Result<(), String> {
        let used = self.used_marks(roster.platform);
        if !used.is_disjoint(&marks(roster)) {
            return Ok(());
        }
        let (out, column) = (out.display(), text::line(&roster.column));
        let problem = match used.is_empty() {
            true => format!("has not been used in {out} yet, and may belong to a different assignment"),
            false => format!("belongs to a different assignment than the sheet that {out} has used"),
        };
        Err(format!(
            "the sheet's only grade column, \"{column}\", {problem}; download the sheet for the right assignment, or \
             confirm this one with --column \"{column}\""
        ))
    }

    /// Returns the [`marks`] of the assignment whose sheet the folder has filled in on this platform.
    fn used_marks(&self, platform: Platform) -> BTreeSet<String> {
        let exports = self.exports.iter().filter(|exports| exports.platform == platform);
        match (&self.sheet, platform) {
            (Sheet::Stored(roster), _) if roster.platform == platform => marks(roster),
            (Sheet::Stored(_) | Sheet::Unused, _) => BTreeSet::new(),
            (Sheet::Lost, Platform::Canvas) => exports.filter_map(|exports| assignment_id(&exports.column)).collect(),
            (Sheet::Lost, Platform::Moodle) => exports.flat_map(|exports| exports.scores.keys().cloned()).collect(),
        }
    }
}

/// Returns the numbers that identify a sheet's assignment. Canvas gives the assignment an ID, whereas Moodle gives its
/// participants numbers that no other assignment uses.
fn marks(roster: &Roster) -> BTreeSet<String> {
    match roster.platform {
        Platform::Canvas => assignment_id(&roster.column).into_iter().collect(),
        Platform::Moodle => roster.students.iter().map(|student| student.id.clone()).collect(),
    }
}

fn assignment_id(heading: &str) -> Option<String> {
    canvas::title_and_id(heading).map(|(_, id)| id.to_owned())
}

/// Reads the import files in `out`. Outside a folder of results, a file with such a name is the instructor's own.
fn exports_in_import_files(out: &Path) -> Vec<Exports> {
    let platforms = [Platform::Canvas, Platform::Moodle].into_iter().filter(|_| json::is_in(out));
    platforms.filter_map(|platform| Exports::from_import_file(out, platform)).collect()
}
