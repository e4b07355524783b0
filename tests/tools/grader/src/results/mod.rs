//! Writes a class's results as a table, an HTML page, and export files for other programs.
//!
//! The output is deterministic. Text that comes from a student is always either sanitized by [`text`] or encoded as a
//! JSON string.
//!
//! Boundary: this module only converts grades to files. It does not run any programs.

mod canvas;
mod class_page;
mod feedback;
mod import;
mod json;
mod junit;
mod moodle;
mod moodle_names;
mod settings;
mod sheet;
mod similarity;
mod statistics;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod worksheet_status;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use clap::Args;
use starter::Files;

use self::import::{Import, Roster};
use self::settings::{Settings, Sheet};
use crate::class::STUDENTS;
use crate::files;
use crate::grade::{Assignment, Grade};
use crate::status::Status;
use crate::submission::Account;
use crate::timestamp;

/// The flags that control the result files. `lab grade` and `lab report` share them, and the output folder remembers
/// them.
#[derive(Args, Debug, Default)]
pub(crate) struct ResultOptions {
    /// Fill in this Canvas gradebook or Moodle grading worksheet (CSV), scaling scores to the assignment's maximum
    #[arg(long, value_name = "FILE")]
    pub(crate) sheet: Option<PathBuf>,
    /// The column to put scores in: the assignment name in Canvas, or the grade column's heading in Moodle
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
    /// Mark Gradescope submissions as late after this deadline; include the time zone, as in "2026-12-19 23:59 -08:00"
    #[arg(long, value_name = "TIME", value_parser = parse_due)]
    pub(crate) due: Option<i64>,
    /// The parsed sheet. It is cached because the file may be a pipe, which can be read only once.
    #[arg(skip)]
    roster: OnceLock<Result<Option<Roster>, String>>,
}

impl ResultOptions {
    /// Checks the flags against the sheet and the folder `out`, so that errors are detected before grading starts.
    pub(crate) fn check(&self, out: &Path) -> Result<(), String> {
        self.settings(out).map(drop)
    }

    /// Writes all result files into `out`, and returns the text for standard output.
    pub(crate) fn write(&self, out: &Path, assignment: &Assignment, grades: &[Grade]) -> Result<String, String> {
        let settings = self.settings(out)?;
        let grades = &annotated(&settings, grades);
        let (imports, import_advice) = imports(&settings, assignment, grades);
        let named = &settings.roster().map_or_else(|| grades.clone(), |roster| roster.with_full_names(grades));
        let mut table = table::text(assignment, named);
        if grades.iter().any(|grade| grade.submission.submitted_at.is_some() && grade.submission.is_late.is_none()) {
            table += "Gradescope exports do not include the deadline. Use --due to mark late submissions.\n";
        }
        table.extend(imports.iter().map(|import| format!("\n{}\n", import.notes.join("\n"))));
        table.extend(import_advice.map(|advice| format!("\n{advice}\n")));
        let (zips, zip_notes) = feedback::pack(out, grades)?;
        table.extend(zip_notes.iter().map(|note| format!("{note}\n")));
        let import_notes = Vec::from_iter(imports.iter().flat_map(|import| import.notes.iter().cloned()));

        // Write `grades.json` first, because `protect_inputs` uses it to recognize a folder of results.
        let texts = [
            (json::FILE, json::text(assignment, named)),
            ("grades.txt", table.clone()),
            ("grades.csv", table::csv(assignment, named)),
            ("junit.xml", junit::text(assignment, named)),
            ("class.html", class_page::text(assignment, named, &import_notes)),
        ];
        let texts = texts.into_iter().chain(imports.into_iter().map(|import| (import.file, import.text)));
        let mut results = Vec::from_iter(texts.map(|(name, text)| (name, text.into_bytes())));
        results.extend(zips.into_iter().map(|zip| (zip.file, zip.bytes)));
        let names = Vec::from_iter(results.iter().map(|(name, _)| *name));
        self.protect_inputs(out, &names)?;
        settings.write(out)?;
        for (name, bytes) in &results {
            files::replace(&out.join(name), bytes)?;
        }

        table += &format!("\nWritten to {}: {}\n", out.display(), names.join(", "));
        table += &format!("Each student's report is in the `{STUDENTS}` subfolder.\n");
        if self.sheet.is_none() && settings.roster().is_some() {
            table += "The results use the sheet from an earlier command. To use a newer one, pass --sheet.\n";
        }
        for name in [canvas::FILE, moodle::FILE, feedback::CANVAS_FILE, feedback::MOODLE_FILE] {
            if !names.contains(&name) && out.join(name).exists() {
                table += &format!("{name} was not updated and is out of date; do not upload it.\n");
            }
        }
        Ok(table)
    }

    /// Returns the settings that `out` has stored, with the flags applied to them.
    fn settings(&self, out: &Path) -> Result<Settings, String> {
        let mut settings = Settings::read(out)?;
        if let Some(roster) = self.roster()? {
            if self.column.is_none() {
                settings.check_unnamed(roster, out)?;
            }
            settings.sheet = Sheet::Stored(roster.clone());
        } else if let Some((roster, column)) = settings.roster().zip(self.column.as_ref())
            && !canvas::is_named(&roster.column, column)
        {
            return Err(format!(
                "{} has used the column \"{}\" of a sheet; to change the column, pass --sheet as well",
                out.display(),
                text::line(&roster.column)
            ));
        }
        settings.column = self.column.clone().or(settings.column);
        settings.due = self.due.or(settings.due);
        Ok(settings)
    }

