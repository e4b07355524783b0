//! Writes the results of a class: a table, files for other programs, and a page.
//!
//! Boundary: grades in, files out. Runs nothing.

use std::path::Path;

use clap::Args;
use starter::Files;

use crate::grade::{Assignment, Grade};

/// The flags about results, which `lab grade` and `lab report` share.
#[derive(Args, Debug, Default)]
pub(crate) struct ResultOptions {}

impl ResultOptions {
    /// Reads the files that the flags name, so that a mistake is found before the grading begins.
    pub(crate) fn check(&self) -> Result<(), String> {
        Ok(())
    }

    /// Writes all result files into `out`, and returns the text for standard output.
    pub(crate) fn write(&self, _out: &Path, _assignment: &Assignment, grades: &[Grade]) -> Result<String, String> {
        Ok(format!("{grades:#?}\n"))
    }
}

/// Exports the sources of the hand-in `key` for a similarity checker.
pub(crate) fn export_sources(_out: &Path, _key: &str, _files: &Files) -> Result<(), String> {
    Ok(())
}

/// Exports the sources that all students began with, which a similarity checker is to ignore.
pub(crate) fn export_skeleton(_out: &Path, _files: &Files) -> Result<(), String> {
    Ok(())
}
