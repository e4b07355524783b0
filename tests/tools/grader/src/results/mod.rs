//! Writes a class's results as a table, an HTML page, and export files for other programs.
//!
//! The output is deterministic. Text that comes from a student is always either sanitized by [`text`] or encoded as a
//! JSON string.
//!
//! Boundary: this module only converts grades to files. It does not run any programs.

mod canvas;
mod class_page;
mod exports;
mod feedback;
mod import;
mod json;
mod junit;
mod matching;
mod moodle;
mod moodle_names;
mod number;
mod options;
mod settings;
mod sheet;
mod similarity;
mod sortable_table;
mod statistics;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod worksheet_status;

use std::path::{Path, PathBuf};

use starter::Files;

use self::exports::{Exports, UpdateFiles};
use self::import::{Import, Platform};
pub(crate) use self::options::ResultOptions;
use self::settings::{Settings, Sheet};
use crate::class::STUDENTS;
use crate::grade::{Assignment, Grade};
use crate::status::Status;
use crate::submission::Account;
use crate::{files, student_report};

const NEEDS_SHEET: &str =
    "The import file is for an assignment whose maximum score is unknown. To update it, pass --sheet.";

impl ResultOptions {
    /// Writes all result files into `out`, and returns the text for standard output.
    pub(crate) fn write(&self, out: &Path, assignment: &Assignment, grades: &[Grade]) -> Result<String, String> {
        let mut settings = self.settings(out)?;
        let grades = &annotated(&settings, grades);
        let (imports, import_advice) = imports(&mut settings, assignment, grades, self.replace_grades);
        let named = &settings.roster().map_or_else(|| grades.clone(), |roster| roster.with_full_names(grades));
        let mut table = table::text(assignment, named);
        table.extend(deadline_note(&settings, grades));
        table.extend(imports.iter().map(|import| format!("\n{}\n", import.notes.join("\n"))));
        table.extend(import_advice.map(|advice| format!("\n{advice}\n")));
        for grade in named {
            student_report::update_name(&out.join(STUDENTS).join(&grade.submission.key), grade)?;
        }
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
        let texts = texts.into_iter().chain(imports.iter().map(|import| (import.platform.file(), import.text.clone())));
        let mut results = Vec::from_iter(texts.map(|(name, text)| (name, text.into_bytes())));
        results.extend(zips.into_iter().map(|zip| (zip.file, zip.bytes)));
        let names = Vec::from_iter(results.iter().map(|(name, _)| *name));
        self.protect_inputs(out, &names)?;
        // Once the settings record a score as exported, no later update file contains it, so those files come first.
        let mut update_advice = String::new();
        for import in &imports {
            update_advice += &match settings.has_new_sheet {
                true if json::is_in(out) => UpdateFiles::find(out, import.platform).withdraw(out)?,
                true => String::new(),
                false => write_update(out, import)?,
            };
        }
        settings.write(out)?;
        for (name, bytes) in &results {
            files::replace(&out.join(name), bytes)?;
        }

        table += &format!("\nWritten to {}: {}\n", out.display(), names.join(", "));
        table += &format!("Each student's report is in the `{STUDENTS}` subfolder.\n");
        if self.sheet.is_none() && settings.roster().is_some() {
            table += "The results use the sheet from an earlier command. To use a newer one, pass --sheet.\n";
        }
        table += &update_advice;
        for name in [canvas::FILE, moodle::FILE, feedback::CANVAS_FILE, feedback::MOODLE_FILE] {
            if !names.contains(&name) && out.join(name).exists() {
                table += &format!("{name} was not updated and is out of date; do not upload it.\n");
            }
        }
        Ok(table)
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

/// Returns a line about the Gradescope submissions that may be late without being marked, if there are any.
fn deadline_note(settings: &Settings, grades: &[Grade]) -> Option<String> {
    let mut class = grades.iter().map(|grade| &grade.submission);
    if settings.due.is_none() {
        let note = "Gradescope exports do not include the deadline. Use --due to mark late submissions.\n";
        return class.any(|student| student.submitted_at.is_some() && student.is_late.is_none()).then(|| note.into());
    }
    let keys = Vec::from_iter(class.filter(|student| student.lacks_time()).map(|student| text::line(&student.key)));
    (!keys.is_empty())
        .then(|| format!("No time was read, so these may be late ({}): {}\n", keys.len(), keys.join("; ")))
}

/// Returns the import files, and what to do if one of them cannot be generated. Records their scores in `settings`.
fn imports(
    settings: &mut Settings,
    assignment: &Assignment,
    grades: &[Grade],
    replace_grades: bool,
) -> (Vec<Import>, Option<&'static str>) {
    let mut rosters = Vec::new();
    let mut advice = None;
    match &settings.sheet {
        Sheet::Stored(roster) => rosters.push(roster.clone()),
        Sheet::Lost => advice = Some(NEEDS_SHEET),
        Sheet::Unused => {
            // Canvas puts an unknown column in a new assignment, but Moodle would put unscaled scores in the real one.
            let earlier = settings.exports.iter().find(|exports| exports.platform == Platform::Canvas);
            let title = canvas::own_title(assignment, earlier.map(|exports| exports.column.as_str()));
            advice = title.is_none().then_some(NEEDS_SHEET);
            rosters.extend(title.and_then(|title| canvas::from_download(grades, title)));
            let moodle = moodle::from_download(grades);
            if settings.column.as_ref().is_some_and(|column| column.eq_ignore_ascii_case(moodle::GRADE)) {
                rosters.extend(moodle);
            } else {
                advice = advice.or(moodle.map(|_| moodle::NO_SHEET_NOTE));
            }
        }
    }
    let imports = rosters.iter().map(|roster| {
        let exports = Exports::select(&mut settings.exports, roster);
        roster.fill_in(assignment, grades, exports, replace_grades)
    });
    (imports.collect(), advice)
}

/// Writes the update file of an import if it has one, and returns advice on which files to import.
fn write_update(out: &Path, import: &Import) -> Result<String, String> {
    if !import.is_repeated {
        return Ok(String::new());
    }
    let mut updates = UpdateFiles::find(out, import.platform);
    let mut advice = match &import.update {
        Some(text) => {
            let name = updates.add();
            files::replace(&out.join(&name), text.as_bytes())?;
            format!("{name} contains only the rows that this command has added or changed.\n")
        }
        None => "This command has not added or changed any score.\n".to_owned(),
    };
    let file = import.platform.file();
    advice += &format!("If you have imported {file} before, importing it again may overwrite grades entered since.\n");
    let names = updates.names().join(", ");
    if !names.is_empty() {
        advice += &format!("To keep those grades, import only the updates written after your last import: {names}\n");
    }
    Ok(advice)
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
