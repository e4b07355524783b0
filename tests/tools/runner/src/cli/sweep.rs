//! Executes a sweep (a batch of test runs over many seeds), stores each result, and prints the report card and the most
//! severe failure.
//!
//! The card is normally printed before the failure report. If the score depends on a harm search that still has to run,
//! the failure report is printed first so that the student does not have to wait for it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::obstacle::reached_stub;
use super::part_searches::{SearchLimits, search_parts};
use super::print;
use super::progress::Progress;
use super::saved_run_replay::SavedResults;
use super::sweep_record::{self, RecordWriter, SweepPlan, SweepResults};
use crate::debug::latest_failure;
use crate::report::{self, Bugs, ReportDeduplicator, RunSummary, Style};
use crate::run::{Hangs, Job, Jobs, Limits, Mode, Pool, Report, Setting, interrupted, known_failures};
use crate::units::micros;
use crate::worker;
use grading::check::Kind;
use grading::suites::Registry;

/// For this long after a sweep starts, its progress bar stays at zero and no failure is announced.
const BAR_AFTER: Duration = Duration::from_secs(1);

/// A sweep (a batch of runs of tests under many seeds) that is about to begin or to resume.
pub(super) struct Sweep {
    pub(super) plan: SweepPlan,
    /// The runs of this sweep, each a test and a seed, that remain to be executed.
    pub(super) jobs: Jobs,
    /// The results so far. They are empty for a new sweep, and with `--resume` they are those of the runs that finished
    /// before the interruption.
    pub(super) results: SweepResults,
    /// The writer of the sweep's results file, which gets a line for each finished run. It is `None` if nothing is
    /// recorded, as outside a workspace.
    pub(super) record: Option<RecordWriter>,
}

/// The options that control how `lab run` executes a batch of runs (a sweep) and reports it.
#[derive(Clone, Copy)]
pub(super) struct SweepOptions {
    pub(super) workers: usize,
    pub(super) limits: Limits,
    pub(super) json: bool,
    /// True if the runs execute in this process (`--debug`), and not in worker processes.
    pub(super) debug: bool,
    pub(super) shrinks: bool,
    pub(super) style: Style,
    pub(super) search: SearchLimits,
}

impl SweepOptions {
    /// Creates a pool with one worker process, in which failed runs are shrunk or repeated for their reports.
    fn rerun_pool(self) -> Pool {
        Pool::new(&Setting { limits: self.limits, ..Setting::of(1) })
    }

    /// Returns a fuller report of a failed run, by shrinking the run or else repeating it with event recording. This
    /// also checks that the command in the report reproduces the failure.
    fn investigate(self, failed: Report, mode: Mode, bar: &ProgressBar) -> Report {
        if mode != Mode::Simulated || self.debug || failed.saved.is_some() {
            return failed;
        }
        // A run that reached a stub gets only a short notice, so do not announce a report.
        if !reached_stub(&failed) {
            bar.suspend(|| eprint!("{}", report::preparation_notice(&failed.run, &failed.run.job.to_string())));
        }
        self.rerun_pool().investigate(failed.run, self.shrinks, self.style.is_verbose)
    }

    /// Returns the detailed report of the run with the worst failure or warning, which `lab run` prints at its end. The
    /// run is executed again if it has only a warning, or finished before a `--resume`.
    fn worst_run(self, bugs: &mut Bugs, plan: &SweepPlan, registry: &Registry, bar: &ProgressBar) -> Option<Report> {
        if let Some(failed) = bugs.take_worst_run() {
            return Some(self.investigate(failed, plan.mode, bar));
        }
        let job = bugs.worst_job(registry, plan.strictness).filter(|_| plan.mode == Mode::Simulated && !self.debug)?;
        self.rerun_pool().rerun(job)
    }
}

/// The state, other than results, that is collected during a sweep for its final output.
#[derive(Default)]
struct Aftermath {
    dedup: ReportDeduplicator,
    /// The runs' remarks, which are printed above the short report card.
    remarks: String,
    /// The number of runs that were not executed.
    missing: u64,
    /// The reason why some runs were not executed, if the tests or the machine are at fault.
    fault: Option<String>,
    /// True if a run executed in this process (`--debug`) and damaged it, so that the process must exit.
    must_exit: bool,
}

