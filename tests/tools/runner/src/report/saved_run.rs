//! Formats the result of replaying a `.run` file that no longer fails, including whether that proves the bug is fixed.

use grading::watch::Strictness;

use super::diagnostic::Style;
use super::shrink::sweep_command;
use super::test_command::{Runs, test_command};
use crate::run::sources::quoted_path;
use crate::run::{Job, Report, Saved, Variations, strictness};

/// Formats the result of a replay that did not fail. It says `passed`, or why the bug may not be fixed.
pub(crate) fn file_verdict(report: &Report) -> String {
    file_verdict_in(report, Style::default())
}

/// Like [`file_verdict`], but suggests `cargo test` or `cargo lab` commands according to `style`.
pub(crate) fn file_verdict_in(report: &Report, style: Style) -> String {
    let Some(saved @ Saved { path, file }) = &report.saved else { return String::new() };
    if let Some(text) = remaining_warning(report, saved, style) {
        return text;
    }
    let warnings = if report.run.warnings.is_empty() { "" } else { ", with warnings" };
    let Some(doubt) = doubt(report, saved) else {
        return match file.removed {
            0 => format!("passed {path}{warnings}\n"),
            removed => format!("passed {path}, with {removed} of its original decisions removed\n"),
        };
    };

    if report.lacks_fault_of_test() {
        return format!("note: {path} does not fail, but {doubt}\n");
    }
    let sweep = sweep_command(&report.run, style);
    let command = |path: &str| file_command(report.run.job, path, style);
    let tried = report.variations.as_ref().map(|tried| (tried.passed, tried.warning));
    let variations = |count| if count == 1 { "1 variation".to_owned() } else { format!("{count} variations") };
    let conclusion = match tried {
        None if file.needs_variations(report.run.stats.hash) => {
            format!("this does not prove that the bug is fixed; to try variations of it: {}", command(path))
        }
        None => "this does not prove that the bug is fixed".to_owned(),
        Some((0, None)) => "no variation of it reached a verdict, so the bug may remain".to_owned(),
        Some((passed, Some(code))) => format!("{} of it passed, but another warns about `{code}`", variations(passed)),
        Some((passed, None)) => {
            let passed = variations(passed);
            return format!("passed {path} and {passed} of it{warnings}\n  {doubt}\n  to test more seeds: {sweep}\n");
        }
    };
    format!("note: {path} does not fail, but {doubt}\n  {conclusion}\n  to test more seeds: {sweep}\n")
}

/// Explains why a failure is reported although the saved run passed. Returns `None` unless a variation has failed.
pub(crate) fn recurrence(report: &Report) -> Option<String> {
    let Variations { original, has_recurred, .. } = report.run.failure().and(report.variations.as_ref())?;
    let how = if *has_recurred { "still fails in the same way" } else { "fails in another way" };
    Some(format!("{original} no longer shows the bug, but this variation of it {how}"))
}

/// Returns the reason why a passing replay does not show that the bug is fixed, if there is one.
fn doubt(report: &Report, saved: &Saved) -> Option<String> {
    let run = &report.run;
    if saved.lacks_verdict(run) {
        return Some(
            "the run has no verdict: the test timed out, possibly waiting for a fault that the file omits".into(),
        );
    }
    if report.lacks_fault_of_test() {
        return Some(format!("the run has {}", Saved::NO_VERDICT));
    }
    if let Some(why) = saved.file.first_mismatch(&run.decisions.story) {
        return Some(format!("the run differs, and the file no longer matches the program: {why}"));
    }
    saved.file.needs_variations(run.stats.hash).then(|| "the run differs from the one that was saved".to_owned())
}

fn remaining_warning(report: &Report, saved: &Saved, style: Style) -> Option<String> {
    let mut warnings = report.run.warnings.iter();
    let warning = warnings.find(|warning| warning.rule_id().is_some_and(|rule| saved.broke(rule.as_str())))?;
    let file = report.arguments();
    let strict = Job { strictness: Strictness::only(warning.definition()), ..report.run.job };
    let command = file_command(strict, &saved.path, style);
    Some(format!(
        "note: {file} is not fixed: the run still produces a warning about the same rule\n  full report: {command}\n"
    ))
}

/// Returns the command that runs the `.run` file at `path` with the strictness of `job`.
fn file_command(job: Job, path: &str, style: Style) -> String {
    if style.is_cargo_test {
        test_command(job, Runs::Saved(path), false)
    } else {
        format!("cargo lab run {}{}", quoted_path(path), strictness::flag(job.strictness))
    }
}
