//! Runs one test with its saved runs and its seeds.
//!
//! Rust's test harness shows everything that a failed test has printed, including the output of its passing seeds. The
//! course's tests therefore run in a worker process, so that the report can shorten their output. They run in this
//! process under `--nocapture` or a debugger. A student's own tests do too, as they may share data with the `#[test]`.

use std::sync::Once;
use std::time::Duration;

use grading::suites::{LabTest, Registry};

use super::crash_reporter::{self, CrashReporter};
use super::{closing, failure_list, is_of_course, options};
use crate::report::{self, Runs, Style};
use crate::run::logger_detection::Logging;
use crate::run::pool::protocol::Task;
use crate::run::print_check::can_print;
use crate::run::{
    Hangs, Job, Limits, Mode, Pool, Report, Run, Saved, SeedRange, Setting, VariationBudget, logger, once, strictness,
};
use crate::worker;

/// How long to wait for the lock on standard output after a run, before concluding that a stuck thread of the run will
/// never release it. The timeout is generous because other tests print too, and the machine may be busy.
const PRINT_TIMEOUT: Duration = Duration::from_secs(10);

/// The limit on what one run may print in a worker: 1 GiB.
const WORKER_OUTPUT_KIB: u64 = 1 << 20;

/// The runs of one test.
pub(super) struct Execution {
    test: &'static LabTest,
    /// The worker that runs the seeds, or `None` if they run in this process.
    worker: Option<Pool>,
    crash_reporter: CrashReporter,
}

impl Execution {
    /// Prepares to run `test`. If it runs in a worker, its seeds are cut short at `hangs`.
    pub(super) fn start(test: &'static LabTest, hangs: Option<Hangs>) -> Self {
        let may_use_worker =
            is_of_course(test) && !labsim::is_watched() && !options::measures_coverage() && options::has_watchdog();
        let worker = own_pool(test).filter(|_| may_use_worker).map(|pool| pool.cutting_short(hangs));
        Self { test, worker, crash_reporter: CrashReporter::start() }
    }

    pub(super) fn is_in_process(&self) -> bool {
        self.worker.is_none()
    }

    /// Runs the saved runs and the seeds that the `LAB_` environment variables select, and returns the first run that
    /// fails. Returns `Err` for an invalid variable or `.run` file.
    pub(super) fn first_failure(&mut self) -> Result<Option<Report>, String> {
        let seeds = options::seeds()?;
        let case = options::case(self.test)?;
        let strictness = strictness::from_environment()?;
        let shrinks = report::is_shrinking_wanted();
        let (files, seeds, budget) = match options::saved_run(case)? {
            Some(saved) => (vec![Ok(saved)], SeedRange { first: 0, end: 0 }, VariationBudget::for_named_file(shrinks)),
            None => {
                let files = if seeds.len() == 1 { Vec::new() } else { Saved::all() };
                let budget = VariationBudget::shared_by(files.len(), shrinks);
                (files, seeds, budget)
            }
        };

        let registry = Registry { parts: &[], tests: vec![self.test] };
        for saved in files {
            let Some(saved) = Some(saved?).filter(|saved| saved.belongs_to(case)) else { continue };
            let report = self.replay(saved.find_job(&registry, strictness)?, saved, budget);
            if report.run.failure().is_some() {
                return Ok(Some(report));
            }
            report::to_stderr(&report::file_verdict_in(&report, Style::default().under_cargo_test()));
            closing::add_pass(&report);
        }
        for seed in seeds.iter() {
            let report = self.run(Job { case, seed, strictness });
            if report.run.failure().is_some() {
                return Ok(Some(report));
            }
            closing::add_pass(&report);
            if self.is_in_process() && report.run.process.is_thread_abandoned() {
                break; // The abandoned thread may still be using a processor.
            }
        }
        Ok(None)
    }

