//! Defines [`ResultOptions`], and rejects flags that could lead to a wrong grade before anything is written.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use clap::Args;

use super::import::Roster;
use super::settings::{Settings, Sheet};
use super::{canvas, moodle, text};
use crate::submission::{Account, Identity};
use crate::{files, timestamp};

/// The flags that control the result files. `lab grade` and `lab report` share them, and the output folder remembers
/// them.
#[derive(Args, Debug, Default)]
pub(crate) struct ResultOptions {
    /// Fill in this Canvas gradebook or Moodle grading worksheet (CSV), scaling scores to the assignment's maximum
    #[arg(long, value_name = "FILE")]
    pub(crate) sheet: Option<PathBuf>,
    /// The sheet's column to put scores in: the assignment name in Canvas, or the grade column's heading in Moodle
    #[arg(long, value_name = "NAME")]
    pub(crate) column: Option<String>,
    /// Also replace the sheet's grades that this output folder has not exported, such as manual late penalties
    #[arg(long)]
    pub(crate) replace_grades: bool,
    /// Mark Gradescope submissions as late after this deadline; include the time zone, as in "2026-12-19 23:59 -08:00"
    #[arg(long, value_name = "TIME", value_parser = parse_due)]
    pub(crate) due: Option<i64>,
    /// The parsed sheet. It is cached because the file may be a pipe, which can be read only once.
    #[arg(skip)]
    pub(super) roster: OnceLock<Result<Option<Roster>, String>>,
}

impl ResultOptions {
    /// Checks the flags against the sheet and the folder `out`, so that errors are detected before grading starts.
    pub(crate) fn check(&self, out: &Path) -> Result<(), String> {
        self.settings(out).map(drop)
    }

    /// Checks the flags and the settings of `out` against a `class` that is about to be graded.
    pub(crate) fn check_new_class(&self, out: &Path, class: &[&Identity]) -> Result<(), String> {
        let settings = self.settings(out)?;
        self.check_column(&settings, class)?;
        check_times(settings.due, class)
    }

    /// Checks the flags against a graded `class`. A remembered deadline is not checked, so that the results of an
    /// earlier release still open.
    pub(crate) fn check_graded_class(&self, out: &Path, class: &[&Identity]) -> Result<(), String> {
        self.check_column(&self.settings(out)?, class)?;
        check_times(self.due, class)
    }

    /// Returns the arguments that pass these flags to a later `lab report`, in any folder.
    pub(crate) fn arguments(&self) -> Result<Vec<OsString>, String> {
        let mut arguments = Vec::new();
        if let Some(sheet) = &self.sheet {
            let path = std::path::absolute(sheet).map_err(files::at(sheet))?;
            arguments.push(OsString::from_iter(["--sheet=".into(), path.into_os_string()]));
        }
        arguments.extend(self.column.as_ref().map(|name| format!("--column={name}").into()));
        arguments.extend(self.replace_grades.then(|| "--replace-grades".into()));
        arguments.extend(self.due.map(|due| format!("--due={}", timestamp::format(due)).into()));
        Ok(arguments)
    }

    /// Returns the settings that `out` has stored, with the flags applied to them.
    pub(super) fn settings(&self, out: &Path) -> Result<Settings, String> {
        let mut settings = Settings::read(out)?;
        if let Some(roster) = self.roster()? {
            if self.column.is_none() {
                settings.check_unnamed(roster, out)?;
            }
            settings.use_sheet(roster);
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

    /// Fails if `--column` names a Canvas assignment whose maximum score is unknown.
    fn check_column(&self, settings: &Settings, class: &[&Identity]) -> Result<(), String> {
        let (Some(column), Sheet::Unused) = (&self.column, &settings.sheet) else { return Ok(()) };
        let has_canvas = class.iter().any(|student| matches!(student.account, Account::Canvas { .. }));
        let has_moodle = class.iter().any(|student| matches!(student.account, Account::Moodle { .. }));
        if !has_canvas || has_moodle && column.eq_ignore_ascii_case(moodle::GRADE) {
            return Ok(());
        }
        Err(format!(
            "the scores cannot be scaled to the Canvas assignment \"{}\", because only the gradebook gives its Points \
             Possible; pass the gradebook with --sheet, or omit --column to import them as a new assignment",
            text::line(column)
        ))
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
}

/// Fails if there is a deadline, and a Gradescope submission has no time to compare it with.
fn check_times(due: Option<i64>, class: &[&Identity]) -> Result<(), String> {
    let keys = Vec::from_iter(class.iter().filter(|student| student.lacks_time()).map(|student| student.key.as_str()));
    if due.is_none() || keys.is_empty() {
        return Ok(());
    }
    Err(format!(
        "--due needs the time of every Gradescope submission, but none could be read for: {}\n  export the submissions \
         again, or correct each `:created_at` in submission_metadata.yml, as in \"2026-12-19 23:59:00 -08:00\"; then \
         run `lab grade`",
        text::line(&keys.join(", "))
    ))
}

fn parse_due(text: &str) -> Result<i64, String> {
    timestamp::parse(text)
        .ok_or_else(|| "expected a date, time and time zone, such as \"2026-12-19 23:59 -08:00\"".to_owned())
}
