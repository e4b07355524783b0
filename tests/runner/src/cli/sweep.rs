//! A sweep: makes, reports, records and counts its runs, and ends with a card and the worst mistake.
//!
//! The plan is made in `run.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::progress_bar;
use super::record::{self, Asked, Made, Writer};
use super::saved::Verdicts;
use crate::report::{self, Mistakes, ReportDeduplicator, RunSummary, Style};
use crate::run::{Job, Jobs, Limits, Mode, Pool, Run, Setting, interrupted, supervise_rest, sweep_here};
use grading::check::Kind;
use grading::suites::{Registry, Scoring};

/// A command that finishes sooner shows no bar.
const BAR_AFTER: Duration = Duration::from_secs(1);

/// The plan of a sweep.
pub(super) struct Sweep {
    pub(super) asked: Asked,
    /// The runs that are left to make.
    pub(super) jobs: Jobs,
    /// The runs that were made before the sweep was stopped.
    pub(super) made: Made,
    /// The file for the lines of the runs.
    pub(super) record: Option<Writer>,
}

/// How a sweep is made and reported.
#[derive(Clone, Copy)]
pub(super) struct SweepOptions {
    pub(super) workers: usize,
    pub(super) limits: Limits,
    pub(super) json: bool,
    /// In this process.
    pub(super) debug: bool,
    pub(super) shrinks: bool,
    pub(super) style: Style,
    pub(super) scoring: Scoring,
}

impl SweepOptions {
    /// The run that is reported for a failed one, with its story. It is made anew, which also checks that the command in
    /// the report repeats it.
    fn reported(self, red: Run, mode: Mode, bar: &ProgressBar) -> Run {
        if mode != Mode::Simulated || self.debug || red.saved.is_some() {
            return red;
        }
        if self.shrinks {
            bar.set_message(format!("{} fails; looking for a smaller run", red.arguments()));
        }
        let setting = Setting { limits: self.limits, ..Setting::of(1) };
        let shrunk = self.shrinks.then(|| red.shrink(&mut Pool::new(&setting))).flatten();
        shrunk.map_or_else(|| red.again_alone(self.limits, None), |shrunk| shrunk.run)
    }

    /// The run for the last report. It is made now if it has only a warning, or was made before the sweep was stopped.
    fn worst_run(self, mistakes: &mut Mistakes, asked: &Asked, registry: &Registry, bar: &ProgressBar) -> Option<Run> {
        if let Some(red) = mistakes.take_worst_run() {
            return Some(self.reported(red, asked.mode, bar));
        }
        let (job, strictness) =
            mistakes.worst_job(registry, asked.strictness).filter(|_| asked.mode == Mode::Simulated && !self.debug)?;
        Run::alone(job, strictness, self.limits, None)
    }
}

impl Sweep {
    /// Makes the runs, after the `saved` ones.
    pub(super) fn carry_out(self, registry: &Registry, options: SweepOptions, mut saved: Verdicts) -> ExitCode {
        let SweepOptions { workers, limits, json, debug, style, scoring, .. } = options;
        let Self { asked, jobs, mut made, record } = self;
        let (begun, earlier) = (Instant::now(), made.card.total().runs);
        // The output of a single run is shown as it comes.
        let shows_output = jobs.len() == 1 && earlier == 0;
        let bar = if shows_output { ProgressBar::hidden() } else { progress_bar(earlier.saturating_add(jobs.len())) };
        let (mut record, mut card, mut mistakes) = (record, made.card, made.mistakes);
        saved.unreported.drain(..).for_each(|run| mistakes.add(run));
        let mut reported = BTreeSet::new();
        let (mut told, mut short_card) = (ReportDeduplicator::default(), String::new());

        // The current run of each worker: if a sweep is killed, these are on the screen.
        let mut at_work = BTreeMap::new();
        let begins = |worker: usize, job: Job| {
            if shows_output {
                report::announce(job.test.name, job.seed);
            } else if !bar.is_hidden() {
                at_work.insert(worker, format!("{} --seed {}", job.test.name, job.seed));
                bar.set_message(at_work.values().cloned().collect::<Vec<_>>().join(", "));
            }
        };
        // In this process a run may be the last one, if the program has damaged the process.
        let mut is_fatal = false;
        let each = |run: Run| {
            is_fatal |= debug && run.fatal;
            let mut summary = RunSummary::of(&run);
            let mut text = String::new();
            match (json, style.is_verbose) {
                (true, _) => text = summary.json() + "\n",
                (false, true) => text = told.notices(&run),
                (false, false) => short_card += &told.short_notices(&run),
            }
            record::mark_untimed(&mut summary.line);
            summary.line.swept_us = report::micros(made.wall + begun.elapsed());
            card.strip(&mut summary.line);
            add(&mut record, &summary.whole());
            card.count(&summary);
            // The long report of each test's first failed run is printed as soon as that run is known.
            if !json && style.is_verbose && run.finding.is_some() && reported.insert(run.test.name) {
                text = told.long_report(&options.reported(run.clone(), asked.mode, &bar)) + "\n" + &text;
            }
            if !text.is_empty() {
                bar.suspend(|| record::print(&text));
            }
            if run.finding.is_some() {
                bar.set_prefix(format!("{} failed  ", card.total().failed));
            }
            if !json {
                mistakes.add(run);
            }
            if begun.elapsed() > BAR_AFTER {
                bar.set_position(card.total().runs);
            }
            if is_fatal { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let done = if debug {
            sweep_here(
                &jobs,
                workers,
                asked.mode,
                asked.strictness,
                |_, job| report::announce(job.test.name, job.seed),
                each,
            );
            Ok(())
        } else {
            let setting = Setting { workers, mode: asked.mode, limits, shows_output, program: None };
            supervise_rest(&mut made.patience, &jobs, &setting, asked.strictness, begins, each)
        };
        let wall = made.wall + begun.elapsed();
        let is_short = !json && !style.is_verbose;
        let worst_run = is_short.then(|| options.worst_run(&mut mistakes, &asked, registry, &bar)).flatten();
        bar.finish_and_clear();

        short_card += &card.short(registry, scoring, wall);
        let missing = jobs.len() - (card.total().runs - earlier);
        if json {
            record::print(
                &(report::sweep_summary(&card, registry, scoring, asked.strictness, Some(&asked.sources)) + "\n"),
            );
        } else if is_short {
            record::print(&short_card);
        } else {
            mistakes.keep_warnings();
            let warnings = mistakes.render("", None, style);
            let warnings = warnings.strip_prefix('\n').map_or(String::new(), |warnings| format!("{warnings}\n"));
            record::print(&(warnings + &told.more_notices() + &card.long(registry, scoring, wall)));
        }
        eprint!("{}", saved.reminder());
        if is_short {
            record::print(&mistakes.render(&short_card, worst_run.as_ref(), style));
        }
        let fault = done.err().map(|fault| {
            eprintln!("error: {fault}\n{missing} runs were not made; this is a fault of the tests or of the machine");
            Kind::Harness
        });
        let worst = card.worst().into_iter().chain(fault).min();
        if is_fatal {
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

/// Adds a line, while that is possible.
fn add(record: &mut Option<Writer>, line: &str) {
    if let Some(Err(error)) = record.as_mut().map(|record| record.add(line)) {
        eprintln!("note: the record of this sweep ends here, and so does what --resume knows: {error}");
        *record = None;
    }
}