    pub(super) fn run(&mut self, job: Job) -> Report {
        self.crash_reporter.begins(job, None);
        // Fall back to this process if the worker returns no verdict, which happens when it is starved or killed.
        let in_worker = self.worker.as_mut().and_then(|worker| worker.run_seed(job));
        if let Some(report) = in_worker.filter(|report| !report.run.is_unknown()) {
            return report;
        }
        self.worker = None;
        label_output(&report::run_name(job, Runs::Seed));
        let Ok(report) = once::until_known(|| Ok::<_, !>(Run::once(job, Mode::Simulated).into()));
        if !report.run.process.must_exit() {
            // If the run left standard output locked, the test harness would block on it and never print anything.
            if !can_print(PRINT_TIMEOUT) {
                let name = report::run_name(job, Runs::Seed);
                end_process(&format!("{name} never released the lock on standard output\n"));
            }
            print!("{}", report::remarks(&report.run));
        }
        report
    }

    /// Replays a saved run, and tries variations if it passes. Prefers a worker, which can label the output with server
    /// names and times. Under `--nocapture` or a debugger, the run is replayed once in this process, and not varied.
    fn replay(&mut self, job: Job, saved: Saved, budget: VariationBudget) -> Report {
        self.crash_reporter.begins(job, Some(&saved.path));
        let is_watched = labsim::is_watched();
        let in_worker = own_pool(self.test).filter(|_| !is_watched).and_then(|mut pool| pool.replay(job, &saved));
        let is_final = |report: &Report| report.run.has_ended_cleanly() || !self.is_in_process();
        let replayed = in_worker.filter(is_final).unwrap_or_else(|| {
            self.worker = None;
            label_output(&report::run_name(job, Runs::Saved(&saved.path)));
            worker::execute(job, Mode::Simulated, &Task::Replay(saved))
        });
        if is_watched {
            return replayed;
        }
        own_pool(self.test).unwrap_or_else(|| worker::pool(&Setting::of(0))).vary(replayed, budget)
    }
}

/// Returns a pool that runs the current `#[test]` in a worker process, or `None` if the test's name is unknown.
pub(super) fn own_pool(test: &'static LabTest) -> Option<Pool> {
    Some(pool_of(&options::test_function()?, test))
}

/// Returns a pool that runs the `#[test]` called `function` in a worker process. Its runs show no output, do not stop
/// at breakpoints, and cannot end this process.
pub(super) fn pool_of(function: &str, test: &'static LabTest) -> Pool {
    // A run in this process has no output limit, so allow the worker much more output than a graded run.
    let limits = Limits { output_kib: WORKER_OUTPUT_KIB, ..Limits::default() };
    Pool::of_test(&Setting { limits, ..Setting::of(1) }, function, test.name)
}

/// Prints the name of the run that is about to start in this process, to separate its output from that of other runs.
fn label_output(run: &str) {
    if report::is_uncaptured() {
        introduce_uncaptured_output();
    }
    println!("-- run {run}");
}

/// Enables printing of notes and log records. Warns once if records will be missing or parallel output will be mixed.
fn introduce_uncaptured_output() {
    static INTRODUCED: Once = Once::new();
    INTRODUCED.call_once(|| {
        once::print_notes();
        if let Logging::OwnLogger(logger) = logger::install() {
            println!("note: `log` records are not printed as notes because {logger} may install its own logger");
        }
    });
    static WARNED: Once = Once::new();
    if closing::running_tests() > 1 && report::is_live() {
        WARNED.call_once(|| println!("note: parallel tests mix their output; run one test, or add --test-threads=1"));
    }
}

/// Prints `why` to standard error, bypassing the harness's output capture, and exits the process.
pub(super) fn end_process(why: &str) -> ! {
    failure_list::print_now();
    let lost = if report::is_live() { "" } else { "  any captured output is lost; use --nocapture to see it\n" };
    report::to_stderr(&format!(
        "{why}{lost}  this failure ended the test process, so the remaining tests did not run\n"
    ));
    crash_reporter::dismiss_all();
    labsim::exit(101)
}
