//! Executes a sweep (tests under many seeds), records each run, and prints the report card and the worst failure.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::saved_run_replay::SavedResults;
use super::sweep_record::{self, RecordWriter, SweepPlan, SweepResults};
use super::{print, progress_bar};
use crate::report::{self, Mistakes, ReportDeduplicator, RunSummary, Style};
use crate::run::{Job, Jobs, Limits, Mode, Pool, Report, Setting, ShrinkBudget, interrupted};
use crate::units::micros;
use crate::worker;
use grading::check::Kind;
use grading::suites::{Registry, Scoring};

/// The time after the start of `lab run` during which its progress bar stays at zero.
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
    pub(super) scoring: Scoring,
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
        if self.shrinks {
            bar.set_message(format!("{} fails; looking for a smaller run", failed.arguments()));
        }
        let mut pool = self.rerun_pool();
        let shrunk = self.shrinks.then(|| pool.shrink(&failed.run)).flatten();
        let mut report = shrunk.map_or_else(|| pool.explain(failed.run.clone()), |shrunk| shrunk.report);
        pool.add_scenario(&mut report, &failed.run, ShrinkBudget::REPORT);
        report
    }

    /// Returns the detailed report of the run with the worst failure or warning, which `lab run` prints at its end. The
    /// run is executed again if it has only a warning, or was made before a `--resume`.
    fn worst_run(
        self,
        mistakes: &mut Mistakes,
        plan: &SweepPlan,
        registry: &Registry,
        bar: &ProgressBar,
    ) -> Option<Report> {
        if let Some(failed) = mistakes.take_worst_run() {
            return Some(self.investigate(failed, plan.mode, bar));
        }
        let job =
            mistakes.worst_job(registry, plan.strictness).filter(|_| plan.mode == Mode::Simulated && !self.debug)?;
        self.rerun_pool().rerun(job)
    }
}

impl Sweep {
    /// Executes the remaining runs of this sweep, prints the report card and the failures, and returns the exit code.
    /// `saved` has the results of the `.run` files that were replayed before, which are reported too.
    pub(super) fn carry_out(self, registry: &Registry, options: SweepOptions, mut saved: SavedResults) -> ExitCode {
        let SweepOptions { workers, limits, json, debug, style, scoring, .. } = options;
        let Self { plan, jobs, mut results, record } = self;
        let (begun, earlier) = (Instant::now(), results.card.total().runs);
        // The output of a single run is shown as it comes.
        let shows_output = jobs.len() == 1 && earlier == 0;
        let bar = if shows_output { ProgressBar::hidden() } else { progress_bar(earlier.saturating_add(jobs.len())) };
        let (mut record, mut card, mut mistakes) = (record, results.card, results.mistakes);
        saved.unreported.drain(..).for_each(|run| mistakes.add(run));
        let mut reported = BTreeSet::new();
        let (mut dedup, mut short_card) = (ReportDeduplicator::default(), String::new());

        // The current run of each worker: if a sweep is killed, these are on the screen.
        let mut at_work = BTreeMap::new();
        let begins = |worker: usize, job: Job| {
            if shows_output || debug {
                report::announce(&job.case.to_string(), job.seed);
            } else if !bar.is_hidden() {
                at_work.insert(worker, job.to_string());
                bar.set_message(at_work.values().cloned().collect::<Vec<_>>().join(", "));
            }
        };
        // In this process a run may be the last one, if the program has damaged the process.
        let mut must_exit = false;
        let each = |result: Report| {
            let run = &result.run;
            must_exit |= debug && run.process.must_exit();
            let mut summary = RunSummary::from(run);
            let mut text = String::new();
            match (json, style.is_verbose) {
                (true, _) => {
                    text = summary.json() + "\n";
                    if run.job.case.file.is_some() {
                        bar.suspend(|| eprint!("{}", dedup.short_remarks(run)));
                    }
                }
                (false, true) => text = dedup.remarks(run),
                (false, false) => short_card += &dedup.short_remarks(run),
            }
            sweep_record::mark_untimed(&mut summary.line);
            summary.line.swept_us = micros(results.wall + begun.elapsed());
            card.strip(&mut summary.line);
            add(&mut record, &summary.whole());
            card.count(&summary);
            // The long report of each test's first failed run is printed as soon as that run is known.
            if !json && style.is_verbose && run.failure().is_some() && reported.insert(summary.test.clone()) {
                text = dedup.long_report(&options.investigate(result.clone(), plan.mode, &bar)) + "\n" + &text;
            }
            if !text.is_empty() {
                bar.suspend(|| print(&text));
            }
            if run.failure().is_some() {
                bar.set_prefix(format!("{} failed  ", card.total().failed));
            }
            if !json {
                mistakes.add(result);
            }
            if begun.elapsed() > BAR_AFTER {
                bar.set_position(card.total().runs);
            }
            if must_exit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let setting = Setting { workers, mode: plan.mode, limits, shows_output, program: None };
        let mut pool = if debug { Pool::in_process(&setting, worker::execute) } else { Pool::new(&setting) };
        let done = pool.sweep(&jobs, &mut results.fail_fast, begins, each);
        drop(pool);
        let wall = results.wall + begun.elapsed();
        let is_short = !json && !style.is_verbose;
        let worst_run = is_short.then(|| options.worst_run(&mut mistakes, &plan, registry, &bar)).flatten();
        bar.finish_and_clear();

        short_card += &card.short(registry, scoring, wall);
        let missing = jobs.len() - (card.total().runs - earlier);
        if json {
            let sources = Some(&*plan.sources);
            print(&(report::sweep_summary(&card, registry, scoring, plan.strictness, sources, plan.shard) + "\n"));
        } else if is_short {
            print(&short_card);
        } else {
            mistakes.keep_warnings();
            let warnings = mistakes.render("", None, style);
            let warnings = warnings.strip_prefix('\n').map_or(String::new(), |warnings| format!("{warnings}\n"));
            print(&(warnings + &dedup.repeat_counts() + &card.long(registry, scoring, wall)));
        }
        eprint!("{}", saved.reminder());
        if is_short {
            print(&mistakes.render(&short_card, worst_run.as_ref(), style));
        }
        let fault = done.err().map(|fault| {
            eprintln!("error: {fault}\n{missing} runs were not made; this is a fault of the tests or of the machine");
            Kind::Harness
        });
        let worst = card.worst().into_iter().chain(fault).min();
        if must_exit {
            eprintln!("the last of these runs has ended the process; {missing} were not made");
            labsim::exit(worst.map_or(0, |kind| i32::from(kind.exit_code())));
        }
        if let Some(code) = interrupted().filter(|_| missing > 0) {
            let count = card.total().runs;
            let how = match record {
                Some(record) => format!("to make the other {missing}: cargo lab run --resume={}", record.name()),
                None => format!("the other {missing} can't be made by --resume, since there is no record"),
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
        eprintln!("note: the record of this sweep ends here, and so does what --resume knows: {error}");
        *record = None;
    }
}