impl Sweep {
    /// Executes the remaining runs of this sweep, prints the report card and the failures, and returns the exit code.
    /// `saved` has the results of the `.run` files that were replayed before, which are reported too.
    pub(super) fn carry_out(mut self, registry: &Registry, options: SweepOptions, mut saved: SavedResults) -> ExitCode {
        let SweepOptions { json, style, .. } = options;
        let all_runs = self.results.card.total().runs.saturating_add(self.jobs.len());
        let progress = if self.shows_output() { Progress::hidden() } else { Progress::new(all_runs, json) };
        saved.unreported.drain(..).for_each(|run| self.results.bugs.add(run));
        let mut after = self.execute_runs(options, &progress);
        let is_short = !json && !style.is_verbose;
        let bugs = &mut self.results.bugs;
        let worst_run = is_short.then(|| options.worst_run(bugs, &self.plan, registry, &progress.bar)).flatten();
        worst_run.iter().for_each(latest_failure::record);
        progress.bar.finish_and_clear();

        self.results.card.settled_by = self.settling_command(options);
        let may_search = self.plan.runs_searches() && !options.debug && after.missing == 0;
        let searches =
            may_search && options.search.operations != Some(0) && !self.results.card.due_searches(registry).is_empty();
        let report = is_short.then(|| self.results.bugs.render(worst_run.as_ref(), style));
        if searches {
            eprint!("{}", saved.reminder());
            if let Some(report) = &report {
                print(&format!("{}\n", report.trim_start_matches('\n')));
            }
            after.fault = self.search(registry, options).err();
        }
        let SweepResults { card, bugs, wall, .. } = &mut self.results;
        if json {
            let SweepPlan { sources, strictness, shard, .. } = &self.plan;
            print(&(report::sweep_summary(card, *wall, registry, *strictness, Some(sources), *shard) + "\n"));
        } else if is_short {
            print(&(after.remarks.clone() + &card.short(registry, *wall)));
        } else {
            bugs.keep_warnings();
            let warnings = bugs.render(None, style);
            let warnings = warnings.strip_prefix('\n').map_or(String::new(), |warnings| format!("{warnings}\n"));
            print(&(warnings + &after.dedup.repeat_counts() + &card.long(registry, *wall)));
        }
        if !searches {
            eprint!("{}", saved.reminder());
            print(&report.unwrap_or_default());
        }
        if self.plan.have_failed && after.missing == 0 && self.results.card.total().failed == 0 {
            eprintln!(
                "note: this does not prove a fix, because any edit can change which seeds fail; run the report's \
                 `again` command, and then the whole sweep"
            );
        }
        self.exit_code(&after, &saved)
    }

    /// Returns true if the sweep consists of a single run, whose output is then shown as it is printed.
    fn shows_output(&self) -> bool {
        self.jobs.len() == 1 && self.results.card.total().runs == 0
    }

