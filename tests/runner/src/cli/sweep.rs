//! A sweep: makes, reports, records and counts its runs, and prints a card of all of them at the end.
//!
//! Boundary: from the plan of a sweep to its exit code. The plan is made in `run.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::progress_bar;
use super::record::{self, Asked, Made, Writer};
use super::saved::Verdicts;
use crate::report::{self, RunLine, Told};
use crate::run::{
    Job, Jobs, Limits, Mode, Pool, RunResult, Setting, again_alone, interrupted, smaller, supervise_after, sweep,
};
use grading::check::Kind;
use grading::suites::Registry;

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
pub(super) struct Way {
    pub(super) workers: usize,
    pub(super) limits: Limits,
    pub(super) json: bool,
    /// In this process.
    pub(super) debug: bool,
    pub(super) shrinks: bool,
}

impl Way {
    /// The run that is reported for a failed one, with its story. It is made anew, which also checks that the command in
    /// the report repeats it.
    fn reported(self, red: RunResult, bar: &ProgressBar) -> RunResult {
        if self.shrinks && std::io::stderr().is_terminal() {
            bar.suspend(|| eprintln!("{} fails; looking for a smaller run", red.arguments()));
        }
        // The other workers go on with the sweep.
        let setting = Setting { limits: self.limits, ..Setting::of(1) };
        let small = self.shrinks.then(|| smaller(&red, &mut Pool::new(&setting))).flatten();
        small.map_or_else(|| again_alone(red, self.limits, None), |small| small.result)
    }
}

impl Sweep {
    /// Makes the runs, after the `saved` ones.
    pub(super) fn carry_out(self, registry: &Registry, way: Way, saved: &Verdicts) -> ExitCode {
        let Way { workers, limits, json, debug, .. } = way;
        let Self { asked, jobs, mut made, record } = self;
        let (begun, earlier) = (Instant::now(), made.card.total().runs);
        // The output of a single run is shown as it comes.
        let shows_output = jobs.len() == 1 && earlier == 0;
        let bar = if shows_output { ProgressBar::hidden() } else { progress_bar(earlier.saturating_add(jobs.len())) };
        let (mut record, mut card) = (record, made.card);
        let mut reported = BTreeSet::new();
        let mut told = Told::default();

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
        let each = |result: RunResult| {
            is_fatal |= debug && result.fatal;
            let mut run = RunLine::of(&result);
            let line = run.json();
            record::mark_untimed(&mut run);
            run.swept_us = report::micros(made.wall + begun.elapsed());
            card.strip(&mut run);
            add(&mut record, &run.whole());
            card.add(&run);
            if json {
                bar.suspend(|| record::print(&(line + "\n")));
            } else {
                // The first failed run of each test is reported as soon as it is known.
                let mut text = told.notices(&result);
                if result.broken.is_some() && reported.insert(result.test.name) {
                    let is_again = asked.mode == Mode::Simulated && !debug;
                    let result = if is_again { way.reported(result, &bar) } else { result };
                    text = told.report(&result) + "\n" + &text;
                }
                if !text.is_empty() {
                    bar.suspend(|| record::print(&text));
                }
            }
            if begun.elapsed() > BAR_AFTER {
                bar.set_position(card.total().runs);
            }
            if is_fatal { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let done = if debug {
            sweep(&jobs, workers, asked.mode, |_, job| report::announce(job.test.name, job.seed), each);
            Ok(())
        } else {
            let setting = Setting { workers, mode: asked.mode, limits, shows_output, program: None };
            supervise_after(&mut made.patience, &jobs, &setting, begins, each)
        };
        bar.finish_and_clear();

        let summary = report::summary_line(&card, registry, Some(&asked.sources));
        let missing = jobs.len() - (card.total().runs - earlier);
        if json {
            record::print(&(summary + "\n"));
        } else {
            record::print(&told.more_notices());
            record::print(&card.render(registry, made.wall + begun.elapsed()));
        }
        eprint!("{}", saved.reminder());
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
