//! Repeats the runs that have failed before: the student's saved runs, and the failures that other commands have seen.
//!
//! Seeds come before the part's tests, because they are likely to fail. Files come after them, because a student can skip
//! only a violation that a seed shows.

use grading::student::digest_of;
use grading::suites::Registry;
use grading::watch::Strictness;
use guide::route::{Failed, Stage};

use super::{Tests, exit_without_verdict, failed};
use crate::cli::skipping;
use crate::run::known_failures::{self, KnownFailure};
use crate::run::{Job, Report, Saved, VariationBudget};

pub(super) struct EarlierFailures {
    /// The runs that the student has saved, which `cargo lab run` replays too.
    saved: Vec<(Job, Saved)>,
    budget: VariationBudget,
    /// True if the failure to show next was stored by an earlier command, and this round has not repeated it.
    pub(super) has_stored_failure: bool,
}

impl EarlierFailures {
    pub(super) fn new(files: Vec<Saved>, registry: &Registry, strictness: Strictness) -> Self {
        let budget = VariationBudget::shared_by(files.len(), true);
        let saved = files.into_iter().filter_map(|file| Some((file.find_job(registry, strictness).ok()?, file)));
        Self { saved: saved.collect(), budget, has_stored_failure: false }
    }

    /// Returns a hash that changes if `part` gets another saved run or known failure. It is empty if there are none.
    pub(super) fn digest(&self, part: &str) -> String {
        let mut text = known_failures::text_of(part);
        text.extend(self.saved_in(part).map(|(_, saved)| saved.file.to_string()));
        if text.is_empty() { text } else { format!("{:016x}", digest_of(text.as_bytes())) }
    }

    fn saved_in(&self, part: &str) -> impl Iterator<Item = &(Job, Saved)> {
        self.saved.iter().filter(move |(job, _)| job.case.test.part.name == part && is_available(*job))
    }
}

/// Returns the note for a failure that is reported as an earlier command stored it.
pub(super) fn stored_note() -> String {
    format!(
        "An earlier command saw this failure with the same code. If it had another cause, such as an environment \
         variable, delete {}.",
        known_failures::folder().display()
    )
}

/// True unless the test needs another part that the student has not begun.
fn is_available(job: Job) -> bool {
    job.case.test.unbegun_other_part().is_none()
}

impl Tests<'_> {
    /// Returns the known failures of the part, beginning with the simplest: steps, and then whole tests in their order.
    pub(super) fn known_failures(&self, stage: &Stage) -> Vec<KnownFailure> {
        let mut known = known_failures::of_part(&stage.name, self.registry, self.strictness);
        known.retain(|failure| is_available(failure.job));
        known.sort_by_cached_key(|KnownFailure { job, .. }| {
            let position = self.registry.with_steps().position(|test| test.name == job.case.test.name);
            (job.case.test.handout_step().is_none(), !job.case.is_whole(), job.seed, position)
        });
        known
    }

    /// Repeats the `known` failures that need only a seed. A test's first seed is left out, as every check begins with it.
    pub(super) fn repeat_seeds(&mut self, known: &[KnownFailure]) -> Result<(), Failed<Box<Report>>> {
        let jobs = known.iter().filter(|failure| failure.saved.is_none()).map(|failure| failure.job);
        let runs =
            Vec::from_iter(jobs.filter(|job| job.seed > 0 || !job.case.is_whole()).map(|job| (job.case, job.seed)));
        if runs.is_empty() { Ok(()) } else { self.run("the runs that failed earlier", runs).map(drop) }
    }

    /// Replays the part's saved runs and the `known` failures that have a file. If they all pass, a known failure of the
    /// same sources still counts.
    pub(super) fn replay_files(&mut self, stage: &Stage, known: Vec<KnownFailure>) -> Result<(), Failed<Box<Report>>> {
        let mut files = Vec::from_iter(self.earlier_failures.saved_in(&stage.name).cloned());
        files.extend(known.iter().filter_map(|failure| Some((failure.job, failure.saved.clone()?))));
        for (job, saved) in files {
            let replayed = self.pool.replay(job, &saved);
            let replayed = replayed.unwrap_or_else(|| exit_without_verdict(&format!("{} did not finish", saved.path)));
            let varied = self.pool.vary(replayed, self.earlier_failures.budget);
            self.judge(varied)?;
        }
        for KnownFailure { saved, run, .. } in known {
            let Some(run) = run else { continue };
            let verdict = self.judge(Report { saved, ..run.into() });
            self.earlier_failures.has_stored_failure = verdict.is_err();
            verdict?;
        }
        Ok(())
    }

    /// Returns the failure of `report`, unless the student has skipped it.
    fn judge(&mut self, report: Report) -> Result<(), Failed<Box<Report>>> {
        if report.run.failure().is_none() {
            return Ok(());
        }
        let skipped = skipping::covering(self.skipped_in(report.run.job.case.test), &report.run).cloned();
        self.encountered_skips.push(skipped.ok_or_else(|| failed(report))?);
        Ok(())
    }
}