    fn roster(&self) -> Result<Option<&Roster>, String> {
        let read = || {
            let column = self.column.as_deref();
            let Some(path) = &self.sheet else { return column.map_or(Ok(()), canvas::check_title).map(|()| None) };
            let bytes = fs::read(path).map_err(|error| error.to_string());
            let roster = bytes.and_then(|bytes| Roster::read(&bytes, column));
            roster.map(Some).map_err(|error| format!("--sheet {}: {}", path.display(), text::line(&error)))
        };
        self.roster.get_or_init(read).as_ref().map(Option::as_ref).map_err(String::clone)
    }

    /// Fails if writing the files `names` to `out` would overwrite the sheet or a file that the grader did not create.
    fn protect_inputs(&self, out: &Path, names: &[&str]) -> Result<(), String> {
        let sheet = self.sheet.as_ref().and_then(|sheet| sheet.canonicalize().ok());
        for path in names.iter().map(|name| out.join(name)) {
            let Ok(existing) = path.canonicalize() else { continue };
            let what = if Some(existing) == sheet {
                "is the --sheet input file"
            } else if !json::is_in(out) {
                "was not created by the grader"
            } else {
                continue;
            };
            return Err(format!(
                "{} {what} and would be overwritten; move it and run the command again",
                path.display()
            ));
        }
        Ok(())
    }
}

/// Returns the grades as the instructor sees them: the advice is appended to the notes, and submissions are marked as
/// late or unsubmitted according to `--due` and the sheet.
fn annotated(settings: &Settings, grades: &[Grade]) -> Vec<Grade> {
    let mut grades = grades.to_vec();
    for Grade { submission, notes, advice, .. } in &mut grades {
        notes.append(advice);
        // Only Canvas reports lateness. For other platforms, a `false` in the journal may just mean unknown.
        if submission.is_late != Some(true) && !matches!(submission.account, Account::Canvas { .. }) {
            submission.is_late =
                submission.submitted_at.zip(settings.due).map(|(submitted_at, due)| submitted_at > due);
        }
    }
    if let Some(roster) = settings.roster() {
        roster.annotate(&mut grades);
    }
    grades
}

/// Returns the import files, and what to do if one of them cannot be generated.
fn imports(settings: &Settings, assignment: &Assignment, grades: &[Grade]) -> (Vec<Import>, Option<&'static str>) {
    let column = settings.column.as_deref();
    match &settings.sheet {
        Sheet::Stored(roster) => (vec![roster.fill_in(assignment, grades)], None),
        Sheet::Lost => (Vec::new(), Some("The import file was made from a sheet. To update it, pass --sheet again.")),
        Sheet::Unused => {
            // Canvas puts an unknown column in a new assignment, but Moodle would put unscaled scores in the real one.
            let mut imports = Vec::from_iter(canvas::from_download(assignment, grades, column));
            let moodle = moodle::from_download(assignment, grades);
            if !column.is_some_and(|column| column.eq_ignore_ascii_case(moodle::GRADE)) {
                return (imports, moodle.map(|_| moodle::NO_SHEET_NOTE));
            }
            imports.extend(moodle);
            (imports, None)
        }
    }
}

fn parse_due(text: &str) -> Result<i64, String> {
    timestamp::parse(text)
        .ok_or_else(|| "expected a date, time and time zone, such as \"2026-12-19 23:59 -08:00\"".to_owned())
}

/// Exports the sources of the submission `key` for a similarity checker.
pub(crate) fn export_sources(out: &Path, key: &str, files: &Files) -> Result<(), String> {
    similarity::check_relative(Path::new(key))?;
    similarity::export(out, &format!("folders/{key}"), &format!("joined/{key}.rs"), files)
}

/// Copies the exported sources of the submission `key` from the results of another shard.
pub(crate) fn copy_sources(from: &Path, out: &Path, key: &str) -> Result<(), String> {
    let read = |folder: PathBuf| if folder.is_dir() { starter::collect(&folder, [""]) } else { Ok(Files::new()) };
    export_sources(out, key, &read(from.join("similarity/folders").join(key))?)
}

/// Exports the skeleton code, so that a similarity checker can ignore it.
pub(crate) fn export_skeleton(out: &Path, files: &Files) -> Result<(), String> {
    similarity::export(out, "skeleton", "skeleton.rs", files)
}

/// Returns the total in tenths of a point, or `None` if a machine fault prevented grading.
fn total(assignment: &Assignment, grade: &Grade) -> Option<u64> {
    (grade.status != Status::MachineFault).then(|| assignment.tenths(grade))
}

/// Returns each part's score and then the total, in tenths. All are `None` if a machine fault prevented grading.
fn tenths_by_column(assignment: &Assignment, grade: &Grade) -> Vec<Option<u64>> {
    let total = total(assignment, grade);
    grade.parts.iter().map(|part| total.and(Some(part.tenths))).chain([total]).collect()
}