    fn execute_runs(&mut self, options: SweepOptions, progress: &Progress) -> Aftermath {
        let SweepOptions { workers, limits, json, debug, style, .. } = options;
        let shows_output = self.shows_output();
        let Self { plan, jobs, results, record } = self;
        let SweepResults { card, bugs, fail_fast, wall, .. } = results;
        let begun = Instant::now();
        let all_runs = card.total().runs.saturating_add(jobs.len());
        let bar = &progress.bar;
        let mut after = Aftermath::default();
        let mut reported = BTreeSet::new();
        let mut owes_first_error = !json && !style.is_verbose;

        // Show each worker's current run beside the progress bar, so that it stays visible if the sweep is killed.
        let mut at_work = BTreeMap::new();
        let begins = |worker: usize, job: Job| {
            if shows_output || debug {
                report::announce(&job.case.to_string(), job.seed);
            } else if !bar.is_hidden() {
                at_work.insert(worker, job.to_string());
                bar.set_message(at_work.values().cloned().collect::<Vec<_>>().join(", "));
            }
        };
        let each = |result: Report| {
            let run = &result.run;
            // With `--debug`, runs share this process, so the sweep must stop if one of them damages it.
            after.must_exit |= debug && run.process.must_exit();
            let mut summary = RunSummary::from(run);
            let mut text = String::new();
            match (json, style.is_verbose) {
                (true, _) => {
                    text = summary.json() + "\n";
                    if run.job.case.file.is_some() {
                        bar.suspend(|| eprint!("{}", after.dedup.short_remarks(run)));
                    }
                }
                (false, true) => text = after.dedup.remarks(run),
                (false, false) => after.remarks += &after.dedup.short_remarks(run),
            }
            sweep_record::mark_untimed(&mut summary);
            summary.unlimited = debug;
            summary.swept_us = micros(*wall + begun.elapsed());
            card.strip(&mut summary);
            add(record, &summary.whole());
            known_failures::add(&result);
            card.count(&summary);
            // With `--verbose`, report each test's first failure immediately.
            if !json && style.is_verbose && run.failure().is_some() && reported.insert(summary.test.clone()) {
                let report = options.investigate(result.clone(), plan.mode, bar);
                latest_failure::record(&report);
                text = after.dedup.full_report(&report, style) + "\n" + &text;
            }
            if !text.is_empty() {
                bar.suspend(|| print(&text));
            }
            if run.failure().is_some() {
                bar.set_prefix(format!("{} failed  ", card.total().failed));
            }
            if json {
                latest_failure::record(&result);
            } else {
                bugs.add(result);
            }
            if begun.elapsed() > BAR_AFTER {
                bar.set_position(card.total().runs);
            }
            // Announce the first error early only if the final report is not about to follow.
            let is_long = begun.elapsed() > BAR_AFTER && card.total().runs < all_runs;
            if is_long
                && owes_first_error
                && let Some(error) = bugs.first_error()
            {
                bar.suspend(|| eprintln!("{error}"));
                owes_first_error = false;
            }
            progress
                .remind(|| format!("{}/{all_runs} runs finished, {} failed", card.total().runs, card.total().failed));
            if after.must_exit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let setting = Setting { workers, mode: plan.mode, limits, shows_output, program: None };
        let pool = if debug { Pool::in_process(&setting, worker::execute) } else { Pool::new(&setting) };
        // Results that are graded or merged must be complete, and so must those of a seed that the user has singled out.
        let needs_full_runs = json || plan.shard.is_some() || jobs.has_single_seed();
        let mut pool = pool.cutting_short((!needs_full_runs).then(Hangs::default));
        // Keep each test's runs together for programs that read `--json`, and for `--check-determinism`, which
        // compares a process that has just run the test with one that has not.
        if !json && plan.mode != Mode::Twice {
            *jobs = jobs.likeliest_first();
        }
        let fault = pool.sweep(jobs, fail_fast, begins, each).err();
        drop(pool);
        *wall += begun.elapsed();
        let missing = all_runs - card.total().runs;
        Aftermath { missing, fault: fault.map(|fault| format!("{fault}\n{missing} runs were skipped")), ..after }
    }

    /// Runs the harm searches that the points depend on, and records their results.
    fn search(&mut self, registry: &Registry, options: SweepOptions) -> Result<(), String> {
        let setting = Setting { limits: options.limits, ..Setting::of(options.workers) };
        let store = |search: &_| add(&mut self.record, &sweep_record::search_line(search));
        search_parts(&mut self.results.card, registry, &setting, options.search, options.json, store)
            .map_err(|fault| format!("{fault}\nthe search for harm was skipped"))
    }

    /// Returns the command that runs the harm searches for this sweep's results, if there is one.
    fn settling_command(&self, options: SweepOptions) -> Option<String> {
        if self.plan.shard.is_some() {
            return Some("cargo lab report --search-harm, with every shard's results file".to_owned());
        }
        let record = self.record.as_ref().filter(|_| self.plan.runs_searches() && !options.debug)?;
        Some(format!("cargo lab run --resume={}", record.name()))
    }

    /// Explains why any missing runs were not executed, and returns the exit code.
    fn exit_code(&self, after: &Aftermath, saved: &SavedResults) -> ExitCode {
        let Aftermath { missing, must_exit, .. } = *after;
        let card = &self.results.card;
        let fault = after.fault.as_ref().map(|fault| {
            eprintln!("error: {fault}; this is a problem with the test framework or this machine");
            Kind::Harness
        });
        let worst = card.worst().into_iter().chain(fault).min();
        if must_exit {
            eprintln!("the last run terminated the process; {missing} runs were skipped");
            labsim::exit(worst.map_or(0, |kind| i32::from(kind.exit_code())));
        }
        if let Some(code) = interrupted().filter(|_| missing > 0) {
            let count = card.total().runs;
            let how = match &self.record {
                Some(record) => format!("to run the remaining {missing}: cargo lab run --resume={}", record.name()),
                None => format!("the remaining {missing} cannot be resumed because the results were not saved"),
            };
            eprintln!("stopped after {count} of {} runs; {how}", count + missing);
            return ExitCode::from(code);
        }
        worst.map(Kind::exit_code).into_iter().chain(saved.code()).min().map_or(ExitCode::SUCCESS, ExitCode::from)
    }
}

/// Appends a line to the results file of `lab run`. After a write error, prints a note and stops recording.
fn add(record: &mut Option<RecordWriter>, line: &str) {
    if let Some(Err(error)) = record.as_mut().map(|record| record.add(line)) {
        eprintln!("note: could not save further results, so --resume will repeat the runs after this point: {error}");
        *record = None;
    }
}
