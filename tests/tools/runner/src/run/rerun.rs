//! Repeats a failed run in a fresh process and records its events for the report.
//!
//! The recorded events are used to explain the failure and to build the HTML page. The rerun also verifies that the
//! command shown in the report reproduces the failure. It might not if the original run depended on something other
//! than its seed, such as state left behind by an earlier run in the same process.

use std::time::Duration;

use grading::check::{Kind, Rule, RuleId};
use labsim::shrink::Trial;

use super::hang;
use super::job::Job;
use super::pool::Pool;
use super::pool::protocol::Task;
use super::record_budget::RecordSize;
use super::result::{Report, Run};
use super::saved::Saved;
use super::statement::Statement;

impl Pool {
    /// Runs a job in a new process and records its events. Returns `None` if no process starts, or the host machine
    /// does not let the run finish.
    pub fn rerun(&mut self, job: Job) -> Option<Report> {
        self.run_isolated(job, Task::Recorded)
    }

    /// Runs a job in a new process, to learn whether it is safe to record in this one. Only a run that may hang or damage
    /// its process is recorded there, so that it still gets a story and a page of its own.
    pub(crate) fn examine(&mut self, job: Job, saved: Option<Saved>) -> Option<Report> {
        let trial = saved.as_ref().map(|saved| Trial::whole(saved.file.kept.clone()));
        let rehearsal = self.run_isolated(job, Task::Rehearsal(trial));
        let report = rehearsal.filter(|rehearsal| hang::is_within_limits(&rehearsal.run));
        let report = report.or_else(|| self.run_isolated(job, Task::Examine(saved.clone())))?;
        Some(Report { saved, ..report })
    }

    /// Repeats the run of `report` to find the statement that makes its change to the view, if that is affordable.
    pub(crate) fn statement_of(&mut self, report: &Report) -> Option<Statement> {
        let is_affordable = RecordSize::for_report(&report.run.stats) == Some(RecordSize::Full);
        let change = report.change.clone().filter(|_| is_affordable && report.run.has_ended_cleanly())?;
        let task = Task::Probe(change, Box::new(Task::Examine(report.saved.clone())));
        self.run_isolated(report.run.job, task)?.statement
    }

    /// Runs a job in a new process without recording, to learn whether it is safe to run in this one.
    pub(crate) fn try_out(&mut self, job: Job, trial: Option<Trial>) -> Option<Run> {
        let task = trial.map_or(Task::Seed, |trial| Task::Variation { trial, checks_disks: true });
        Some(self.run_isolated(job, task)?.run)
    }

    /// Repeats a failed simulated run with recording, to add the events that led to the failure and an HTML page.
    pub fn explain(&mut self, run: Run) -> Report {
        // Do not repeat a run that damaged its process, because such runs often take seconds. The exception is a run
        // that bypassed the simulator: it fails quickly, and the thread that it abandons is confined to the worker
        // process.
        let has_left_simulation = run.finding().is_some_and(|finding| finding.rule == Some(Rule::OutsideWorld));
        let is_harmless = has_left_simulation && run.can_be_recorded() && !self.is_in_process();
        if !run.has_ended_cleanly() && !is_harmless {
            return run.into();
        }
        let task = match RecordSize::for_report(&run.stats) {
            Some(RecordSize::Full) => Task::Recorded,
            Some(RecordSize::Abridged) => Task::Abridged(run.finding().and_then(|finding| finding.waited_since)),
            None => return Report { is_too_long: true, ..run.into() },
        };
        let Some(mut rerun) = self.run_isolated(run.job, task) else { return run.into() };
        if run.has_ended_cleanly() && rerun.run.is_cut_short() {
            return Report { is_too_long: true, ..run.into() };
        }
        let fails_alike = rerun.run.has_same_verdict(&run);
        if !run.has_ended_cleanly() {
            return if fails_alike { Report { run, ..rerun } } else { run.into() };
        }
        if run.is_same_as(&rerun.run) {
            let mut run = run;
            if let Some(failure) = run.failure_mut() {
                failure.caused_by = rerun.run.caused_by().cloned();
            }
            return Report { run, ..rerun };
        }
        if is_cause_of(&rerun.run, &run) {
            rerun.symptom = symptom(&rerun.run, &run);
            (rerun.run.stats.wall, rerun.run.stats.cpu, rerun.run.output) = (run.stats.wall, run.stats.cpu, run.output);
            return rerun;
        }
        let ending = if fails_alike {
            "it failed in the same way but performed different operations".into()
        } else {
            rerun.run.ending()
        };
        Report { isolated_ending: Some(ending), ..run.into() }
    }
}

/// True if `rerun` found unsaved state no later than the original run, `first`, failed, and so shows the likely cause.
/// Only a recorded rerun checks the disk whenever a server acts on state that must be persisted, so it finds such a bug
/// sooner.
pub(super) fn is_cause_of(rerun: &Run, first: &Run) -> bool {
    let is_sooner = match rerun.failure_signature() == first.failure_signature() {
        // The same failure may have a better guess in the rerun, which has seen more of the disk.
        true => rerun.stats.elapsed < first.stats.elapsed || rerun.stats.hash == first.stats.hash,
        // Allow equal times, because one message can fail two different checks.
        false => rerun.stats.elapsed <= first.stats.elapsed,
    };
    is_sooner && fails_disk_check(rerun)
}

pub(super) fn fails_disk_check(run: &Run) -> bool {
    run.kind() == Some(Kind::PromisedBeforePersisted)
}

/// Returns the rule that the original run, `first`, broke, and when. This is a later symptom of the bug that the rerun,
/// `cause`, found. Returns `None` if both runs broke the same rule.
pub(super) fn symptom(cause: &Run, first: &Run) -> Option<(RuleId, Duration)> {
    let rule = |run: &Run| run.finding()?.rule_id();
    rule(first).filter(|own| Some(*own) != rule(cause)).map(|own| (own, first.stats.elapsed))
}
