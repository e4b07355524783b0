//! Writes a class's results as a table, an HTML page, and export files for other programs.
//!
//! The output is deterministic. Text that comes from a student is always either sanitized by [`text`] or encoded as a
//! JSON string.
//!
//! Boundary: this module only converts grades to files. It does not run any programs.

mod canvas;
mod class_page;
mod feedback;
mod files;
mod import;
mod json;
mod junit;
mod moodle;
mod moodle_names;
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

use self::import::Roster;
use crate::class::STUDENTS;
use crate::grade::{Assignment, Grade};
use crate::status::Status;
use crate::submission::Account;
use crate::timestamp;

/// The flags that control the result files. `lab grade` and `lab report` share them.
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
    /// Reads the files specified by the flags, so that errors are detected before grading starts.
    pub(crate) fn check(&self) -> Result<(), String> {
        self.roster().map(drop)
    }

    /// Writes all result files into `out`, and returns the text for standard output.
    pub(crate) fn write(&self, out: &Path, assignment: &Assignment, grades: &[Grade]) -> Result<String, String> {
        let grades = &self.annotated(grades)?;
        let imports = match self.roster()? {
            Some(roster) => vec![roster.fill_in(assignment, grades)],
            None => {
                let canvas = canvas::from_download(assignment, grades, self.column.as_deref());
                canvas.into_iter().chain(moodle::from_download(assignment, grades)).collect()
            }
        };
        let named = &self.roster()?.map_or_else(|| grades.clone(), |roster| roster.with_full_names(grades));
        let mut table = table::text(assignment, named);
        if grades.iter().any(|grade| grade.submission.submitted_at.is_some() && grade.submission.is_late.is_none()) {
            table += "Gradescope exports do not include the deadline. Use --due to mark late submissions.\n";
        }
        table.extend(imports.iter().map(|import| format!("\n{}\n", import.notes.join("\n"))));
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
        for (name, bytes) in &results {
            files::replace(&out.join(name), bytes, out)?;
        }

        table += &format!("\nWritten to {}: {}\n", out.display(), names.join(", "));
        table += &format!("Each student's report is in the `{STUDENTS}` subfolder.\n");
        table += &self.note_sheet(out)?;
        for name in [canvas::FILE, moodle::FILE, feedback::CANVAS_FILE, feedback::MOODLE_FILE] {
            if !names.contains(&name) && out.join(name).exists() {
                table += &format!("{name} was not updated and may contain outdated scores.\n");
            }
        }
        Ok(table)
    }

    /// Returns the grades as the instructor sees them: the advice is appended to the notes, and submissions are marked
    /// as late or unsubmitted according to `--due` and the sheet.
    fn annotated(&self, grades: &[Grade]) -> Result<Vec<Grade>, String> {
        let mut grades = grades.to_vec();
        for Grade { submission, notes, advice, .. } in &mut grades {
            notes.append(advice);
            // Only Canvas reports lateness. For other platforms, a `false` in the journal may just mean unknown.
            if submission.is_late != Some(true) && !matches!(submission.account, Account::Canvas { .. }) {
                submission.is_late =
                    submission.submitted_at.zip(self.due).map(|(submitted_at, due)| submitted_at > due);
            }
        }
        if let Some(roster) = self.roster()? {
            roster.annotate(&mut grades);
        }
        Ok(grades)
    }

    /// Records the `--sheet` flags in `out`. Returns a warning if they are missing but an earlier command used them.
    fn note_sheet(&self, out: &Path) -> Result<String, String> {
        let note = out.join("last-sheet.txt");
        if let Some(sheet) = &self.sheet {
            let column = self.column.iter().map(|column| format!(" --column {column:?}"));
            let flags = format!("--sheet {sheet:?}{}\n", String::from_iter(column));
            return files::replace(&note, flags.as_bytes(), out).map(|()| String::new());
        }
        let warning = |flags| {
            format!(
                "warning: the import file was regenerated without your sheet; before importing it, run `lab report` \
                 with {flags}"
            )
        };
        Ok(fs::read_to_string(note).map(warning).unwrap_or_default())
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
