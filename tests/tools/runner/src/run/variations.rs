//! Checks whether the bug of a saved run is gone, once an edit has made the run pass. labsim chooses variations of the
//! run, and a pool executes them until one fails with the saved run's finding code or violates a safety rule. Any other
//! failure counts too, but the search continues after it.

use std::ops::ControlFlow;

use grading::check::{Class, CodeDefinition, Kind};
use labsim::decision::Kept;

use super::job::Job;
use super::paths::run_file_of;
use super::pool::Pool;
use super::pool::protocol::Task;
use super::result::{Report, Run};
use super::saved::Saved;
use super::shrink::{CALL_OPERATIONS, CHECKED_CALL_OPERATIONS, Search, ShrinkBudget, overhead};
use super::sources::root;
use super::strictness;

/// The budget, in operations, for a file that the user has named.
const FILE_OPERATIONS: u64 = 4_000_000;
/// The budget that all files in the `runs` folders share. It is spent every time the tests run.
const FOLDER_OPERATIONS: u64 = 1_000_000;

/// How much work to spend on the variations of one saved run.
#[derive(Clone, Copy)]
pub(crate) struct VariationBudget {
    operations: u64,
    shrinks: bool,
}

impl VariationBudget {
    pub(crate) fn for_named_file(shrinks: bool) -> Self {
        Self { operations: FILE_OPERATIONS, shrinks }
    }

    /// Returns the budget for each of the `files` in the `runs` folders. The shares are equal, so that a file's result
    /// does not depend on which tests are selected, or on their order.
    pub(crate) fn shared_by(files: usize, shrinks: bool) -> Self {
        Self { operations: FOLDER_OPERATIONS / files.max(1) as u64, shrinks }
    }
}

/// The results of a saved run's variations.
#[derive(Clone, Debug)]
pub(crate) struct Variations {
    /// The path of the saved run.
    pub(crate) original: String,
    pub(crate) passed: u64,
    /// The saved run's finding code, if a variation produced it as a warning.
    pub(crate) warning: Option<CodeDefinition>,
    /// True if a variation failed with the saved run's finding code.
    pub(crate) has_recurred: bool,
}

impl Pool {
    /// Tries variations of the saved run in `replayed`, if it passed but differs from the run that was saved. Returns
    /// the report of a failing variation, or else `replayed`. The saved run's file is never changed.
    pub(crate) fn vary(&mut self, replayed: Report, budget: VariationBudget) -> Report {
        let run = &replayed.run;
        let has_changed = |saved: &&Saved| run.failure().is_none() && saved.file.needs_variations(run.stats.hash);
        let Some(saved) = replayed.saved.as_ref().filter(has_changed) else { return replayed };

        let (variations, failure) = self.try_variations(saved, run, budget.operations);
        let report = match failure {
            None => replayed,
            // If the variation cannot be saved, refer to the original file, whose variations include this failure.
            Some((kept, failed)) => self
                .save_variation(kept, &failed, budget.shrinks)
                .unwrap_or_else(|| Report { saved: replayed.saved, ..failed.into() }),
        };
        Report { variations: Some(variations), ..report }
    }

    fn try_variations(&mut self, saved: &Saved, replay: &Run, operations: u64) -> (Variations, Option<(Kept, Run)>) {
        let mut disk_codes = CodeDefinition::all().filter(|code| code.kind() == Kind::PromisedBeforePersisted);
        let checks_disks = disk_codes.any(|code| saved.failed_with(&code.finding("")));
        let call_operations = if checks_disks { CHECKED_CALL_OPERATIONS } else { CALL_OPERATIONS };
        let mut variations = Variations { original: saved.path.clone(), passed: 0, warning: None, has_recurred: false };
        let mut failure = None;
        let mut cpu_left = ShrinkBudget::REPORT.cpu;

        saved.file.vary(operations, replay.decisions.has_variants, &mut |seed, trial| {
            let task = Task::Variation { trial: trial.clone(), checks_disks };
            let report = self.run_batch(Job { seed, ..replay.job }, vec![task]).and_then(|mut reports| reports.pop());
            let Some(Report { run, .. }) = report.filter(|report| report.run.stats.steps < trial.step_limit) else {
                return ControlFlow::Break(());
            };
            if let Some(finding) = run.finding() {
                variations.has_recurred = saved.failed_with(finding);
                if variations.has_recurred || finding.class() == Class::Safety {
                    failure = Some((trial.kept, run));
                    return ControlFlow::Break(());
                }
                // Ignore a failure caused by a limit of this machine, which says nothing about the fix.
                if failure.is_none() && !run.depends_on_machine() {
                    failure = Some((trial.kept, run.clone()));
                }
            } else if let Some(warning) = run.warnings.iter().find(|warning| saved.failed_with(warning)) {
                variations.warning.get_or_insert(warning.definition());
            } else if !saved.lacks_verdict(&run) {
                variations.passed += 1;
            }
            cpu_left = cpu_left.saturating_sub(run.stats.cpu);
            if cpu_left.is_zero() || !run.has_ended_cleanly() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(run.stats.steps + overhead(&run, call_operations))
        });
        (variations, failure)
    }

    /// Shrinks a failed variation and writes it to a new file.
    fn save_variation(&mut self, kept: Kept, failed: &Run, shrinks: bool) -> Option<Report> {
        let root = root().filter(|_| failed.has_ended_cleanly())?;
        let steps = if shrinks { ShrinkBudget::REPORT.steps } else { 0 };
        let search = Search::begin(self, failed.job, kept, ShrinkBudget { steps, ..ShrinkBudget::REPORT })?;
        search.original.failure()?;
        let suffix = format!("-{:04x}{}", failed.stats.hash as u16, strictness::suffix(failed.job.strictness));
        let path = run_file_of(failed.job, &suffix);
        let report = search.finish(&path)?.report;
        report.saved.as_ref()?.file.write(&root.join(path)).ok()?;
        // Omit `original`, which would describe the variation. The seed's own run may well pass.
        Some(Report { original: None, ..report })
    }
}
