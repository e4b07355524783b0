//! Remembers `--sheet`, `--column` and `--due` in the output folder, so that a later command without these flags
//! writes results with the same meaning, and so that scores do not go to another assignment by accident.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::import::{Platform, Roster};
use super::{canvas, moodle, sheet, text};
use crate::files;

const FILE: &str = "result-settings.json";
/// The format version. Increment it when an older program would misread a newer file.
const VERSION: u64 = 1;
/// Earlier releases stored no settings, but created this file if they were given a sheet.
const FORMER_SHEET_NOTE: &str = "last-sheet.txt";

/// The settings with which a folder's results are written.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Settings {
    version: u64,
    pub(super) sheet: Sheet,
    /// The column for the import file if there is no sheet.
    pub(super) column: Option<String>,
    pub(super) due: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Sheet {
    Unused,
    /// The students in the sheet, with the one assignment that receives the scores.
    Stored(Roster),
    /// An earlier release used a sheet without storing it, so the import file cannot be regenerated.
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
        match stored["version"].as_u64() {
            Some(version) if version > VERSION => Err(format!(
                "{path} uses format version {version}, but this grader reads version {VERSION}; update `lab`"
            )),
            _ => serde_json::from_value(stored)
                .map_err(|_| format!("{path} is corrupt; delete it, and pass any --sheet, --column and --due again")),
        }
    }

    /// Infers the settings of a folder that has stored none.
    fn from_import_files(out: &Path) -> Self {
        let heading = |platform| import_rows(out, platform).first()?.last().cloned();
        let column = heading(Platform::Canvas).or_else(|| heading(Platform::Moodle));
        let is_from_gradebook = column.as_deref().and_then(canvas::title_and_id).is_some();
        let has_used_sheet = is_from_gradebook || out.join(FORMER_SHEET_NOTE).exists();
        Self { version: VERSION, sheet: if has_used_sheet { Sheet::Lost } else { Sheet::Unused }, column, due: None }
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
        let used = self.used_marks(roster.platform, out);
        let problem = if !used.is_disjoint(&marks(roster)) {
            return Ok(());
        } else if !used.is_empty() {
            format!("belongs to a different assignment than the sheet that {} has used", out.display())
        } else if roster.has_grades() {
            "already contains grades, which the import would replace".to_owned()
        } else {
            return Ok(());
        };
        let column = text::line(&roster.column);
        Err(format!(
            "the sheet's column \"{column}\" {problem}; download the sheet for the right assignment, or confirm this \
             one with --column \"{column}\""
        ))
    }

    /// Returns the [`marks`] of the assignment that `out` has filled in on this platform.
    fn used_marks(&self, platform: Platform, out: &Path) -> BTreeSet<String> {
        let rows = match &self.sheet {
            Sheet::Stored(roster) if roster.platform == platform => return marks(roster),
            Sheet::Stored(_) | Sheet::Unused => return BTreeSet::new(),
            Sheet::Lost => import_rows(out, platform),
        };
        match platform {
            Platform::Canvas => rows.first().and_then(|header| assignment_id(header.last()?)).into_iter().collect(),
            Platform::Moodle => rows.iter().filter_map(|row| moodle::participant(&row[0])).map(String::from).collect(),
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

/// Returns the rows of the import file in `out`, or none if it cannot be read.
fn import_rows(out: &Path, platform: Platform) -> sheet::Rows {
    let bytes = fs::read(out.join(platform.file())).unwrap_or_default();
    sheet::readings(&bytes).into_iter().flatten().next().unwrap_or_default()
}
